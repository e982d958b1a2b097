// SPDX-License-Identifier: Apache-2.0
//
// Keeps the shared settings and the consistency levels in the catalog. The later decision wins,
// whether that is a command or an edit of a node's configuration. So the catalog remembers what
// each node was given: what it is given differently at its next start, an operator has changed.
//
//   kind            name                 value
//   setting         its name in a file   as CONFIG GET gives it. A tombstone: it is unset
//   level           likewise             SharedLevel::change(). Likewise
//   setting files   a node's number      written_ms:i64 and a list of (name:bytes value:bytes)
#pragma once

#include <string>
#include <string_view>

#include "ring/core/node_index.h"
#include "ring/membership/catalog.h"
#include "src/config/config.h"
#include "src/stats/log.h"

namespace dyno {

// For the catalog's thread.
class SharedSettings {
 public:
  SharedSettings(ConfigTable& table, const Log& log, NodeIndex self);

  // These REQUIRE the name in a file of a shared setting or of a level.
  // A command has set it here, or unset it.
  void record(Catalog& catalog, std::string_view name) const;
  void record_unset(Catalog& catalog, std::string_view name) const;
  // An entry of that name has come from the disk or from another node.
  void apply(const Catalog& catalog, const std::string& name) const;

  // Heartbeats may have brought a change.
  void record_levels(Catalog& catalog) const;
  // Puts what has changed since remember() into the catalog, where that has an older value.
  void take_edits(Catalog& catalog) const;
  void remember(Catalog& catalog) const;

 private:
  [[nodiscard]] CatalogKind kind_of(std::string_view name) const;

  ConfigTable& table_;
  const Log& log_;
  const std::string own_name_;
  int64_t written_ms_ = 0;  // Of the configuration file, as it was at the start; 0: there is none.
};

}  // namespace dyno
