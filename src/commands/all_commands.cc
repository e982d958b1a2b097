// SPDX-License-Identifier: Apache-2.0
#include "src/commands/all_commands.h"

#include "engine/types/data_type.h"

namespace dyno {

CommandTable all_commands() {
  CommandTable table;
  for (auto rows :
       {kGenericCommands,  kExpiryCommands,      kScanCommands,       kSortCommands,
        kDumpCommands,     kTransactionCommands, kConnectionCommands, kClientCommands,
        kTrackingCommands, kScriptCommands,      kPubSubCommands,     kServerCommands,
        kConfigCommands,   kInfoCommands,        kCommandCommands,    kSlowLogCommands,
        kLatencyCommands,  kMemoryCommands,      kDebugCommands,      kMigrateCommands,
        kRingCommands,     kClusterCommands,     kStorageCommands,    kAclCommands,
        kFunctionCommands, kTransferCommands,    kMemberCommands,     kSentinelCommands}) {
    table.add(rows);
  }
  table.add(kHotKeysCommands);
  table.add(kSearchCommands);
  for (const DataType* type : all_types()) type->add_commands(table);
  return table;
}

}  // namespace dyno
