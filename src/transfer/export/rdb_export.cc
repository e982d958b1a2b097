// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/export/rdb_export.h"

#include <chrono>
#include <thread>

#include "engine/commands/function_dump.h"
#include "src/transfer/export/node_feed.h"
#include "src/transfer/export/rdb_writer.h"
#include "src/transfer/formats/node_requests.h"

namespace dyno {
namespace {

RdbExportResult export_functions(const TransferContext& context, FileSink& file,
                                 const ServerLink::GoesOn& goes_on) {
  const Warn warn = [&](const std::string& text) { context.warn(text); };
  RdbWriter writer(file, context.config.rdb.format.load(), warn);
  writer.add_libraries(dump_functions(*function_registry().current()));
  return {writer.finish(goes_on)};
}

// A failover or a flush ends a feed. Elections take a moment.
RdbExportResult export_instant(const TransferContext& context, FileSink& file,
                               const ServerLink::GoesOn& goes_on) {
  constexpr int kAttempts = 20;
  for (int attempt = 1;; ++attempt) {
    NodeFeed feed(context, goes_on, {.is_gentle = true});
    const std::string error = feed.write_instant(
        file, {.format = context.config.rdb.format.load(), .spool = spool_folder(context.config)});
    if (!feed.may_try_again() || attempt == kAttempts || !goes_on()) {
      return {error, feed.key_count()};
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(25 * attempt));
  }
}

}  // namespace

RdbExportResult export_rdb(const TransferContext& context, FileSink& file, bool only_functions,
                           const ServerLink::GoesOn& goes_on) {
  if (!file.error().empty()) return {file.error()};
  ServerLink node(goes_on);
  node.adopt(context.connect());
  const std::optional<NodeFacts> facts = begin_transfer(node);
  if (!facts || (facts->is_ring && !catch_up_rack(node))) return {node.error()};
  return only_functions ? export_functions(context, file, goes_on)
                        : export_instant(context, file, goes_on);
}

}  // namespace dyno
