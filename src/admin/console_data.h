// SPDX-License-Identifier: Apache-2.0
//
// The JSON that the console's page reads. It is private to the page of the same build.
#pragma once

#include <optional>
#include <string>

#include "src/admin/ring_record.h"
#include "src/admin/viewer.h"

namespace dyno {

class RingNode;
struct Config;

// The nodes with their places, states and latest figures, and the events.
[[nodiscard]] std::string overview_json(const Config& config, const RingNode* ring,
                                        const RingRecord& record);
// The last hour of one node, or of all together.
[[nodiscard]] std::string history_json(const RingRecord& record, std::optional<NodeIndex> node);
// The nodes' diagnoses as one, without the texts that the viewer may not see.
[[nodiscard]] std::string diagnosis_json(const RingRecord& record, const Viewer& viewer);

}  // namespace dyno
