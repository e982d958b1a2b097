// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/record/counter_map.h"

#include <array>
#include <cstring>
#include <utility>
#include <vector>

#include "engine/replica/delta/element_name.h"
#include "engine/replica/record/counter_bytes.h"

namespace dyno {
namespace {

// Looking a name up takes as long as passing over some dozen words. So the list of unspent counters
// is made when they are one in kListedBelow, and dropped when they are one in kUnlistedAbove.
constexpr size_t kListedBelow = 128;
constexpr size_t kUnlistedAbove = 32;

// Whether a thread may keep its memory. Its vectors are as short as counter_bytes.h demands.
bool is_small_counter(const std::string& name, const SharedCounter& counter) {
  constexpr size_t kBytesMax = 512;
  return name.capacity() + counter.base().text.capacity() <= kBytesMax;
}

}  // namespace

size_t CounterMap::size() const {
  const size_t packed = few_.size() + packed_.size();
  if (objects_ == nullptr) return packed;
  return packed - objects_->open_rows + objects_->open.size() + objects_->large.size();
}

size_t CounterMap::memory_bytes() const {
  const size_t objects = objects_ == nullptr ? 0 : objects_->open.size() + objects_->large.size();
  return few_.memory_bytes() + packed_.memory_bytes() + objects * sizeof(Objects::value_type);
}

CounterMap::Objects& CounterMap::open() {
  is_calm_ = false;
  if (objects_ == nullptr) objects_ = std::move(spare().objects);
  if (objects_ == nullptr) objects_ = std::make_unique<Unpacked>();
  return objects_->open;
}

CounterMap::Spare& CounterMap::spare() {
  static thread_local Spare spare;
  return spare;
}

CounterMap::Objects::node_type& CounterMap::spare_node() {
  Objects::node_type& node = spare().node;
  if (!node) {
    Objects one;
    node = one.extract(one.emplace("", Type::kString).first);
  }
  return node;
}

SharedCounter& CounterMap::put_open(std::string_view name, Objects::node_type node) {
  node.key() = name;
  return open().insert(std::move(node)).position->second;
}

SharedCounter& CounterMap::put_unpacked(std::string_view name, Objects::node_type node) {
  SharedCounter& counter = put_open(name, std::move(node));
  if (bases_ != nullptr) bases_->sum -= bases_->term(name, counter);
  return counter;
}

SharedCounter* CounterMap::find(std::string_view name) {
  is_calm_ = false;
  if (objects_ != nullptr) {
    auto at = objects_->open.find(name);
    if (at != objects_->open.end()) return &at->second;
    auto large = objects_->large.find(name);
    if (large != objects_->large.end()) {
      if (bases_ != nullptr) bases_->sum -= bases_->term(name, large->second);
      return &objects_->open.insert(objects_->large.extract(large)).position->second;
    }
  }
  Objects::node_type& node = spare_node();
  if (packed_.empty()) {
    return few_.take(name, &node.mapped()) ? &put_unpacked(name, std::move(node)) : nullptr;
  }
  Row row = packed_.find(name);
  if (!row) return nullptr;
  read(row, &node.mapped());
  SharedCounter& counter = put_unpacked(name, std::move(node));
  row.set_flags(kOpen);
  ++objects_->open_rows;
  return &counter;
}

std::optional<SharedCounter> CounterMap::read(std::string_view name) const {
  if (std::optional<SharedCounter> counter = few_.read(name)) return counter;
  if (const Row row = packed_.find(name); row && row.flags() != kOpen) return read(row);
  if (objects_ == nullptr) return std::nullopt;
  for (const Objects* objects : {&objects_->open, &objects_->large}) {
    auto at = objects->find(name);
    if (at != objects->end()) return at->second;
  }
  return std::nullopt;
}

bool CounterMap::has(std::string_view name) const {
  if (few_.has(name) || packed_.find(name)) return true;
  return objects_ != nullptr && (objects_->open.contains(name) || objects_->large.contains(name));
}

SharedCounter& CounterMap::add(std::string_view name) {
  Objects::node_type& node = spare_node();
  node.mapped().clear();
  node.mapped().set_type(ElementName::type_of(name));
  return put_open(name, std::move(node));
}

void CounterMap::erase(const std::string& name) {
  open().erase(name);
  if (erase_row(name)) --objects_->open_rows;
}

bool CounterMap::erase_row(std::string_view name) {
  const Row row = packed_.find(name);
  if (row) packed_.erase(row);
  return static_cast<bool>(row);
}

void CounterMap::change_all(const std::function<void(std::string_view, SharedCounter&)>& change,
                            bool with_spent) {
  is_calm_ = false;
  auto change_closed = [&](std::string_view name, SharedCounter& counter) {
    if (bases_ != nullptr) bases_->sum -= bases_->term(name, counter);
    change(name, counter);
    if (bases_ != nullptr) bases_->add(name, counter);
  };
  std::exchange(few_, {}).for_each([this](std::string_view name, const SharedCounter& counter) {
    Objects::node_type& node = spare_node();
    node.mapped() = counter;
    (void)put_unpacked(name, std::move(node));
  });
  if (objects_ != nullptr) {
    for (auto& [name, counter] : objects_->open) change(name, counter);
    for (auto& [name, counter] : objects_->large) change_closed(name, counter);
  }
  Objects grown;  // Too large to stay packed.
  auto change_packed = [&](Row row) {
    if (row.flags() == kOpen) return;
    SharedCounter counter = read(row);
    change_closed(row->name(), counter);
    if (CounterBytes::can_tell(counter)) return write(row, row->name(), counter);
    grown.emplace(row->name(), std::move(counter));
  };
  if (with_spent) {
    unspent_.reset();
    packed_.for_each(change_packed);
  } else {
    for_each_unspent_row(std::ref(change_packed));
  }
  if (grown.empty()) return;
  for (const auto& each : grown) erase_row(each.first);
  (void)open();
  objects_->large.merge(grown);
}

void CounterMap::for_each_unspent_row(const std::function<void(Row)>& visit) {
  if (unspent_ != nullptr) {
    std::erase_if(*unspent_, [&](std::string_view name) {
      const Row row = packed_.find(name);
      if (!row || row.flags() != kUnspent) return true;
      visit(row);
      return false;
    });
    return;
  }
  const size_t few = packed_.size() / kListedBelow;
  std::vector<Row> unspent;
  packed_.for_each([&](Row row) {
    if (row.flags() != kUnspent) return;
    visit(row);
    if (unspent.size() < few) unspent.push_back(row);
  });
  if (unspent.size() == few) return;
  unspent_ = std::make_unique<std::set<std::string, std::less<>>>();
  for (const Row row : unspent) unspent_->emplace(row->name());
}

void CounterMap::spend_below(Stamp floor) {
  if (floor <= spent_below_) return;
  spent_below_ = floor;
  for_each_unspent_row([this](Row row) { row.set_flags(flags_of(read(row))); });
}

void CounterMap::note_unspent(std::string_view name) {
  if (unspent_ == nullptr) return;
  unspent_->emplace(name);
  if (unspent_->size() > packed_.size() / kUnlistedAbove) unspent_.reset();
}

void CounterMap::pack() {
  if (objects_ == nullptr) return;
  Objects& open = objects_->open;
  if (std::exchange(objects_->open_rows, 0) == packed_.size()) {
    // They may be few again.
    for (const auto& each : open) erase_row(each.first);
  }
  while (!open.empty()) {
    Objects::node_type first = open.extract(open.begin());
    if (bases_ != nullptr) bases_->add(first.key(), first.mapped());
    if (!pack(first.key(), first.mapped())) {
      objects_->large.insert(std::move(first));
    } else if (is_small_counter(first.key(), first.mapped())) {
      spare().node = std::move(first);
    }
  }
  if (!objects_->large.empty()) return;
  objects_->round = {};
  spare().objects = std::move(objects_);
}

bool CounterMap::pack(std::string_view name, const SharedCounter& counter) {
  if (!CounterBytes::can_tell(counter)) {
    erase_row(name);
    return false;
  }
  if (packed_.empty() && few_.add(name, counter)) return true;
  const auto put = [this](std::string_view named, const SharedCounter& counted) {
    write(packed_.find(named), named, counted);
    if (!is_spent(counted)) note_unspent(named);
  };
  if (!few_.empty()) std::exchange(few_, {}).for_each(put);
  put(name, counter);
  return true;
}

const FewCounters* CounterMap::as_few() const {
  const bool is_all = !few_.empty() && objects_ == nullptr;
  return is_all && is_between_rounds() && expiry_observed_ == 0 ? &few_ : nullptr;
}

Digest CounterMap::Bases::term(std::string_view name, const SharedCounter& counter) const {
  const Stamp stamp = counter.base().stamp;
  return stamp < floor ? Digest{} : hash.term(0, hash.element(name), stamp);
}

void CounterMap::Bases::add(std::string_view name, const SharedCounter& counter) {
  sum += term(name, counter);
  latest = std::max(latest, counter.base().stamp);
}

Digest CounterMap::bases(const DigestHash& hash, Stamp floor) {
  pack();
  if (bases_ != nullptr && bases_->latest < floor) {
    bases_->floor = floor;
    bases_->sum = {};
  } else if (bases_ == nullptr || bases_->floor != floor) {
    bases_ = std::make_unique<Bases>(Bases{hash, floor, {}});
    for_each([this](std::string_view name, const SharedCounter& counter) {
      bases_->add(name, counter);
    });
  }
  return bases_->sum;
}

SharedCounter CounterMap::read(Row row) {
  SharedCounter counter(Type::kString);
  read(row, &counter);
  return counter;
}

void CounterMap::read(Row row, SharedCounter* counter) {
  const uint8_t* at = row->value();
  StampCode stamps;
  std::memcpy(&stamps.latest, at, sizeof(stamps.latest));
  uint64_t distance;
  at = read_varint(at + sizeof(stamps.latest), &distance);
  stamps.near = stamps.latest - distance;
  counter->set_type(ElementName::type_of(row->name()));
  CounterBytes::read(at, stamps, counter);
}

void CounterMap::write(Row row, std::string_view name, const SharedCounter& counter) {
  const StampCode stamps = CounterBytes::references_of(counter);
  std::array<uint8_t, sizeof(Stamp) + 10 + CounterBytes::kBytesMax> bytes;
  std::memcpy(bytes.data(), &stamps.latest, sizeof(stamps.latest));
  uint8_t* end = write_varint(bytes.data() + sizeof(stamps.latest), stamps.latest - stamps.near);
  end = CounterBytes::write(end, counter, stamps);
  packed_.put(row, name, {bytes.data(), end}).set_flags(flags_of(counter));
}

}  // namespace dyno
