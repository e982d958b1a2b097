// SPDX-License-Identifier: Apache-2.0
#include "engine/types/rdb_module.h"

#include <bit>
#include <cstring>
#include <optional>

#include "engine/types/rdb_load.h"
#include "engine/types/rdb_save.h"
#include "protocol/check.h"

namespace dyno {

namespace {

constexpr std::string_view kAlphabet =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
constexpr size_t kNameSize = 9;
constexpr int kVersionBits = 10;

enum Tag : uint8_t { kEnd, kSigned, kUnsigned, kFloat, kDouble, kText };

}  // namespace

std::string module_type_name(uint64_t id) {
  std::string name;
  for (int shift = 58; shift >= kVersionBits; shift -= 6) name += kAlphabet[id >> shift & 63];
  return name;
}

ModuleWriter::ModuleWriter(std::string_view name, uint16_t version, std::string* out) : out_(out) {
  DYNO_CHECK(name.size() == kNameSize && name.find_first_not_of(kAlphabet) == name.npos);
  DYNO_CHECK(version >> kVersionBits == 0);
  uint64_t id = 0;
  for (const char letter : name) id = id << 6 | kAlphabet.find(letter);
  out_->push_back(kRdbModuleValue);
  save_rdb_length(id << kVersionBits | version, out_);
}

void ModuleWriter::put_unsigned(uint64_t value) {
  save_rdb_length(kUnsigned, out_);
  save_rdb_length(value, out_);
}

void ModuleWriter::put_double(double value) {
  save_rdb_length(kDouble, out_);
  save_rdb_u64(std::bit_cast<uint64_t>(value), out_);
}

void ModuleWriter::put_string(std::string_view bytes) {
  save_rdb_length(kText, out_);
  save_rdb_string(bytes, out_);
}

uint16_t ModuleWriter::finish() {
  save_rdb_length(kEnd, out_);
  return kRdbVersion;
}

ModuleReader::ModuleReader(std::string_view* bytes, uint64_t string_bytes_max)
    : bytes_(bytes), string_bytes_max_(string_bytes_max) {
  is_good_ = bytes_->starts_with(char{kRdbModuleValue});
  if (is_good_) bytes_->remove_prefix(1);
  id_ = take_length();
}

uint16_t ModuleReader::version() const {
  return static_cast<uint16_t>(id_ & ((1U << kVersionBits) - 1));
}

uint64_t ModuleReader::take_length() {
  const std::optional<uint64_t> length = is_good_ ? take_rdb_length(bytes_) : std::nullopt;
  is_good_ = length.has_value();
  return length.value_or(0);
}

bool ModuleReader::take_tag(uint64_t tag) {
  if (take_length() != tag) is_good_ = false;
  return is_good_;
}

uint64_t ModuleReader::take_unsigned() {
  return take_tag(kUnsigned) ? take_length() : 0;
}

double ModuleReader::take_double() {
  double value = 0;
  is_good_ = take_tag(kDouble) && bytes_->size() >= sizeof(value);
  if (!is_good_) return 0;
  std::memcpy(&value, bytes_->data(), sizeof(value));
  bytes_->remove_prefix(sizeof(value));
  return value;
}

std::string ModuleReader::take_string() {
  std::optional<std::string> text =
      take_tag(kText) ? take_rdb_string(bytes_, string_bytes_max_) : std::nullopt;
  is_good_ = text.has_value();
  return std::move(text).value_or("");
}

std::string ModuleReader::take_c_string() {
  std::string text = take_string();
  if (text.ends_with('\0')) text.pop_back();
  return text;
}

bool ModuleReader::finish() {
  return take_tag(kEnd);
}

}  // namespace dyno
