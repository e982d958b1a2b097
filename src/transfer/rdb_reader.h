// SPDX-License-Identifier: Apache-2.0
//
// Splits an RDB file into records, of which only one is in memory. It reads the versions 1 to 14 of
// Redis and 80 of Valkey. It finds where each value ends; engine/types/rdb_load.h looks inside.
//
//   file   := ("REDIS" digit{4} | "VALKEY" digit{3}) item* ff checksum:u64    0: not computed
//   item   := (fc ms:u64 | fd seconds:u32 | f8 idle:length | f9 frequency:u8)* type:u8 key:string
//             body
//           | fe database:length | fa name:string value:string | f5 library:string
//           | f6 library        as in engine/commands/function_dump.h
//           | what describes sizes, cluster slots and modules
//
// Safe on any bytes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "src/transfer/byte_source.h"

namespace dyno {

inline constexpr uint8_t kRdbOpLibrary = 0xf5;
inline constexpr uint8_t kRdbOpAux = 0xfa;
inline constexpr uint8_t kRdbOpSizes = 0xfb;
inline constexpr uint8_t kRdbOpDeadline = 0xfc;
inline constexpr uint8_t kRdbOpDatabase = 0xfe;
inline constexpr uint8_t kRdbOpEnd = 0xff;

// Its views are valid until the next one is read.
struct RdbRecord {
  enum class Kind : uint8_t {
    kKey,
    kLibrary,     // `body` is its code.
    kAux,         // `name` has the value `body`.
    kForeignKey,  // Of a type that Dyno lacks, which `body` names.
    kModuleData,  // What the module `name` keeps outside of values, such as an index.
  };

  Kind kind = Kind::kKey;
  uint64_t offset = 0;  // From the beginning of the file.
  uint64_t db = 0;
  std::string_view name;
  uint8_t type = 0;
  std::string_view body;
  int64_t deadline_ms = -1;  // -1: none, as for the next two.
  int64_t idle_s = -1;
  int frequency = -1;
};

// For messages: key "name" of database 0.
[[nodiscard]] std::string describe_key(std::optional<uint64_t> db, std::string_view name);

class RdbReader {
 public:
  explicit RdbReader(ByteSource& source) : source_(source), begin_(source.offset()) {}

  // False after the last record, when the source stands behind the checksum; or after an error.
  // REQUIRES: `record` is the same in each call.
  [[nodiscard]] bool next(RdbRecord* record);

  // Names the offset, and the key if there is one. Empty if all is well.
  [[nodiscard]] const std::string& error() const { return error_; }
  // The error is that the bytes have ended.
  [[nodiscard]] bool is_truncated() const { return is_truncated_; }
  [[nodiscard]] uint64_t offset() const { return source_.offset() - begin_ + at_; }

 private:
  // Bytes of the current record, counted from its beginning, since the source's buffer may move.
  struct Extent {
    size_t begin = 0;
    size_t size = 0;
  };

  void read_header();
  // True if the item is a record.
  [[nodiscard]] bool read_item(uint8_t code, RdbRecord* record);
  [[nodiscard]] bool read_key(uint8_t type, RdbRecord* record);
  void read_candidate_library();  // Into `body_`.
  void read_end();
  // Returns the name of the type if Dyno lacks it.
  [[nodiscard]] std::string skip_body(uint8_t type);
  void skip_timed_fields();
  void skip_scored_members(bool is_binary);
  void skip_stream(uint8_t type);
  void skip_stream_group(uint8_t type);
  void skip_array();
  void skip_module_value();

  // After an error these do nothing, and return 0 or nothing.
  void fail(const std::string& cause);
  [[nodiscard]] bool has(uint64_t size);
  void skip(uint64_t size) { at_ += has(size) ? size : 0; }
  uint64_t number(size_t size, bool is_big_endian = false);
  uint64_t length(bool* is_encoded = nullptr);
  void skip_lengths(int count);
  Extent skip_string();
  template <class Skip>
  void repeat(const Skip& skip_one);
  [[nodiscard]] std::string_view bytes_of(Extent extent) const;
  // The text of a string; `decoded` holds it if it is a number or compressed.
  [[nodiscard]] std::string_view text_of(Extent string, std::string* decoded);
  void drop_earlier_records();

  ByteSource& source_;
  const uint64_t begin_;
  size_t record_at_ = 0;  // Both are positions among the source's unread bytes.
  size_t at_ = 0;
  uint64_t checksum_ = 0;  // Of the bytes that have been consumed.
  int version_ = 0;
  bool is_valkey_ = false;
  bool is_over_ = false;
  bool is_before_key_ = false;
  bool is_truncated_ = false;
  uint64_t db_ = 0;
  Extent key_;  // Empty outside of a key's value.
  std::string name_;
  std::string body_;
  std::string error_;
};

}  // namespace dyno
