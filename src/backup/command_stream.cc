// SPDX-License-Identifier: Apache-2.0
#include "src/backup/command_stream.h"

#include <algorithm>
#include <utility>

#include "engine/keyspace/blessed_keys.h"
#include "engine/types/dump.h"
#include "src/peers/serving/request_text.h"
#include "src/transfer/export/rdb_writer.h"
#include "src/transfer/formats/server_link.h"

namespace dyno {
namespace {

void append_command(std::string* out, std::initializer_list<std::string_view> words) {
  append_words(out, {words.begin(), words.size()});
}

}  // namespace

void CommandStream::select(int db, std::string* out) {
  if (db >= 0 && std::exchange(db_, db) != db) append_command(out, {"SELECT", std::to_string(db)});
}

void CommandStream::add(std::string_view changes, bool omits_modules, std::string* out) {
  std::optional<FeedChange> change = FeedChange::take(&changes);
  if (!change) return;
  const bool tells_blessing = change->kind == FeedChange::Kind::kValue &&
                              format_ == RdbFormat::kAuto &&
                              FeedValue::of(change->body).blessing != FeedValue::Blessing::kUnsaid;
  const bool has_several = !changes.empty() || tells_blessing ||
                           (change->kind == FeedChange::Kind::kCommands &&
                            reply_size(change->body) < change->body.size());
  select(change->db, out);
  if (has_several) append_command(out, {"MULTI"});
  for (; change; change = FeedChange::take(&changes)) {
    if (omits_modules && change->is_of_module) change->kind = FeedChange::Kind::kGone;
    select(change->db, out);
    add_change(*change, out);
  }
  if (has_several) append_command(out, {"EXEC"});
}

void CommandStream::add_change(const FeedChange& change, std::string* out) const {
  using Kind = FeedChange::Kind;
  if (change.kind == Kind::kValue) return add_value(change, out);
  if (change.kind == Kind::kGone) return append_command(out, {"DEL", change.key});
  if (change.kind == Kind::kFlush) {
    return append_command(out, {change.db < 0 ? "FLUSHALL" : "FLUSHDB"});
  }
  const bool is_auto = format_ == RdbFormat::kAuto;
  // All commands on streams begin with an X.
  if (is_auto &&
      (streams_ == StreamForm::kByFormat || change.body.find("\nX") == change.body.npos)) {
    out->append(change.body);
    return;
  }
  // The other formats have neither blessings nor deadlines of members, and only one those of
  // fields.
  for_each_request(
      change.body, [out, is_auto, has_fields = format_ == RdbFormat::kValkey9](Words words) {
        if (words[0] == "XIDMPRECORD" || words[0] == "XCFGSET") return;
        if (words[0] == "XNACK") {
          return append_command(out, {"XCLAIM", words[1], words[2], "", "0", words[6], "TIME", "0",
                                      "RETRYCOUNT", words[8], "FORCE", "JUSTID"});
        }
        if (is_auto) return append_words(out, words);
        if (words[0] == "BLESS" || words[0] == "SPEXPIREAT" || words[0] == "SPERSIST") return;
        if (has_fields) return append_words(out, words);
        if (words[0] == "HSETEX")
          return append_command(out, {"HSET", words[1], words[5], words[6]});
        if (words[0] != "HPEXPIREAT" && words[0] != "HPERSIST") append_words(out, words);
      });
}

void CommandStream::add_value(const FeedChange& change, std::string* out) const {
  std::string converted;
  const FeedValue value = fit_to_format(FeedValue::of(change.body), format_, &converted, streams_);
  const std::string deadline = std::to_string(std::max<int64_t>(value.deadline_ms, 0));
  // SET and RESTORE keep a blessing.
  if (value.blessing == FeedValue::Blessing::kNo) append_command(out, {"DEL", change.key});
  if (value.object.starts_with(static_cast<char>(kRdbString))) {
    std::string_view rest = value.object.substr(1);
    const std::string text = take_rdb_string(&rest, UINT64_MAX).value_or("");
    const std::string_view words[] = {"SET", change.key, text, "PXAT", deadline};
    append_words(out, Words(words).first(value.deadline_ms < 0 ? 3 : 5));
  } else {
    std::string payload(value.object);
    seal_payload(&payload, value.version);
    append_command(out, {"RESTORE", change.key, deadline, payload, "REPLACE", "ABSTTL"});
  }
  if (value.is_blessed()) append_command(out, {"BLESS", "SET", change.key, kNoEvict});
}

void CommandStream::add_libraries(std::string_view payload, std::string* out) const {
  if (format_ != RdbFormat::kRedis6) append_command(out, {"FUNCTION", "RESTORE", payload, "FLUSH"});
}

}  // namespace dyno
