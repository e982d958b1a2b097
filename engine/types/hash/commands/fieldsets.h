// SPDX-License-Identifier: Apache-2.0
//
// The lists of fields that a connection has prepared for HIMPORT SET, by their names.
//
// A ring runs that command at a node that does not know the connection. There it has the *portable
// name* of its fieldset, which spells out the fields, ordered by size and then by bytes as in
// Redis:
//
//   portable name := mark (value_index:u32 size:u32 field)*
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "engine/execution/session.h"
#include "engine/keyspace/name_hash.h"

namespace dyno {

class Fieldsets {
 public:
  // Those of the session, which gets some if it has none.
  [[nodiscard]] static Fieldsets& of(Session& session);

  // Nothing if a field is named twice.
  [[nodiscard]] static std::optional<std::string> portable_name(Args fields);
  // Each field, followed by its value. Returns the error, if there is one.
  [[nodiscard]] static std::string_view pair_up(std::string_view portable, Args values,
                                                std::vector<std::string_view>* pairs);

  void put(std::string_view name, std::string portable);
  // The portable name, or `name` itself if no fieldset has it.
  [[nodiscard]] std::string_view resolve(std::string_view name) const;
  bool erase(std::string_view name);
  [[nodiscard]] size_t size() const { return by_name_.size(); }
  [[nodiscard]] size_t memory_bytes() const { return bytes_; }

 private:
  std::unordered_map<std::string, std::string, NameHash> by_name_;
  size_t bytes_ = 0;
};

}  // namespace dyno
