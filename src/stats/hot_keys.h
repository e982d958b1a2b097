// SPDX-License-Identifier: Apache-2.0
//
// The keys that most commands name, from a sample that is taken only while somebody looks. The
// sample has about kSamplesPerSecond commands whatever the load, and older ones fade. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/execution/command.h"

namespace dyno {

class HotKeys {
 public:
  static constexpr double kSamplesPerSecond = 1000;
  static constexpr size_t kKeysMax = 1024;
  // Names that differ only behind so many bytes count as one.
  static constexpr size_t kNameBytesMax = 256;

  struct Key {
    int db = 0;
    std::string name;
    std::string_view command;  // The latest one.
    double per_second = 0;
  };

  // All that a command costs while nobody looks.
  [[nodiscard]] bool is_on() const { return gap_.load(std::memory_order_relaxed) != 0; }
  void note(int db, const CommandSpec& spec, Args args);

  // Starts to sample, or goes on. About once a second, with the time since the last call.
  void advance(double seconds, double commands_per_second);
  // Forgets everything.
  void stop();

  // The hottest first. A key that was drawn only a few times may be so by chance, and is left out.
  [[nodiscard]] std::vector<Key> hottest(size_t count) const;
  [[nodiscard]] bool has_sampled() const;

 private:
  struct Tally {
    double commands = 0;
    double samples = 0;
    double unfaded = 0;  // Commands since the last advance().
    std::string_view command;
  };

  void add(int db, std::string_view name, std::string_view command, uint32_t commands);

  std::atomic<uint32_t> gap_{0};  // One command in so many is drawn; 0: none.
  mutable std::mutex mutex_;      // Guards what follows.
  std::map<std::pair<int, std::string>, Tally> tallies_;
  double seconds_ = 0;  // Fades like the tallies.
};

}  // namespace dyno
