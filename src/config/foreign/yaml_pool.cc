// SPDX-License-Identifier: Apache-2.0
#include "src/config/foreign/yaml_pool.h"

#include <yaml.h>

#include <algorithm>
#include <utility>

#include "protocol/check.h"
#include "src/config/text_file.h"

namespace dyno {
namespace {

// The events of libyaml, one at a time. After the first error there are none.
class YamlEvents {
 public:
  YamlEvents(const std::string& path, std::string_view source) : path_(path), source_(source) {
    DYNO_CHECK(yaml_parser_initialize(&parser_) != 0);
    yaml_parser_set_input_string(&parser_, reinterpret_cast<const unsigned char*>(source_.data()),
                                 source_.size());
  }
  ~YamlEvents() {
    yaml_event_delete(&event_);
    yaml_parser_delete(&parser_);
  }
  YamlEvents(const YamlEvents&) = delete;
  YamlEvents& operator=(const YamlEvents&) = delete;

  yaml_event_type_t next() {
    if (!error_.empty()) return YAML_NO_EVENT;
    yaml_event_delete(&event_);
    if (yaml_parser_parse(&parser_, &event_) != 0) return event_.type;
    // A byte that is no text has only an offset.
    const std::string_view before = std::string_view(source_).substr(0, parser_.problem_offset);
    const size_t line = parser_.error == YAML_READER_ERROR
                            ? static_cast<size_t>(std::ranges::count(before, '\n'))
                            : parser_.problem_mark.line;
    error_ = place_of(line) + ": expected YAML, indented with spaces: " +
             (parser_.problem == nullptr ? "out of memory" : parser_.problem);
    return YAML_NO_EVENT;
  }
  bool expect(yaml_event_type_t type, std::string_view expected) {
    if (next() != type) fail("expected " + std::string(expected));
    return error_.empty();
  }
  void fail(const std::string& why) {
    if (error_.empty()) error_ = place() + ": " + why;
  }

  // REQUIRES: the event is a scalar.
  [[nodiscard]] std::string text() const {
    return {reinterpret_cast<const char*>(event_.data.scalar.value), event_.data.scalar.length};
  }
  [[nodiscard]] std::string place() const { return place_of(event_.start_mark.line); }
  [[nodiscard]] const std::string& error() const { return error_; }

 private:
  [[nodiscard]] std::string place_of(size_t line) const {
    return path_ + ":" + std::to_string(line + 1);
  }

  const std::string path_;
  const std::string source_;
  yaml_parser_t parser_{};
  yaml_event_t event_{};
  std::string error_;
};

void read_yaml_values(YamlEvents& events, YamlPool::Entry* entry) {
  yaml_event_type_t type = events.next();
  if (type == YAML_SCALAR_EVENT) {
    if (!events.text().empty()) entry->values.push_back(events.text());
    return;
  }
  if (type == YAML_SEQUENCE_START_EVENT) {
    while ((type = events.next()) == YAML_SCALAR_EVENT) entry->values.push_back(events.text());
    if (type == YAML_SEQUENCE_END_EVENT) return;
  }
  events.fail(entry->key + ": expected a value or a list of values; a value with braces, " +
              "or with * in front, needs quotes");
}

void read_yaml_entries(YamlEvents& events, YamlPool* pool) {
  constexpr size_t kEntriesMax = 256;
  yaml_event_type_t type = events.next();
  for (; type == YAML_SCALAR_EVENT && pool->entries.size() < kEntriesMax; type = events.next()) {
    YamlPool::Entry entry{events.place(), events.text()};
    if (pool->find(entry.key) != nullptr) {
      events.fail("duplicate key " + shown_in_quotes(entry.key) + "; expected each key once");
    }
    read_yaml_values(events, &entry);
    pool->entries.push_back(std::move(entry));
  }
  if (type != YAML_MAPPING_END_EVENT) events.fail("expected one of Dynomite's keys");
}

// No value of this file can have a no-break space, but one that was copied from a web page does.
std::string with_spaces_for_blanks(std::string_view source) {
  if (is_utf16(source)) return std::string(source);
  std::string plain;
  while (!source.empty()) {
    const size_t length = blank_length(source);
    plain += length > 1 ? ' ' : source.front();
    source.remove_prefix(std::max<size_t>(length, 1));
  }
  return plain;
}

}  // namespace

const YamlPool::Entry* YamlPool::find(std::string_view key) const {
  const auto found = std::ranges::find(entries, key, &Entry::key);
  return found == entries.end() ? nullptr : &*found;
}

YamlPool parse_yaml_pool(const std::string& path, std::string_view source) {
  constexpr std::string_view kPool =
      "the name of a pool, such as dyn_o_mite:, and its keys indented below it";
  YamlEvents events(path, with_spaces_for_blanks(source));
  YamlPool pool;
  if (events.expect(YAML_STREAM_START_EVENT, kPool) &&
      events.expect(YAML_DOCUMENT_START_EVENT, kPool) &&
      events.expect(YAML_MAPPING_START_EVENT, kPool) && events.expect(YAML_SCALAR_EVENT, kPool)) {
    pool.name = events.text();
  }
  if (events.expect(YAML_MAPPING_START_EVENT, kPool)) read_yaml_entries(events, &pool);
  for (const auto end : {YAML_MAPPING_END_EVENT, YAML_DOCUMENT_END_EVENT, YAML_STREAM_END_EVENT}) {
    (void)events.expect(end, "only one pool, with all its keys indented alike");
  }
  pool.error = events.error();
  return pool;
}

}  // namespace dyno
