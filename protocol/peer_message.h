// SPDX-License-Identifier: Apache-2.0
//
// The grammar of the messages between nodes. docs/internals/peer-protocol.md is normative.
//
//   link     := message*
//   message  := size:u32 check:u32 kind:u8 flags:u8 zero:u16 id:u64 body[size]
//               check: low half of the XXH3 of everything after it
//   flags    := 1 skip: a receiver that does not know the kind ignores the message
//               2 more: the body continues in the next message of this kind and id
//   body     := the fields of its struct in *_messages.h, in their order, then extension*
//   extension := tag:u8 size:u32 byte[size]     unknown tags from 128 on are ignored,
//                                               any other unknown tag makes the message invalid
//   bool     := 0:u8 | 1:u8        bytes := size:u32 byte[size]        list := count:u32 item*
//
// All numbers are little-endian and of fixed size. A struct's visit() lists its fields once, for
// writing and reading. Views in a struct that was read point into the bytes it was read from.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "protocol/compression.h"
#include "protocol/link_messages.h"
#include "protocol/log_messages.h"
#include "protocol/repair_messages.h"
#include "protocol/request_messages.h"
#include "protocol/stream_messages.h"

namespace dyno {

inline constexpr size_t kMessageHeadBytes = 20;
inline constexpr size_t kMessageBytesMax = size_t{16} << 20;
// Of a body that is sent in parts.
inline constexpr size_t kBodyBytesMax = size_t{1} << 30;

enum MessageFlag : uint8_t { kSkip = 1, kMore = 2 };

// Frozen: numbers are never reused.
enum class MessageKind : uint8_t {
  kHello = 1,
  kWelcome = 2,
  kRefusal = 3,
  kHeartbeat = 4,
  kHeartbeatAnswer = 5,
  kBatch = 6,
  kAck = 7,
  kReset = 8,
  kClean = 9,
  kForward = 10,
  kReply = 11,
  kCompare = 12,
  kCompareAnswer = 13,
  kHold = 14,
  kHeld = 15,
  kDigests = 16,
  kDigestsAnswer = 17,
  kList = 18,
  kListAnswer = 19,
  kPull = 20,
  kPullAnswer = 21,
  kRelay = 22,
  kRelayed = 23,
  kUnrelayed = 24,
  kRanges = 25,
  kRangesAnswer = 26,
  kCompressed = 27,
  // 28, 29 and 33 are retired.
  kPublished = 30,
  kRefused = 31,
  kAddresses = 32,
  kWithdraw = 34,  // No body; its id is that of a forward. Sent with the flag kSkip.
  kReads = 35,
  kCatalog = 60,  // See catalog_messages.h.

  // Links deal with these themselves: see src/peers/links/link_proof.h.
  kChallenge = 70,
  kProof = 71,
  // See figure_messages.h.
  kBacklog = 75,
  kReportWanted = 76,
  kReport = 77,
  kDiagnosis = 78,
  // See change_messages.h for these.
  kEpoch = 80,
  kFetch = 81,
  kDocument = 82,
  kPoll = 83,
  kProgress = 84,
  kPrepare = 85,
  kPromise = 86,
  kAccept = 87,
  kAccepted = 88,
  kPetition = 89,
  kJoin = 90,
  kJoinAnswer = 91,

  // See log_messages.h.
  kAppend = 100,
  kAppended = 101,
  kRequestVote = 102,
  kVote = 103,
  kTimeoutNow = 104,
  kLogQuestion = 105,
  kLogStatus = 106,
  kLeads = 107,
  kTransactionQuestion = 108,
  kTransactionAnswer = 109,

  kBusy = 115,     // No body. The sender lives, but sends no heartbeats for now.
  kRunning = 116,  // No body; its id is that of a forward. Sent with the flag kSkip.

  // See client_messages.h.
  kListeners = 120,
  kListenersKnown = 121,
  kChangesWanted = 122,
  kChanges = 123,
  kInvalidations = 124,
  kInvalidationsTaken = 125,
  kPublications = 126,
  kPublicationsTaken = 127,
};
[[nodiscard]] std::string_view kind_name(MessageKind kind);

// The next bytes of the link, compressed (protocol/compression.h). The pieces of successive
// messages, decompressed and joined, are whole messages, none of them compressed again.
struct Compressed {
  uint32_t size = 0;  // Of the decompressed bytes.
  std::string_view piece;
  void visit(auto& codec) { codec(size, piece); }
};

// Replaces whole messages with compressed pieces if that makes them smaller.
void compress_messages(Compression* compression, std::string* messages);

// Appends a message, in several parts if it is large. `body` is a struct with visit().
template <class Body>
void write_message(MessageKind kind, uint64_t id, Body& body, std::string* out, uint8_t flags = 0);
void write_message_bytes(MessageKind kind, uint8_t flags, uint64_t id, std::string_view body,
                         std::string* out);
// Completes a message that starts at `start` in `out`: room for the head, then the body. A large
// message is split into several, each with its own head.
void finish_message(MessageKind kind, uint8_t flags, uint64_t id, size_t start, std::string* out);

// The body alone.
template <class Body>
[[nodiscard]] std::string body_of(Body& body);

// Reads the whole body. Returns false if the bytes are not a valid one.
template <class Body>
[[nodiscard]] bool read_body(std::string_view bytes, Body* body);

// For bodies that carry extensions. read_extension() leaves `value` unchanged if the extension is
// absent, and returns false if it is broken.
template <class Value>
void append_extension(uint8_t tag, Value& value, std::string* extensions);
template <class Value>
[[nodiscard]] bool read_extension(std::string_view extensions, uint8_t tag, Value* value);

// A message as received.
struct PeerMessage {
  MessageKind kind{};
  uint8_t flags = 0;
  uint64_t id = 0;
  std::string_view body;
};

// Splits the bytes of one link into messages and joins bodies that were sent in parts. Not
// thread-safe.
class PeerDecoder {
 public:
  enum class Result : uint8_t { kMessage, kNeedMore, kBroken };

  // Takes the next message from the front of `*bytes`. The message's views point into the bytes or
  // into the decoder and are valid until the next call. After kBroken the link must be closed;
  // error() says why. Nothing is allocated for a size before it is checked and its bytes have
  // arrived. Decompressed data never exceeds one whole message by more than
  // Compression::kPieceBytesMax.
  [[nodiscard]] Result next(std::string_view* bytes, PeerMessage* message);
  // Called when the handshake is over: from then on compressed pieces are decompressed. Before,
  // they are treated like any other message.
  void allow_compressed();
  [[nodiscard]] const std::string& error() const { return error_; }
  // How much has arrived of a message that is sent in parts.
  [[nodiscard]] size_t partial_bytes() const { return parts_.size(); }
  // What the decoder keeps between messages: little, however large the messages it has returned.
  [[nodiscard]] size_t memory_bytes() const;

 private:
  Result refuse(std::string why);
  Result cut(std::string_view* bytes, PeerMessage* message);
  Result restore(std::string_view body);

  std::unique_ptr<Compression> compression_;  // Null: not allowed yet.
  std::string restored_;                      // Decompressed messages.
  size_t restored_at_ = 0;                    // How much of them was returned.
  std::string parts_;                         // The parts of a body received so far.
  std::string whole_;                         // The last joined body that was returned.
  MessageKind part_kind_{};
  uint64_t part_id_ = 0;
  bool in_parts_ = false;
  std::string error_;
};

}  // namespace dyno

#include "protocol/peer_codec.h"
