// SPDX-License-Identifier: Apache-2.0
#include "engine/types/bloom/parts.h"

#include <algorithm>
#include <vector>

#include "engine/execution/before_change.h"
#include "engine/types/bloom/entry_form.h"
#include "engine/types/bloom/layer_part.h"
#include "engine/types/byte_reader.h"
#include "protocol/check.h"
#include "protocol/peer_codec.h"

namespace dyno::bloom {
namespace {

struct FilterRecord final : PartRecord {
  [[nodiscard]] bool empty() const override { return born.latest == 0; }
  [[nodiscard]] Births births() const override { return born; }

  Births born;
  uint64_t fingerprint = 0;  // That of the key's one term.
};

// Brings the record and the term up to date. Returns whether the filter has changed.
bool settle(PartState& state) {
  auto& record = state.make<FilterRecord>();
  const uint64_t before = record.fingerprint;
  if (!record.empty()) state.drop_term({}, record.born.latest, before);
  record.born = {};
  record.fingerprint = 0;
  if (state.key().exists()) {
    const Filter& filter = filter_in(state.key().entry());
    record.born = {filter.layers().front().name().born, filter.layers().back().name().born};
    record.fingerprint = filter.fingerprint();
    state.add_term({}, record.born.latest, record.fingerprint);
  }
  return record.fingerprint != before;
}

// Sends the parts of one layer to a function.
template <class Send>
class LayerSender {
 public:
  LayerSender(const Layer& layer, Send send)
      : layer_(layer), name_(part_name(layer.name())), send_(send) {}

  void send(std::string_view value) {
    send_({.name = name_, .value = value, .stamp = layer_.stamp(), .born = layer_.name().born});
  }
  void send_counts() {
    if (layer_.counts().empty()) send(items_value({Layer::kNobody, 0}));
    for (const Layer::Count& count : layer_.counts()) send(items_value(count));
  }
  void send_bits(uint64_t offset, std::string_view bits) {
    for (size_t at = 0; at < bits.size(); at += kBlockBytes) {
      const std::string_view block = bits.substr(at, kBlockBytes);
      if (block.find_first_not_of('\0') != block.npos) send(bits_value(offset + at, block));
    }
  }
  // Those of the layer, in the block at that offset.
  void send_block(uint64_t offset) {
    layer_.bits().for_each_run(offset, kBlockBytes, [this](size_t at, std::string_view run) {
      send(bits_value(at, run));
    });
  }

 private:
  const Layer& layer_;
  std::string name_;
  Send send_;
};

void write_effect(PartWrite& write, const Effect& effect) {
  const auto emit = [&write](const KeyPart& part) { write.emit(part); };
  const std::span<Layer> layers = filter_in(write.key().entry()).layers();
  const auto change = static_cast<Change>(effect.count);
  if (change == Change::kCreated) {
    const Stamp born = write.stamp_after(0);
    write.claim(born);
    for (uint32_t i = 0; i < layers.size(); ++i) layers[i].rename(born, i);
    settle(write);
    for (const Layer& layer : layers) {
      LayerSender sender(layer, emit);
      sender.send_counts();
      for (uint64_t at = 0; at < layer.shape().bytes; at += kBlockBytes) sender.send_block(at);
    }
    return;
  }
  Layer& layer = layers[static_cast<size_t>(effect.position)];
  layer.note_write(write.stamp_after(layer.name().born));
  write.claim(layer.name().born);
  settle(write);
  LayerSender sender(layer, emit);
  if (change == Change::kJoined) {
    return sender.send_bits(ByteReader(effect.element).fixed<uint64_t>(), effect.value);
  }
  const uint64_t added = effect.value.size() / sizeof(ItemHash);
  const Layer::Count own{write.actor(), layer.items_of(write.actor()) + added};
  layer.set_items(Layer::kNobody, layer.items_of(Layer::kNobody) - added);
  layer.set_items(own.actor, own.items);
  sender.send(items_value(own, effect.value));
}

void merge_part(PartMerge& merge, const KeyPart& part) {
  const LayerPart content = read_part(part).value();
  if (!merge.key().exists()) {
    auto filter = std::make_unique<Filter>();
    filter->make_layer(content.layer);
    store_filter(merge.key(), std::move(filter));
  }
  Layer& layer = filter_in(merge.key().entry()).make_layer(content.layer);
  if (content.count.items > layer.items_of(content.count.actor)) {
    layer.set_items(content.count.actor, content.count.items);
  }
  content.for_each_hash([&layer](ItemHash item) { layer.set(item); });
  layer.join(content.offset, content.bits);
  layer.note_write(part.stamp);
  settle(merge) ? merge.changed() : merge.lose(0);
}

void purge(PartMerge& merge, Stamp floor) {
  if (merge.key().exists()) {
    Filter& filter = filter_in(merge.key().entry());
    filter.layers().back().name().born < floor ? merge.key().drop() : filter.drop_older(floor);
  }
  if (settle(merge)) merge.changed();
}

// What an addition changes in the last layer. It stands for the name of a part.
struct BeforeAddition {
  struct Count : Layer::Count {
    void visit(auto& codec) { codec(actor, items); }
  };

  Stamp born = 0;
  uint32_t number = 0;
  Stamp stamp = 0;
  std::vector<Count> counts = {};
  std::vector<uint64_t> bits = {};  // That were 0.

  void visit(auto& codec) { codec(born, number, stamp, counts, bits); }
};

void retract_addition(PartMerge& merge, std::string_view name) {
  BeforeAddition before;
  DYNO_CHECK(read_body(name, &before));
  if (!merge.key().exists()) return;
  Filter& filter = filter_in(merge.key().entry());
  const auto layer = std::ranges::find_if(filter.layers(), [&](const Layer& one) {
    return one.name().born == before.born && one.name().number == before.number;
  });
  if (layer == filter.layers().end()) return;
  const std::vector<Layer::Count> counts(before.counts.begin(), before.counts.end());
  layer->take_back(before.bits, counts, before.stamp);
  filter.drop_after(LayerName(layer->name()));
  settle(merge);
}

// The cursor has a layer's birth in `first` and its name, and the offset of its next block.
bool tell_all(PartTeller& teller, PartCursor* cursor) {
  if (!teller.key().exists()) return true;
  const std::span<const Layer> layers = filter_in(teller.key().entry()).layers();
  auto layer = std::ranges::find_if(layers, [&](const Layer& one) {
    return one.name().born == cursor->first && part_name(one.name()) == cursor->name;
  });
  uint64_t offset = cursor->second / kBlockBytes * kBlockBytes;
  if (layer == layers.end()) {
    layer = layers.begin();
    offset = 0;
  }
  for (bool has_told = false; layer != layers.end(); ++layer, offset = 0) {
    LayerSender sender(*layer, [&](const KeyPart& part) {
      teller.tell(part);
      has_told = true;
    });
    for (; offset < layer->shape().bytes; offset += kBlockBytes) {
      if (has_told && teller.is_full()) {
        *cursor = {.first = layer->name().born, .second = offset, .name = part_name(layer->name())};
        return false;
      }
      if (offset == 0) sender.send_counts();
      sender.send_block(offset);
    }
  }
  return true;
}

void for_each_term(PartState& state, const PartOps::VisitTerm& visit) {
  if (!state.key().exists()) return;
  const Filter& filter = filter_in(state.key().entry());
  visit({}, filter.layers().back().name().born, filter.fingerprint());
}

}  // namespace

const PartOps kPartOps{.write = write_effect,
                       .merge = merge_part,
                       .erase = nullptr,
                       .purge = purge,
                       .tell_all = tell_all,
                       .for_each_term = for_each_term,
                       .retract = retract_addition};

void will_add(Key& key, ItemHash item) {
  BeforeChange* listener = BeforeChange::of(key);
  if (listener == nullptr) return;
  const Layer& layer = filter_in(key.entry()).layers().back();
  BeforeAddition before{layer.name().born, layer.name().number, layer.stamp()};
  for (const Layer::Count& count : layer.counts()) before.counts.push_back({count});
  layer.shape().for_each_bit(item, [&](uint64_t bit) {
    if ((layer.bits().word(bit / 64) >> bit % 64 & 1) == 0) before.bits.push_back(bit);
    return true;
  });
  listener->will_change_element(key, body_of(before));
}

}  // namespace dyno::bloom
