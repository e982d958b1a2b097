// SPDX-License-Identifier: Apache-2.0
//
// Splits an RDB file into records, of which only one is in memory. It knows the versions 1 to 17 of
// Redis and 80 and 81 of Valkey, and reads a later one up to the first item that is new in it. It
// finds where each value ends; engine/types/rdb_load.h looks inside.
//
//   file   := ("REDIS" digit{4} | "VALKEY" digit{3}) item* ff checksum:u64    0: not computed
//           | the same, compressed as in compressed_source.h
//   item   := (fc ms:u64 | fd seconds:u32 | f8 idle:length | f9 frequency:u8 | f1)*
//             type:u8 key:string body                f1: not to be evicted
//           | f2 id:length length field:string*      Redis: the fields of compact hashes
//           | f2 command                             Valkey: a write during the snapshot, in RESP
//           | fe database:length | fa name:string value:string | f5 library:string
//           | f6 library        as in engine/commands/function_dump.h
//           | what describes sizes, cluster slots and modules
//   body   := blob | id:length value:string*         types 30 and 32, the compact hashes of a file;
//                                                    the blob has the ID, and then the values
//           | any of rdb_load.h, or of a type that Dyno lacks
//
// Safe on any bytes.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>

#include "protocol/resp_request.h"
#include "src/transfer/formats/byte_source.h"
#include "src/transfer/formats/compressed_source.h"

namespace dyno {

inline constexpr uint8_t kRdbOpNeverEvicted = 0xf1;
inline constexpr uint8_t kRdbOpLibrary = 0xf5;
inline constexpr uint8_t kRdbOpModule = 0xf7;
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
    kCommand,     // `words` are a write in `db`, which applies to the keys before it.
  };

  Kind kind = Kind::kKey;
  uint64_t offset = 0;  // As RdbReader::offset().
  uint64_t db = 0;
  std::string_view name;
  uint8_t type = 0;
  std::string_view body;
  int64_t deadline_ms = -1;  // -1: none, as for the next two.
  int64_t idle_s = -1;
  int frequency = -1;
  bool is_never_evicted = false;
  std::span<const std::string_view> words;
};

// For messages: key "name" of database 0.
[[nodiscard]] std::string describe_key(std::optional<uint64_t> db, std::string_view name);

class RdbReader {
 public:
  explicit RdbReader(ByteSource& source) : stored_(source), begin_(source.offset()) {}

  // False after the last record, when the source stands behind the checksum; or after an error.
  // REQUIRES: `record` is the same in each call.
  [[nodiscard]] bool next(RdbRecord* record);

  // Names the offset, and the key if there is one. Empty if all is well.
  [[nodiscard]] const std::string& error() const { return error_; }
  // The error is that the bytes have ended.
  [[nodiscard]] bool is_truncated() const { return is_truncated_; }
  // From the beginning of the file; in a compressed one, from that of its content.
  [[nodiscard]] uint64_t offset() const {
    return source_->offset() - (compressed_ ? 0 : begin_) + at_;
  }
  // How much of the file has been read, as it is stored.
  [[nodiscard]] uint64_t stored_offset() const {
    return compressed_ ? stored_.offset() - begin_ : offset();
  }
  [[nodiscard]] bool is_valkey() const { return is_valkey_; }

 private:
  // Bytes of the current record, counted from its beginning, since the source's buffer may move.
  struct Extent {
    size_t begin = 0;
    size_t size = 0;
  };

  // The fields that compact hashes share.
  struct HashTemplate {
    uint64_t count = 0;
    std::string fields;  // As an object of engine/types/rdb_load.h has them.
  };

  void read_header();
  // True if the item is a record.
  [[nodiscard]] bool read_item(uint8_t code, RdbRecord* record);
  [[nodiscard]] bool read_key(uint8_t type, RdbRecord* record);
  void read_candidate_library();  // Into `body_`.
  void read_hash_template();
  [[nodiscard]] std::span<const std::string_view> read_command();
  void read_end();
  // Takes the key's value. If the record cannot have that as it is, `body_` holds it.
  void read_value(RdbRecord* record);
  void read_compact_hash(RdbRecord* record);
  // These return the name of the type if Dyno lacks it.
  [[nodiscard]] std::string skip_body(uint8_t type);
  [[nodiscard]] std::string skip_body_of_valkey(uint8_t type);
  void skip_timed_set(uint8_t type);
  void skip_compact_hash(bool has_packed_values);
  void skip_timed_fields();
  void skip_scored_members(bool is_binary);
  void skip_stream(uint8_t type);
  void skip_stream_group(uint8_t type);
  void skip_array();
  void skip_module_value();

  // After an error these do nothing, and return 0 or nothing.
  void fail(const std::string& cause);
  void fail_unknown(std::string_view what, uint8_t code);
  void fail_at_end();
  [[nodiscard]] bool has(uint64_t size);
  void skip(uint64_t size) { at_ += has(size) ? size : 0; }
  uint64_t number(size_t size, bool is_big_endian = false);
  uint64_t length(bool* is_encoded = nullptr);
  void skip_lengths(int count);
  Extent skip_string();
  template <class Skip>
  void repeat(const Skip& skip_one);
  [[nodiscard]] std::string_view bytes_of(Extent extent) const;
  [[nodiscard]] std::string_view bytes_since(size_t begin) const {
    return bytes_of({begin, at_ - record_at_ - begin});
  }
  // The text of a string; `decoded` holds it if it is a number or compressed.
  [[nodiscard]] std::string_view text_of(Extent string, std::string* decoded);
  void drop_earlier_records();

  ByteSource& stored_;
  const uint64_t begin_;
  std::optional<CompressedSource> compressed_;
  ByteSource* source_ = &stored_;  // One of the two.
  size_t record_at_ = 0;           // Both are positions among the source's unread bytes.
  size_t at_ = 0;
  uint64_t checksum_ = 0;  // Of the bytes that have been consumed.
  int version_ = 0;
  bool is_valkey_ = false;
  bool is_over_ = false;
  bool is_before_key_ = false;
  bool is_truncated_ = false;
  uint64_t db_ = 0;
  Extent key_;                                            // Empty outside of a key's value.
  std::unordered_map<uint64_t, HashTemplate> templates_;  // By ID.
  RequestParser command_;
  std::string name_;
  std::string body_;
  std::string error_;
};

}  // namespace dyno
