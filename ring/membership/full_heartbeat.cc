// SPDX-License-Identifier: Apache-2.0
#include "ring/membership/full_heartbeat.h"

#include "ring/core/topology.h"

namespace dyno {

bool FullHeartbeat::read(std::string_view body) {
  if (!read_body(body, &head)) return false;
  const auto take = [this](uint8_t tag, auto* value) {
    return read_extension(head.extensions, tag, value);
  };
  return take(kMissingTag, &missing) && take(kHorizonsTag, &horizons) && take(kBirthTag, &birth) &&
         take(kSoundUntilTag, &until) && take(kKnownNearTag, &known) && take(kGapsTag, &gaps) &&
         take(kLevelsTag, &levels) && take(kPrimaryTag, &primary) &&
         take(kStandingTag, &standing) && take(kPaceTag, &pace) &&
         take(kUnreachedTag, &unreached) && take(kCutOffTag, &cut_off) &&
         unreached.nodes.size() <= kNodesMax && cut_off.nodes.size() <= kNodesMax &&
         gaps.gaps.size() <= kNodesMax && horizons.nodes.size() <= kNodesMax + 1 &&
         missing.nodes.size() <= kNodesMax && missing.ordered.size() <= kNodesMax;
}

void FullHeartbeat::write(MessageKind kind, uint64_t id, bool is_near, std::string* out) {
  std::string extensions;
  if (!missing.nodes.empty()) append_extension(kMissingTag, missing, &extensions);
  if (horizons.nodes.size() > 1) append_extension(kHorizonsTag, horizons, &extensions);
  append_extension(kBirthTag, birth, &extensions);
  if (kind == MessageKind::kHeartbeatAnswer) append_extension(kSoundUntilTag, until, &extensions);
  if (is_near) append_extension(kKnownNearTag, known, &extensions);
  if (!gaps.gaps.empty()) append_extension(kGapsTag, gaps, &extensions);
  if (levels.read != 0 || levels.write != 0) append_extension(kLevelsTag, levels, &extensions);
  append_extension(kPrimaryTag, primary, &extensions);
  append_extension(kStandingTag, standing, &extensions);
  if (pace.is_sparse || pace.has_news) append_extension(kPaceTag, pace, &extensions);
  if (!unreached.nodes.empty()) append_extension(kUnreachedTag, unreached, &extensions);
  if (!cut_off.nodes.empty()) append_extension(kCutOffTag, cut_off, &extensions);
  Heartbeat body = head;
  body.extensions = extensions;
  write_message(kind, id, body, out);
}

}  // namespace dyno
