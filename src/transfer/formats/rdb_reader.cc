// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/formats/rdb_reader.h"

#include <algorithm>
#include <utility>

#include "engine/commands/function_dump.h"
#include "engine/search/suggest/entry_form.h"
#include "engine/types/crc64.h"
#include "engine/types/dump.h"
#include "engine/types/rdb_blob.h"
#include "engine/types/rdb_load.h"
#include "engine/types/rdb_module.h"
#include "engine/types/rdb_save.h"
#include "engine/types/sparse/rdb_codes.h"
#include "engine/types/stream/rdb_stream.h"
#include "protocol/number.h"
#include "protocol/quote.h"

namespace dyno {
namespace {

// The latest formats that have been compared with this reader: of Redis 8.12 and of Valkey 9.2.
constexpr int kRdbVersionRedisMax = 17;
constexpr int kRdbVersionValkeyMax = 81;

// These two have the former meaning in Redis, and the latter in Valkey.
constexpr uint8_t kRdbOpTemplateOrCommand = 0xf2;
constexpr uint8_t kRdbOpKeyMetaOrImport = 0xf3;
constexpr uint8_t kRdbOpSlot = 0xf4;
constexpr uint8_t kRdbOpCandidateLibrary = 0xf6;
constexpr uint8_t kRdbOpIdle = 0xf8;
constexpr uint8_t kRdbOpFrequency = 0xf9;
constexpr uint8_t kRdbOpDeadlineSeconds = 0xfd;
constexpr uint8_t kRdbPathHashOfValkey = 23;
constexpr uint8_t kRdbHashOfTemplateListpack = 30;
constexpr uint8_t kRdbHashOfTemplate = 32;
constexpr uint8_t kRdbRateLimiter = 36;
constexpr int kFirstVersionWithChecksum = 5;
constexpr uint64_t kRdbStringBytesMax = uint64_t{4} << 30;
constexpr uint64_t kRdbNameBytesMax = uint64_t{512} << 20;

bool is_empty_suggestions(std::string_view body) {
  constexpr size_t kBytesMax = 16;
  if (body.size() > kBytesMax) return false;
  const std::string object = char{kRdbModuleValue} + std::string(body);
  std::string_view rest = object;
  ModuleReader reader(&rest, 0);
  return reader.name() == suggest::kModuleName && reader.take_unsigned() == 0 && reader.finish();
}

// Old versions of Redis have left collections without elements, which Redis itself skips.
bool is_empty_collection(uint8_t type, std::string_view body) {
  using namespace std::string_view_literals;
  constexpr auto kNoZiplist = "\x0b\x0b\0\0\0\x0a\0\0\0\0\0\xff"sv;
  constexpr auto kNoListpack = "\x07\x07\0\0\0\0\0\xff"sv;
  switch (type) {
    case kRdbString:
      return false;
    case kRdbModuleValue:
      return is_empty_suggestions(body);
    case kRdbListZiplist:
    case kRdbZSetZiplist:
    case kRdbHashZiplist:
      return body == kNoZiplist;
    case kRdbHashListpack:
    case kRdbZSetListpack:
    case kRdbSetListpack:
      return body == kNoListpack;
    case kRdbQuicklist:
      return body == "\0"sv || (body.starts_with('\1') && body.substr(1) == kNoZiplist);
    case kRdbQuicklist2:
      return body == "\0"sv || (body.starts_with("\1\2") && body.substr(2) == kNoListpack);
    default:
      return body == "\0"sv;
  }
}

std::optional<uint64_t> first_number_of(std::string_view listpack) {
  std::optional<BlobItem> first;
  const bool is_sound = read_listpack(listpack, [&](const BlobItem& item) {
    if (!first) first = item;
  });
  if (!is_sound || !first || !first->is_integer) return std::nullopt;
  return static_cast<uint64_t>(first->integer);
}

}  // namespace

std::string describe_key(std::optional<uint64_t> db, std::string_view name) {
  constexpr size_t kShownBytes = 200;
  return "key " + quoted_bytes(name.substr(0, kShownBytes)) +
         (name.size() > kShownBytes ? "..." : "") +
         (db ? " of database " + std::to_string(*db) : "");
}

bool RdbReader::next(RdbRecord* record) {
  if (version_ == 0) read_header();
  // The deadline of a key comes before its metadata.
  if (!std::exchange(is_before_key_, false)) *record = {.offset = offset()};
  while (error_.empty() && !is_over_) {
    record_at_ = at_;
    const auto code = static_cast<uint8_t>(number(1));
    const bool is_record = error_.empty() && read_item(code, record);
    if (is_record && error_.empty()) return true;
  }
  return false;
}

void RdbReader::read_header() {
  constexpr size_t kHeaderBytes = 9;
  if (!has(kHeaderBytes)) return;
  if (stored_.unread().starts_with(CompressedSource::kMagic)) {
    source_ = &compressed_.emplace(stored_, CompressedSource::Kind::kRdb);
    if (!has(kHeaderBytes)) return;
  }
  const std::string_view header = bytes_of({0, kHeaderBytes});
  is_valkey_ = header.starts_with("VALKEY");
  const uint64_t version = parse_uint64(header.substr(is_valkey_ ? 6 : 5)).value_or(0);
  if (is_valkey_ ? version < kRdbVersionValkey : !header.starts_with("REDIS") || version == 0) {
    return fail("expected an RDB file, which begins with REDIS or VALKEY and a version; got " +
                quoted_bytes(header));
  }
  version_ = static_cast<int>(version);
  at_ += kHeaderBytes;
}

bool RdbReader::read_item(uint8_t code, RdbRecord* record) {
  using Kind = RdbRecord::Kind;
  switch (code) {
    case kRdbOpEnd:
      return read_end(), false;
    case kRdbOpDatabase:
      return db_ = length(), false;
    case kRdbOpDeadline:
      return record->deadline_ms = std::max<int64_t>(static_cast<int64_t>(number(8)), 1), false;
    case kRdbOpDeadlineSeconds:
      return record->deadline_ms = std::max<int64_t>(static_cast<int64_t>(number(4)), 1) * 1000,
             false;
    case kRdbOpIdle:
      return record->idle_s = static_cast<int64_t>(std::min<uint64_t>(length(), INT32_MAX)), false;
    case kRdbOpFrequency:
      return record->frequency = static_cast<int>(number(1)), false;
    case kRdbOpSizes:
      return skip_lengths(2), false;
    case kRdbOpSlot:
      return skip_lengths(3), false;
    case kRdbOpNeverEvicted:
      if (is_valkey_) return fail_unknown("opcode", code), false;
      return record->is_never_evicted = true, false;
    case kRdbOpTemplateOrCommand:
      if (!is_valkey_) return read_hash_template(), false;
      record->kind = Kind::kCommand;
      record->db = db_;
      record->words = read_command();
      return true;
    case kRdbOpKeyMetaOrImport:
      if (is_valkey_) return skip_string(), repeat([this] { skip_lengths(2); }), false;
      repeat([this] { skip(4), skip_module_value(); });
      record->kind = Kind::kModuleData;
      record->name = "metadata of keys";
      return is_before_key_ = true;
    case kRdbOpModule: {
      const size_t begin = at_ - record_at_;
      name_ = module_type_name(length());
      skip_module_value();
      record->kind = Kind::kModuleData;
      record->name = name_;
      record->body = bytes_since(begin);
      return true;
    }
    case kRdbOpLibrary:
      record->kind = Kind::kLibrary;
      record->body = text_of(skip_string(), &body_);
      return true;
    case kRdbOpCandidateLibrary:
      read_candidate_library();
      record->kind = Kind::kLibrary;
      record->body = body_;
      return true;
    case kRdbOpAux: {
      const Extent name = skip_string();
      record->kind = Kind::kAux;
      record->body = text_of(skip_string(), &body_);
      record->name = text_of(name, &name_);
      return true;
    }
    default:
      if (code >= kRdbFirstOpcode) return fail_unknown("opcode", code), false;
      return read_key(code, record);
  }
}

bool RdbReader::read_key(uint8_t type, RdbRecord* record) {
  const Extent key = skip_string();
  if (!error_.empty()) return false;
  key_ = key;
  record->type = type;
  read_value(record);
  key_ = {};
  if (!error_.empty()) return false;
  record->db = db_;
  record->name = text_of(key, &name_);
  if (!is_empty_collection(type, record->body)) return true;
  *record = {.offset = offset()};
  return false;
}

void RdbReader::read_value(RdbRecord* record) {
  const uint8_t type = record->type;
  record->kind = RdbRecord::Kind::kKey;
  if (!is_valkey_ && (type == kRdbHashOfTemplateListpack || type == kRdbHashOfTemplate)) {
    return read_compact_hash(record);
  }
  const size_t begin = at_ - record_at_;
  body_ = is_valkey_ ? skip_body_of_valkey(type) : skip_body(type);
  if (!error_.empty()) return;
  if (!body_.empty()) {
    record->kind = RdbRecord::Kind::kForeignKey;
    record->body = body_;
    return;
  }
  record->body = bytes_since(begin);
  const std::optional<uint8_t> renewed = type_of_candidate(type, version_);
  if (renewed && !is_empty_collection(type, record->body)) {
    record->type = *renewed;
    record->body = body_.assign(kRdbAbsentMinimum).append(record->body);
  }
}

// The record gets the form of a payload, which has the fields in place of their template's ID.
void RdbReader::read_compact_hash(RdbRecord* record) {
  const bool is_packed = record->type == kRdbHashOfTemplateListpack;
  const std::optional<uint64_t> id = is_packed ? std::nullopt : std::optional(length());
  const size_t begin = at_ - record_at_;
  const std::optional<uint64_t> named = id ? id : first_number_of(text_of(skip_string(), &body_));
  const auto found = named ? templates_.find(*named) : templates_.end();
  if (found == templates_.end()) {
    return fail("the file lacks the fields of this compact hash: the data is damaged");
  }
  for (uint64_t left = is_packed ? 0 : found->second.count; left > 0 && error_.empty(); --left) {
    skip_string();
  }
  record->type = is_packed ? kRdbHashCompactListpack : kRdbHashCompact;
  record->body = body_.assign(found->second.fields).append(bytes_since(begin));
}

void RdbReader::read_hash_template() {
  const uint64_t id = length();
  const size_t begin = at_ - record_at_;
  HashTemplate read{.fields = "\1"};
  repeat([&] { skip_string(), ++read.count; });
  read.fields.append(bytes_since(begin));
  if (read.count == 0 || !templates_.emplace(id, std::move(read)).second) {
    fail("a template of compact hashes is empty or comes twice: the data is damaged");
  }
}

std::span<const std::string_view> RdbReader::read_command() {
  command_.next();
  for (size_t wanted = 1; has(wanted);) {
    const std::string_view bytes = source_->unread().substr(at_);
    const RequestParser::Status status =
        bytes.starts_with('*') ? command_.parse(bytes, {}) : RequestParser::Status::kError;
    if (status == RequestParser::Status::kIncomplete) {
      wanted = bytes.size() + 1;
    } else if (status == RequestParser::Status::kError || command_.args().empty()) {
      fail("expected a command: the data is damaged");
    } else {
      at_ += command_.size();
      return command_.args();
    }
  }
  return {};
}

void RdbReader::read_candidate_library() {
  const auto text = [this] { return std::string(text_of(skip_string(), &body_)); };
  const std::string name = text();
  const std::string engine = text();
  if (length() != 0) skip_string();
  body_ = code_with_shebang(name, engine, text());
}

void RdbReader::read_end() {
  record_at_ = at_;
  drop_earlier_records();
  is_over_ = true;
  if (version_ < kFirstVersionWithChecksum) return;
  const uint64_t stored = number(8);
  if (stored != 0 && stored != checksum_) {
    return fail("the checksum does not match: the data before it is damaged");
  }
  source_->consume(std::exchange(at_, 0));
  if (!compressed_) return;
  // The checksum of the compression comes last.
  if (compressed_->fill_to(1)) return fail("expected the end of the compressed data");
  if (!compressed_->has_ended()) fail_at_end();
}

std::string RdbReader::skip_body(uint8_t type) {
  switch (type) {
    case kRdbHashTimedListpack:
      skip(8);
      [[fallthrough]];
    case kRdbString:
    case kRdbHashZipmap:
    case kRdbListZiplist:
    case kRdbSetIntset:
    case kRdbZSetZiplist:
    case kRdbHashZiplist:
    case kRdbHashListpack:
    case kRdbZSetListpack:
    case kRdbSetListpack:
      return skip_string(), "";
    case kRdbList:
    case kRdbSet:
    case kRdbQuicklist:
      return repeat([this] { skip_string(); }), "";
    case kRdbQuicklist2:
      return repeat([this] { length(), skip_string(); }), "";
    case kRdbHash:
      return repeat([this] { skip_string(), skip_string(); }), "";
    case kRdbHashTimed:
      return skip(8), skip_timed_fields(), "";
    case kRdbZSet:
    case kRdbZSetText:
      return skip_scored_members(type == kRdbZSet), "";
    case kRdbArray:
      return skip_array(), "";
    case kRdbSparseBitmap:
      return length(), skip_string(), "";
    case kRdbRateLimiter:
      return length(), "GCRA rate limiter";
    case kRdbSetTimedListpack:
    case kRdbSetTimed:
      return skip_timed_set(type), "";
    case kRdbHashCompactListpack:
    case kRdbHashCompact:
      return skip_compact_hash(type == kRdbHashCompactListpack), "";
    case kRdbModuleValue: {
      const uint64_t id = length();
      skip_module_value();
      std::string head(1, kRdbModuleValue);
      save_rdb_length(id, &head);
      return type_of_object(head) != nullptr ? "" : module_type_name(id) + " of a module";
    }
    default:
      break;
  }
  if (const std::optional<uint8_t> renewed = type_of_candidate(type, version_)) {
    *renewed == kRdbHashTimed ? skip_timed_fields() : static_cast<void>(skip_string());
  } else if (is_rdb_stream(type)) {
    skip_stream(type);
  } else {
    fail_unknown("type", type);
  }
  return "";
}

std::string RdbReader::skip_body_of_valkey(uint8_t type) {
  if (type == kRdbHashTimedValkey) {
    return repeat([this] { skip_string(), skip_string(), skip(8); }), "";
  }
  if (type == kRdbPathHashOfValkey) {
    return repeat([this] { skip_string(), static_cast<void>(skip_body(kRdbHash)); }), "path hash";
  }
  if (is_later_type_of_valkey(type)) return fail_unknown("type", type), "";
  return skip_body(type);
}

void RdbReader::skip_timed_set(uint8_t type) {
  skip(8);
  if (type == kRdbSetTimed) {
    repeat([this] { length(), skip_string(); });
  } else {
    skip_string();
  }
}

void RdbReader::skip_compact_hash(bool has_packed_values) {
  uint64_t count = 0;
  if (length() != 0) {
    repeat([&] { skip_string(), ++count; });
  } else if (!read_listpack(text_of(skip_string(), &body_), [&](const BlobItem&) { ++count; })) {
    fail("the fields of a compact hash are damaged");
  }
  for (count = has_packed_values ? 1 : count; count > 0 && error_.empty(); --count) skip_string();
}

void RdbReader::skip_timed_fields() {
  repeat([this] { length(), skip_string(), skip_string(); });
}

void RdbReader::skip_scored_members(bool is_binary) {
  constexpr uint64_t kFirstWithoutText = 253;
  repeat([&] {
    skip_string();
    const uint64_t size = is_binary ? 8 : number(1);
    if (size < kFirstWithoutText) skip(size);
  });
}

// engine/types/stream/rdb_stream.h has the grammar.
void RdbReader::skip_stream(uint8_t type) {
  repeat([this] { skip_string(), skip_string(); });
  skip_lengths(type >= kRdbStreamCounted ? 8 : 3);
  repeat([&] { skip_stream_group(type); });
  if (type < kRdbStreamProducers) return;
  skip_lengths(2);
  repeat([this] {
    skip_string();
    repeat([this] { skip_string(), skip_lengths(2); });
  });
  skip_lengths(2);
}

void RdbReader::skip_stream_group(uint8_t type) {
  const auto skip_id = [this] { skip(StreamId::kBytes); };
  skip_string();
  skip_lengths(type >= kRdbStreamCounted ? 3 : 2);
  repeat([&] { skip_id(), skip(8), length(); });
  repeat([&] {
    skip_string();
    skip(type >= kRdbStreamActive ? 16 : 8);
    repeat(skip_id);
  });
  if (type >= kRdbStreamReleased) repeat(skip_id);
}

//   array := count:length (0 | 1 cursor:length) (index:length tag:length value){count}
void RdbReader::skip_array() {
  uint64_t left = length();
  if (length() != 0) length();
  for (; left > 0 && error_.empty(); --left) {
    length();
    const uint64_t tag = length();
    const bool is_number = tag == 1 || tag == 2;
    is_number ? skip(8) : static_cast<void>(skip_string());
  }
}

// Each part begins with its kind, so that a value can be passed without its module.
void RdbReader::skip_module_value() {
  enum : uint8_t { kLast, kSigned, kUnsigned, kFloat, kDouble, kText };
  for (uint64_t part = length(); part != kLast; part = length()) {
    if (part == kSigned || part == kUnsigned) {
      length();
    } else if (part == kFloat || part == kDouble) {
      skip(part == kFloat ? 4 : 8);
    } else if (part == kText) {
      skip_string();
    } else {
      fail("the data of a module is damaged");
    }
  }
}

void RdbReader::fail(const std::string& cause) {
  if (!error_.empty()) return;
  error_ = "at offset " + std::to_string(offset());
  if (compressed_) error_ += " of the decompressed data";
  if (key_.size != 0) {
    std::string_view encoded = bytes_of(key_);
    error_ += ", in " + describe_key(db_, take_rdb_string(&encoded, kRdbNameBytesMax).value_or(""));
  }
  error_ += ": " + cause;
}

void RdbReader::fail_unknown(std::string_view what, uint8_t code) {
  const int known = is_valkey_ ? kRdbVersionValkeyMax : kRdbVersionRedisMax;
  fail("the " + std::string(what) + " " + std::to_string(code) + " is unknown: " +
       (version_ <= known ? "the data is damaged, or too new"
                          : "the format has version " + std::to_string(version_) +
                                ", and Dyno knows those up to " + std::to_string(known)));
}

void RdbReader::fail_at_end() {
  if (compressed_ && !compressed_->error().empty()) return fail(compressed_->error());
  is_truncated_ = !compressed_ || !compressed_->has_ended();
  fail("the data ends early: it is truncated or damaged");
}

bool RdbReader::has(uint64_t size) {
  if (!error_.empty()) return false;
  const size_t present = source_->unread().size() - at_;
  if (size <= present) [[likely]]
    return true;
  drop_earlier_records();
  if (size - present <= source_->bytes_left_max() && source_->fill_to(at_ + size)) return true;
  fail_at_end();
  return false;
}

void RdbReader::drop_earlier_records() {
  checksum_ = crc64(source_->unread().substr(0, record_at_), checksum_);
  source_->consume(record_at_);
  at_ -= std::exchange(record_at_, 0);
}

uint64_t RdbReader::number(size_t size, bool is_big_endian) {
  if (!has(size)) return 0;
  const char* bytes = source_->unread().data() + at_;
  uint64_t value = 0;
  for (size_t i = 0; i < size; ++i) {
    value = value << 8 | static_cast<uint8_t>(bytes[is_big_endian ? i : size - 1 - i]);
  }
  at_ += size;
  return value;
}

uint64_t RdbReader::length(bool* is_encoded) {
  const uint64_t head = number(1);
  const uint64_t low = head & 0x3f;
  if (head < 0x40) return low;
  if (head < 0x80) return low << 8 | number(1);
  if (head <= 0x81) return number(low == 0 ? 4 : 8, /*is_big_endian=*/true);
  if (head >= 0xc0 && head <= 0xc3 && is_encoded != nullptr) return *is_encoded = true, low;
  fail("expected a length: the data is damaged");
  return 0;
}

void RdbReader::skip_lengths(int count) {
  for (int i = 0; i < count; ++i) length();
}

RdbReader::Extent RdbReader::skip_string() {
  constexpr uint64_t kCompressed = 3;
  const size_t begin = at_ - record_at_;
  bool is_encoded = false;
  uint64_t size = length(&is_encoded);
  if (is_encoded && size == kCompressed) {
    size = length();
    length();
  } else if (is_encoded) {
    size = uint64_t{1} << size;
  }
  if (size > kRdbStringBytesMax) fail("a string is longer than any can be: the data is damaged");
  skip(size);
  return {begin, at_ - record_at_ - begin};
}

template <class Skip>
void RdbReader::repeat(const Skip& skip_one) {
  for (uint64_t left = length(); left > 0 && error_.empty(); --left) skip_one();
}

std::string_view RdbReader::bytes_of(Extent extent) const {
  return source_->unread().substr(record_at_ + extent.begin, extent.size);
}

std::string_view RdbReader::text_of(Extent string, std::string* decoded) {
  if (!error_.empty()) return {};
  const std::optional<std::string_view> text =
      view_rdb_string(bytes_of(string), kRdbNameBytesMax, decoded);
  if (!text) fail("a compressed string is damaged");
  return text.value_or("");
}

}  // namespace dyno
