// SPDX-License-Identifier: Apache-2.0
#include "engine/search/query/part.h"

#include "protocol/peer_codec.h"

namespace dyno::search {
namespace {

// Tags from 128 on may be skipped.
constexpr uint8_t kBindingSettingsTag = 1;
constexpr uint8_t kSettingsTag = 128;
constexpr uint8_t kDetailsTag = 128;

struct PartDetails {
  struct OfRow {
    uint32_t row = 0;
    std::vector<Cell::Kind> kinds = {};  // Of its cells.
    bool has_payload = false;
    std::string payload = {};
    bool is_of_vector = false;

    void visit(auto& codec) { codec(row, kinds, has_payload, payload, is_of_vector); }
  };

  double top_score = 0;
  int64_t taken_us = 0;
  std::vector<OfRow> rows = {};  // Those that have any.

  void visit(auto& codec) { codec(top_score, taken_us, rows); }
};

}  // namespace

std::string encode_part(Part part, bool has_nulls) {
  PartDetails details{part.top_score, part.taken_us};
  for (uint32_t i = 0; i < part.rows.size(); ++i) {
    Row& row = part.rows[i];
    if (!has_nulls) {
      std::erase_if(row.cells, [](const Cell& cell) { return cell.kind == Cell::Kind::kNull; });
    }
    const auto is_text = [](const Cell& cell) { return cell.kind == Cell::Kind::kText; };
    if (!row.payload && !row.is_of_vector && std::ranges::all_of(row.cells, is_text)) continue;
    details.rows.push_back(
        {i, {}, row.payload.has_value(), row.payload.value_or(""), row.is_of_vector});
    for (const Cell& cell : row.cells) details.rows.back().kinds.push_back(cell.kind);
  }
  std::string extensions;
  append_extension(kDetailsTag, details, &extensions);
  part.extensions = extensions;
  return body_of(part);
}

bool decode_part(std::string_view bytes, Part* part) {
  PartDetails details;
  if (!read_body(bytes, part) || !read_extension(part->extensions, kDetailsTag, &details)) {
    return false;
  }
  part->top_score = details.top_score;
  part->taken_us = details.taken_us;
  for (PartDetails::OfRow& each : details.rows) {
    if (each.row >= part->rows.size()) return false;
    Row& row = part->rows[each.row];
    if (each.kinds.size() != row.cells.size()) return false;
    for (size_t i = 0; i < row.cells.size(); ++i) row.cells[i].kind = each.kinds[i];
    if (each.has_payload) row.payload = std::move(each.payload);
    row.is_of_vector = each.is_of_vector;
  }
  return true;
}

std::string encode_order(PartOrder order, Settings settings, bool is_binding) {
  std::string extensions;
  append_extension(is_binding ? kBindingSettingsTag : kSettingsTag, settings, &extensions);
  order.extensions = extensions;
  return body_of(order);
}

bool decode_order(std::string_view bytes, PartOrder* order, std::optional<Settings>* settings) {
  BodyReader reader(bytes);
  order->visit(reader);
  uint8_t tag = 0;
  std::string_view value;
  while (reader.next_extension(&tag, &value)) {
    const bool is_known = tag == kBindingSettingsTag || tag == kSettingsTag;
    reader.require(is_known ? read_body(value, &settings->emplace()) : tag > kSettingsTag);
  }
  return reader.is_good();
}

}  // namespace dyno::search
