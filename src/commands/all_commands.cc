// SPDX-License-Identifier: Apache-2.0
#include "src/commands/all_commands.h"

#include "engine/types/data_type.h"

namespace dyno {

CommandTable all_commands() {
  CommandTable table;
  for (auto rows :
       {kStringCommands,      kBitmapCommands,      kHashCommands,        kHashExpiryCommands,
        kListCommands,        kSetCommands,         kZSetCommands,        kZSetRangeCommands,
        kZSetAlgebraCommands, kZSetPopCommands,     kHyperLogLogCommands, kGeoCommands,
        kGenericCommands,     kExpiryCommands,      kScanCommands,        kSortCommands,
        kDumpCommands,        kTransactionCommands, kLcsCommands,         kConnectionCommands,
        kClientCommands,      kTrackingCommands,    kScriptCommands,      kPubSubCommands,
        kServerCommands,      kConfigCommands,      kInfoCommands,        kCommandCommands,
        kSlowLogCommands,     kLatencyCommands,     kMemoryCommands,      kDebugCommands,
        kMigrateCommands,     kRingCommands,        kClusterCommands,     kStorageCommands,
        kAclCommands,         kFunctionCommands,    kTransferCommands,    kMemberCommands}) {
    table.add(rows);
  }
  for (const DataType* type : all_types()) {
    if (type->add_commands != nullptr) type->add_commands(table);
  }
  return table;
}

}  // namespace dyno
