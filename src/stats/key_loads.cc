// SPDX-License-Identifier: Apache-2.0
#include "src/stats/key_loads.h"

#include <sys/resource.h>

#include <algorithm>
#include <functional>

#include "engine/base/bit_mix.h"
#include "engine/base/system_clock.h"

namespace dyno {
namespace {

// In user and in system mode.
std::pair<int64_t, int64_t> process_cpu_ms() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  const auto ms_of = [](timeval time) { return int64_t{time.tv_sec} * 1000 + time.tv_usec / 1000; };
  return {ms_of(usage.ru_utime), ms_of(usage.ru_stime)};
}

size_t bytes_in_resp(Args args) {
  const auto head_bytes = [](size_t count) { return std::to_string(count).size() + 3; };
  size_t bytes = head_bytes(args.size());
  for (const std::string_view arg : args) bytes += head_bytes(arg.size()) + arg.size() + 2;
  return bytes;
}

}  // namespace

void KeyLoads::Tally::add(std::string_view name, int64_t amount) {
  constexpr size_t kNamesMax = 4096;
  if (sums_.size() >= kNamesMax) {
    std::vector<int64_t> amounts;
    amounts.reserve(sums_.size());
    for (const auto& each : sums_) amounts.push_back(each.second);
    const auto middle = amounts.begin() + kNamesMax / 2;
    std::ranges::nth_element(amounts, middle);
    std::erase_if(sums_, [&](const auto& each) { return each.second <= *middle; });
  }
  sums_[std::string(name.substr(0, kNameBytesMax))] += amount;
}

KeyLoads::Ranking KeyLoads::Tally::top(int64_t count) const {
  Ranking ranking(std::min(sums_.size(), static_cast<size_t>(count)));
  std::partial_sort_copy(sums_.begin(), sums_.end(), ranking.begin(), ranking.end(),
                         [](const auto& a, const auto& b) { return a.second > b.second; });
  return ranking;
}

void KeyLoads::note(const CommandSpec& spec, Args args, Run run) {
  const Load load{run.ns, static_cast<int64_t>(bytes_in_resp(args) + run.reply_bytes)};
  // The commands of a transaction or script count for their keys by themselves.
  const bool is_outer = (spec.flags & kRunsScript) != 0 || spec.name == "EXEC";
  std::vector<int> keys;
  if (is_outer || !CommandTable::key_indexes(spec, args, &keys)) keys.clear();
  const auto add_to = [&load](Load* sum) { *sum = {sum->ns + load.ns, sum->bytes + load.bytes}; };
  const std::lock_guard lock(mutex_);
  if (!goes_on()) return;
  if (!run.is_inner) add_to(&report_->of_all);
  if (keys.empty()) return;
  const Order& order = report_->order;
  const auto name_at = [args](int at) { return args[static_cast<size_t>(at)]; };
  if (!order.slots.empty() &&
      !std::ranges::binary_search(order.slots, keyspace_.hash(name_at(keys.front())).slot()))
    return;
  add_to(&report_->of_slots);
  if (split_mix(&random_) % static_cast<uint64_t>(order.sample) != 0) return;
  add_to(&report_->of_sample);
  for (const int at : keys) {
    if (order.by_time) ns_.add(name_at(at), load.ns / std::ssize(keys));
    if (order.by_bytes) bytes_.add(name_at(at), load.bytes / std::ssize(keys));
  }
}

void KeyLoads::look_at_clocks() {
  const auto [user_ms, system_ms] = process_cpu_ms();
  report_->user_cpu_ms = user_ms - start_cpu_ms_.first;
  report_->system_cpu_ms = system_ms - start_cpu_ms_.second;
  report_->duration_ms = (monotonic_us() - start_us_) / 1000;
}

bool KeyLoads::goes_on() {
  if (!is_on()) return false;
  const int64_t limit_ms = report_->order.seconds * 1000;
  if (limit_ms == 0 || monotonic_us() - start_us_ < limit_ms * 1000) return true;
  look_at_clocks();
  report_->duration_ms = limit_ms;
  is_on_ = false;
  return false;
}

bool KeyLoads::start(Order order) {
  const std::lock_guard lock(mutex_);
  if (goes_on()) return false;
  report_ = Report{.order = std::move(order), .start_ms = unix_time_ms()};
  ns_ = bytes_ = Tally();
  start_us_ = monotonic_us();
  start_cpu_ms_ = process_cpu_ms();
  is_on_ = true;
  return true;
}

bool KeyLoads::reset() {
  const std::lock_guard lock(mutex_);
  if (goes_on()) return false;
  report_.reset();
  ns_ = bytes_ = Tally();
  return true;
}

bool KeyLoads::stop() {
  const std::lock_guard lock(mutex_);
  if (!goes_on()) return false;
  look_at_clocks();
  is_on_ = false;
  return true;
}

std::optional<KeyLoads::Report> KeyLoads::report() {
  const std::lock_guard lock(mutex_);
  if (!report_) return std::nullopt;
  const bool is_active = goes_on();
  if (is_active) look_at_clocks();
  Report report = *report_;
  report.is_active = is_active;
  report.by_ns = ns_.top(report.order.count);
  report.by_bytes = bytes_.top(report.order.count);
  return report;
}

}  // namespace dyno
