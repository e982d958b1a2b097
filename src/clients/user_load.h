// SPDX-License-Identifier: Apache-2.0
//
// What the connections of one ACL user ask of this node, and the limits on that. A user beyond a
// rate is slowed: each connection waits with its next request until all that the user has had so
// far is paid for (the generic cell rate algorithm).
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

namespace dyno {

// At each node; 0: none.
struct UserLimits {
  int64_t connections = 0;
  int64_t requests_per_s = 0;
  int64_t bytes_per_s = 0;  // Of requests and replies together.
};

// Thread-safe.
class UserLoad {
 public:
  // A user who has been idle may have this much of its rates at once.
  static constexpr int64_t kBurstUs = 1'000'000;

  struct Counts {
    int64_t connections = 0;  // At present.
    int64_t refused = 0;      // Connections.
    int64_t requests = 0;
    int64_t bytes = 0;
    int64_t delayed = 0;  // Requests.
  };

  void set_limits(UserLimits limits);
  [[nodiscard]] bool has_rates() const {
    return requests_.per_s.load(std::memory_order_relaxed) != 0 ||
           bytes_.per_s.load(std::memory_order_relaxed) != 0;
  }
  [[nodiscard]] Counts counts() const;

 private:
  friend class UserShare;

  struct Meter {
    // Returns when the amount will be paid for. `now_us` matters only if there is a rate.
    int64_t add(int64_t amount, int64_t now_us);

    std::atomic<int64_t> per_s{0};
    std::atomic<int64_t> total{0};
    std::atomic<int64_t> paid_ns{0};
  };

  std::atomic<int64_t> connections_max_{0};
  std::atomic<int64_t> connections_{0};
  std::atomic<int64_t> refused_{0};
  std::atomic<int64_t> delayed_{0};
  Meter requests_;
  Meter bytes_;
};

// One connection's part of it. For one thread at a time.
class UserShare {
 public:
  UserShare() = default;
  ~UserShare() { leave(); }
  UserShare(const UserShare&) = delete;
  UserShare& operator=(const UserShare&) = delete;

  // False if that user has enough connections; this one then stays where it was.
  [[nodiscard]] bool join(const std::shared_ptr<UserLoad>& load);
  void leave();
  [[nodiscard]] bool has_joined() const { return load_ != nullptr; }
  // Its next request needs neither join() nor may_run().
  [[nodiscard]] bool is_free() const { return is_free_; }

  void note_request(size_t bytes) {
    ++requests_;
    bytes_ += static_cast<int64_t>(bytes);
  }
  void note_sent(int64_t bytes) { bytes_ += bytes; }
  // Adds what was noted to the user's load. Once in a turn is enough.
  void report();

  // Otherwise it has to ask again at ready_us(). REQUIRES: has_joined().
  [[nodiscard]] bool may_run(int64_t now_us);
  // 0 unless it waits.
  [[nodiscard]] int64_t ready_us() const { return ready_us_; }

 private:
  // Returns when the user will have paid for all.
  int64_t report(int64_t now_us);

  std::shared_ptr<UserLoad> load_;
  bool is_free_ = false;
  bool has_paid_ = false;  // For its next request.
  int64_t requests_ = 0;
  int64_t bytes_ = 0;
  int64_t ready_us_ = 0;
};

}  // namespace dyno
