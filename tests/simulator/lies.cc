// SPDX-License-Identifier: Apache-2.0
//
// Messages that no sound node would send, with valid checksums: real ones, with some of their bytes
// changed. A lie may well harm the data, so none of the checks applies. What must hold is that the
// run ends: no lie breaks an invariant of a node, or makes it work or allocate without bound.
#include <algorithm>
#include <charconv>
#include <cstring>

#include "protocol/check.h"
#include "protocol/peer_message.h"
#include "tests/simulator/world.h"

namespace dyno::simulator {
namespace {

constexpr int64_t kLiesPerThousandMax = 30;

// Near what was there, or at the edge of what a field of this width can hold.
uint64_t distorted(uint64_t value, size_t width, Random& random) {
  const uint64_t sign = uint64_t{1} << (8 * width - 1);
  const uint64_t bit = uint64_t{1} << random.below(static_cast<int64_t>(8 * width));
  const uint64_t choices[] = {0,    1,        value + 1,  value - 1,    value ^ bit,
                              sign, sign - 1, kSlotCount, ~uint64_t{0}, random.next()};
  return choices[random.below(std::ssize(choices))];
}

void distort_field(std::string* body, Random& random) {
  const size_t width = size_t{1} << random.below(4);
  if (body->size() < width) return;
  // Counts and numbers come first, payloads last.
  const auto last = static_cast<int64_t>(body->size() - width);
  char* at =
      body->data() + random.between(0, random.percent(50) ? std::min<int64_t>(last, 60) : last);
  uint64_t value = 0;
  std::memcpy(&value, at, width);
  value = distorted(value, width, random);
  std::memcpy(at, &value, width);
}

void write_lie(PeerMessage message, Random& random, std::string* out) {
  std::string body(message.body);
  int64_t copies = 1;
  switch (random.below(12)) {
    case 0:
      message.id = distorted(message.id, sizeof message.id, random);
      break;
    case 1:
      message.kind = static_cast<MessageKind>(
          random.between(1, static_cast<int>(MessageKind::kTransactionAnswer)));
      break;
    case 2:
      body.resize(static_cast<size_t>(random.between(0, std::ssize(body))));
      break;
    case 3:
      copies = random.percent(50) ? 0 : 2;
      break;
    default:
      do distort_field(&body, random);
      while (random.percent(30));
  }
  for (; copies > 0; --copies)
    write_message_bytes(message.kind, message.flags, message.id, body, out);
}

}  // namespace

std::string World::with_lies(std::string_view messages) {
  const int64_t per_thousand = Random(seed_ ^ 0x11e5).between(1, kLiesPerThousandMax);
  std::string told;
  PeerDecoder decoder;
  for (PeerMessage message; !messages.empty();) {
    DYNO_CHECK(decoder.next(&messages, &message) == PeerDecoder::Result::kMessage);
    // Most messages are heartbeats and batches; the other kinds must not go short.
    const bool is_rare = message.kind > MessageKind::kAck && message.kind != MessageKind::kAppend &&
                         message.kind != MessageKind::kAppended &&
                         message.kind != MessageKind::kLeads;
    if (network_random_.below(1000) < per_thousand * (is_rare ? 4 : 1)) {
      tally("lie: " + std::string(kind_name(message.kind)));
      write_lie(message, network_random_, &told);
    } else {
      write_message_bytes(message.kind, message.flags, message.id, message.body, &told);
    }
  }
  return told;
}

// The ring only carries these bytes, and the simulator's own code reads them. That keeps one wait
// for each request, so a pop that has been repeated must not run.
bool World::is_made_up(const Outbox::Run& run) const {
  uint64_t id = 0;
  std::from_chars(run.context.data(), run.context.data() + run.context.size(), id);
  const auto op = ledger_.ops.find(id);
  return op == ledger_.ops.end() || run.context != std::to_string(id) ||
         op->second.command != run.command || (op->second.blocks() && op->second.runs > 0);
}

}  // namespace dyno::simulator
