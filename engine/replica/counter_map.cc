// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/counter_map.h"

#include <array>
#include <cstring>
#include <utility>
#include <vector>

#include "engine/keyspace.h"
#include "engine/memory.h"
#include "engine/replica/counter_bytes.h"

namespace dyno {
namespace {

// Looking a name up takes as long as passing over some dozen words. So the list of unspent counters
// is made when they are one in kListedBelow, and dropped when they are one in kUnlistedAbove.
constexpr size_t kListedBelow = 128;
constexpr size_t kUnlistedAbove = 32;

Type type_of(std::string_view name) {
  return static_cast<Type>(name[0]);
}

}  // namespace

std::string_view CounterNode::name() const {
  uint64_t size;
  const uint8_t* at = read_varint(reinterpret_cast<const uint8_t*>(this), &size);
  return {reinterpret_cast<const char*>(at), size};
}

uint32_t CounterTraits::position(const CounterNode* node) {
  return element_position(node->name());
}

CounterMap::~CounterMap() {
  packed_.for_each([](const uint64_t* word) {
    memory::release(Table<CounterTraits>::node(*word));
    return true;
  });
  packed_.release();
}

size_t CounterMap::size() const {
  const size_t objects = objects_ == nullptr ? 0 : objects_->open.size() + objects_->large.size();
  return few_.size() + packed_.size() + objects;
}

CounterMap::Objects& CounterMap::open() {
  is_calm_ = false;
  if (objects_ == nullptr) objects_ = std::make_unique<Unpacked>();
  return objects_->open;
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
  if (packed_.size() == 0) {
    std::optional<SharedCounter> counter = few_.take(name);
    return counter ? &unpack(name, std::move(*counter)) : nullptr;
  }
  const uint32_t position = element_position(name);
  uint64_t* word = packed_.find(position, name);
  if (word == nullptr) return nullptr;
  CounterNode* node = Table<CounterTraits>::node(*word);
  SharedCounter& counter = unpack(name, read(node));
  packed_.erase(position, word);
  memory::release(node);
  return &counter;
}

SharedCounter& CounterMap::unpack(std::string_view name, SharedCounter counter) {
  if (bases_ != nullptr) bases_->sum -= bases_->term(name, counter);
  return open().try_emplace(std::string(name), std::move(counter)).first->second;
}

std::optional<SharedCounter> CounterMap::read(std::string_view name) const {
  if (std::optional<SharedCounter> counter = few_.read(name)) return counter;
  const uint64_t* word = packed_.find(element_position(name), name);
  if (word != nullptr) return read(Table<CounterTraits>::node(*word));
  if (objects_ == nullptr) return std::nullopt;
  for (const Objects* objects : {&objects_->open, &objects_->large}) {
    auto at = objects->find(name);
    if (at != objects->end()) return at->second;
  }
  return std::nullopt;
}

bool CounterMap::has(std::string_view name) const {
  if (few_.has(name) || packed_.find(element_position(name), name) != nullptr) return true;
  return objects_ != nullptr && (objects_->open.contains(name) || objects_->large.contains(name));
}

SharedCounter& CounterMap::add(const std::string& name) {
  return open().try_emplace(name, type_of(name)).first->second;
}

void CounterMap::change_all(const std::function<void(std::string_view, SharedCounter&)>& change,
                            bool with_spent) {
  is_calm_ = false;
  auto change_closed = [&](std::string_view name, SharedCounter& counter) {
    if (bases_ != nullptr) bases_->sum -= bases_->term(name, counter);
    change(name, counter);
    if (bases_ != nullptr) bases_->add(name, counter);
  };
  std::exchange(few_, {}).for_each(
      [this](std::string_view name, const SharedCounter& counter) { (void)unpack(name, counter); });
  if (objects_ != nullptr) {
    for (auto& [name, counter] : objects_->open) change(name, counter);
    for (auto& [name, counter] : objects_->large) change_closed(name, counter);
  }
  std::vector<CounterNode*> grown;  // Too large to stay packed.
  Objects large;
  auto change_packed = [&](uint64_t* word) {
    CounterNode* node = Table<CounterTraits>::node(*word);
    SharedCounter counter = read(node);
    change_closed(node->name(), counter);
    if (CounterBytes::can_tell(counter)) {
      Table<CounterTraits>::set_node(word, write(node->name(), counter));
      Table<CounterTraits>::set_flags(word, flags_of(counter));
      memory::release(node);
    } else {
      large.emplace(node->name(), std::move(counter));
      grown.push_back(node);
    }
    return true;
  };
  if (with_spent) {
    unspent_.reset();
    packed_.for_each(change_packed);
  } else {
    for_each_unspent_word(std::ref(change_packed));
  }
  if (grown.empty()) return;
  for (CounterNode* node : grown) {
    const uint32_t position = CounterTraits::position(node);
    packed_.erase(position, packed_.find(position, node->name()));
    memory::release(node);
  }
  (void)open();
  objects_->large.merge(large);
}

void CounterMap::for_each_unspent_word(const std::function<void(uint64_t*)>& visit) {
  if (unspent_ != nullptr) {
    std::erase_if(*unspent_, [&](std::string_view name) {
      uint64_t* word = packed_.find(element_position(name), name);
      if (word == nullptr || is_spent(word)) return true;
      visit(word);
      return false;
    });
    return;
  }
  const size_t few = packed_.size() / kListedBelow;
  std::vector<const uint64_t*> unspent;
  packed_.for_each([&](uint64_t* word) {
    if (is_spent(word)) return true;
    visit(word);
    if (unspent.size() < few) unspent.push_back(word);
    return true;
  });
  if (unspent.size() == few) return;
  unspent_ = std::make_unique<std::set<std::string, std::less<>>>();
  for (const uint64_t* word : unspent) unspent_->emplace(Table<CounterTraits>::node(*word)->name());
}

void CounterMap::spend_below(Stamp floor) {
  if (floor <= spent_below_) return;
  spent_below_ = floor;
  for_each_unspent_word([this](uint64_t* word) {
    Table<CounterTraits>::set_flags(word, flags_of(read(Table<CounterTraits>::node(*word))));
  });
}

void CounterMap::note_unspent(std::string_view name) {
  if (unspent_ == nullptr) return;
  unspent_->emplace(name);
  if (unspent_->size() > packed_.size() / kUnlistedAbove) unspent_.reset();
}

void CounterMap::pack() {
  if (objects_ == nullptr) return;
  const auto insert = [this](std::string_view name, const SharedCounter& counter) {
    packed_.insert(element_position(name), write(name, counter), flags_of(counter));
    if (!is_spent(counter)) note_unspent(name);
  };
  Objects& open = objects_->open;
  while (!open.empty()) {
    auto first = open.begin();
    const std::string& name = first->first;
    if (bases_ != nullptr) bases_->add(name, first->second);
    if (!CounterBytes::can_tell(first->second)) {
      objects_->large.insert(open.extract(first));
      continue;
    }
    if (packed_.size() != 0 || !few_.add(name, first->second)) {
      if (!few_.empty()) std::exchange(few_, {}).for_each(insert);
      insert(name, first->second);
    }
    open.erase(first);
  }
  if (objects_->large.empty()) objects_.reset();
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

SharedCounter CounterMap::read(const CounterNode* node) {
  const std::string_view name = node->name();
  const auto* at = reinterpret_cast<const uint8_t*>(name.data() + name.size());
  StampCode stamps;
  std::memcpy(&stamps.latest, at, sizeof(stamps.latest));
  uint64_t distance;
  at = read_varint(at + sizeof(stamps.latest), &distance);
  stamps.near = stamps.latest - distance;
  SharedCounter counter(type_of(name));
  CounterBytes::read(at, stamps, &counter);
  return counter;
}

CounterNode* CounterMap::write(std::string_view name, const SharedCounter& counter) {
  const StampCode stamps = CounterBytes::references_of(counter);
  std::array<uint8_t, sizeof(Stamp) + 10 + CounterBytes::kBytesMax> bytes;
  std::memcpy(bytes.data(), &stamps.latest, sizeof(stamps.latest));
  uint8_t* end = write_varint(bytes.data() + sizeof(stamps.latest), stamps.latest - stamps.near);
  end = CounterBytes::write(end, counter, stamps);
  const auto size = static_cast<size_t>(end - bytes.data());

  void* node = memory::allocate_tight(varint_bytes(name.size()) + name.size() + size);
  uint8_t* at = write_varint(static_cast<uint8_t*>(node), name.size());
  std::memcpy(at, name.data(), name.size());
  std::memcpy(at + name.size(), bytes.data(), size);
  return static_cast<CounterNode*>(node);
}

}  // namespace dyno
