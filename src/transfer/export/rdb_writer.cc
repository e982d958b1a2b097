// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/export/rdb_writer.h"

#include <algorithm>
#include <utility>

#include "engine/base/held_deadline.h"
#include "engine/base/system_clock.h"
#include "engine/types/crc64.h"
#include "engine/types/dump.h"
#include "engine/types/rdb_save.h"
#include "engine/types/sparse/rdb_codes.h"
#include "engine/types/stream/rdb_stream.h"
#include "src/transfer/export/redis_index_writer.h"
#include "src/transfer/formats/rdb_convert.h"
#include "src/transfer/formats/rdb_reader.h"
#include "src/transfer/formats/server_link.h"

namespace dyno {
namespace {

constexpr uint16_t kRdbVersionRedis6 = 9;

uint8_t rdb_type_of(const FeedValue& value) {
  return value.object.empty() ? kRdbString : static_cast<uint8_t>(value.object.front());
}

}  // namespace

FeedValue fit_to_format(FeedValue value, RdbFormat format, std::string* converted,
                        StreamForm streams) {
  const uint8_t type = rdb_type_of(value);
  value.deadline_ms = released_deadline(value.deadline_ms);
  value.version = kRdbVersionRedis6;
  if (is_rdb_stream(type) && format == RdbFormat::kRedis6) {
    value.object = *converted = convert_stream_for_redis6(value.object).value_or("");
  } else if (type == kRdbStreamReleased && format == RdbFormat::kAuto &&
             streams == StreamForm::kByFormat) {
    value.version = kRdbVersionStreamReleased;
  } else if (is_rdb_stream(type)) {
    value.version = kRdbVersionStream;
    if (type == kRdbStreamReleased) {
      value.object = *converted = convert_stream_for_redis7(value.object).value_or("");
    }
  } else if (type == kRdbArray || type == kRdbSparseBitmap) {
    value.version = type == kRdbArray ? kRdbVersionArray : kRdbVersionSparseBitmap;
  } else if (is_timed_hash_type(type)) {
    uint8_t wanted = kRdbHash;
    if (format == RdbFormat::kAuto) {
      wanted = kRdbHashTimed;
      value.version = kRdbVersionTimed;
    } else if (format == RdbFormat::kValkey9) {
      wanted = kRdbHashTimedValkey;
      value.version = kRdbVersionValkey;
    }
    value.object = *converted = convert_timed(value.object, wanted, released_deadline).value_or("");
  } else if (is_timed_set_type(type)) {
    const bool is_auto = format == RdbFormat::kAuto;
    if (is_auto) value.version = kRdbVersionTimedSet;
    value.object = *converted =
        convert_timed(value.object, is_auto ? kRdbSetTimed : kRdbSet, released_deadline)
            .value_or("");
  }
  if (format != RdbFormat::kAuto) value.blessing = FeedValue::Blessing::kUnsaid;
  return value;
}

RdbWriter::RdbWriter(FileSink& file, RdbFormat format, const Warn& warn, StreamForm streams)
    : file_(file), format_(format), streams_(streams), warn_(warn), version_(kRdbVersionRedis6) {
  file_.append(header());
  add_aux("dyno-ver", DYNO_VERSION);
  add_aux("ctime", std::to_string(unix_time_ms() / 1000));
}

std::string RdbWriter::header() const {
  if (version_ == kRdbVersionValkey) return "VALKEY080";
  return (version_ < 10 ? "REDIS000" : "REDIS00") + std::to_string(version_);
}

void RdbWriter::add_aux(std::string_view name, std::string_view value) {
  head_.assign(1, static_cast<char>(kRdbOpAux));
  save_rdb_string(name, &head_);
  save_rdb_string(value, &head_);
  file_.append(head_);
}

void RdbWriter::add_indexes_for_redis(std::string_view commands) {
  file_.append(redis_index::records_of(commands, warn_));
}

void RdbWriter::add_libraries(std::string_view payload) {
  const std::string_view libraries = checked_object(payload).value_or("");
  if (libraries.empty()) return;
  if (format_ == RdbFormat::kRedis6) {
    return warn_("rdb.format leaves out the libraries of functions");
  }
  version_ = std::max(version_, kRdbVersionStream);
  file_.append(libraries);
}

void RdbWriter::expect(uint64_t db, uint64_t keys) {
  expected_[db] = keys;
}

std::string RdbWriter::add_key(uint64_t db, std::string_view name, const FeedValue& value) {
  std::string converted;
  const FeedValue fitted = fit_to_format(value, format_, &converted, streams_);
  if (fitted.object.empty()) return describe_key(db, name) + " cannot be converted";
  const bool is_of_redis8 =
      fitted.version >= kRdbVersionArray && fitted.version < kRdbVersionValkey;
  if (is_of_redis8 && format_ != RdbFormat::kAuto) {
    return describe_key(db, name) + " has a type of Redis 8, and needs rdb.format = auto";
  }
  version_ = std::max(version_, fitted.version);
  if (is_timed_hash_type(rdb_type_of(value)) && rdb_type_of(fitted) == kRdbHash) ++untimed_hashes_;
  if (is_timed_set_type(rdb_type_of(value)) && rdb_type_of(fitted) == kRdbSet) ++untimed_sets_;
  if (value.is_blessed() && !fitted.is_blessed()) ++unblessed_keys_;
  if (rdb_type_of(value) == kRdbStreamReleased && rdb_type_of(fitted) != kRdbStreamReleased) {
    ++reduced_streams_;
  }
  head_.clear();
  if (std::exchange(db_, db) != db) {
    head_ += static_cast<char>(kRdbOpDatabase);
    save_rdb_length(db, &head_);
    if (const auto expected = expected_.extract(db)) {
      head_ += static_cast<char>(kRdbOpSizes);
      save_rdb_length(expected.mapped(), &head_);
      save_rdb_length(0, &head_);
    }
  }
  if (fitted.deadline_ms >= 0) {
    head_ += static_cast<char>(kRdbOpDeadline);
    save_rdb_u64(static_cast<uint64_t>(fitted.deadline_ms), &head_);
  }
  if (fitted.is_blessed()) {
    version_ = std::max(version_, kRdbVersionTimedSet);
    head_ += static_cast<char>(kRdbOpNeverEvicted);
  }
  head_ += fitted.object.front();
  save_rdb_string(name, &head_);
  file_.append(head_);
  file_.append(fitted.object.substr(1));
  ++key_count_;
  return file_.error();
}

// The version is known only now, and the checksum covers it.
std::string RdbWriter::finish(const std::function<bool()>& goes_on) {
  const auto tell = [this](std::string_view what, int64_t count, std::string_view keys) {
    if (count != 0)
      warn_("rdb.format leaves out " + std::string(what) + std::to_string(count) +
            std::string(keys));
  };
  tell("the TTLs of fields, in ", untimed_hashes_, " hashes");
  tell("the TTLs of members, in ", untimed_sets_, " sets");
  tell("the protection from eviction, of ", unblessed_keys_, " keys");
  if (reduced_streams_ != 0) {
    warn_("the RDB file leaves out idempotent producers and the marks of XNACK, in " +
          std::to_string(reduced_streams_) + " streams");
  }
  file_.append(std::string(1, static_cast<char>(kRdbOpEnd)));
  file_.overwrite(0, header());
  uint64_t checksum = 0;
  FileSource written = file_.read();
  for (; written.fill(); written.consume(written.unread().size())) {
    checksum = crc64(written.unread(), checksum);
    if (!goes_on()) return kInterrupted;
  }
  if (file_.error().empty() && !written.error().empty()) return "the new file: " + written.error();
  std::string trailer;
  save_rdb_u64(checksum, &trailer);
  file_.append(trailer);
  return file_.flush() ? "" : file_.error();
}

}  // namespace dyno
