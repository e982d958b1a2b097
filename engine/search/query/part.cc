// SPDX-License-Identifier: Apache-2.0
#include "engine/search/query/part.h"

#include "protocol/peer_codec.h"

namespace dyno::search {
namespace {

// Tags from 128 on may be skipped.
constexpr uint8_t kBindingSettingsTag = 1;
constexpr uint8_t kSynonymsTag = 2;
constexpr uint8_t kSettingsTag = 128;
constexpr uint8_t kDetailsTag = 128;

struct PartDetails {
  struct OfRow {
    uint32_t row = 0;
    std::vector<Cell::Kind> kinds = {};  // Of its cells.
    bool has_payload = false;
    std::string payload = {};
    bool is_of_vector = false;
    std::vector<std::string> explanation = {};

    void visit(auto& codec) { codec(row, kinds, has_payload, payload, is_of_vector, explanation); }
  };

  double top_score = 0;
  int64_t taken_us = 0;
  std::vector<OfRow> rows = {};  // Those that have any.
  std::vector<NearWord> near_words = {};
  std::vector<Profile> profiles = {};

  void visit(auto& codec) { codec(top_score, taken_us, rows, near_words, profiles); }
};

struct SynonymGroups {
  std::vector<SynonymGroup>& all;

  void visit(auto& codec) { codec(all); }
};

}  // namespace

std::string encode_part(Part part, bool has_nulls) {
  PartDetails details{
      part.top_score, part.taken_us, {}, std::move(part.near_words), std::move(part.profiles)};
  for (uint32_t i = 0; i < part.rows.size(); ++i) {
    Row& row = part.rows[i];
    if (!has_nulls) {
      std::erase_if(row.cells, [](const Cell& cell) { return cell.kind == Cell::Kind::kNull; });
    }
    const auto is_text = [](const Cell& cell) { return cell.kind == Cell::Kind::kText; };
    const bool is_plain = !row.payload && !row.is_of_vector && row.explanation.empty();
    if (is_plain && std::ranges::all_of(row.cells, is_text)) continue;
    details.rows.push_back({i,
                            {},
                            row.payload.has_value(),
                            row.payload.value_or(""),
                            row.is_of_vector,
                            std::move(row.explanation)});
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
  part->near_words = std::move(details.near_words);
  part->profiles = std::move(details.profiles);
  for (PartDetails::OfRow& each : details.rows) {
    if (each.row >= part->rows.size()) return false;
    Row& row = part->rows[each.row];
    if (each.kinds.size() != row.cells.size()) return false;
    for (size_t i = 0; i < row.cells.size(); ++i) row.cells[i].kind = each.kinds[i];
    if (each.has_payload) row.payload = std::move(each.payload);
    row.is_of_vector = each.is_of_vector;
    row.explanation = std::move(each.explanation);
  }
  return true;
}

std::string encode_order(PartOrder order, OrderContext context, bool is_binding) {
  std::string extensions;
  append_extension(is_binding ? kBindingSettingsTag : kSettingsTag, context.settings.value(),
                   &extensions);
  SynonymGroups groups{context.synonyms};
  if (!groups.all.empty()) append_extension(kSynonymsTag, groups, &extensions);
  order.extensions = extensions;
  return body_of(order);
}

bool decode_order(std::string_view bytes, PartOrder* order, OrderContext* context) {
  BodyReader reader(bytes);
  order->visit(reader);
  uint8_t tag = 0;
  std::string_view value;
  while (reader.next_extension(&tag, &value)) {
    if (tag == kBindingSettingsTag || tag == kSettingsTag) {
      reader.require(read_body(value, &context->settings.emplace()));
    } else {
      SynonymGroups groups{context->synonyms};
      reader.require(tag == kSynonymsTag ? read_body(value, &groups) : tag > kSettingsTag);
    }
  }
  return reader.is_good();
}

}  // namespace dyno::search
