// SPDX-License-Identifier: Apache-2.0
//
// The part of the store (store.h) that anti-entropy reads: digests of slots, their keys in pages,
// and the states of those keys.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "protocol/peer_message.h"
#include "protocol/token.h"
#include "ring/core/topology.h"
#include "ring/core/version.h"

namespace dyno {

// Sums over the keys of a slot. `live` covers what commands can see, `dead` the tombstones
// that are still kept.
struct SlotDigest {
  Version live;
  Version dead;

  friend bool operator==(const SlotDigest&, const SlotDigest&) = default;
};

struct KeyDigest {
  uint64_t hash = 0;  // Of database and name: the same on all nodes.
  Version version;
  bool is_to_replace = false;  // Only from list_same(): see loss_store.h.
};

class SlotStore {
 public:
  virtual ~SlotStore() = default;

  // `live_only`: leaves out `dead`, which takes longer. Where finding out would take long, digests
  // and listed versions may be such that they equal no others.
  virtual SlotDigest digest(SlotIndex slot, TokenRange range, bool live_only) = 0;
  // How many keys of the slot have tombstones, which is what `dead` costs.
  virtual size_t tombstone_keys(SlotIndex /*slot*/) { return 0; }
  // Lists keys with any state, including those of which only tombstones remain: about
  // `page.keys_max` of them, by ascending hash. Returns the first hash of the next page, or 0.
  // Later pages need not have keys that got their first state after the first page was listed. The
  // first pages of a large slot are empty: each is a step of the work that the others need.
  virtual uint64_t list(SlotIndex slot, TokenRange range, ListPage page,
                        std::vector<KeyDigest>* keys) = 0;
  // A long command has the slot. To wait for it would silence the node.
  [[nodiscard]] virtual bool must_await(SlotIndex /*slot*/) { return false; }
  // A step of that work for list_same(). True: none is left. `begins`: before the first page.
  virtual bool prepare_list(SlotIndex /*slot*/, bool /*begins*/) { return true; }
  // Like list(), for the keys of another node's page.
  virtual void list_same(SlotIndex slot, TokenRange range, bool is_first_page,
                         std::span<const ListedKey> others, std::vector<KeyDigest>* keys) = 0;
  // Appends the states of the keys with these hashes, at least one and up to about `bytes_max`
  // bytes. Returns how many hashes are answered completely; 0 and no bytes: not yet. `part` says
  // where the first state continues. If it is not null, the last state may be incomplete; `part`
  // then says where that one continues.
  virtual size_t export_hashes(SlotIndex slot, TokenRange range, std::span<const uint64_t> hashes,
                               size_t bytes_max, std::string* part, std::string* frames) = 0;
  // Hint: export_hashes() will soon begin with these keys. Requests their values from disk.
  virtual void ask_ahead_for_export(SlotIndex, TokenRange, std::span<const uint64_t> /*hashes*/) {}
  // Whether lists and states of the slot may leave out keys that cannot be read.
  [[nodiscard]] virtual bool is_damaged(SlotIndex /*slot*/) { return false; }
  // How often export_hashes() has left out a key that this node keeps, but cannot read.
  [[nodiscard]] virtual uint64_t omissions() const { return 0; }
};

}  // namespace dyno
