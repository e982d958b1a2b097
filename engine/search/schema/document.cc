// SPDX-License-Identifier: Apache-2.0
#include "engine/search/schema/document.h"

#include <algorithm>

#include "engine/json/text_reader.h"
#include "engine/search/schema/arguments.h"
#include "engine/search/schema/geoshape.h"
#include "engine/search/schema/language.h"
#include "engine/types/hash/hash_fields.h"
#include "engine/types/json/entry_form.h"
#include "engine/types/json/path_search.h"
#include "engine/types/json/text_writer.h"

namespace dyno::search {
namespace {

std::string text_of_item(const packed::Item& item) {
  packed::Item::Buffer buffer;
  return std::string(item.view(&buffer));
}

std::optional<std::string> hash_field(Entry* entry, std::string_view name, int64_t now_ms) {
  const FieldPlace place = HashFields(entry).find(name, now_ms);
  return place ? std::optional(text_of_item(place.value())) : std::nullopt;
}

// False if the path takes too much work.
bool find_matches(const json::Path& path, const Entry* entry, std::vector<json::Value>* values) {
  int64_t work = json::work_limit(json::document_bytes(entry));
  return json::search(path.segments(), json::value_in(entry), &work, values);
}

std::string json_text(std::span<const json::Value> values, bool as_array) {
  ByteBuffer text;
  json::TextWriter writer(&text);
  if (as_array) writer.open(json::Kind::kArray);
  for (const json::Value& value : as_array ? values : values.first(1)) {
    if (as_array) writer.element();
    writer.write(value);
  }
  if (as_array) writer.close(json::Kind::kArray);
  return std::string(text.view());
}

Cell cell_of(const json::Value& value) {
  switch (value.kind()) {
    case json::Kind::kNull:
      return {"", "", Cell::Kind::kNull};
    case json::Kind::kString:
      return {"", std::string(value.text())};
    case json::Kind::kBoolean:
      return {"", value.boolean() ? "1" : "0", Cell::Kind::kNumber};
    case json::Kind::kNumber:
      return {"",
              value.number().form == json::Number::Form::kReal ? format_double(value.number().real)
                                                               : json_text({&value, 1}, false),
              Cell::Kind::kNumber};
    default:
      return {"", json_text({&value, 1}, false), Cell::Kind::kJson};
  }
}

// Of a match that is an array with elements, the first of those.
json::Value first_item(const json::Value& match) {
  return match.kind() == json::Kind::kArray && match.size() != 0 ? match.element(0) : match;
}

std::optional<Cell> read_cell(const Field& field, Entry* entry, int64_t now_ms) {
  return read_shown({field.identifier, field.name, field.path}, entry, now_ms, false);
}

std::optional<std::string> read_rule_field(const std::optional<Field>& field, Entry* entry,
                                           int64_t now_ms) {
  std::optional<Cell> cell = field ? read_cell(*field, entry, now_ms) : std::nullopt;
  if (!cell || cell->kind == Cell::Kind::kNull) return std::nullopt;
  return std::move(cell->text);
}

bool passes_filter(const Definition& definition, Entry* entry, int64_t now_ms) {
  Record record;
  record.set("__key", Value::of(std::string(entry->key())));
  for (const Field& field : definition.filter_fields) {
    if (std::optional<Cell> cell = read_cell(field, entry, now_ms)) {
      record.set(field.name, value_of(std::move(*cell), field.kind == FieldKind::kNumeric));
    }
  }
  const Value verdict = definition.filter->evaluate(record, Expression::Missing::kFalse);
  return !verdict.is_error() && verdict.is_true();
}

// These are false if the value does not fit the field.
bool add_text(const Field& field, std::string text, Document::Values* values) {
  if (field.has_terms()) {
    values->texts.push_back(std::move(text));
  } else if (field.kind == FieldKind::kVector) {
    values->vector = vector_of(field.shape, text);
    return !values->vector.empty();
  } else if (field.kind == FieldKind::kGeoshape) {
    std::string error;
    if (!values->numbers.empty()) return false;
    values->numbers = parse_geoshape(text, field.is_spherical, &error);
    return error.empty();
  } else if (field.kind == FieldKind::kGeo) {
    const std::optional<geohash::Point> point = parse_place(text);
    if (!point) return false;
    values->numbers.push_back(static_cast<double>(geohash::encode(*point)));
  } else {
    const std::optional<double> number = parse_double(text);
    if (!number) return false;
    values->numbers.push_back(*number);
  }
  return true;
}

bool add_scalar(const Field& field, const json::Value& value, Document::Values* values) {
  switch (value.kind()) {
    case json::Kind::kNull:
      return true;
    case json::Kind::kBoolean:
      values->texts.emplace_back(value.boolean() ? "true" : "false");
      return field.kind == FieldKind::kTag;
    case json::Kind::kNumber:
      values->numbers.push_back(value.number().as_double());
      return field.kind == FieldKind::kNumeric;
    case json::Kind::kString:
      return field.kind != FieldKind::kNumeric && field.kind != FieldKind::kVector &&
             add_text(field, std::string(value.text()), values);
    default:
      return false;
  }
}

bool add_json(const Field& field, const json::Value& value, Document::Values* values) {
  if (value.kind() != json::Kind::kArray) return add_scalar(field, value, values);
  if (field.kind != FieldKind::kVector) {
    return value.for_each(
        [&](std::string_view, const json::Value& item) { return add_scalar(field, item, values); });
  }
  std::vector<double> numbers;
  const bool has_numbers = value.for_each([&](std::string_view, const json::Value& item) {
    if (item.kind() != json::Kind::kNumber) return false;
    numbers.push_back(item.number().as_double());
    return true;
  });
  const VectorBytes vector = has_numbers ? vector_of(field.shape, numbers) : VectorBytes();
  values->vector.insert(values->vector.end(), vector.begin(), vector.end());
  return !vector.empty();
}

bool read_values(const Field& field, Entry* entry, int64_t now_ms, Document::Values* values) {
  if (!field.path) {
    std::optional<std::string> text = hash_field(entry, field.identifier, now_ms);
    return !text || add_text(field, std::move(*text), values);
  }
  std::vector<json::Value> matches;
  const auto add = [&](const json::Value& match) { return add_json(field, match, values); };
  return find_matches(*field.path, entry, &matches) && std::ranges::all_of(matches, add);
}

int64_t due_of(const Definition& definition, Entry* entry, int64_t now_ms) {
  int64_t due_ms = entry->has_deadline() ? entry->deadline() : kNeverDue;
  if (definition.is_json) return due_ms;
  const HashFields hash(entry);
  const int64_t soonest_ms = hash.next_deadline();
  if (soonest_ms == kNoDeadline) return due_ms;
  if (soonest_ms > now_ms) return std::min(due_ms, soonest_ms);
  hash.for_each(now_ms, [&](const FieldView& view) {
    if (view.deadline_ms != kNoDeadline) due_ms = std::min(due_ms, view.deadline_ms);
    return true;
  });
  return due_ms;
}

}  // namespace

bool is_document(const Definition& definition, const Entry* entry, int64_t now_ms) {
  if (entry == nullptr || entry->is_expired(now_ms)) return false;
  if (entry->type() != (definition.is_json ? json::kJson : Type::kHash)) return false;
  if (definition.is_json || entry->encoding() == Encoding::kCold) return true;
  const HashFields hash(const_cast<Entry*>(entry));
  return !has_passed(hash.next_deadline(), now_ms) || hash.count_live(now_ms) != 0 ||
         (hash.is_large() && hash.large().pages != nullptr);
}

void read_document(const Definition& definition, Entry* entry, int64_t now_ms, Document* document) {
  document->due_ms = due_of(definition, entry, now_ms);
  if (definition.filter && !passes_filter(definition, entry, now_ms)) return;
  document->state = Document::State::kFit;
  document->score = definition.score;
  if (const auto text = read_rule_field(definition.score_field, entry, now_ms)) {
    const std::optional<double> score = parse_double(*text);
    if (score && *score >= 0 && *score <= 1e9) document->score = *score;
  }
  if (const auto name = read_rule_field(definition.language_field, entry, now_ms)) {
    document->language = find_language(*name);
  }
  document->payload = read_rule_field(definition.payload_field, entry, now_ms);
  document->fields.resize(definition.fields.size());
  for (size_t i = 0; i < definition.fields.size(); ++i) {
    const Field& field = definition.fields[i];
    if (read_values(field, entry, now_ms, &document->fields[i])) continue;
    document->state = Document::State::kUnfit;
    document->problem = "the value of " + cited(field.name) + " does not fit its " +
                        std::string(kFieldKindNames[static_cast<size_t>(field.kind)]) + " field";
    document->fields.clear();
    return;
  }
}

std::optional<Cell> read_shown(const Shown& shown, Entry* entry, int64_t now_ms, bool as_arrays) {
  if (entry->type() == Type::kHash) {
    std::optional<std::string> text = hash_field(entry, shown.identifier, now_ms);
    return text ? std::optional(Cell{shown.name, std::move(*text)}) : std::nullopt;
  }
  std::vector<json::Value> values;
  if (!shown.path || !find_matches(*shown.path, entry, &values) || values.empty()) return {};
  if (as_arrays) return Cell{shown.name, json_text(values, true), Cell::Kind::kJson};
  const json::Value first = shown.sorted ? first_item(values.front()) : values.front();
  if (shown.sorted && first.kind() == json::Kind::kArray) return {};
  Cell cell = cell_of(first);
  if (shown.sorted && first.kind() == json::Kind::kBoolean) {
    cell = {"", first.boolean() ? "true" : "false"};
  }
  cell.name = shown.name;
  return cell;
}

Value value_of(Cell cell, bool is_numeric, bool is_array_of_matches) {
  if (is_array_of_matches) {
    json::Builder matches;
    Value value = Value::of(cell.text);
    if (json::read_text(cell.text, &matches).empty()) {
      const json::Value all{json::Packed(matches.bytes())};
      value = value_of(cell_of(first_item(first_item(all))), false);
    }
    value.shown = std::move(cell.text);
    return value;
  }
  if (cell.kind == Cell::Kind::kNull) return {};
  const std::optional<double> number =
      is_numeric || cell.kind == Cell::Kind::kNumber ? parse_double(cell.text) : std::nullopt;
  if (!number) return Value::of(std::move(cell.text));
  return {Value::Kind::kNumber, *number, std::move(cell.text)};
}

void read_all(Entry* entry, int64_t now_ms, bool as_arrays, std::vector<Cell>* cells) {
  if (entry->type() != Type::kHash) {
    const json::Value root = json::value_in(entry);
    return cells->push_back({"$", json_text({&root, 1}, as_arrays), Cell::Kind::kJson});
  }
  HashFields(entry).for_each(now_ms, [&](const FieldView& view) {
    cells->push_back({text_of_item(view.field), text_of_item(view.value)});
    return true;
  });
}

std::optional<geohash::Point> parse_place(std::string_view text) {
  text = trimmed(text);
  const size_t comma = text.find(',');
  const size_t gap = comma != text.npos ? comma : text.find(' ');
  if (gap == text.npos) return std::nullopt;
  const std::optional<double> longitude = parse_double(trimmed(text.substr(0, gap)));
  const std::optional<double> latitude = parse_double(trimmed(text.substr(gap + 1)));
  if (!longitude || !latitude || !geohash::is_valid({*longitude, *latitude})) return std::nullopt;
  return geohash::Point{*longitude, *latitude};
}

}  // namespace dyno::search
