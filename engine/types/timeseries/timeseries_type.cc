// SPDX-License-Identifier: Apache-2.0
//
// Time series as a data type: the commands TS.* of Redis, with its replies and errors.
#include <vector>

#include "engine/types/timeseries/commands.h"
#include "engine/types/timeseries/paging.h"
#include "engine/types/timeseries/part_format.h"
#include "engine/types/timeseries/parts.h"
#include "engine/types/timeseries/rdb_form.h"

namespace dyno::timeseries {
namespace {

bool may_lock_linked(const Context& context, const CommandSpec& spec, Args args) {
  if (context.session.is_routed || !Series::has_any_had_links()) return false;
  return (spec.flags & kWrite) != 0 || (spec.follows_links != nullptr && spec.follows_links(args));
}

void add_series_commands(CommandTable& table) {
  std::vector<CommandSpec> rows;
  for (const auto& family : {kWriteCommands, kReadCommands, kRuleCommands, kLabelCommands}) {
    rows.insert(rows.end(), family.begin(), family.end());
  }
  for (CommandSpec& row : rows) row.may_lock_more = may_lock_linked;
  table.add(rows);
}

}  // namespace
}  // namespace dyno::timeseries

namespace dyno {

extern const DataType kTimeSeriesType{.type = timeseries::kTimeSeries,
                                      .name = timeseries::kModuleName,
                                      .title = "time series",
                                      .group = "timeseries",
                                      .values = &timeseries::kValueOps,
                                      .add_commands = timeseries::add_series_commands,
                                      .rdb = &timeseries::kRdbOps,
                                      .format = &timeseries::kPartFormat,
                                      .parts = &timeseries::kPartOps,
                                      .paging = &timeseries::kPagingOps,
                                      .module = {"timeseries", 81000, "redistimeseries.so"},
                                      .peer_version = kPeerVersion3};

}  // namespace dyno
