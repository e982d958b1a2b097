// SPDX-License-Identifier: Apache-2.0
#include "src/feed/feed.h"

#include <algorithm>
#include <chrono>
#include <random>
#include <thread>
#include <utility>

#include "engine/base/system_clock.h"
#include "src/peers/serving/request_text.h"

namespace dyno {
namespace {

std::string feed_error_of(std::string_view reply) {
  if (!is_error_reply(reply)) return "expected the reply to TRANSFER FEED";
  reply.remove_prefix(reply.starts_with("-ERR ") ? 5 : 1);
  return std::string(reply.substr(0, reply.find('\r')));
}

}  // namespace

std::string draw_feed_id() {
  std::random_device source;
  std::string id(40, '0');
  for (char& digit : id) digit = "0123456789abcdef"[source() % 16];
  return id;
}

void Feed::Clock::note(int64_t asked_us, int64_t its_us, int64_t answered_us) {
  // Clocks drift apart by up to so much of the time.
  constexpr int64_t kDriftShare = 2000;
  if (answered_us - asked_us > round_trip_us + (asked_us - noted_us) / kDriftShare) return;
  round_trip_us = answered_us - asked_us;
  offset_us = asked_us + round_trip_us / 2 - its_us;
  noted_us = asked_us;
}

Feed::Feed(Host host) : host_(std::move(host)), id_(draw_feed_id()) {}

Feed::~Feed() {
  const std::string_view words[] = {"CLOSE", id_};
  for (const FeedPlan::Source& source : plan_.sources) host_.ask(source.node, words);
}

bool Feed::fail(const std::string& why) {
  if (error_.empty()) error_ = why;
  return false;
}

bool Feed::open() {
  plan_ = host_.plan();
  if (plan_.sources.empty()) return fail("some keys have no node that serves them");
  for (const FeedPlan::Source& source : plan_.sources) {
    std::vector<std::string> texts = {"OPEN", id_, source.leads ? "1" : "0"};
    texts.emplace_back(host_.options.is_gentle ? "1" : "0");
    texts.emplace_back(host_.options.held ? host_.options.held->bytes() : "");
    for (const TokenRange range : source.ranges) {
      texts.insert(texts.end(), {std::to_string(range.first), std::to_string(range.last)});
    }
    const std::string_view reply =
        host_.ask(source.node, std::vector<std::string_view>(texts.begin(), texts.end()));
    if (!reply.starts_with("+OK")) return fail(feed_error_of(reply));
  }
  clocks_.resize(plan_.sources.size());
  order_.emplace(plan_.sources.size());
  return true;
}

bool Feed::fetch(size_t source, Fetch* fetched) {
  const std::string round = std::to_string(round_);
  const std::string offset = std::to_string(fetched->batches.size());
  const std::string_view words[] = {"NEXT", id_, round, offset};
  const int64_t asked_us = monotonic_us();
  const std::string_view reply = host_.ask(plan_.sources[source].node, words);
  const int64_t answered_us = monotonic_us();
  const auto parts = elements_of_reply(reply);
  if (!parts || parts->size() != 3) return fail(feed_error_of(reply));
  clocks_[source].note(asked_us, integer_of_reply((*parts)[0]).value_or(0), answered_us);
  fetched->state = static_cast<FeedState>(integer_of_reply((*parts)[1]).value_or(0));
  fetched->batches += bulk_of_reply((*parts)[2]).value_or("");
  return true;
}

bool Feed::fetch_round(bool* is_scanned, size_t* bytes) {
  std::vector<Fetch> fetches(plan_.sources.size());
  const auto has_ended = [](const Fetch& each) { return each.state >= FeedState::kEnd; };
  for (int64_t pause_us = 500;; pause_us = std::min<int64_t>(2 * pause_us, 16'000)) {
    for (size_t source = 0; source < fetches.size(); ++source) {
      while (!has_ended(fetches[source])) {
        if (!fetch(source, &fetches[source])) return false;
        if (fetches[source].state == FeedState::kNotYet) break;
      }
    }
    if (std::ranges::all_of(fetches, has_ended)) break;
    if (!host_.goes_on()) return fail("interrupted");
    std::this_thread::sleep_for(std::chrono::microseconds(pause_us));
  }
  for (size_t source = 0; source < fetches.size(); ++source) {
    *is_scanned &= fetches[source].state == FeedState::kEndScanned;
    *bytes += fetches[source].batches.size();
    if (!order_->add(source, std::move(fetches[source].batches), clocks_[source].offset_us)) {
      return fail("a node has sent malformed changes");
    }
  }
  return true;
}

bool Feed::pass(int64_t unix_ms, const FeedBatch& batch, const Sink& sink) {
  unix_ms = std::max(unix_ms, latest_ms_);
  bool has_flush = false;
  std::string_view rest = batch.changes;
  while (const std::optional<FeedChange> change = FeedChange::take(&rest)) {
    if (change->kind == FeedChange::Kind::kBreak) return fail(std::string(change->body));
    has_flush |= change->kind == FeedChange::Kind::kFlush;
    if (!has_flush || plan_.sources.size() == 1) continue;
    flush_ = {change->db, unix_ms};
    return fail("keys of several nodes were flushed");
  }
  if (!rest.empty()) return fail("a node has sent malformed changes");
  latest_ms_ = unix_ms;
  if (const std::string error = batch.changes.empty() ? "" : sink(unix_ms, batch.changes);
      !error.empty()) {
    has_sink_failed_ = true;
    return fail(error);
  }
  const bool is_well_formed = digests_.add(batch.notes);
  if (has_flush || !is_well_formed) digests_.forget();
  return is_well_formed || fail("a node has sent malformed digests");
}

bool Feed::step(const Sink& sink) {
  constexpr int64_t kRoundUs = 20'000;
  constexpr size_t kBusyBytes = size_t{1} << 20;
  if (!error_.empty() || (!order_ && !open())) return false;
  if (!host_.goes_on()) return fail("interrupted");
  const int64_t began_us = monotonic_us();
  const int64_t to_unix_us = unix_time_us() - began_us;
  began_ms_.push_back((began_us + to_unix_us) / 1000);
  ++round_;
  bool is_scanned = true;
  size_t bytes = 0;
  if (!fetch_round(&is_scanned, &bytes)) return false;
  if (host_.plan() != plan_) return fail("another node has taken over some keys");
  if (!is_whole() && (!is_scanned || whole_at_ == 0)) {
    whole_at_ = is_scanned ? round_ + BatchOrder::kRoundsApart : 0;
  }
  if (!order_->end_round([&](const FeedBatch& batch) {
        return pass((batch.time_us + to_unix_us) / 1000, batch, sink);
      })) {
    return false;
  }
  for (; round_ - began_ms_.size() < order_->passed(); began_ms_.pop_front()) {
    complete_ms_ = std::max(complete_ms_, began_ms_.front());
  }
  latest_ms_ = std::max(latest_ms_, complete_ms_);
  due_us_ = is_whole() && bytes < kBusyBytes ? began_us + kRoundUs : 0;
  return true;
}

}  // namespace dyno
