// SPDX-License-Identifier: Apache-2.0
#include "src/peers/members/ring_tasks.h"

#include <algorithm>
#include <cmath>
#include <cstdio>

namespace dyno {
namespace {

std::string time_in_words(int64_t seconds) {
  constexpr int64_t kMinute = 60;
  constexpr int64_t kHour = 3600;
  if (seconds < 2 * kMinute) return std::to_string(seconds) + " s";
  if (seconds < 2 * kHour) return std::to_string(seconds / kMinute) + " min";
  return std::to_string(seconds / kHour) + " h " + std::to_string(seconds % kHour / kMinute) +
         " min";
}

std::string describe_task(const RingTask& task, std::span<const PeerAddress> addresses) {
  std::string text = task.what + ": " + task.phase;
  if (task.total != 0) {
    // What is still listed is not done.
    text += ", " + std::to_string(std::min<uint64_t>(100 * task.done / task.total, 99)) + "% done";
  }
  if (task.keys_per_second != 0) text += ", " + std::to_string(task.keys_per_second) + " keys/s";
  if (task.bytes_per_second != 0) {
    char rate[32];
    std::snprintf(rate, sizeof(rate), ", %.2f MB/s",
                  static_cast<double>(task.bytes_per_second) / 1e6);
    text += rate;
  }
  if (task.seconds_left >= 0) text += ", about " + time_in_words(task.seconds_left) + " left";
  if (!task.waits_for.empty()) text += ", waits for";
  for (const NodeIndex node : task.waits_for) {
    text += " " + (node < addresses.size() ? addresses[node].text() : std::to_string(node));
  }
  return text + "\n";
}

}  // namespace

std::string describe_tasks(std::span<const RingTask> tasks,
                           std::span<const PeerAddress> addresses) {
  std::string text;
  for (const RingTask& task : tasks) text += describe_task(task, addresses);
  return tasks.empty() ? "no task is running\n" : text;
}

void TaskMeter::measure(int64_t now_us, uint64_t keys, uint64_t bytes, RingTask* task) {
  constexpr int64_t kShortestUs = 500'000;
  // It has started over.
  if (!samples_.empty() && task->done < samples_.back().done) samples_.clear();
  samples_.push_back({now_us, task->done, keys, bytes});
  while (samples_.size() > 2 && now_us - samples_[1].at_us >= kWindowUs) samples_.pop_front();
  const Sample& first = samples_.front();
  if (now_us - first.at_us < kShortestUs) return;
  const double seconds = static_cast<double>(now_us - first.at_us) / 1e6;
  const auto rate = [seconds](uint64_t count) { return static_cast<double>(count) / seconds; };
  task->keys_per_second = static_cast<uint64_t>(rate(keys - first.keys));
  task->bytes_per_second = static_cast<uint64_t>(rate(bytes - first.bytes));
  if (task->done == first.done || task->done >= task->total) return;
  task->seconds_left = static_cast<int64_t>(
      std::ceil(static_cast<double>(task->total - task->done) / rate(task->done - first.done)));
}

}  // namespace dyno
