// SPDX-License-Identifier: Apache-2.0
//
// A data type: all that the rest of Dyno knows of it. A type defines one DataType in its folder,
// and all_types.cc lists it. CONTRIBUTING.md has the steps, and tests/toy/ a whole example.
#pragma once

#include <string_view>
#include <vector>

#include "engine/execution/command.h"
#include "engine/keyspace/value.h"
#include "protocol/peer_version.h"

namespace dyno {

struct PagingOps;
struct PartFormat;
struct PartOps;
struct RdbOps;

// The module that has a type in Redis. Clients look for it before they use the commands.
struct Module {
  std::string_view name;  // Empty: Redis has the type itself.
  int version = 0;
  std::string_view file;  // Its name, for loadmodule.
};

struct DataType {
  // For a new type, a free number from kFirstAddedType up to kTypeEnd. It is stored and replicated,
  // so it never changes.
  Type type;
  std::string_view name;   // What TYPE answers.
  std::string_view title;  // A plural for the heading of its commands, and for errors.
  std::string_view group;  // Of its commands in COMMAND DOCS, and their ACL category.
  const ValueOps* values;
  // The rows of a new type have the group command_group(type).
  void (*add_commands)(CommandTable& table);
  const RdbOps* rdb;  // rdb_ops.h

  // Both are null for the five types that have kinds of deltas of their own.
  const PartFormat* format = nullptr;  // replica/delta/part.h
  const PartOps* parts = nullptr;      // replica/part_ops.h
  // Null: a value goes to disk as a whole if it has at most a megabyte, and else stays in memory.
  const PagingOps* paging = nullptr;  // paging_ops.h
  Module module = {};
  // For a new type, the version after that of the last release: no older node can read it. 0 for
  // the types that are not added ones.
  uint16_t peer_version = 0;
};

// Null if no type has that number.
[[nodiscard]] const DataType* find_type(Type type);
// REQUIRES: a type has that number.
[[nodiscard]] const DataType& data_type(Type type);
// By ascending number.
[[nodiscard]] std::vector<const DataType*> all_types();
// Adds a type that all_types.cc does not list, as tests do. Before any thread starts.
void register_type(const DataType& type);

inline constexpr int kFirstAddedGroup = 32;
[[nodiscard]] constexpr CommandGroup command_group(Type added) {
  return static_cast<CommandGroup>(kFirstAddedGroup + static_cast<int>(added));
}
// The inverse; null for any other group.
[[nodiscard]] const DataType* type_of_group(CommandGroup group);

// To be asked before a command creates a key of the type. False, after an error has been answered,
// while the ring may have a node that does not know the type.
[[nodiscard]] bool may_create(Context& context, Type type);

}  // namespace dyno
