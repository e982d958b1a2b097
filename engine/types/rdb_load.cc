// SPDX-License-Identifier: Apache-2.0
#include "engine/types/rdb_load.h"

#include <algorithm>
#include <cerrno>
#include <cmath>
#include <cstdlib>
#include <cstring>
#include <unordered_set>
#include <utility>

#include "engine/keyspace/name_hash.h"
#include "engine/types/data_type.h"
#include "engine/types/lzf.h"
#include "engine/types/rdb_blob.h"
#include "engine/types/rdb_module.h"
#include "engine/types/rdb_ops.h"
#include "protocol/number.h"

namespace dyno {
namespace {

// Elements in a run of a packed list.
constexpr size_t kRunElements = 4096;
constexpr size_t kComparedNames = 24;

class Loader {
 public:
  // `visit` gets the runs of a packed list, if it is not null.
  Loader(std::string_view object, uint64_t string_bytes_max, const VisitRun* visit = nullptr)
      : rest_(object), string_bytes_max_(string_bytes_max), visit_(visit) {}

  [[nodiscard]] std::optional<RdbValue> load() {
    const std::string_view object = rest_;
    uint64_t type;
    if (!number(1, false, &type) || !body(static_cast<uint8_t>(type))) return std::nullopt;
    if (has_runs_) value_.packed_list = object;
    const bool is_empty = value_.elements.empty() && !has_runs_;
    if (!rest_.empty() || is_empty) return std::nullopt;
    if (value_.type == Type::kHash && value_.elements.size() % 2 != 0) return std::nullopt;
    return std::move(value_);
  }

  [[nodiscard]] std::optional<std::string> load_string(std::string_view* rest) {
    std::string_view text;
    if (!string(&text)) return std::nullopt;
    *rest = rest_;
    return std::string(text);
  }

  [[nodiscard]] std::optional<uint64_t> load_length(std::string_view* rest) {
    uint64_t value = 0;
    if (!plain_length(&value)) return std::nullopt;
    *rest = rest_;
    return value;
  }

 private:
  // --- Parts

  bool take(uint64_t size, std::string_view* bytes) {
    if (size > rest_.size()) return false;
    *bytes = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return true;
  }

  bool number(size_t size, bool big_endian, uint64_t* value) {
    std::string_view bytes;
    if (!take(size, &bytes)) return false;
    *value = 0;
    for (size_t i = 0; i < size; ++i) {
      uint64_t byte = static_cast<uint8_t>(bytes[big_endian ? size - 1 - i : i]);
      *value |= byte << (8 * i);
    }
    return true;
  }

  // `special` is set for one of the string encodings; `length` is then its number.
  bool length(uint64_t* length, bool* special) {
    uint64_t head;
    if (!number(1, false, &head)) return false;
    *special = false;
    uint64_t low = head & 0x3f;
    switch (head >> 6) {
      case 0:
        *length = low;
        return true;
      case 1:
        if (!number(1, false, length)) return false;
        *length |= low << 8;
        return true;
      case 2:
        return low <= 1 && number(low == 0 ? 4 : 8, true, length);
      default:
        *special = true;
        *length = low;
        return true;
    }
  }
  bool plain_length(uint64_t* value) {
    bool special = false;
    return length(value, &special) && !special;
  }

  std::string_view keep(std::string text) { return value_.texts.emplace_back(std::move(text)); }
  std::string_view keep(int64_t integer) {
    std::string text;
    append_int64(text, integer);
    return keep(std::move(text));
  }

  bool string(std::string_view* text) {
    uint64_t size;
    bool special;
    if (!length(&size, &special)) return false;
    if (!special) return size <= string_bytes_max_ && take(size, text);
    if (size <= 2) {
      size_t bytes = size_t{1} << size;
      uint64_t raw;
      if (!number(bytes, false, &raw)) return false;
      size_t unused = 64 - 8 * bytes;
      *text = keep(static_cast<int64_t>(raw << unused) >> unused);
      return true;
    }
    uint64_t packed_size;
    uint64_t full_size;
    std::string_view packed;
    if (size != 3 || !plain_length(&packed_size) || !plain_length(&full_size)) return false;
    if (full_size > string_bytes_max_ || !take(packed_size, &packed)) return false;
    auto full = decompress_lzf(packed, full_size);
    if (!full) return false;
    *text = keep(std::move(*full));
    return true;
  }

  // Comparing with a few names is cheaper than making a table of them.
  bool is_new_name(std::string_view text) {
    const auto& elements = value_.elements;
    const bool are_few = elements.size() < kComparedNames * stride_;
    if (are_few || names_.empty()) {
      for (size_t i = 0; i < elements.size(); i += stride_) {
        if (elements[i] == text) return false;
        if (!are_few) names_.insert(elements[i]);
      }
    }
    return are_few || names_.insert(text).second;
  }

  // False for a member or field that has come before.
  bool add(std::string_view text) {
    const bool is_name = stride_ != 0 && value_.elements.size() % stride_ == 0;
    if (is_name && !is_new_name(text)) return false;
    value_.elements.push_back(text);
    if (in_runs_ && value_.elements.size() >= kRunElements) end_run();
    return true;
  }
  bool add_string() {
    std::string_view text;
    return string(&text) && add(text);
  }

  // Passes the elements that have been read of a packed list to `visit_`, and drops them.
  void end_run() {
    if (value_.elements.empty()) return;
    has_runs_ = true;
    if (visit_ != nullptr) (*visit_)(value_.elements);
    value_.elements.clear();
    value_.texts.resize(texts_of_node_);
  }
  void end_node() {
    texts_of_node_ = 0;
    end_run();
    value_.texts.clear();
  }

  bool add_score(double score) {
    value_.scores.push_back(score);
    return !std::isnan(score);
  }
  bool add_score_text(std::string_view text) {
    if (int64_t whole = 0; is_canonical_int64(text, &whole)) {
      return add_score(static_cast<double>(whole));
    }
    std::string terminated(text);
    char* end;
    double score = std::strtod(terminated.c_str(), &end);
    return !text.empty() && end == terminated.c_str() + terminated.size() && add_score(score);
  }

  // --- Bodies

  bool body(uint8_t type) {
    switch (type) {
      case kRdbString:
        value_.type = Type::kString;
        return add_string();
      case kRdbList:
        return strings(Type::kList, 0);
      case kRdbSet:
        return strings(Type::kSet, 1);
      case kRdbHash:
        return strings(Type::kHash, 2);
      case kRdbZSetText:
      case kRdbZSet:
        return scored_strings(type == kRdbZSet);
      case kRdbListZiplist:
        return list_node(read_ziplist);
      case kRdbSetIntset:
        return blob(Type::kSet, 1, read_intset);
      case kRdbZSetZiplist:
        return blob(Type::kZSet, 2, read_ziplist) && part_scores();
      case kRdbHashZipmap:
        return blob(Type::kHash, 2, read_zipmap);
      case kRdbHashZiplist:
        return blob(Type::kHash, 2, read_ziplist);
      case kRdbHashListpack:
        return blob(Type::kHash, 2, read_listpack);
      case kRdbZSetListpack:
        return blob(Type::kZSet, 2, read_listpack) && part_scores();
      case kRdbSetListpack:
        return blob(Type::kSet, 1, read_listpack);
      case kRdbQuicklist:
      case kRdbQuicklist2:
        return quicklist(type == kRdbQuicklist2);
      case kRdbHashTimedValkey:
        return timed_hash_of_valkey();
      case kRdbHashTimed:
        return timed_elements(Type::kHash, 2);
      case kRdbHashTimedListpack:
        return timed_listpack(Type::kHash, 2);
      case kRdbHashCompactListpack:
      case kRdbHashCompact:
        return compact_hash(type == kRdbHashCompactListpack);
      case kRdbSetTimedListpack:
        return timed_listpack(Type::kSet, 1) && drop_absent_deadlines();
      case kRdbSetTimed:
        return timed_elements(Type::kSet, 1) && drop_absent_deadlines();
      default:
        return false;
    }
  }

  // Reads how many elements follow, each of which takes at least a byte.
  bool begin(Type type, size_t stride, uint64_t* count) {
    value_.type = type;
    stride_ = stride;
    if (!plain_length(count) || *count > rest_.size()) return false;
    if (stride != 0 && *count > kComparedNames) names_.reserve(*count);
    return true;
  }

  bool strings(Type type, size_t stride) {
    uint64_t count;
    if (!begin(type, stride, &count)) return false;
    for (uint64_t i = 0; i < count * std::max<size_t>(stride, 1); ++i) {
      if (!add_string()) return false;
    }
    return true;
  }

  bool scored_strings(bool binary) {
    uint64_t count;
    if (!begin(Type::kZSet, 1, &count)) return false;
    for (uint64_t i = 0; i < count; ++i) {
      if (!add_string() || !(binary ? binary_score() : text_score())) return false;
    }
    return true;
  }
  bool binary_score() {
    uint64_t raw;
    double score;
    if (!number(8, false, &raw)) return false;
    std::memcpy(&score, &raw, sizeof(score));
    return add_score(score);
  }
  bool text_score() {
    uint64_t size;
    std::string_view text;
    if (!number(1, false, &size)) return false;
    if (size >= 253) {
      if (size == 253) return false;
      return add_score(size == 254 ? HUGE_VAL : -HUGE_VAL);
    }
    return take(size, &text) && add_score_text(text);
  }

  bool blob(Type type, size_t stride, bool (*read)(std::string_view, const VisitBlobItem&)) {
    value_.type = type;
    stride_ = stride;
    std::string_view bytes;
    if (!string(&bytes)) return false;
    value_.elements.reserve(2 * kComparedNames);
    texts_of_node_ = value_.texts.size();  // Its own bytes may be among them.
    // Nothing is kept after a repetition: a few compressed bytes may stand for millions.
    bool are_distinct = true;
    auto add_item = [&](const BlobItem& item) {
      are_distinct = are_distinct && add(item.is_integer ? keep(item.integer) : item.text);
    };
    return read(bytes, add_item) && are_distinct;
  }
  bool list_node(bool (*read)(std::string_view, const VisitBlobItem&)) {
    in_runs_ = true;
    if (!blob(Type::kList, 0, read)) return false;
    end_node();
    return true;
  }

  // Elements are members and scores in turn: keeps the members.
  bool part_scores() {
    auto& elements = value_.elements;
    if (elements.size() % 2 != 0) return false;
    for (size_t i = 0; i < elements.size() / 2; ++i) {
      if (!add_score_text(elements[2 * i + 1])) return false;
      elements[i] = elements[2 * i];
    }
    elements.resize(elements.size() / 2);
    return true;
  }

  bool quicklist(bool has_containers) {
    uint64_t count;
    if (!begin(Type::kList, 0, &count)) return false;
    for (uint64_t i = 0; i < count; ++i) {
      uint64_t container = 2;
      if (has_containers && !plain_length(&container)) return false;
      if (container == 1) {
        if (!add_string()) return false;
        end_node();
      } else if (container != 2 || !list_node(has_containers ? read_listpack : read_ziplist)) {
        return false;
      }
    }
    return true;
  }

  // An element has `width` strings.
  bool timed_elements(Type type, size_t width) {
    uint64_t minimum;
    uint64_t count;
    if (!number(8, false, &minimum) || !begin(type, width, &count)) return false;
    constexpr uint64_t kLatest = INT64_MAX;
    if (minimum > kLatest) return false;
    for (uint64_t i = 0; i < count; ++i) {
      uint64_t ttl;
      if (!plain_length(&ttl) || ttl > kLatest - minimum) return false;
      value_.deadlines_ms.push_back(ttl == 0 ? -1 : static_cast<int64_t>(minimum + ttl - 1));
      if (!add_string() || (width == 2 && !add_string())) return false;
    }
    return true;
  }

  bool timed_hash_of_valkey() {
    uint64_t count;
    if (!begin(Type::kHash, 2, &count)) return false;
    for (uint64_t i = 0; i < count; ++i) {
      uint64_t raw;
      if (!add_string() || !add_string() || !number(8, false, &raw)) return false;
      const auto deadline_ms = static_cast<int64_t>(raw);
      if (deadline_ms < -1) return false;
      // Valkey may take the largest number as a deadline, which a hash here cannot hold.
      value_.deadlines_ms.push_back(std::min(deadline_ms, INT64_MAX - 1));
    }
    return true;
  }

  // The `width` items of each element are followed by its deadline, 0 for none: takes those out.
  bool timed_listpack(Type type, size_t width) {
    uint64_t minimum;
    const size_t stride = width + 1;
    if (!number(8, false, &minimum) || !blob(type, stride, read_listpack)) return false;
    auto& elements = value_.elements;
    if (elements.size() % stride != 0) return false;
    const size_t count = elements.size() / stride;
    for (size_t i = 0; i < count; ++i) {
      auto deadline_ms = parse_int64(elements[stride * i + width]);
      if (!deadline_ms || *deadline_ms < 0 || *deadline_ms == INT64_MAX) return false;
      value_.deadlines_ms.push_back(*deadline_ms == 0 ? -1 : *deadline_ms);
      for (size_t j = 0; j < width; ++j) elements[width * i + j] = elements[stride * i + j];
    }
    elements.resize(width * count);
    return true;
  }

  // All fields come first, and then their values.
  bool compact_hash(bool has_packed_values) {
    uint64_t form = 0;
    if (!plain_length(&form) || form > 1) return false;
    if (!(form == 0 ? blob(Type::kHash, 1, read_listpack) : strings(Type::kHash, 1))) return false;
    const std::vector<std::string_view> fields = std::exchange(value_.elements, {});
    value_.elements.reserve(2 * fields.size());
    size_t count = 0;
    const auto add_value = [&](std::string_view text) {
      value_.elements.insert(value_.elements.end(), {fields[count], text});
    };
    std::string_view bytes;
    if (!has_packed_values) {
      for (; count < fields.size() && string(&bytes); ++count) add_value(bytes);
      return count == fields.size();
    }
    bool has_id = false;
    const auto add_item = [&](const BlobItem& item) {
      if (!std::exchange(has_id, true)) return;
      if (count < fields.size()) add_value(item.is_integer ? keep(item.integer) : item.text);
      ++count;
    };
    return string(&bytes) && read_listpack(bytes, add_item) && count == fields.size();
  }

  // A set of Redis keeps its encoding after its members have lost their TTLs.
  bool drop_absent_deadlines() {
    auto& deadlines = value_.deadlines_ms;
    if (std::ranges::all_of(deadlines, [](int64_t at_ms) { return at_ms < 0; })) deadlines.clear();
    return true;
  }

  std::string_view rest_;
  uint64_t string_bytes_max_;
  const VisitRun* visit_;
  bool in_runs_ = false;      // Reading a packed list.
  bool has_runs_ = false;     // The packed list has elements.
  size_t texts_of_node_ = 0;  // Texts to keep until the node has been read.
  size_t stride_ = 0;         // Every so many elements one is a member or a field; 0: none is.
  std::unordered_set<std::string_view, NameHash> names_;  // Those.
  RdbValue value_;
};

}  // namespace

std::optional<RdbValue> load_rdb_value(std::string_view object, uint64_t string_bytes_max) {
  const DataType* type = type_of_object(object);
  if (type == nullptr) return Loader(object, string_bytes_max).load();
  RdbValue value{.type = type->type, .entry = type->rdb->load(&object, string_bytes_max)};
  if (value.entry == nullptr || !object.empty()) return std::nullopt;
  return value;
}

const DataType* type_of_object(std::string_view object) {
  if (object.empty()) return nullptr;
  const auto code = static_cast<uint8_t>(object.front());
  const std::string module = code == kRdbModuleValue ? ModuleReader(&object, 0).name() : "";
  for (int number = static_cast<int>(Type::kStream); number < kTypeEnd; ++number) {
    const DataType* type = find_type(static_cast<Type>(number));
    if (type == nullptr) continue;
    const RdbOps& rdb = *type->rdb;
    if (rdb.has_code != nullptr ? rdb.has_code(code) : rdb.module == module) return type;
  }
  return nullptr;
}

std::optional<std::string> take_rdb_string(std::string_view* bytes, uint64_t bytes_max) {
  return Loader(*bytes, bytes_max).load_string(bytes);
}

std::optional<std::string_view> view_rdb_string(std::string_view bytes, uint64_t bytes_max,
                                                std::string* decoded) {
  // The usual lengths, of one or two bytes, need no loader.
  const uint8_t head = bytes.empty() ? 0xff : static_cast<uint8_t>(bytes.front());
  if (head < 0x80 && bytes.size() <= bytes_max) {
    return bytes.substr(std::min<size_t>(head < 0x40 ? 1 : 2, bytes.size()));
  }
  std::optional<std::string> text = take_rdb_string(&bytes, bytes_max);
  if (!text) return std::nullopt;
  return *decoded = std::move(*text);
}

std::optional<uint64_t> take_rdb_length(std::string_view* bytes) {
  return Loader(*bytes, 0).load_length(bytes);
}

void for_each_run(const RdbValue& list, const VisitRun& visit) {
  if (list.packed_list.empty()) return visit(list.elements);
  // The list has been read before, without an error.
  static_cast<void>(Loader(list.packed_list, UINT64_MAX, &visit).load());
}

}  // namespace dyno
