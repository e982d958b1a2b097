// SPDX-License-Identifier: Apache-2.0
#include "engine/types/bloom/layer_part.h"

#include <algorithm>
#include <map>

#include "engine/types/byte_reader.h"

namespace dyno::bloom {
namespace {

constexpr char kItemsValue = 0;
constexpr char kBitsValue = 1;

// Joins the parts of one layer. Its memory is in proportion to them, not to the layer.
class LayerFold {
 public:
  void add(const KeyPart& part) {
    const LayerPart content = read_part(part).value();
    model_ = {.name = part.name, .stamp = std::max(model_.stamp, part.stamp), .born = part.birth()};
    shape_ = content.layer.shape;
    if (content.bits.empty()) {
      uint64_t& items = counts_[content.count.actor];
      items = std::max(items, content.count.items);
    }
    content.for_each_hash([&](ItemHash item) { items_.push_back(item); });
    for (uint64_t at = content.offset, end = at + content.bits.size(); at < end;) {
      std::string& bits = block(at);
      for (size_t i = at % kBlockBytes; i < bits.size() && at < end; ++i, ++at) {
        bits[i] = static_cast<char>(bits[i] | content.bits[at - content.offset]);
      }
    }
  }

  void finish(PartFold& fold) {
    std::ranges::sort(items_);
    items_.erase(std::unique(items_.begin(), items_.end()), items_.end());
    std::string_view hashes(reinterpret_cast<const char*>(items_.data()),
                            items_.size() * sizeof(ItemHash));
    // Items become bits once they are more than the blocks that those may add.
    if (hashes.size() + blocks_.size() * kBlockBytes >= shape_.bytes) {
      for (ItemHash item : items_)
        shape_.for_each_bit(item, [&](uint64_t bit) { return set(bit); });
      hashes = {};
    }
    const auto keep = [&](std::string value) {
      fold.parts.emplace_back(model_).value = fold.bytes.emplace_back(std::move(value));
    };
    for (const auto& [actor, items] : counts_) {
      do {
        keep(items_value({actor, items}, hashes.substr(0, kBlockBytes)));
        hashes.remove_prefix(std::min(hashes.size(), kBlockBytes));
      } while (!hashes.empty());
    }
    for (const auto& [offset, bits] : blocks_) keep(bits_value(offset, bits));
  }

 private:
  // The one that has this byte.
  std::string& block(uint64_t byte) {
    const uint64_t offset = byte - byte % kBlockBytes;
    const size_t size = std::min<size_t>(kBlockBytes, shape_.bytes - offset);
    return blocks_.try_emplace(offset, size, '\0').first->second;
  }
  bool set(uint64_t bit) {
    char& byte = block(bit / 8)[bit / 8 % kBlockBytes];
    byte = static_cast<char>(byte | 1 << bit % 8);
    return true;
  }

  KeyPart model_;
  Shape shape_;
  std::map<Actor, uint64_t> counts_;
  std::vector<ItemHash> items_;
  std::map<uint64_t, std::string> blocks_;
};

void fold_parts(PartFold& fold) {
  std::map<std::pair<Stamp, std::string_view>, LayerFold> layers;
  for (const KeyPart& part : fold.parts) layers[{part.birth(), part.name}].add(part);
  fold.parts.clear();
  for (auto& [name, layer] : layers) layer.finish(fold);
}

bool is_valid_part(const KeyPart& part) {
  return read_part(part).has_value();
}

}  // namespace

const PartFormat kPartFormat{is_valid_part, fold_parts};

std::optional<LayerPart> read_part(const KeyPart& part) {
  LayerPart content;
  Shape& shape = content.layer.shape;
  ByteReader name(part.name);
  content.layer.born = part.birth();
  content.layer.number = static_cast<uint32_t>(name.varint());
  shape.options = static_cast<uint32_t>(name.varint());
  shape.expansion = static_cast<uint32_t>(name.varint());
  shape.capacity = name.varint();
  shape.error = name.fixed<double>();
  shape.bits_per_item = name.fixed<double>();
  shape.hashes = static_cast<uint32_t>(name.varint());
  shape.bytes = name.varint();
  shape.exponent = static_cast<uint8_t>(name.varint());
  if (part.is_gone || !name.is_done() || !shape.is_valid()) return std::nullopt;
  ByteReader value(part.value);
  const auto first = value.fixed<char>();
  bool is_valid = false;
  if (first == kItemsValue) {
    content.count.actor = value.fixed<Actor>();
    content.count.items = value.varint();
    content.hashes = value.rest();
    is_valid =
        content.count.items <= kLayerItemsMax && content.hashes.size() % sizeof(ItemHash) == 0;
  } else if (first == kBitsValue) {
    content.offset = value.varint();
    content.bits = value.rest();
    is_valid = !content.bits.empty() && content.offset < shape.bytes &&
               content.bits.size() <= shape.bytes - content.offset;
  }
  return is_valid && !value.failed() ? std::optional(content) : std::nullopt;
}

std::string part_name(const LayerName& layer) {
  const Shape& shape = layer.shape;
  std::string name;
  append_varint(&name, layer.number);
  append_varint(&name, shape.options);
  append_varint(&name, shape.expansion);
  append_varint(&name, shape.capacity);
  append_fixed(&name, shape.error);
  append_fixed(&name, shape.bits_per_item);
  append_varint(&name, shape.hashes);
  append_varint(&name, shape.bytes);
  append_varint(&name, shape.exponent);
  return name;
}

std::string items_value(Layer::Count count, std::string_view hashes) {
  std::string value(1, kItemsValue);
  append_fixed(&value, count.actor);
  append_varint(&value, count.items);
  return value.append(hashes);
}

std::string bits_value(uint64_t offset, std::string_view bits) {
  std::string value(1, kBitsValue);
  append_varint(&value, offset);
  return value.append(bits);
}

}  // namespace dyno::bloom
