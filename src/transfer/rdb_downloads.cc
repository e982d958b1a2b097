// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/rdb_downloads.h"

#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <future>
#include <memory>
#include <utility>

#include "engine/base/system_clock.h"
#include "src/clients/client_home.h"
#include "src/os/named_thread.h"
#include "src/stats/audit_log.h"
#include "src/transfer/rdb_export.h"

namespace dyno {
namespace {

constexpr size_t kDownloadsMax = 4;
constexpr size_t kDownloadBacklogBytes = size_t{1} << 20;
// A client that reads nothing for so long keeps no file on the disk.
constexpr int64_t kDownloadPatienceUs = 60'000'000;

// A node that keeps nothing on disk may have no data directory.
std::filesystem::path spool_folder(const Config& config) {
  const std::string own = config.storage.path.get();
  if (::access(own.c_str(), W_OK | X_OK) == 0) return own;
  std::error_code error;
  const std::filesystem::path temporary = std::filesystem::temp_directory_path(error);
  return error ? "/tmp" : temporary;
}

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
  ServerLink node([&] {
    if (monotonic_us() < next_sign_us) return !is_stopping_.load();
    next_sign_us = monotonic_us() + 1'000'000;
    return send(client, "\n");
  });
  node.adopt(context_.connect());
  FileSink spool(spool_folder(context_.config), FileSink::Open::kUnnamed);
  const RdbExportResult result =
      export_rdb(node, spool, {context_.config.rdb.format.load(), only_functions},
                 [this](const std::string& text) { context_.warn(text); });
  if (!result.error.empty()) {
    context_.log.write(LogLevel::kWarning, "no RDB file was sent", {{"reason", result.error}});
    static_cast<void>(send(client, "-ERR the export failed: " + result.error + "\r\n", true));
    return;
  }
  FileSource file = spool.read();
  if (!send_file(client, file)) {
    context_.warn("the RDB file was not sent completely " + file.error());
    if (ClientHome* home = context_.clients.home_of(client)) {
      home->close_client(client, CloseReason::kAsked);
    }
    return;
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

bool RdbDownloads::send_file(uint64_t client, FileSource& file) {
  if (!send(client, "$" + std::to_string(file.size()) + "\r\n")) return false;
  for (; file.fill(); file.consume(file.unread().size())) {
    if (!send(client, file.unread(), file.bytes_left_max() == 0)) return false;
  }
  return file.error().empty();
}

bool RdbDownloads::send(uint64_t client, std::string_view bytes, bool is_last) {
  const auto kept = std::make_shared<const std::string>(bytes);
  for (const int64_t end_us = monotonic_us() + kDownloadPatienceUs; monotonic_us() < end_us;) {
    ClientHome* home = context_.clients.home_of(client);
    if (home == nullptr || is_stopping_.load()) return false;
    const auto is_taken = std::make_shared<std::promise<bool>>();
    std::future<bool> answer = is_taken->get_future();
    home->reach(client, [kept, is_taken, is_last](ClientHome& thread, Client& reader) {
      const bool has_room = reader.out.size() < kDownloadBacklogBytes;
      reader.close_after_reply |= has_room && is_last;
      if (has_room) thread.send_message(reader, *kept);
      is_taken->set_value(has_room);
    });
    // The task does not run if the client has left.
    while (answer.wait_for(std::chrono::milliseconds(100)) != std::future_status::ready) {
      if (is_stopping_.load() || context_.clients.home_of(client) == nullptr) {
        return answer.wait_for(std::chrono::milliseconds(100)) == std::future_status::ready &&
               answer.get();
      }
    }
    if (answer.get()) return true;
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return false;
}

}  // namespace dyno
