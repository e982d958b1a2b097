// SPDX-License-Identifier: Apache-2.0
#include "ring/links/lane_news.h"

#include <string>
#include <vector>

namespace dyno {
namespace {

// How much may be queued for a node when news are added; streams and heartbeats come after.
constexpr size_t kOfferedBytesMax = size_t{8} << 20;

}  // namespace

bool LaneNews::offer(NodeIndex node, std::string_view messages, size_t unsent) {
  if (!links_.is_linked(node)) return true;
  std::string& out = outbox_.to_nodes[node];
  if (out.size() + unsent > kOfferedBytesMax) return false;
  out += messages;
  return true;
}

void LaneNews::tell_reads(std::span<const KeyRead> keys, const Unsent& unsent) {
  constexpr uint64_t kFarEvery = 8;
  constexpr size_t kUnsentBytesMax = size_t{1} << 20;
  const Topology::Node& own = topology_.node(identity_.self);
  const bool tells_far = reads_told_++ % kFarEvery == 0;
  std::vector<Token> tokens;
  for (const KeyRead& each : keys) tokens.push_back(token_of(each.name.key, identity_.hash));
  for (NodeIndex node : own.sharers) {
    const bool is_told = tells_far || topology_.node(node).dc_index == own.dc_index;
    if (!is_told || !links_.is_linked(node) || unsent(node) > kUnsentBytesMax) continue;
    Reads reads;
    for (size_t i = 0; i < keys.size(); ++i) {
      if (topology_.holds(node, tokens[i])) reads.keys.push_back(keys[i]);
    }
    if (reads.keys.empty()) continue;
    write_message(MessageKind::kReads, 0, reads, &outbox_.to_nodes[node], kSkip);
  }
}

std::optional<Handled> LaneNews::handle(NodeIndex from, const PeerMessage& message) {
  switch (message.kind) {
    case MessageKind::kReads:
      if (message.body.size() > Reads::kBytesMax) return Handled::kBroken;
      return with_body<Reads>(message,
                              [this](const Reads& reads) { store_.note_reads(reads.keys); });
    case MessageKind::kCatalog:
      if (identity_.keeps_catalog) outbox_.catalog_news.emplace_back(from, message.body);
      return Handled::kDone;
    case MessageKind::kBacklog:
    case MessageKind::kReportWanted:
    case MessageKind::kReport:
    case MessageKind::kDiagnosis:
      outbox_.figures.push_back({from, message.kind, std::string(message.body)});
      return Handled::kDone;
    case MessageKind::kListeners:
    case MessageKind::kListenersKnown:
    case MessageKind::kChangesWanted:
    case MessageKind::kChanges:
    case MessageKind::kInvalidations:
    case MessageKind::kInvalidationsTaken:
    case MessageKind::kPublications:
    case MessageKind::kPublicationsTaken:
      outbox_.client_news.push_back({from, message.kind, std::string(message.body)});
      return Handled::kDone;
    case MessageKind::kPublished:
      return with_body<Published>(message, [this](const Published& published) {
        outbox_.publications.push_back(
            {published.sharded, std::string(published.channel), std::string(published.message)});
      });
    default:
      return std::nullopt;
  }
}

}  // namespace dyno
