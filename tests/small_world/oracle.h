// SPDX-License-Identifier: Apache-2.0
//
// What replicas must show, computed from all the writes that any of them knows, by plain rules: the
// latest stamp wins; a counter is its base plus what its actors added, less what had been observed
// when the base was replaced; a list has the elements that were pushed and not removed, in the
// order of their identities; a flush removes everything older; a deadline holds unless it is older
// than what it belongs to. Nothing is collected here, and nothing expires.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/replica/delta/delta.h"
#include "engine/replica/record/shared_counter.h"
#include "protocol/check.h"

namespace dyno {

class Oracle {
 public:
  // `amount` is what the write's command added to a counter, or 0. If it `may_be_lost`, the next
  // process of its node need not know of it.
  void add(const std::string& frame, int64_t amount, uint32_t process = 0,
           bool may_be_lost = false) {
    std::vector<Delta> deltas;
    DYNO_CHECK(read_frame(frame, &deltas).empty());
    for (const Delta& delta : deltas) {
      if (delta.facts[0].kind == FactKind::kFlush) {
        flushed_ = std::max(flushed_, delta.db == 0 ? delta.stamp : 0);
        continue;
      }
      Key& key = keys_[std::string(delta.key)];
      for (const Fact& fact : delta.facts) {
        add(key, fact);
        if (fact.kind != FactKind::kTotal) continue;
        auto sum =
            static_cast<int64_t>(fact.total.sum.whole) + static_cast<int64_t>(fact.total.sum.part);
        const Total& total = fact.total;
        key.elements[std::string(fact.element)]
            .chains[{total.actor, total.generation}][total.stamp] = {sum, amount, process,
                                                                     may_be_lost};
      }
    }
  }

  // Names an actor's total that is not its previous total plus what was added since; empty when
  // there is none.
  [[nodiscard]] std::string misadded() const {
    for (const auto& [name, key] : keys_) {
      for (const auto& [element, state] : key.elements) {
        for (const auto& [actor, chain] : state.chains) {
          std::set<int64_t> before = {0};  // What a successor may continue.
          Link last;
          for (const auto& [stamp, link] : chain) {
            const int64_t from = link.sum - link.amount;
            if (link.process == last.process ? from != last.sum : !before.contains(from)) {
              return name + " " + element + " at " + std::to_string(stamp);
            }
            if (!link.may_be_lost) before.clear();
            before.insert(link.sum);
            last = link;
          }
        }
      }
    }
    return {};
  }

  // One line per key, as CommandStorm::describe() writes them.
  [[nodiscard]] std::string describe() const {
    std::string text;
    for (const auto& [name, key] : keys_) {
      const Stamp floor = std::max(key.clear, flushed_);
      std::vector<std::string> elements = shown(key, floor);
      if (elements.empty()) continue;
      int64_t deadline_ms = key.deadline.stamp >= floor ? key.deadline.at_ms : -1;
      text += "0 " + name + " " + std::to_string(deadline_ms) + " " + key.type;
      for (const std::string& element : elements) text += "|" + element;
      text += "\n";
    }
    return text;
  }

 private:
  struct Link {
    int64_t sum = 0;
    int64_t amount = 0;  // What its command added.
    uint32_t process = 0;
    bool may_be_lost = false;
  };
  struct Deadline {
    Stamp stamp = 0;
    int64_t at_ms = -1;
  };
  struct Element {
    Stamp stamp = 0;
    bool exists = false;
    std::string value;
    Deadline deadline;
    std::map<Actor, Total> totals;
    std::map<Actor, Total> observed;
    // By actor and generation, then by stamp.
    std::map<std::pair<Actor, Stamp>, std::map<Stamp, Link>> chains;
  };
  struct Item {
    Stamp stamp = 0;
    std::string value;
  };
  struct Before {
    bool operator()(const ItemId& a, const ItemId& b) const { return comes_before(a, b); }
  };
  struct Key {
    std::string type;
    Stamp clear = 0;
    Deadline deadline;
    std::map<std::string, Element> elements;
    std::map<ItemId, Item, Before> items;
    std::set<ItemId, Before> gone;
  };

  static void raise(std::map<Actor, Total>& totals, const Total& total) {
    auto [at, is_new] = totals.try_emplace(total.actor, total);
    if (!is_new && is_later(total, at->second)) at->second = total;
  }
  static void set(Key& key, const Fact& fact, const char* type, bool exists, std::string value) {
    key.type = type;
    Element& element = key.elements[std::string(fact.element)];
    if (fact.stamp < element.stamp) return;
    element.stamp = fact.stamp;
    element.exists = exists;
    element.value = std::move(value);
  }
  static void add(Key& key, const Fact& fact) {
    switch (fact.kind) {
      case FactKind::kClear:
        key.clear = std::max(key.clear, fact.stamp);
        return;
      case FactKind::kDeadline:
        if (fact.stamp >= key.deadline.stamp) key.deadline = {fact.stamp, fact.number};
        return;
      case FactKind::kValue:
        return set(key, fact, "string", true, std::string(fact.value));
      case FactKind::kField:
      case FactKind::kFieldGone:
        return set(key, fact, "hash", fact.kind == FactKind::kField, std::string(fact.value));
      case FactKind::kFieldDeadline: {
        Deadline& deadline = key.elements[std::string(fact.element)].deadline;
        if (fact.stamp >= deadline.stamp) deadline = {fact.stamp, fact.number};
        return;
      }
      case FactKind::kMember:
      case FactKind::kMemberGone:
        return set(key, fact, "set", fact.kind == FactKind::kMember, {});
      case FactKind::kScore:
      case FactKind::kScoreGone: {
        auto score = std::to_string(static_cast<int64_t>(fact.score));
        return set(key, fact, "zset", fact.kind == FactKind::kScore, score);
      }
      case FactKind::kTotal:
      case FactKind::kObserved: {
        key.type = fact.type == Type::kString ? "string"
                   : fact.type == Type::kHash ? "hash"
                                              : "zset";
        Element& element = key.elements[std::string(fact.element)];
        raise(fact.kind == FactKind::kTotal ? element.totals : element.observed, fact.total);
        return;
      }
      case FactKind::kItem: {
        key.type = "list";
        Item& item = key.items[fact.item];
        if (fact.stamp >= item.stamp) item = {fact.stamp, std::string(fact.value)};
        return;
      }
      case FactKind::kItemGone:
        for (uint32_t i = 0; i < fact.count; ++i) {
          ItemId id = fact.item;
          id.index += i;
          key.gone.insert(id);
        }
        return;
      // Keys never change their type here.
      case FactKind::kType:
      case FactKind::kOtherType:
        return;
      default:
        DYNO_CHECK(false);
    }
  }

  // Sets `is_there` to whether the element exists.
  static std::string value_of(Stamp floor, const Element& element, bool* is_there) {
    bool based = element.exists && element.stamp >= floor;
    bool counted = false;
    auto sum = static_cast<int64_t>(0);
    for (const auto& [actor, total] : element.totals) {
      auto seen = element.observed.find(actor);
      bool is_seen = seen != element.observed.end();
      if (is_seen && !is_later(total, seen->second)) continue;
      counted = true;
      Amount amount = total.sum;
      if (is_seen && seen->second.generation == total.generation) {
        amount = amount - seen->second.sum;
      }
      sum += static_cast<int64_t>(amount.whole) + static_cast<int64_t>(amount.part);
    }
    *is_there = based || counted;
    if (!counted) return element.value;
    return std::to_string((based ? std::stoll(element.value) : 0) + sum);
  }

  static std::vector<std::string> shown(const Key& key, Stamp floor) {
    std::vector<std::string> all;
    for (const auto& [id, item] : key.items) {
      if (id.stamp >= floor && key.gone.count(id) == 0) all.push_back(item.value);
    }
    std::vector<std::pair<int64_t, std::string>> scored;
    for (const auto& [name, element] : key.elements) {
      bool is_there = false;
      std::string value = value_of(floor, element, &is_there);
      if (!is_there) continue;
      if (key.type == "zset") scored.emplace_back(std::stoll(value), name);
      if (key.type == "hash") {
        bool expires = element.deadline.stamp >= std::max(element.stamp, floor);
        int64_t at_ms = expires ? element.deadline.at_ms : -1;
        all.push_back(name + "=" + value + "@" + std::to_string(at_ms));
      }
      if (key.type == "set") all.push_back(name);
      if (key.type == "string") all.push_back(value);
    }
    std::sort(scored.begin(), scored.end());
    for (const auto& [score, name] : scored) {
      all.push_back(name);
      all.push_back(std::to_string(score));
    }
    if (key.type == "hash") std::sort(all.begin(), all.end());
    return all;
  }

  std::map<std::string, Key> keys_;
  Stamp flushed_ = 0;
};

}  // namespace dyno
