// SPDX-License-Identifier: Apache-2.0
//
// The bodies of the messages by which nodes serve each other's clients. They go by lane 0, with the
// flag kSkip. peer_message.h has their grammar.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

namespace dyno {

// kListeners: how many clients of the sender listen to channels and patterns.
struct ListenerNews {
  struct Count {
    uint8_t kind = 0;  // ChannelKind
    std::string_view name;
    uint32_t listeners = 0;
    void visit(auto& codec) { codec(kind, name, listeners); }
  };

  uint32_t incarnation = 0;
  uint64_t number = 0;    // Of the state after this message; a process begins at 0, with none.
  bool is_whole = false;  // Otherwise it has the changes since the number before.
  std::vector<Count> counts;
  void visit(auto& codec) { codec(incarnation, number, is_whole, counts); }
};

// kListenersKnown: the answer to each of those.
struct ListenersKnown {
  uint32_t incarnation = 0;  // Of the node that has told them.
  uint64_t number = 0;
  void visit(auto& codec) { codec(incarnation, number); }
};

// kChangesWanted: clients of the sender keep copies of what they read at the receiver. Repeated
// while they do.
struct ChangesWanted {
  uint64_t session = 0;
  uint32_t epoch = 0;     // The sender's.
  bool with_own = false;  // Also the changes that the sender is going to merge.
  void visit(auto& codec) { codec(session, epoch, with_own); }
};

// kChanges: names of keys that have changed. One without any answers each kChangesWanted.
struct KeyChanges {
  uint64_t session = 0;
  uint64_t number = 0;  // Counts the messages of the session, from 1.
  bool is_all = false;  // Any key may have changed.
  std::vector<std::string_view> keys;
  // Of the first keys: the receiver's client that has changed each, or 0.
  std::vector<uint64_t> writers = {};
  void visit(auto& codec) { codec(session, number, is_all, keys, writers); }
};

// kInvalidations: for clients of the receiver, to which clients of the sender redirect theirs.
struct Invalidations {
  struct Item {
    uint64_t client = 0;
    std::vector<std::string_view> keys;  // None: all.
    void visit(auto& codec) { codec(client, keys); }
  };

  uint64_t session = 0;
  uint64_t number = 0;       // Counts the messages of the session, from 1.
  uint32_t incarnation = 0;  // The receiver's, once it has answered; else 0.
  std::vector<Item> items = {};
  bool is_roll_call = false;  // Then `listeners` has all such clients. None: the session is over.
  std::vector<uint64_t> listeners = {};  // Otherwise new ones.
  void visit(auto& codec) { codec(session, number, incarnation, items, is_roll_call, listeners); }
};

// kInvalidationsTaken: the answer to a roll call.
struct InvalidationsTaken {
  uint64_t session = 0;
  uint32_t incarnation = 0;
  std::vector<uint64_t> gone = {};
  void visit(auto& codec) { codec(session, incarnation, gone); }
};

// kPublications: a batch of what the sender has published. From version 3 on.
struct Publications {
  enum Kind : uint8_t {
    kMessages = 0,
    kEvents = 1,        // Keyspace notifications.
    kLostAnything = 2,  // The sender may have failed to publish a message,
    kLostEvents = 3,    // or a keyspace notification.
    kFarewell = 4,      // Its process ends, and has published all.
    kProbe = 5,         // No batch: it wants an answer, and `number` is that of its next one.
  };

  uint32_t incarnation = 0;
  uint32_t round = 0;          // How often the sender has gone back after a gap.
  uint64_t number = 0;         // Counts the batches of the process, from 1.
  uint64_t oldest = 0;         // No earlier batch will come,
  uint64_t missed_ago_us = 0;  // and the last of those was published at least so long ago.
  uint8_t kind = kMessages;
  std::string_view messages = {};  // Whole messages of the kind kPublished.
  void visit(auto& codec) {
    codec(incarnation, round, number, oldest, missed_ago_us, kind, messages);
  }
};

// kPublicationsTaken: the answer to a probe, a gap or a farewell, and to some batches.
struct PublicationsTaken {
  uint32_t incarnation = 0;  // Of the node that has published them.
  uint32_t taker = 0;        // The sender's incarnation.
  uint32_t round = 0;        // Of the message that it answers.
  uint64_t through = 0;
  bool has_gap = false;  // It wants the later batches again.
  void visit(auto& codec) { codec(incarnation, taker, round, through, has_gap); }
};

}  // namespace dyno
