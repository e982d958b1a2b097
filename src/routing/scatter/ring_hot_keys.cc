// SPDX-License-Identifier: Apache-2.0
#include "src/routing/scatter/ring_hot_keys.h"

#include <algorithm>
#include <functional>
#include <map>
#include <string_view>
#include <utility>

#include "protocol/resp_item.h"
#include "protocol/resp_reply.h"
#include "src/peers/serving/request_text.h"

namespace dyno {
namespace {

struct HotKeysField {
  std::string_view name;
  std::string_view first_value;  // In RESP.
  int64_t number = 0;
  std::map<std::string_view, int64_t> ranking = {};

  [[nodiscard]] bool is_ranking() const { return name.starts_with("by-"); }
  // The others have the highest value of any node.
  [[nodiscard]] bool is_sum() const {
    return name.starts_with("total-") || name.find("commands") != name.npos;
  }
  void add(std::string_view value);
  void write(size_t count, Reply& reply) const;
};

void HotKeysField::add(std::string_view value) {
  if (const std::optional<int64_t> given = integer_of_reply(value)) {
    number = is_sum() ? number + *given : std::max(number, *given);
  } else if (is_ranking() && take_resp_item(&value)) {
    while (const std::optional<RespItem> key = take_resp_item(&value)) {
      const RespItem amount = take_resp_item(&value).value_or(RespItem{});
      ranking[key->text] += parse_int64(amount.text).value_or(0);
    }
  }
}

void HotKeysField::write(size_t count, Reply& reply) const {
  reply.bulk(name);
  if (!is_ranking())
    return first_value.starts_with(':') ? reply.integer(number) : reply.raw(first_value);
  std::vector<std::pair<std::string_view, int64_t>> keys(ranking.begin(), ranking.end());
  std::ranges::stable_sort(keys, std::greater<>(), [](const auto& key) { return key.second; });
  keys.resize(std::min(keys.size(), count));
  reply.array(2 * keys.size());
  for (const auto& [key, amount] : keys) {
    reply.bulk(key);
    reply.integer(amount);
  }
}

}  // namespace

std::string summed_hot_keys(const std::vector<std::string>& replies, int protocol) {
  std::vector<HotKeysField> fields;
  size_t count = SIZE_MAX;
  for (std::string_view rest : replies) {
    // The heads of the array and of its map.
    if (!take_resp_item(&rest) || !take_resp_item(&rest)) continue;
    while (const std::optional<RespItem> name = take_resp_item(&rest)) {
      const std::string_view value = rest.substr(0, reply_size(rest));
      rest.remove_prefix(value.size());
      if (name->text == "count") {
        count = static_cast<size_t>(integer_of_reply(value).value_or(0));
        continue;
      }
      auto field = std::ranges::find(fields, name->text, &HotKeysField::name);
      if (field == fields.end()) field = fields.insert(field, HotKeysField{name->text, value});
      field->add(value);
    }
  }
  if (fields.empty()) return replies.front();
  ByteBuffer bytes;
  Reply reply(&bytes, protocol);
  reply.array(1);
  reply.map(fields.size());
  for (const HotKeysField& field : fields) field.write(count, reply);
  return std::string(bytes.view());
}

}  // namespace dyno
