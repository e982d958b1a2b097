// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/import/source_session.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/base/system_clock.h"
#include "protocol/quote.h"
#include "protocol/words.h"
#include "src/transfer/import/import_record.h"
#include "src/transfer/import/source_scan.h"

namespace dyno {
namespace {

constexpr int64_t kSignOfLifeUs = 1'000'000;
constexpr int kStreamWaitMs = 50;
constexpr int64_t kSourceOffsetMax = INT64_MAX / 2;
// While the import ends, the source gets no more time than this to answer.
constexpr int64_t kEndingPatienceUs = 3'000'000;

// Stands for the history of a source that tells none.
constexpr char kScannedHistory[] = "scan";

// Other errors pass, as while the source loads, or is itself a replica without a link.
bool refuses_for_good(std::string_view reply) {
  return reply.starts_with("-ERR") || reply.starts_with("-NOPERM");
}

int64_t source_patience_ms(const Config& config) {
  return std::min<int64_t>(config.import.timeout_s, INT32_MAX) * 1000;
}

TlsFiles source_tls_files(const Config& config) {
  const Config::Import& import = config.import;
  const bool has_own = !import.tls_cert_file.empty();
  return {.certificate = (has_own ? import.tls_cert_file : config.client.tls_cert_file).get(),
          .key = (has_own ? import.tls_key_file : config.client.tls_key_file).get(),
          .authority =
              (import.tls_ca_file.empty() ? config.client.tls_ca_file : import.tls_ca_file).get(),
          .may_be_anonymous = true};
}

}  // namespace

SourceSession::SourceSession(Parts parts, SourceAddress source)
    : parts_(std::move(parts)),
      source_(std::move(source)),
      link_(
          [this] {
            const Wish wish = parts_.wish();
            if (wish != Wish::kCatchUp) return wish == Wish::kGoOn;
            const int64_t since_us = std::max(link_.heard_us(), busy_until_us_);
            return !history_.empty() && monotonic_us() - since_us < kEndingPatienceUs;
          },
          source_patience_ms(parts_.context.config)) {}

ImportFailure SourceSession::run() {
  const ImportStatus before = parts_.status.get();
  history_ = before.history;
  offset_ = before.offset;
  if (greet(link_) && ask_for_data() &&
      (psync_refusal_.empty() ? follow_stream() : copy_by_scan())) {
    return {};
  }
  is_replica_ = false;
  parts_.importer.drop_transaction();
  if (!parts_.importer.settle()) give_up(parts_.importer.failure());
  return failure_.why.empty() ? ImportFailure{link_.error(), /*is_transient=*/true} : failure_;
}

void SourceSession::keep_alive() {
  if (!is_replica_ || monotonic_us() < next_sign_us_) return;
  next_sign_us_ = monotonic_us() + kSignOfLifeUs;
  static_cast<void>(link_.write("\n"));
}

bool SourceSession::greet(ServerLink& link) const {
  const Config& config = parts_.context.config;
  const TlsFiles files = source_tls_files(config);
  return link.connect(source_.host, source_.port, config.import.tls ? &files : nullptr) &&
         link.log_in(config.import.user.get(), config.import.password.get());
}

bool SourceSession::ask_for_data() {
  const std::string port = std::to_string(parts_.context.config.client.port.load());
  if (!link_.must({"PING"}) || !survey_.ask(link_)) return false;
  const auto greets = [this](std::initializer_list<std::string_view> words) {
    const std::optional<std::string_view> reply = link_.call(words);
    // It may be this node, or one of its ring, and a copy begins by dropping the data.
    return reply &&
           (!reply->substr(1).starts_with(kNoReplicasOfDyno) || link_.fail(reply_line(*reply)));
  };
  // Valkey picks its RDB format by the version, which Redis refuses.
  if (!greets({"REPLCONF", "listening-port", port}) ||
      !greets({"REPLCONF", "capa", "eof", "capa", "psync2", "capa", "lz4", "capa", "dyno"}) ||
      !greets({"REPLCONF", "version", "9.2.0"})) {
    return false;
  }
  const bool is_new = history_.empty();
  if (!link_.send({"PSYNC", is_new ? "?" : history_, std::to_string(is_new ? -1 : offset_ + 1)})) {
    return false;
  }
  const std::string line = link_.read_line().value_or("");
  const std::vector<std::string_view> words = plain_words(line);
  if (!is_new && line.starts_with("+CONTINUE")) {
    if (words.size() > 1) history_ = words[1];
    parts_.status.change([](ImportStatus& status) { ++status.partial_syncs; });
    parts_.context.log.write(LogLevel::kNotice, "the import continues where it was interrupted");
    return is_replica_ = true;
  }
  if (is_new && refuses_for_good(line)) {
    psync_refusal_ = line.substr(1, 200);
    return true;
  }
  const auto offset = words.size() >= 3 ? parse_int64(words[2]) : std::nullopt;
  if (!offset || *offset < 0 || *offset > kSourceOffsetMax || words[0] != "+FULLRESYNC") {
    return link_.fail("expected Redis or Valkey to accept PSYNC; got " +
                      quoted_bytes(line.substr(0, 200)));
  }
  if (parts_.wish() != Wish::kGoOn) {
    return !is_new && give_up({"the source no longer has the writes since the link broke"});
  }
  if (!may_replace_copy(words[1])) return false;
  if (ImportFailure taken = parts_.claim.claim(words[1]); !taken.why.empty()) {
    return give_up(std::move(taken));
  }
  is_replica_ = true;
  history_.clear();
  offset_ = *offset;
  if (!load_snapshot()) return false;
  history_ = words[1];
  return true;
}

bool SourceSession::may_replace_copy(std::string_view history) {
  const ImportStatus status = parts_.status.get();
  if (status.copied.empty() || status.is_ordered || status.copied == history) return true;
  ServerLink node([this] { return parts_.wish() == Wish::kGoOn; });
  node.adopt(parts_.context.connect());
  if (survey_.has_all_keys(parts_.context, node)) return true;
  failure_ = {
      "the source may have restarted without its data, so this copy is kept: REPLICAOF NO ONE "
      "makes it final, and REPLICAOF with the address replaces it by the source's data"};
  return false;
}

void SourceSession::note_copy(const std::string& history) {
  parts_.status.change([&](ImportStatus& status) {
    status.is_partial = history.empty();
    status.copied = history;
    status.is_ordered = false;
  });
  using State = ImportRecord::State;
  const ImportRecord record{history.empty() ? State::kPartial : State::kWhole, source_, history};
  const std::string why = record.write(parts_.context.config);
  if (!why.empty()) parts_.context.warn(why);
  if (parts_.context.ring != nullptr) return;
  parts_.context.mode.set(history.empty() ? ReplicaMode::State::kLoading
                                          : ReplicaMode::State::kFollowing);
}

bool SourceSession::begin_copy() {
  note_copy("");
  parts_.status.change([](ImportStatus& status) {
    status.history.clear();
    ++status.full_syncs;
  });
  static_cast<void>(parts_.loss());
  return parts_.importer.forget_source();
}

void SourceSession::end_copy() {
  if (const int64_t evicted = parts_.importer.count_evictions().value_or(0); evicted != 0) {
    parts_.context.warn(eviction_warning(evicted));
  }
  ServerLink node([this] { return parts_.wish() != Wish::kEnd; });
  node.adopt(parts_.context.connect());
  const int64_t missing = survey_.tell_missing_users(parts_.context, node);
  parts_.status.change([missing](ImportStatus& status) { status.missing_users = missing; });
}

bool SourceSession::copy_by_scan() {
  if (!may_replace_copy("")) return false;
  parts_.status.change([](ImportStatus& status) { status.phase = ImportStatus::Phase::kSnapshot; });
  Importer& importer = parts_.importer;
  // The old data stays until the source has shown that it can be read.
  bool has_begun = false;
  const auto begin = [&] { return std::exchange(has_begun, true) || begin_copy(); };
  SourceScan scan(link_, [&](const RdbRecord& record) {
    parts_.status.change(
        [&](ImportStatus& status) { status.snapshot_keys = importer.key_count(); });
    return parts_.wish() == Wish::kGoOn ? begin() && importer.add(record)
                                        : link_.fail(kInterrupted);
  });
  if (!scan.run() || !begin() || !importer.settle()) {
    if (link_.error().empty() || link_.error() == kInterrupted) return false;
    // Each attempt would drop the data and read it all again.
    return give_up({"PSYNC is refused (" + psync_refusal_ + "), and so is a copy: " + link_.error(),
                    /*is_transient=*/!has_begun});
  }
  if (std::string loss = parts_.loss(); !loss.empty()) return give_up({std::move(loss), true});
  end_copy();
  note_copy(kScannedHistory);
  const std::string told =
      "the source refuses PSYNC, so its keys are copied once, and its later writes are not "
      "followed; REPLICAOF copies them again";
  parts_.context.log.write(LogLevel::kWarning, told, {{"refusal", psync_refusal_}});
  parts_.status.change([&](ImportStatus& status) {
    status.phase = ImportStatus::Phase::kCopied;
    status.error = told;
    status.snapshot_keys = importer.key_count();
    status.skipped = parts_.omissions.count();
    status.scan_digest = scan.digest();
  });
  return true;
}

std::string SourceSession::compare_with_copy() {
  if (std::string loss = parts_.loss(); !loss.empty()) return loss;
  SourceScan scan(link_, [this](const RdbRecord&) {
    return parts_.wish() == Wish::kGoOn || link_.fail(kInterrupted);
  });
  if (!greet(link_) || !scan.run()) {
    return "it lacks any writes of the source since the copy: " + link_.error();
  }
  if (scan.digest() == parts_.status.get().scan_digest) return "";
  return "keys of the source have changed or expired since they were copied: stop its writers, "
         "and send REPLICAOF again";
}

// It comes as "$size" and the file, or as "$EOF:mark", the file and the mark.
bool SourceSession::load_snapshot() {
  parts_.status.change([](ImportStatus& status) {
    status.phase = ImportStatus::Phase::kSnapshot;
    status.snapshot_bytes = -1;
    status.snapshot_read_bytes = status.snapshot_keys = 0;
  });
  const std::string head = link_.read_line().value_or("");
  const std::string mark = head.starts_with("$EOF:") ? head.substr(5) : "";
  const int64_t size = head.starts_with('$') ? parse_int64(head.substr(1)).value_or(-1) : -1;
  if (mark.empty() && size < 0) {
    return link_.fail("expected a snapshot; got " + quoted_bytes(head.substr(0, 200)));
  }
  parts_.status.change([size](ImportStatus& status) { status.snapshot_bytes = size; });
  const uint64_t begin = link_.offset();
  if (!load_records() || !link_.fill_to(mark.size())) return false;
  if (mark.empty() ? std::cmp_not_equal(link_.offset() - begin, size)
                   : !link_.unread().starts_with(mark)) {
    return give_up({"the snapshot does not end where the source has announced"});
  }
  link_.consume(mark.size());
  parts_.context.log.write(LogLevel::kNotice, "the snapshot is imported; its writes follow",
                           {{"keys", std::to_string(parts_.importer.key_count())}});
  end_copy();
  return true;
}

bool SourceSession::load_records() {
  Importer& importer = parts_.importer;
  RdbReader reader(link_);
  RdbRecord record;
  const auto report = [&](ImportStatus& status) {
    status.snapshot_read_bytes = static_cast<int64_t>(reader.stored_offset());
    status.snapshot_keys = importer.key_count();
    status.skipped = parts_.omissions.count();
    status.heard_us = link_.heard_us();
  };
  // The old data stays until the source has shown a format that can be read.
  bool has_record = reader.next(&record);
  if (reader.error().empty() && !begin_copy()) return false;
  for (uint64_t count = 0; has_record; has_record = reader.next(&record)) {
    if (!importer.add(record)) return false;
    // A snapshot that Valkey makes without a fork includes the writes up to its own end.
    if (reader.is_valkey() && record.kind == RdbRecord::Kind::kAux &&
        record.name == "repl-offset") {
      offset_ = std::clamp(parse_int64(record.body).value_or(0), offset_, kSourceOffsetMax);
    }
    if (++count % 256 != 0 && record.body.size() < 4096) continue;
    parts_.status.change(report);
    keep_alive();
    if (parts_.wish() != Wish::kGoOn) return give_up({"the snapshot was not complete", true});
  }
  parts_.status.change(report);
  if (reader.error().empty()) return importer.settle();
  return give_up({"the snapshot, " + reader.error() +
                      (reader.is_truncated() ? " (" + link_.error() + ")" : ""),
                  reader.is_truncated()});
}

bool SourceSession::follow_stream() {
  note_copy(history_);
  parts_.status.change([this](ImportStatus& status) {
    status.phase = ImportStatus::Phase::kStreaming;
    status.error.clear();
    status.history = history_;
    status.offset = status.read_offset = offset_;
    status.heard_us = link_.heard_us();
  });
  ReplicationStream stream(link_, offset_);
  // After a diskless snapshot, the source waits for an acknowledgement. It may overlook the first.
  constexpr int64_t kAcknowledgeUs = 100'000;
  for (int64_t acknowledged_us = 0; apply_received(stream);) {
    if (monotonic_us() - acknowledged_us >= kAcknowledgeUs) {
      acknowledged_us = monotonic_us();
      if (std::string loss = parts_.loss(); !loss.empty()) return give_up({std::move(loss), true});
      if (!acknowledge()) return false;
    }
    const Wish wish = parts_.wish();
    if (wish == Wish::kEnd) return true;
    // A link that the network has cut is as quiet as one that has caught up.
    if (wish == Wish::kCatchUp && has_caught_up()) {
      return why_unanswered_.empty() || link_.fail(why_unanswered_);
    }
    if (!stream.receive(kStreamWaitMs)) break;
  }
  if (last_offset_ > offset_) {
    give_up({std::to_string(*last_offset_ - offset_) +
             " bytes of the source's writes are missing: " + link_.error()});
  }
  return false;
}

bool SourceSession::apply_received(ReplicationStream& stream) {
  Importer& importer = parts_.importer;
  parts_.status.change([&](ImportStatus& status) {
    status.read_offset = stream.received_offset();
    status.heard_us = link_.heard_us();
  });
  bool is_asked = false;
  int64_t reached = offset_;
  for (Words words = stream.next(); !words.empty(); words = stream.next()) {
    if (is_word(words[0], "REPLCONF")) {
      is_asked = true;
    } else if (!importer.apply(words)) {
      return false;
    }
    if (!importer.is_in_transaction()) reached = stream.offset();
  }
  if (const std::string error = stream.error(); !error.empty()) {
    return give_up({"the stream, at offset " + std::to_string(stream.offset()) + ": " + error});
  }
  if (!importer.settle()) return false;
  if (parts_.wish() == Wish::kGoOn || reached != offset_) busy_until_us_ = monotonic_us();
  offset_ = reached;
  parts_.status.change([this](ImportStatus& status) {
    status.offset = offset_;
    status.skipped = parts_.omissions.count();
  });
  return !is_asked || acknowledge();
}

bool SourceSession::has_caught_up() {
  constexpr int64_t kQuietUs = 300'000;
  if (catching_up_since_us_ == 0) {
    last_offset_ = ask_for_offset();
    catching_up_since_us_ = busy_until_us_ = monotonic_us();
  }
  if (last_offset_) return offset_ >= *last_offset_;
  const int64_t now_us = monotonic_us();
  return now_us - std::max(link_.heard_us(), busy_until_us_) > kQuietUs ||
         now_us - catching_up_since_us_ > kEndingPatienceUs;
}

// On a connection of its own, since a replica's cannot ask. Its user may lack the permission.
std::optional<int64_t> SourceSession::ask_for_offset() {
  ServerLink link([this] { return parts_.wish() != Wish::kEnd; }, kEndingPatienceUs / 1000);
  const auto reply = greet(link) ? link.call({"INFO", "replication"}) : std::nullopt;
  if (!reply) why_unanswered_ = link.error();
  if (!reply || reply->find(history_) == reply->npos) return std::nullopt;
  return info_number(*reply, "master_repl_offset");
}

bool SourceSession::acknowledge() {
  return link_.send({"REPLCONF", "ACK", std::to_string(offset_)});
}

bool SourceSession::give_up(ImportFailure failure) {
  if (failure_.why.empty()) failure_ = std::move(failure);
  parts_.status.change([](ImportStatus& status) {
    status.is_partial |= !status.history.empty();
    status.history.clear();
  });
  return false;
}

}  // namespace dyno
