// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/export/node_feed.h"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>
#include <vector>

#include "engine/base/system_clock.h"
#include "engine/commands/function_dump.h"
#include "src/feed/feed_sources.h"
#include "src/peers/ring_node.h"
#include "src/peers/serving/request_text.h"
#include "src/transfer/export/change_fold.h"
#include "src/transfer/export/rdb_writer.h"
#include "src/transfer/formats/index_records.h"
#include "src/transfer/formats/node_requests.h"

namespace dyno {

std::filesystem::path spool_folder(const Config& config) {
  const std::string own = config.storage.path.get();
  if (::access(own.c_str(), W_OK | X_OK) == 0) return own;
  std::error_code error;
  const std::filesystem::path temporary = std::filesystem::temp_directory_path(error);
  return error ? "/tmp" : temporary;
}

FeedLink::FeedLink(const TransferContext& context, ServerLink::GoesOn goes_on)
    : context_(context), goes_on_(std::move(goes_on)) {}

std::string_view FeedLink::ask(NodeIndex node, Words words,
                               const std::function<bool()>& is_needed) {
  RingNode* ring = context_.ring;
  if (ring == nullptr || node == kNoNode || node == ring->self()) {
    own_reply_.clear();
    Reply reply(&own_reply_);
    context_.sources->answer(words, node == kNoNode ? nullptr : ring, reply);
    return own_reply_.view();
  }
  const std::string number = std::to_string(node);
  std::vector<std::string_view> request = {"TRANSFER", "FEED", number};
  request.insert(request.end(), words.begin(), words.end());
  is_awaited_ = [&] {
    return ring->view()->nodes[node].state != NodeState::kDown && (!is_needed || is_needed());
  };
  const std::string_view reply = call(request);
  is_awaited_ = nullptr;
  return reply;
}

std::optional<std::string> FeedLink::indexes() {
  constexpr std::string_view kRequest[] = {"FT._DUMP"};
  const std::optional<std::string_view> commands = bulk_of_reply(call(kRequest));
  return commands ? std::optional<std::string>(*commands) : std::nullopt;
}

std::string_view FeedLink::call(Words request) {
  if (!link_ || !link_->error().empty()) {
    // The sources are told of the end also when it was asked for.
    link_.emplace([this, end_us = int64_t{0}]() mutable {
      if (goes_on_() && (!is_awaited_ || is_awaited_())) return end_us = 0, true;
      if (end_us == 0) end_us = monotonic_us() + 200'000;
      return monotonic_us() < end_us;
    });
    link_->adopt(context_.connect());
  }
  const auto reply = link_->send(request) ? link_->read_reply() : std::nullopt;
  return reply ? *reply : failure_ = "-ERR " + link_->error() + "\r\n";
}

NodeFeed::NodeFeed(const TransferContext& context, ServerLink::GoesOn goes_on, FeedOptions options)
    : context_(context), goes_on_(std::move(goes_on)), link_(context, goes_on_) {
  const auto plan = [this, is_of_shard = options.is_of_shard] {
    return is_of_shard ? FeedPlan::of_shard(context_.ring) : FeedPlan::of(context_.ring);
  };
  const auto ask = [this, plan](NodeIndex node, Words words) {
    return link_.ask(node, words, [&] {
      return std::ranges::count(plan().sources, node, &FeedPlan::Source::node) != 0;
    });
  };
  if (options.is_gentle) pace_.emplace();
  feed_.emplace(Feed::Host{plan, ask, goes_on_, std::move(options)});
}

std::optional<std::string> NodeFeed::changed_libraries() {
  const uint64_t edition = function_registry().edition();
  if (std::exchange(edition_, edition) == edition) return std::nullopt;
  return dump_functions(*function_registry().current());
}

std::string NodeFeed::reach_instant(const Feed::Sink& sink) {
  while (!feed_->is_whole()) {
    if (!feed_->step(sink)) return feed_->error();
  }
  instant_ms_ = feed_->latest_ms();
  return "";
}

std::string NodeFeed::write_instant(FileSink& file, const Instant& instant) {
  ChangeFold fold(context_.executor.commands(), context_.executor.keyspace().hash_rule(),
                  instant.spool);
  std::string error;
  const auto gather = [&](int64_t, std::string_view changes) {
    while (std::optional<FeedChange> change = FeedChange::take(&changes)) {
      if (change->is_of_module && instant.omits_modules) {
        change = FeedChange{.db = change->db, .key = change->key};
      } else if (change->is_of_module && instant.judge_module) {
        error = instant.judge_module(*change);
      }
      if (error.empty()) error = fold.add(*change);
      if (!error.empty()) break;
    }
    return error;
  };
  if (std::string why = reach_instant(gather); !why.empty()) return why;
  if (!instant.meanwhile) feed_.reset();

  const std::optional<std::string> commands = indexes();
  if (!commands) return kIndexesUnread;
  const Warn warn = [this](const std::string& text) { context_.warn(text); };
  RdbWriter writer(file, instant.format, warn, instant.streams);
  if (instant.at_instant) instant.at_instant(writer);
  if (!commands->empty()) writer.add_aux(kIndexAuxName, *commands);
  if (context_.config.rdb.has_redis_indexes) writer.add_indexes_for_redis(*commands);
  writer.add_libraries(changed_libraries().value_or(""));
  for (const auto& [db, keys] : fold.values()) writer.expect(static_cast<uint64_t>(db), keys);
  const auto goes_on = [&] {
    if (pace_) pace_->step();
    return feed_ ? instant.meanwhile() : goes_on_();
  };
  error = fold.finish(
      [&](int db, std::string_view key, const FeedValue& value) {
        return writer.add_key(static_cast<uint64_t>(db), key, value);
      },
      [&](uint64_t) { return goes_on(); });
  if (error.empty()) error = writer.finish(goes_on);
  key_count_ = writer.key_count();
  return error == kInterrupted && feed_ && !feed_->error().empty() ? feed_->error() : error;
}

bool NodeFeed::keep_up(const Feed::Sink& sink) {
  constexpr int64_t kOtherWorkUs = 20'000;
  if (pace_) pace_->step();
  if (monotonic_us() < next_step_us_) return true;
  if (!feed_->step(sink)) return false;
  next_step_us_ = monotonic_us() + kOtherWorkUs;
  return true;
}

bool NodeFeed::may_try_again() const {
  return feed_ && !feed_->error().empty() && !feed_->has_sink_failed() &&
         feed_->error().find(kUnreadableKey) == std::string::npos;
}

std::string NodeFeed::follow(const Feed::Sink& sink) {
  const int64_t now_us = monotonic_us();
  if (now_us < feed_->due_us()) {
    std::this_thread::sleep_for(std::chrono::microseconds(feed_->due_us() - now_us));
  }
  return feed_->step(sink) ? "" : feed_->error();
}

}  // namespace dyno
