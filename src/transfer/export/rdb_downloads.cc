// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/export/rdb_downloads.h"

#include <utility>

#include "engine/base/system_clock.h"
#include "src/os/named_thread.h"
#include "src/stats/audit_log.h"
#include "src/transfer/export/client_pipe.h"
#include "src/transfer/export/node_feed.h"
#include "src/transfer/export/rdb_export.h"

namespace dyno {
namespace {

constexpr size_t kDownloadsMax = 4;

}  // namespace

std::string RdbDownloads::begin(uint64_t client, bool only_functions) {
  const std::lock_guard lock(mutex_);
  downloads_.remove_if(
      [](Download& each) { return each.is_over.load() && (each.thread.join(), true); });
  if (is_stopping_.load()) return "ERR the node is shutting down";
  if (downloads_.size() == kDownloadsMax) return "BUSY Too many RDB files are being sent";
  Download& added = downloads_.emplace_back();
  added.thread = try_thread("rdb-send", [this, &added, client, only_functions] {
    serve(client, only_functions);
    added.is_over.store(true);
  });
  if (added.thread.joinable()) return "";
  downloads_.pop_back();
  return "ERR the system refuses a thread";
}

void RdbDownloads::stop() {
  is_stopping_.store(true);
  const std::lock_guard lock(mutex_);
  for (Download& each : downloads_) each.thread.join();
  downloads_.clear();
}

void RdbDownloads::serve(uint64_t client, bool only_functions) {
  PendingAudit audit(context_.log, {.topic = AuditTopic::kExport, .action = "RDB download"});
  audit.set_outcome(/*has_failed=*/true);
  // Line feeds before the reply keep the connection alive, as with Redis.
  int64_t next_sign_us = monotonic_us() + 1'000'000;
  ClientPipe pipe(context_.clients, client, is_stopping_);
  FileSink spool(spool_folder(context_.config), FileSink::Open::kUnnamed);
  const RdbExportResult result = export_rdb(context_, spool, only_functions, [&] {
    if (monotonic_us() < next_sign_us) return !is_stopping_.load() && pipe.is_open();
    next_sign_us = monotonic_us() + 1'000'000;
    return pipe.send("\n");
  });
  if (!result.error.empty()) {
    context_.log.write(LogLevel::kWarning, "no RDB file was sent", {{"reason", result.error}});
    static_cast<void>(pipe.send("-ERR the export failed: " + result.error + "\r\n", true));
    return;
  }
  FileSource file = spool.read();
  if (!pipe.send_file(file, /*is_last=*/true)) {
    context_.warn("the RDB file was not sent completely " + file.error());
    return pipe.close();
  }
  audit.set_outcome(/*has_failed=*/false);
  if (!only_functions) {
    last_ms_.store(unix_time_ms());
    ++count_;
  }
  context_.log.write(
      LogLevel::kNotice, "an RDB file was sent",
      {{"keys", std::to_string(result.keys)}, {"bytes", std::to_string(file.size())}});
}

}  // namespace dyno
