// SPDX-License-Identifier: Apache-2.0
//
// The RDB object of a type that Redis has in a module. Lengths and strings are as in rdb_load.h.
//
//   object := 7:u8 id:length item* 0:length
//   id     := name:54 version:10                nine characters of six bits, high bits first
//   item   := 1 signed:length | 2 unsigned:length | 3 f32 | 4 f64 | 5 string
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace dyno {

inline constexpr uint8_t kRdbModuleValue = 7;

[[nodiscard]] std::string module_type_name(uint64_t id);

class ModuleWriter {
 public:
  // Begins the object. REQUIRES: the name has nine letters, digits, '-' or '_'.
  ModuleWriter(std::string_view name, uint16_t version, std::string* out);

  void put_unsigned(uint64_t value);
  void put_double(double value);
  void put_string(std::string_view bytes);
  // With a zero byte after it.
  void put_c_string(std::string_view bytes) { put_string(std::string(bytes).append(1, '\0')); }
  // Ends the object. Returns what RdbOps::save() does.
  [[nodiscard]] uint16_t finish();

 private:
  std::string* out_;
};

// Safe on any bytes: once something is wrong, all results are 0 or empty.
class ModuleReader {
 public:
  // Takes from the front of `bytes`, which begin with the object.
  ModuleReader(std::string_view* bytes, uint64_t string_bytes_max);

  [[nodiscard]] std::string name() const { return module_type_name(id_); }
  [[nodiscard]] uint16_t version() const;

  [[nodiscard]] uint64_t take_unsigned();
  [[nodiscard]] double take_double();
  [[nodiscard]] std::string take_string();
  // Without the zero byte at its end, if it has one.
  [[nodiscard]] std::string take_c_string();

  // Loops over a count that the object gives must check it.
  [[nodiscard]] bool is_good() const { return is_good_; }
  // Takes the object's end. False if something else follows, or anything was wrong.
  [[nodiscard]] bool finish();

 private:
  [[nodiscard]] uint64_t take_length();
  [[nodiscard]] bool take_tag(uint64_t tag);

  std::string_view* bytes_;
  uint64_t string_bytes_max_;
  uint64_t id_ = 0;
  bool is_good_ = true;
};

}  // namespace dyno
