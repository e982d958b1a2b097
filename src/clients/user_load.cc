// SPDX-License-Identifier: Apache-2.0
#include "src/clients/user_load.h"

#include <algorithm>
#include <utility>

#include "engine/base/system_clock.h"

namespace dyno {

void UserLoad::set_limits(UserLimits limits) {
  connections_max_ = limits.connections;
  // What was had beyond a former rate is forgiven.
  if (requests_.per_s.exchange(limits.requests_per_s) != limits.requests_per_s)
    requests_.paid_ns = 0;
  if (bytes_.per_s.exchange(limits.bytes_per_s) != limits.bytes_per_s) bytes_.paid_ns = 0;
}

UserLoad::Counts UserLoad::counts() const {
  return {connections_, refused_, requests_.total, bytes_.total, delayed_};
}

int64_t UserLoad::Meter::add(int64_t amount, int64_t now_us) {
  if (amount != 0) total.fetch_add(amount, std::memory_order_relaxed);
  const int64_t rate = per_s.load(std::memory_order_relaxed);
  if (rate == 0) return 0;
  // A day, so that a huge reply at a tiny rate overflows nothing.
  constexpr double kCostNsMax = 86'400e9;
  const auto cost_ns = static_cast<int64_t>(
      std::min(static_cast<double>(amount) * 1e9 / static_cast<double>(rate), kCostNsMax));
  int64_t before = paid_ns.load();
  int64_t after = 0;
  do {
    after = std::max(before, (now_us - kBurstUs) * 1000) + cost_ns;
  } while (!paid_ns.compare_exchange_weak(before, after));
  return after / 1000;
}

bool UserShare::join(const std::shared_ptr<UserLoad>& load) {
  if (load == load_) return true;
  const int64_t most = load->connections_max_;
  if (++load->connections_ > most && most != 0) {
    --load->connections_;
    ++load->refused_;
    return false;
  }
  leave();
  load_ = load;
  is_free_ = !load_->has_rates();
  return true;
}

void UserShare::leave() {
  if (load_ == nullptr) return;
  report();
  --std::exchange(load_, nullptr)->connections_;
  is_free_ = has_paid_ = false;
  ready_us_ = 0;
}

void UserShare::report() {
  if (load_ == nullptr) return;
  const bool has_rates = load_->has_rates();
  is_free_ = !has_rates && ready_us_ == 0;
  if (requests_ != 0 || bytes_ != 0) report(has_rates ? monotonic_us() : 0);
}

int64_t UserShare::report(int64_t now_us) {
  // The one that has paid in advance has run by now.
  if (requests_ != 0 && std::exchange(has_paid_, false)) --requests_;
  return std::max(load_->requests_.add(std::exchange(requests_, 0), now_us),
                  load_->bytes_.add(std::exchange(bytes_, 0), now_us));
}

// A request takes its place in the line before it waits, so connections go on in turn.
bool UserShare::may_run(int64_t now_us) {
  const int64_t paid_us = report(now_us);
  if (!std::exchange(has_paid_, true)) {
    ready_us_ = std::max(paid_us, load_->requests_.add(1, now_us));
    if (ready_us_ > now_us) ++load_->delayed_;
  }
  // The rates may have been raised.
  ready_us_ = std::min(ready_us_, std::max(paid_us, load_->requests_.add(0, now_us)));
  if (ready_us_ <= now_us) ready_us_ = 0;
  return ready_us_ == 0;
}

}  // namespace dyno
