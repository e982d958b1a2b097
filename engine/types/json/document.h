// SPDX-License-Identifier: Apache-2.0
//
// A document that has been edited: the packed value that its root was written with, and the facts
// of the edits since. An edit costs its address and its value, whatever the size of the document.
//
// Facts merge in any order, and any number of times:
//
//   1. A write or removal replaces all older facts at and below its address, also those that arrive
//      later. A total is as old as the write of its number.
//   2. A fact shows if the container around it shows, and is of the right kind. An element that is
//      older than its array does not.
//   3. A fact that does not show is kept, since its container may be on its way.
//   4. An *opening* shows an empty object where nothing else shows, and replaces nothing. So
//      writers that create the same object keep each other's members.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "engine/types/json/fact.h"
#include "engine/types/json/node.h"
#include "engine/types/json/value.h"

namespace dyno::json {

class Document : public memory::Counted {
 public:
  // About what an edit takes besides its name and its value.
  static constexpr size_t kEditBytes =
      memory::kTreeNodeBytes + sizeof(Edits::Children::value_type) + 16;

  explicit Document(Packed root) { reset(root); }

  [[nodiscard]] Value root() const { return Value(root_); }
  // What the root was written with. Values that edits have replaced may have become null.
  [[nodiscard]] Packed base() const { return root_.shown; }
  // The node at an address, if it has one.
  [[nodiscard]] const Node* find(std::string_view address) const;

  // Begins anew, without edits. `root` may be a view of this document.
  void reset(Packed root);
  // False if the fact is not news. REQUIRES: only a total is of the root.
  bool merge(const Fact& fact);
  // Merges a removal, but keeps it only if it hides a part of a packed value, and returns whether
  // it does. Otherwise the caller must keep older facts away. REQUIRES: it is not of the root.
  bool erase(std::string_view address, Version version);
  // Drops the facts up to `horizon` that do not show, if enough have come to pay for the search.
  // REQUIRES: no fact up to `horizon` is on its way.
  void collect(Version horizon);

  // Visits the facts of the edits from an address on, containers first, until visit() returns
  // false. Returns whether it reached the end.
  using VisitFact = std::function<bool(const Fact&)>;
  bool for_each_fact(std::string_view from, const VisitFact& visit) const;

  // Equal for documents with the same facts that show; 0 without any.
  [[nodiscard]] uint64_t fingerprint() const { return fingerprint_; }
  [[nodiscard]] Version latest() const { return latest_; }
  // Grows with every change.
  [[nodiscard]] uint64_t change_count() const { return change_count_; }
  [[nodiscard]] size_t memory_bytes() const { return memory_bytes_; }

 private:
  using Child = Edits::Children::value_type;

  struct Cover {
    Version version;   // Of the latest write or removal at or above an address.
    bool is_original;  // The packed value of the nearest write above has that address.
  };
  [[nodiscard]] Cover cover_of(std::string_view address) const;
  [[nodiscard]] Child& make_child(Node& parent, Step step);
  [[nodiscard]] bool open(const Fact& fact, Node& parent, Child& child, bool is_element);
  void write(const Fact& fact, Node& owner, Node& parent, Child& child, bool is_element);

  // These bring up to date what follows from the facts: of a child, of a node whose `shown` is
  // known, and the node's shares of the sums.
  void settle(const Node& parent, Child& child, bool is_element);
  void settle(Node& node);
  void account(Node& node);

  // Calls drop(node) for all nodes below, and removes those that are left without facts.
  template <class Drop>
  void drop_below(Node& node, const Drop& drop);
  void drop_older(Node& node, Version version);
  // Removes the nodes on the way to an address that have no facts at or below them.
  void drop_bare(Node& node, std::string_view address);
  Edits::Children::iterator drop_if_bare(Edits::Children& all, Edits::Children::iterator child);
  void drop_replaced_bytes(Node& owner);

  Node root_;
  Version latest_ = kRootVersion;
  uint64_t fingerprint_ = 0;
  uint64_t change_count_ = 0;
  size_t memory_bytes_ = sizeof(Document);
  size_t node_count_ = 0;
  size_t unseen_count_ = 0;  // Facts that have come since collect(), and did not show.
};

}  // namespace dyno::json
