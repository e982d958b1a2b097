// SPDX-License-Identifier: Apache-2.0
#include "src/feed/feed_source.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "engine/base/system_clock.h"
#include "ring/consensus/proposals/leaders.h"
#include "src/os/named_thread.h"
#include "src/peers/ring_node.h"

namespace dyno {
namespace {

// For a feed that is silent, and for a transaction that stays open.
constexpr int64_t kSourcePatienceUs = 30'000'000;
constexpr size_t kScanAheadBytes = size_t{4} << 20;
constexpr size_t kAnswerBytesMax = size_t{512} << 10;
constexpr char kHasOtherSource[] = "another node has taken over the keys";

// Only replicas keep their digests current.
std::optional<Capture::Digests> digests_for(RingNode* ring, std::optional<SlotDigests> held) {
  if (ring == nullptr || !held || ring->view()->epoch->is_single_replica()) return std::nullopt;
  return Capture::Digests{ring->replica(), std::move(*held)};
}

}  // namespace

FeedSource::FeedSource(Parts parts, FeedPlan::Source share, FeedOptions options)
    : parts_(parts),
      share_(std::move(share)),
      capture_(
          std::make_shared<Capture>(parts.executor, share_.ranges,
                                    parts.ring == nullptr ? nullptr : &parts.ring->logs().intents(),
                                    digests_for(parts.ring, std::move(options.held)))),
      asked_us_(monotonic_us()) {
  if (options.is_gentle) pace_.emplace();
  thread_ = try_thread("feed-source", [this] { run(); });
  if (thread_.joinable()) return;
  error_ = "the system refuses a thread";
  has_ended_.store(true);
}

FeedSource::~FeedSource() {
  close();
  if (thread_.joinable()) thread_.join();
}

void FeedSource::close() {
  is_closed_.store(true);
  wake_.notify_one();
}

bool FeedSource::goes_on() const {
  return !is_closed_.load() && monotonic_us() - asked_us_.load() < kSourcePatienceUs;
}

bool FeedSource::is_over() const {
  return has_ended_.load() && !goes_on();
}

FeedSource::Answer FeedSource::next(uint64_t round, uint64_t offset) {
  asked_us_.store(monotonic_us());
  const std::lock_guard lock(mutex_);
  if (round == round_ && offset <= output_.batches.size()) {
    Answer answer{FeedState::kMore, output_.batches.substr(offset, kAnswerBytesMax)};
    if (offset + answer.bytes.size() < output_.batches.size()) return answer;
    answer.state = output_.is_scanned ? FeedState::kEndScanned : FeedState::kEnd;
    return answer;
  }
  if (!error_.empty()) return {.error = error_};
  if (round != round_ + 1) return {.error = "expected round " + std::to_string(round_ + 1)};
  if (wanted_.exchange(round) != round) wake_.notify_one();
  return {};
}

bool FeedSource::await(const std::function<bool()>& is_so) const {
  const int64_t began_us = monotonic_us();
  while (!is_so()) {
    const int64_t waited_us = monotonic_us() - began_us;
    if (!goes_on() || waited_us > kSourcePatienceUs) return false;
    std::this_thread::sleep_for(
        std::chrono::microseconds(std::clamp<int64_t>(waited_us / 2, 300, 20'000)));
  }
  return true;
}

void FeedSource::run() {
  std::string why = begin();
  if (why.empty()) why = serve();
  capture_->fail(why);
  {
    const std::lock_guard lock(mutex_);
    error_ = why;
    output_ = {};
    round_ = UINT64_MAX - 1;
  }
  // A capture that has failed takes nothing, so it does no harm if a script never ends.
  for (int tries = 0; !parts_.tap.detach(*capture_) && tries < 100; ++tries) {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  has_ended_.store(true);
}

std::string FeedSource::begin() {
  const WriteIntents* intents = parts_.ring == nullptr ? nullptr : &parts_.ring->logs().intents();
  if (parts_.ring != nullptr) {
    std::string why = parts_.catch_up([this] { return goes_on(); });
    if (!why.empty()) return why;
  }
  if (share_.leads) {
    LeaderStates own;
    RangeSet led;
    const SharedView view = parts_.ring->view();
    if (view->leaders == nullptr || view->leaders->serving == nullptr) return kHasOtherSource;
    for (const SharedLeaderState& leader_state : view->leaders->serving->all) {
      if (!intersect(leader_state->group().ranges, share_.ranges)) continue;
      own.all.push_back(leader_state);
      led = united(led, leader_state->group().ranges);
    }
    if (!without(share_.ranges, led).empty()) return kHasOtherSource;
    leader_states_ = std::make_shared<const LeaderStates>(std::move(own));
    // Their writes will be merged, and so could not be told together with their other parts.
    if (!await([&] { return std::ranges::none_of(intents->all(), &WriteIntent::is_inherited); })) {
      return "a transaction of the former leader stays undecided";
    }
  }
  if (!await([&] { return parts_.tap.attach(capture_, intents); })) return "a script does not end";
  capture_->keep_held();
  return "";
}

bool FeedSource::scan() {
  if (!capture_->scan()) return false;
  if (pace_) pace_->step();
  return true;
}

std::string FeedSource::serve() {
  uint64_t closed = 0;
  bool is_scanned = false;
  while (goes_on()) {
    if (wanted_.load() > closed) {
      // While there is much to scan, a round is worth its messages only with some of that.
      for (const int64_t end_us = monotonic_us() + 2000;
           capture_->bytes() < kAnswerBytesMax && monotonic_us() < end_us && scan();) {
      }
      if (std::string why = close_round(); !why.empty()) return why;
      const std::lock_guard lock(mutex_);
      closed = round_;
      is_scanned = output_.is_scanned;
    } else if (is_scanned || capture_->bytes() >= kScanAheadBytes || !scan()) {
      std::unique_lock lock(mutex_);
      wake_.wait_for(lock, std::chrono::microseconds(is_scanned ? 100'000 : 500),
                     [&] { return wanted_.load() > closed || is_closed_.load(); });
    }
  }
  return "the feed was silent for too long";
}

bool FeedSource::holds_keys() const {
  if (parts_.ring == nullptr || share_.leads) return true;
  const SharedView view = parts_.ring->view();
  const NodeIndex self = parts_.ring->self();
  if (view->leaders == nullptr || !view->nodes[self].may_read()) return false;
  RangeSet lacking = share_.ranges;
  for (const Group& group : view->leaders->groups->all()) {
    if (group.has(self)) lacking = without(lacking, group.ranges);
  }
  return lacking.empty();
}

std::string FeedSource::await_decisions(const Capture::Output& output) {
  const LockTable& locks = parts_.ring->locks().table();
  const uint64_t last_holder = locks.last_holder();
  const auto is_deposed = [this] {
    return leader_states_ != nullptr &&
           !std::ranges::all_of(leader_states_->all, &LeaderState::is_leading);
  };
  const auto is_decided = [](const Capture::Output::Undecided& batch) {
    return std::ranges::all_of(batch.intents, [](const SharedIntent& intent) {
      return intent->state() > WriteIntent::State::kPrepared;
    });
  };
  if (!await([&] {
        return is_deposed() || (!locks.has_holder_up_to(last_holder) &&
                                std::ranges::all_of(output.undecided, is_decided));
      })) {
    return "a transaction over several owners stays open";
  }
  if (is_deposed() || !holds_keys()) return kHasOtherSource;
  if (leader_states_ == nullptr) return "";
  CommitWait commit_wait;
  commit_wait.begin(leader_states_);
  commit_wait.note_read({}, monotonic_us());
  static_cast<void>(await([&] { return commit_wait.outcome() != CommitWait::Outcome::kPending; }));
  return commit_wait.outcome() == CommitWait::Outcome::kConfirmed ? "" : kHasOtherSource;
}

std::string FeedSource::close_round() {
  capture_->refresh();
  Capture::Output output = capture_->take();
  std::string why = capture_->failure();
  if (why.empty() && parts_.ring != nullptr) why = await_decisions(output);
  if (!why.empty()) return why;
  capture_->settle(&output);
  const std::lock_guard lock(mutex_);
  std::swap(output_, output);
  ++round_;
  return "";
}

}  // namespace dyno
