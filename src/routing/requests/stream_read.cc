// SPDX-License-Identifier: Apache-2.0
#include "src/routing/requests/stream_read.h"

#include <algorithm>
#include <optional>

#include "engine/types/stream/stream_arguments.h"
#include "protocol/check.h"
#include "protocol/resp_item.h"
#include "protocol/words.h"
#include "src/peers/serving/request_text.h"

namespace dyno {
namespace {

// The ID of the one entry that XREVRANGE has answered with; nothing for an empty stream.
std::optional<StreamId> id_in_range_reply(std::string_view reply) {
  constexpr std::string_view kOneEntry = "*1\r\n*2\r\n";
  if (!reply.starts_with(kOneEntry)) return std::nullopt;
  reply.remove_prefix(kOneEntry.size());
  return parse_stream_id(bulk_of_reply(reply.substr(0, reply_size(reply))).value_or(""));
}

constexpr size_t kOneStreamHeadBytes = 4;  // Of an array or a map with one stream.

bool has_one_stream(std::string_view reply) {
  return reply.starts_with("*1\r\n") || reply.starts_with("%1\r\n");
}

// Their array follows the stream's name. REQUIRES: has_one_stream().
uint64_t entries_in(std::string_view reply) {
  std::optional<RespItem> item = take_resp_item(&reply);
  while (item && item->is_aggregate()) item = take_resp_item(&reply);
  item = take_resp_item(&reply);
  return item ? item->parts() : 0;
}

std::string encoded_request(const std::vector<std::string_view>& words) {
  std::string bytes;
  append_request(&bytes, words);
  return bytes;
}

}  // namespace

bool has_block_option(Args stream_read) {
  ReadArguments read;
  return parse_read(stream_read, &read).empty() && read.timeout_at != 0;
}

StreamRead::StreamRead(Args args) : words_(args.begin(), args.end()) {
  ReadArguments read;
  DYNO_CHECK(parse_read(args, &read).empty());
  keys_at_ = read.keys_at;
  streams_ = read.keys.size();
  timeout_at_ = read.timeout_at;
  timeout_ms_ = read.timeout_ms;
  has_group_ = read.has_group;
  count_ = read.count;
  total_count_ = read.total_count;
  total_bytes_ = read.total_bytes;
}

std::vector<std::string> StreamRead::with_timeout(int64_t timeout_ms) const {
  std::vector<std::string> words = words_;
  words[timeout_at_] = std::to_string(timeout_ms);
  return words;
}

std::vector<uint32_t> StreamRead::lacking_ends() const {
  std::vector<uint32_t> lacking;
  for (uint32_t stream = 0; stream < streams_ && blocks(); ++stream) {
    const std::string& id = words_[id_at(stream)];
    const bool lacks =
        has_group_ ? !ends_.empty() && ends_[stream].empty() : id == "$" || id == "+";
    if (lacks) lacking.push_back(stream);
  }
  return lacking;
}

std::string StreamRead::end_request(uint32_t stream) const {
  return encoded_request({"XREVRANGE", key(stream), "+", "-", "COUNT", "1"});
}

// The stream's last ID may be higher than that of its last entry, but no entry lies between them.
void StreamRead::note_end(uint32_t stream, std::string_view reply) {
  const StreamId end = id_in_range_reply(reply).value_or(StreamId{});
  std::string& id = has_group_ ? ends_[stream] : words_[id_at(stream)];
  id = (id == "+" ? end.previous().value_or(end) : end).text();
}

std::vector<std::string> StreamRead::options() const {
  std::vector<std::string> words = {words_.front()};
  for (size_t at = 1; at + 1 < keys_at_;) {
    const std::string& option = words_[at];
    const size_t values = is_word(option, "GROUP") ? 2 : is_word(option, "NOACK") ? 0 : 1;
    for (const size_t end = at + 1 + values; at < end; ++at) {
      if (!is_word(option, "BLOCK")) words.push_back(words_[at]);
    }
  }
  return words;
}

std::string StreamRead::attempt(uint32_t stream) const {
  std::vector<std::string> words = options();
  words.insert(words.end(), {"STREAMS", key(stream), words_[id_at(stream)]});
  return encoded_request({words.begin(), words.end()});
}

// Of two options of one name, the later counts.
std::optional<std::vector<std::string>> StreamRead::attempt_after(
    std::span<const std::string> replies) const {
  uint64_t entries = 0;
  uint64_t bytes = 0;
  for (const std::string& reply : replies) {
    if (!has_one_stream(reply)) continue;
    entries += entries_in(reply);
    bytes += reply.size() - kOneStreamHeadBytes;
  }
  const bool is_spent = entries >= total_count_ || (entries != 0 && bytes >= total_bytes_);
  if (is_spent || replies.size() == streams_) return std::nullopt;
  std::vector<std::string> words = options();
  if (total_count_ != UINT64_MAX) {
    words.insert(words.end(), {"COUNT", std::to_string(std::min(count_, total_count_ - entries))});
  }
  if (total_bytes_ != UINT64_MAX) {
    const uint64_t left = bytes < total_bytes_ ? total_bytes_ - bytes : 1;
    words.insert(words.end(), {"MAXSIZE", std::to_string(left)});
  }
  const auto stream = static_cast<uint32_t>(replies.size());
  words.insert(words.end(), {"STREAMS", key(stream), words_[id_at(stream)]});
  return words;
}

std::string StreamRead::merged(std::span<const std::string> replies) {
  char kind = 0;
  size_t count = 0;
  std::string streams;
  for (const std::string& reply : replies) {
    if (!has_one_stream(reply)) continue;
    kind = reply.front();
    ++count;
    streams.append(reply, kOneStreamHeadBytes);
  }
  if (count != 0) return kind + std::to_string(count) + "\r\n" + streams;
  const auto error = std::ranges::find_if(replies, is_error_reply);
  return error == replies.end() ? replies.front() : *error;
}

bool StreamRead::prepare_probe() {
  if (!has_group_ || !ends_.empty()) return true;
  ends_.resize(streams_);
  return false;
}

std::string StreamRead::probe(std::span<const uint32_t> streams, int64_t timeout_ms) const {
  const std::string timeout = std::to_string(timeout_ms);
  std::vector<std::string_view> words = {"XREAD", "COUNT", "1", "BLOCK", timeout, "STREAMS"};
  for (const uint32_t stream : streams) words.push_back(key(stream));
  for (const uint32_t stream : streams) {
    words.push_back(has_group_ ? ends_[stream] : words_[id_at(stream)]);
  }
  return encoded_request(words);
}

void StreamRead::forget_ends() {
  ends_.clear();
}

}  // namespace dyno
