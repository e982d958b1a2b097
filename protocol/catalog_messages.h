// SPDX-License-Identifier: Apache-2.0
//
// The message by which nodes keep their catalogs equal (ring/membership/catalog_exchange.h). Its
// grammar is that of peer_message.h.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

namespace dyno {

struct CatalogEntry {
  // Later changes need room above a stamp.
  static constexpr uint64_t kStampMax = uint64_t{1} << 62;

  uint8_t kind = 0;
  std::string_view name;  // Empty: the floor of the kind.
  uint64_t stamp = 0;
  bool exists = false;
  std::string_view value;

  void visit(auto& codec) {
    codec(kind, name, stamp, exists, value);
    codec.require(stamp != 0 && stamp < kStampMax && (exists ? !name.empty() : value.empty()));
  }
};

// An extension of CatalogNews (ring/membership/catalog_quorum.h). Peer protocol 2 lacks it.
inline constexpr uint8_t kCatalogVoteTag = 128;
struct CatalogVote {
  int64_t sent_us = 0;   // On the sender's monotonic clock.
  int64_t heard_us = 0;  // The latest `sent_us` of the receiver that the sender has got.
  bool wants_answer = false;
  uint64_t request = 0;  // The sender asks for the turn under this ballot; 0: it does not.
  uint64_t age = 0;
  uint64_t promised = 0;         // The highest ballot that the sender has granted.
  uint64_t granted = 0;          // It grants this request of the receiver,
  uint64_t grant = 0;            // under this number,
  bool is_contested = false;     // though an older one is waiting, or its ballot is too low.
  std::vector<uint16_t> silent;  // The nodes that it has not heard for longer than a lease.

  void visit(auto& codec) {
    codec(sent_us, heard_us, wants_answer, request, age, promised, granted, grant, is_contested);
    codec(silent);
    codec.require(promised < CatalogEntry::kStampMax);
  }
};

// Sent with the flag kSkip, on the sender's own link of lane 0.
struct CatalogNews {
  uint64_t process = 0;  // Of the sender. Editions count within a process.
  uint64_t edition = 0;
  uint64_t digest = 0;
  bool is_current = false;  // The sender has pulled since it started.
  uint64_t your_process = 0;
  uint64_t has = 0;    // The sender has the receiver's changes up to this edition,
  bool wants = false;  // and asks for the next ones.
  // `entries` are the sender's changes after the edition `since`, up to `upto`; 0: there are none.
  uint64_t since = 0;
  uint64_t upto = 0;
  std::vector<CatalogEntry> entries;
  std::string_view extensions = {};

  void visit(auto& codec) {
    codec(process, edition, digest, is_current, your_process, has, wants, since, upto, entries);
    codec.rest(extensions);
  }
};

}  // namespace dyno
