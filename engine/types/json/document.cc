// SPDX-License-Identifier: Apache-2.0
#include "engine/types/json/document.h"

#include <xxhash.h>

#include <algorithm>
#include <cstring>

namespace dyno::json {
namespace {

// Fewer replaced bytes are not worth a copy of the value around them.
constexpr size_t kReplacedBytesMin = 256;
constexpr uint8_t kEmptyObject[] = {tag::kObject, 1, 0};

std::unique_ptr<uint8_t, ReleaseBytes> copy_of(Packed value) {
  const std::string_view bytes = value.bytes();
  auto* copy = static_cast<uint8_t*>(memory::allocate_tight(bytes.size()));
  std::memcpy(copy, bytes.data(), bytes.size());
  return std::unique_ptr<uint8_t, ReleaseBytes>(copy);
}

bool can_have(Packed container, Step step) {
  return container && container.kind() == (step.is_element ? Kind::kArray : Kind::kObject);
}

Packed original_child(Packed container, Version version, Step step) {
  if (!can_have(container, step)) return {};
  if (!step.is_element) return container.member(step.key);
  const std::optional<size_t> index = original_index(version, step.key);
  return index ? container.element(*index) : Packed();
}

// The node's write or removal makes a difference.
bool write_shows(const Node& node) {
  return node.is_written() && node.fits && (node.bytes != nullptr || node.is_original);
}

bool has_children(const Node& node) {
  return node.edits != nullptr && !(node.edits->members.empty() && node.edits->elements.empty());
}

void forget_write(Node& node) {
  node.written = node.place = 0;
  node.bytes.reset();
}

template <class Condition>
void drop_totals(Node& node, const Condition& condition) {
  if (node.counter == nullptr) return;
  node.counter->drop_if(condition);
  if (node.counter->totals().empty()) node.counter.reset();
}

void drop_facts_before(Node& node, Version version) {
  if (node.written < version) forget_write(node);
  if (node.opened < version) node.opened = 0;
  drop_totals(node, [version](const Total& total) { return total.base < version; });
}

// Tells the parent that a child has begun or ceased to show.
void count_child(Edits& edits, const Edits::Children::value_type& child, bool is_element) {
  const Node& node = child.second;
  node.shown ? ++edits.size : --edits.size;
  if (!is_element) return;
  if (node.is_original) {
    const size_t place =
        edits.removed.count_while([&](uint32_t gone, size_t) { return gone < node.position; });
    node.shown ? edits.removed.erase(place) : edits.removed.insert(place, node.position);
    return;
  }
  const size_t place = edits.added.count_while(
      [&](auto* other, size_t) { return memory::ByBytes()(other->first, child.first); });
  node.shown ? edits.added.insert(place, &child) : edits.added.erase(place);
}

// Adds the node's packed value, with null for all that the writes below it have replaced.
void pack_unreplaced(const Node& node, Builder* out) {
  if (!has_children(node) || !node.shown.is_container()) return out->add(node.shown);
  const Kind kind = node.shown.kind();
  const size_t opened = out->open(kind);
  const auto& elements = node.edits->elements;
  auto next = elements.begin();
  std::string_view name;
  Packed::Items items(node.shown);
  for (size_t index = 0; items.left() > 0; ++index) {
    const Packed item = items.next(&name);
    const Node* child = nullptr;
    if (kind == Kind::kObject) {
      out->add_name(name);
      child = node.edits->find({false, name});
    } else {
      while (next != elements.end() && !next->second.is_original) ++next;
      if (next != elements.end() && next->second.position == index) child = &(next++)->second;
    }
    if (child == nullptr) {
      out->add(item);
    } else {
      child->is_written() ? out->add(Scalar()) : pack_unreplaced(*child, out);
    }
  }
  out->close(opened, node.shown.size());
}

bool visit_own_facts(const Node& node, std::string_view address, const Document::VisitFact& visit) {
  if (node.is_written() && !address.empty()) {
    const auto form = node.bytes != nullptr ? Fact::Form::kWrite : Fact::Form::kRemoval;
    if (!visit({form, address, node.written, Packed(node.bytes.get()), node.place})) return false;
  }
  if (node.opened != 0 && !visit({Fact::Form::kOpening, address, node.opened})) return false;
  if (node.counter == nullptr) return true;
  return std::ranges::all_of(node.counter->totals(), [&](const Total& total) {
    return visit({Fact::Form::kTotal, address, total.version, Packed(), 0, total});
  });
}

// `from` is an address below the node.
bool visit_facts(const Node& node, std::string* address, std::string_view from,
                 const Document::VisitFact& visit) {
  if (from.empty() && !visit_own_facts(node, *address, visit)) return false;
  if (node.edits == nullptr) return true;
  const Step first = from.empty() ? Step() : take_step(&from);
  const size_t size = address->size();
  for (const bool is_element : {false, true}) {
    if (first.is_element && !is_element) continue;
    const bool has_first = first.is_element == is_element;
    const Edits::Children& all = node.edits->children(is_element);
    for (auto at = has_first ? all.lower_bound(first.key) : all.begin(); at != all.end(); ++at) {
      const std::string_view key = at->first;
      append_step(address, {is_element, key});
      const std::string_view rest = has_first && key == first.key ? from : std::string_view();
      if (!visit_facts(at->second, address, rest, visit)) return false;
      address->resize(size);
    }
  }
  return true;
}

}  // namespace

const Node* Document::find(std::string_view address) const {
  const Node* node = &root_;
  while (node != nullptr && !address.empty()) {
    node = node->edits == nullptr ? nullptr : node->edits->find(take_step(&address));
  }
  return node;
}

void Document::reset(Packed root) {
  auto bytes = copy_of(root);
  root_ = Node();
  root_.bytes = std::move(bytes);
  root_.shown = Packed(root_.bytes.get());
  root_.written = root_.version = latest_ = kRootVersion;
  fingerprint_ = node_count_ = unseen_count_ = 0;
  memory_bytes_ = sizeof(Document);
  ++change_count_;
  account(root_);
}

Document::Cover Document::cover_of(std::string_view address) const {
  Cover cover{kRootVersion, true};
  Packed value = root_.shown;
  for (const Node* node = &root_; !address.empty();) {
    const Step step = take_step(&address);
    value = original_child(value, cover.version, step);
    cover.is_original = static_cast<bool>(value);
    node = node == nullptr || node->edits == nullptr ? nullptr : node->edits->find(step);
    if (node != nullptr && node->is_written()) {
      value = Packed(node->bytes.get());
      cover.version = node->written;
    }
  }
  return cover;
}

Document::Child& Document::make_child(Node& parent, Step step) {
  if (parent.edits == nullptr) {
    parent.edits = std::make_unique<Edits>();
    settle(parent);
  }
  Edits::Children& all = parent.edits->children(step.is_element);
  auto child = all.lower_bound(step.key);
  if (child != all.end() && std::string_view(child->first) == step.key) return *child;
  child = all.emplace_hint(child, std::piecewise_construct,
                           std::forward_as_tuple(step.key.data(), step.key.size()), std::tuple());
  child->second.address_hash = XXH3_64bits_withSeed(
      step.key.data(), step.key.size(), parent.address_hash * 3 + (step.is_element ? 1 : 2));
  memory_bytes_ += kEditBytes + step.key.size();
  ++node_count_;
  settle(parent, *child, step.is_element);
  return *child;
}

bool Document::merge(const Fact& fact) {
  const bool is_total = fact.form == Fact::Form::kTotal;
  const bool is_opening = fact.form == Fact::Form::kOpening;
  const Version cover = cover_of(fact.address).version;
  if (is_total ? fact.total.base < cover : fact.version <= cover) return false;
  Node* node = &root_;
  Node* owner = node;
  for (std::string_view rest = fact.address; !rest.empty();) {
    if (node->is_written()) owner = node;
    const Step step = take_step(&rest);
    Child& child = make_child(*node, step);
    if (rest.empty() && is_opening && !open(fact, *node, child, step.is_element)) return false;
    if (rest.empty() && !is_opening && !is_total)
      write(fact, *owner, *node, child, step.is_element);
    node = &child.second;
  }
  if (is_total) {
    if (node->counter == nullptr) node->counter = std::make_unique<Counter>();
    if (!node->counter->merge(fact.total)) return false;
    settle(*node);
  }
  const bool shows = is_total     ? node->counter->counts(fact.total)
                     : is_opening ? node->is_open
                                  : write_shows(*node);
  if (!shows) ++unseen_count_;
  latest_ = std::max(latest_, fact.version);
  ++change_count_;
  return true;
}

bool Document::open(const Fact& fact, Node& parent, Child& child, bool is_element) {
  Node& node = child.second;
  if (node.opened >= fact.version) return false;
  const bool settles = !node.is_open;
  const bool was_shown = static_cast<bool>(node.shown);
  node.opened = fact.version;
  settles ? settle(parent, child, is_element) : account(node);
  if (was_shown != static_cast<bool>(node.shown)) count_child(*parent.edits, child, is_element);
  return true;
}

void Document::write(const Fact& fact, Node& owner, Node& parent, Child& child, bool is_element) {
  Node& node = child.second;
  const bool was_shown = static_cast<bool>(node.shown);
  if (node.is_original && !node.is_written()) {
    owner.edits->replaced_bytes += node.shown.bytes().size();
  }
  auto bytes = fact.form == Fact::Form::kWrite ? copy_of(fact.value) : nullptr;
  drop_older(node, fact.version);
  node.bytes = std::move(bytes);
  node.written = fact.version;
  node.place = fact.place;
  settle(parent, child, is_element);
  if (was_shown != static_cast<bool>(node.shown)) count_child(*parent.edits, child, is_element);
  drop_replaced_bytes(owner);
}

bool Document::erase(std::string_view address, Version version) {
  const Cover cover = cover_of(address);
  if (version <= cover.version) return false;
  const size_t unseen_count = unseen_count_;
  merge({Fact::Form::kRemoval, address, version});
  if (cover.is_original) return true;
  unseen_count_ = unseen_count;
  forget_write(*const_cast<Node*>(find(address)));
  drop_bare(root_, address);
  return false;
}

void Document::collect(Version horizon) {
  if (unseen_count_ <= node_count_ / 8) return;
  unseen_count_ = 0;
  const auto drop = [horizon](Node& node) {
    if (node.written <= horizon && node.written != kRootVersion && !write_shows(node)) {
      forget_write(node);
    }
    if (node.opened <= horizon && !node.is_open) node.opened = 0;
    drop_totals(node, [&](const Total& total) {
      return total.version <= horizon && !node.counter->counts(total);
    });
  };
  drop(root_);
  drop_below(root_, drop);
  settle(root_);
}

bool Document::for_each_fact(std::string_view from, const VisitFact& visit) const {
  std::string address;
  return visit_facts(root_, &address, from, visit);
}

void Document::settle(const Node& parent, Child& child, bool is_element) {
  const Step step{is_element, child.first};
  Node& node = child.second;
  const Packed original = original_child(parent.shown, parent.version, step);
  node.is_original = static_cast<bool>(original);
  node.fits = can_have(parent.shown, step);
  if (node.fits && is_element) {
    node.fits = node.is_original || birth_of(step.key) > parent.version;
    node.position = static_cast<uint32_t>(
        node.is_original ? original_index(parent.version, step.key).value()
                         : originals_before(parent.version, parent.shown.size(), step.key));
  }
  node.shown = node.is_written() && node.fits ? Packed(node.bytes.get()) : original;
  node.is_open = node.opened != 0 && node.fits && !node.shown && !is_element;
  if (node.is_open) node.shown = Packed(kEmptyObject);
  node.version = node.is_written() ? node.written : parent.version;
  settle(node);
}

void Document::settle(Node& node) {
  if (node.counter != nullptr) {
    node.counter->settle(node.shown && node.shown.kind() == Kind::kNumber ? node.version : 0);
  }
  account(node);
  if (node.edits == nullptr) return;
  Edits& edits = *node.edits;
  edits.size = node.shown && node.shown.is_container() ? node.shown.size() : 0;
  edits.added.clear();
  edits.removed.clear();
  for (const bool is_element : {false, true}) {
    for (Child& child : edits.children(is_element)) {
      settle(node, child, is_element);
      const bool shows = static_cast<bool>(child.second.shown);
      if (shows != child.second.is_original) count_child(edits, child, is_element);
    }
  }
}

void Document::account(Node& node) {
  const auto term = [&node](Version version) {
    const uint64_t words[] = {node.address_hash, version};
    return XXH3_64bits(words, sizeof(words));
  };
  uint64_t fingerprint = write_shows(node) ? term(node.written) : 0;
  if (node.is_open) fingerprint += term(node.opened);
  size_t bytes = node.edits != nullptr ? sizeof(Edits) : 0;
  if (node.bytes != nullptr) bytes += Packed(node.bytes.get()).bytes().size();
  if (node.counter != nullptr) {
    bytes += sizeof(Counter) + node.counter->totals().size_bytes();
    for (const Total& total : node.counter->totals()) {
      if (node.counter->counts(total)) fingerprint += term(total.version);
    }
  }
  fingerprint_ += fingerprint - node.fingerprint;
  memory_bytes_ += bytes - node.memory_bytes;
  node.fingerprint = fingerprint;
  node.memory_bytes = static_cast<uint32_t>(bytes);
}

template <class Drop>
void Document::drop_below(Node& node, const Drop& drop) {
  if (node.edits == nullptr) return;
  for (Edits::Children* all : {&node.edits->members, &node.edits->elements}) {
    for (auto child = all->begin(); child != all->end(); child = drop_if_bare(*all, child)) {
      drop(child->second);
      drop_below(child->second, drop);
    }
  }
  if (!has_children(node)) node.edits.reset();
}

void Document::drop_older(Node& node, Version version) {
  drop_facts_before(node, version);
  drop_below(node, [version](Node& below) { drop_facts_before(below, version); });
}

void Document::drop_bare(Node& node, std::string_view address) {
  if (address.empty()) return;
  const Step step = take_step(&address);
  Edits::Children& all = node.edits->children(step.is_element);
  const auto child = all.find(step.key);
  drop_bare(child->second, address);
  drop_if_bare(all, child);
  if (has_children(node)) return;
  node.edits.reset();
  account(node);
}

Edits::Children::iterator Document::drop_if_bare(Edits::Children& all,
                                                 Edits::Children::iterator child) {
  const Node& node = child->second;
  if (node.is_written() || node.opened != 0 || node.counter != nullptr || has_children(node))
    return std::next(child);
  fingerprint_ -= node.fingerprint;
  memory_bytes_ -= node.memory_bytes + kEditBytes + child->first.size();
  --node_count_;
  return all.erase(child);
}

// No merge can bring them back: whatever replaces the later write replaces them too.
void Document::drop_replaced_bytes(Node& owner) {
  const size_t replaced = owner.edits->replaced_bytes;
  if (!owner.shown || owner.is_open || replaced < kReplacedBytesMin ||
      replaced < owner.memory_bytes / 2)
    return;
  Builder kept;
  pack_unreplaced(owner, &kept);
  owner.bytes = copy_of(kept.packed());
  owner.shown = Packed(owner.bytes.get());
  owner.edits->replaced_bytes = 0;
  settle(owner);
}

}  // namespace dyno::json
