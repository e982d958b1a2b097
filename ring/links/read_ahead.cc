// SPDX-License-Identifier: Apache-2.0
#include "ring/links/read_ahead.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "ring/replication/gateways.h"

namespace dyno {
namespace {

// The frames that a message brings for this node; none if it is broken.
std::vector<StreamFrame> frames_of(const PeerMessage& message, NodeIndex self) {
  if (Batch batch; message.kind == MessageKind::kBatch && read_body(message.body, &batch)) {
    return std::move(batch.frames);
  }
  if (Relayed passed; message.kind == MessageKind::kRelayed && read_body(message.body, &passed)) {
    return std::move(passed.batch.frames);
  }
  if (Relay relay; message.kind == MessageKind::kRelay && read_body(message.body, &relay)) {
    for (size_t i = 0; i < std::min(relay.targets.size(), Gateways::kTargetsMax); ++i) {
      if (relay.targets[i].node == self) return relayed_batch(relay, i).frames;
    }
  }
  return {};
}

}  // namespace

Batch relayed_batch(const Relay& relay, size_t index) {
  const RelayTarget& target = relay.targets[index];
  Batch batch{target.first, {}, target.has_mark, target.watermark, target.published};
  for (const RelayFrame& frame : relay.frames) {
    if ((frame.targets >> index & 1) != 0) batch.frames.push_back({frame.stamp, frame.bytes});
  }
  return batch;
}

void ReadAhead::look_at(HeldMessages& held) {
  held.look_ahead(kFrames, [this](const PeerMessage& message) { return ask_for(message); });
}

size_t ReadAhead::ask_for(const PeerMessage& message) {
  if (Pull pull; message.kind == MessageKind::kPull && read_body(message.body, &pull)) {
    return pulls_ == nullptr ? 0 : pulls_->ask_ahead(pull);
  }
  if (PullAnswer pulled;
      message.kind == MessageKind::kPullAnswer && read_body(message.body, &pulled)) {
    store_.ask_ahead(pulled.states);
    return kFrames / kAnswers;
  }
  if (CompareAnswer compared;
      message.kind == MessageKind::kCompareAnswer && read_body(message.body, &compared)) {
    const size_t count = std::min(compared.keys.size(), kFrames);
    for (size_t i = 0; i < count; ++i) store_.ask_ahead(compared.keys[i].state);
    return count;
  }
  const std::vector<StreamFrame> frames = frames_of(message, self_);
  const size_t count = std::min(frames.size(), kFrames);
  for (size_t i = 0; i < count; ++i) store_.ask_ahead(frames[i].bytes);
  return count;
}

}  // namespace dyno
