// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/import/write_pipeline.h"

#include <algorithm>
#include <vector>

#include "engine/base/system_clock.h"
#include "protocol/resp_request.h"
#include "src/peers/serving/request_text.h"
#include "src/transfer/formats/node_requests.h"
#include "src/transfer/formats/rdb_reader.h"

namespace dyno {
namespace {

constexpr size_t kWriteBatchBytes = size_t{256} << 10;
constexpr size_t kWriteBatchCount = 1024;

// The first error of a reply, or among the replies of a transaction; empty if there is none.
std::string_view first_error_of(std::string_view reply) {
  if (!reply.starts_with('*')) return is_error_reply(reply) ? reply : std::string_view();
  std::string_view rest = reply.substr(reply.find('\n') + 1);
  while (!rest.empty() && !is_error_reply(rest)) {
    rest.remove_prefix(std::max<size_t>(reply_size(rest), 1));
  }
  return rest;
}

}  // namespace

bool WritePipeline::set_repeatable(bool is_repeatable) {
  if (is_repeatable != is_repeatable_ && !settle()) return false;
  is_repeatable_ = is_repeatable;
  return failure_.why.empty();
}

bool WritePipeline::select(uint64_t db) {
  if (db == db_) return true;
  const std::string number = std::to_string(db);
  const std::string_view words[] = {"SELECT", number};
  // Writes must not follow a SELECT that fails, nor be repeated in another database.
  if (db > highest_db_ || is_repeatable_) {
    const std::optional<std::string> reply = call(words);
    if (!reply) return false;
    if (is_error_reply(*reply)) {
      return fail("the data uses database " + number + ", but: " + reply_line(*reply));
    }
    highest_db_ = std::max(highest_db_, db);
  } else if (!add(words)) {
    return false;
  }
  db_ = db;
  return true;
}

bool WritePipeline::add(Words words) {
  append_words(&building_.requests, words);
  if (++building_.count < kWriteBatchCount && building_.requests.size() < kWriteBatchBytes) {
    return failure_.why.empty();
  }
  return send_batch() && (refused_.count == 0 || settle());
}

bool WritePipeline::settle() {
  return send_batch() && send_batch() && repeat_refused();
}

// Afterwards, the batch that was built runs, and the one before it has been answered.
bool WritePipeline::send_batch() {
  if (!failure_.why.empty()) return false;
  if (building_.count != 0) {
    if (std::string why = before_send_(); !why.empty()) return fail(std::move(why));
    if (!link_.write(building_.requests)) return fail_with_link();
  }
  std::swap(building_, running_);
  const bool is_answered = read_replies(building_);
  building_.count = 0;
  building_.requests.clear();
  if (building_.requests.capacity() > 4 * kWriteBatchBytes) building_.requests.shrink_to_fit();
  return is_answered;
}

bool WritePipeline::read_replies(const Batch& batch) {
  RequestParser parser;
  std::string_view requests = batch.requests;
  size_t parsed = 0;
  for (size_t i = 0; i < batch.count; ++i) {
    const std::optional<std::string_view> reply = link_.read_reply();
    if (!reply) return fail_with_link();
    if (first_error_of(*reply).empty()) continue;
    if (allows_busy_keys_ && reply->starts_with("-BUSYKEY")) {
      ++busy_keys_;
      continue;
    }
    std::string_view request;
    for (; parsed <= i; ++parsed) {
      parser.next();
      DYNO_CHECK(parser.parse(requests, {.bulk_bytes_max = INT64_MAX}) ==
                 RequestParser::Status::kRequest);
      request = requests.substr(0, parser.size());
      requests.remove_prefix(request.size());
    }
    if (!may_repeat(*reply)) return check(parser.args(), *reply);
    refused_.requests += request;
    ++refused_.count;
  }
  return true;
}

// Memory may return soon too: when values have moved to disk, or deleted ones have been freed.
bool WritePipeline::may_repeat(std::string_view error) const {
  constexpr int64_t kRingPatienceUs = 30'000'000;
  constexpr int64_t kMemoryPatienceUs = 10'000'000;
  const int64_t waited_us = repeating_since_us_ == 0 ? 0 : monotonic_us() - repeating_since_us_;
  return is_repeatable_ &&
         (error.starts_with("-OOM") ? waited_us < kMemoryPatienceUs
                                    : is_transient_error(error) && waited_us < kRingPatienceUs);
}

bool WritePipeline::repeat_refused() {
  constexpr int kPauseMs = 100;
  for (repeating_since_us_ = monotonic_us(); refused_.count != 0;) {
    if (!link_.fill_within(kPauseMs)) return fail_with_link();
    building_ = std::exchange(refused_, {});
    if (!send_batch() || !send_batch()) return false;
  }
  repeating_since_us_ = 0;
  return true;
}

std::optional<std::string> WritePipeline::call(Words words) {
  if (is_repeatable_ ? !settle() : !send_batch()) return std::nullopt;
  if (std::string why = before_send_(); !why.empty()) return fail(std::move(why)), std::nullopt;
  if (!link_.send(words)) return fail_with_link(), std::nullopt;
  if (!send_batch()) return std::nullopt;
  const std::optional<std::string_view> reply = link_.read_reply();
  if (!reply) return fail_with_link(), std::nullopt;
  return std::string(*reply);
}

std::optional<std::string> WritePipeline::must(std::initializer_list<std::string_view> words) {
  const Words all(words.begin(), words.size());
  std::optional<std::string> reply = call(all);
  return reply && check(all, *reply) ? std::move(reply) : std::nullopt;
}

bool WritePipeline::check(Words words, std::string_view reply) {
  const std::string_view error = first_error_of(reply);
  if (error.empty()) return true;
  const CommandSpec* spec = commands_.find(words);
  std::vector<int> keys;
  std::string what(words[0]);
  if (spec != nullptr && spec->has_arity(words) && CommandTable::key_indexes(*spec, words, &keys) &&
      !keys.empty()) {
    // Otherwise another database may have been selected since.
    const auto db = is_repeatable_ ? std::optional(db_) : std::nullopt;
    what += " of " + describe_key(db, words[static_cast<size_t>(keys[0])]);
  }
  // After ring.refuse_cross_slot has changed, the next attempt takes such writes apart.
  return fail(what + " was refused: " + reply_line(error),
              is_transient_error(error) || error.starts_with("-CROSSSLOT"));
}

bool WritePipeline::fail(std::string why, bool is_transient) {
  if (failure_.why.empty()) failure_ = {std::move(why), is_transient};
  return false;
}

bool WritePipeline::fail_with_link() {
  return fail("the link to the node has failed: " + link_.error(), /*is_transient=*/true);
}

}  // namespace dyno
