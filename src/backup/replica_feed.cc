// SPDX-License-Identifier: Apache-2.0
#include "src/backup/replica_feed.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "engine/base/system_clock.h"
#include "engine/types/sparse/rdb_codes.h"
#include "src/feed/capture.h"
#include "src/os/named_thread.h"
#include "src/stats/audit_log.h"

namespace dyno {
namespace {

using ReplicaModules = Config::Followers::Modules;

constexpr size_t kKeptPieceBytes = size_t{256} << 10;
constexpr int64_t kRedisReplicaSignUs = 1'000'000;
constexpr int64_t kRedisReplicaAwayUs = 60'000'000;
constexpr char kRedisReplicaIsGone[] = "the follower has gone";

// A replica does not say what it can read, and goes on after a command that it has refused.
StreamForm stream_form_for(ReplicaModules modules) {
  return modules == ReplicaModules::kSendAll ? StreamForm::kByFormat : StreamForm::kOfRedis7;
}

}  // namespace

ReplicaFeed::ReplicaFeed(const TransferContext& context, uint64_t client, std::string address,
                         RdbFormat format, bool is_of_shard)
    : context_(context),
      format_(format),
      is_of_shard_(is_of_shard),
      modules_(context.config.followers.modules.load()),
      stream_(format, stream_form_for(modules_)),
      pipe_(std::in_place, context.clients, client, is_stopping_),
      kept_(1),
      status_{.client = client, .address = std::move(address)} {
  thread_ = try_thread("follower", [this] {
    run();
    is_over_.store(true);
  });
}

ReplicaFeed::~ReplicaFeed() {
  stop();
  if (thread_.joinable()) thread_.join();
}

ReplicaFeed::Status ReplicaFeed::status() const {
  const std::lock_guard lock(mutex_);
  return status_;
}

bool ReplicaFeed::resume(uint64_t client, int64_t offset) {
  const std::lock_guard lock(mutex_);
  if (has_ended_ || !status_.has_file || resumes_at_ || offset <= first_kept_ ||
      offset - 1 > status_.offset) {
    return false;
  }
  resumes_at_ = status_.acknowledged = offset - 1;
  status_.client = client;
  return true;
}

void ReplicaFeed::acknowledge(uint64_t client, int64_t offset) {
  const std::lock_guard lock(mutex_);
  if (client == status_.client) status_.acknowledged = std::min(offset, status_.offset);
}

std::string* ReplicaFeed::tail() {
  if (kept_.back().size() >= kKeptPieceBytes) {
    last_piece_at_ += std::ssize(kept_.back());
    kept_.emplace_back();
  }
  return &kept_.back();
}

std::string ReplicaFeed::judge_module(const FeedChange& change) {
  // The first change of each bitmap is its value.
  const bool is_sparse_bitmap =
      change.kind == FeedChange::Kind::kValue &&
      FeedValue::of(change.body).object.starts_with(static_cast<char>(kRdbSparseBitmap));
  const bool lacks_bitmaps = is_sparse_bitmap && modules_ == ReplicaModules::kSend;
  if (modules_ != ReplicaModules::kRefuse && !lacks_bitmaps) return "";
  const std::lock_guard lock(mutex_);
  return status_.lack = lacks_bitmaps ? kRedisReplicaLacksBitmaps : kRedisReplicaLacksModules;
}

std::string ReplicaFeed::add(std::string_view changes) {
  for (std::string_view rest = changes; const auto change = FeedChange::take(&rest);) {
    if (!change->is_of_module) continue;
    if (std::string refusal = judge_module(*change); !refusal.empty()) return refusal;
  }
  // What was sent is of use only to a Redis replica that comes back.
  const int64_t limit = buffer_limit(context_.config.followers.buffer_bytes.load(),
                                     context_.executor.limits().maxmemory_bytes);
  while (kept_.size() > 1 && last_piece_at_ - first_kept_ > limit) {
    const std::lock_guard lock(mutex_);
    if (first_kept_ + std::ssize(kept_.front()) > resumes_at_.value_or(sent_)) {
      return "it is behind by more than followers.buffer";
    }
    first_kept_ += std::ssize(kept_.front());
    kept_.pop_front();
  }
  stream_.add(changes, modules_ == ReplicaModules::kOmit, tail());
  return "";
}

void ReplicaFeed::run() {
  const std::string address = status().address;
  const auto goes_on = [this, next_sign_us = monotonic_us() + kRedisReplicaSignUs]() mutable {
    if (is_stopping_.load()) return false;
    if (monotonic_us() < next_sign_us || status().has_file) return true;
    next_sign_us = monotonic_us() + kRedisReplicaSignUs;
    return is_sending_file_ || pipe_->offer("\n") != ClientPipe::Offer::kGone;
  };
  NodeFeed feed(context_, goes_on, {.is_of_shard = is_of_shard_});
  const Feed::Sink sink = [this](int64_t, std::string_view changes) { return add(changes); };
  std::string why = send_instant(feed, sink);
  AuditLog(context_.log).write_end(AuditTopic::kExport, "RDB file for a follower", address, why);
  if (why.empty()) {
    context_.log.write(LogLevel::kNotice, "a follower has got the data",
                       {{"follower", address}, {"keys", std::to_string(feed.key_count())}});
    why = send_changes(feed, sink);
  }
  {
    const std::lock_guard lock(mutex_);
    has_ended_ = true;
    if (resumes_at_) ClientPipe(context_.clients, status_.client, is_stopping_).close();
    status_.client = 0;
  }
  kept_.clear();
  if (!is_stopping_.load()) {
    context_.log.write(LogLevel::kWarning, "a follower is dropped, and needs a new copy",
                       {{"follower", address}, {"reason", why}});
  }
  // On this error a replica tries again, and does not fall back to SYNC.
  const bool is_told = !is_sending_file_ && pipe_->send("-NOMASTERLINK " + why + "\r\n", true);
  if (!is_told && pipe_) pipe_->close();
}

std::string ReplicaFeed::send_instant(NodeFeed& feed, const Feed::Sink& sink) {
  const std::filesystem::path folder = spool_folder(context_.config);
  FileSink spool(folder, FileSink::Open::kUnnamed);
  const auto goes_on = [&] { return feed.keep_up(sink); };
  std::string why =
      feed.write_instant(spool, {.format = format_,
                                 .streams = stream_form_for(modules_),
                                 .spool = folder,
                                 .judge_module = std::bind_front(&ReplicaFeed::judge_module, this),
                                 .omits_modules = modules_ == ReplicaModules::kOmit,
                                 .meanwhile = goes_on});
  if (!why.empty()) return why;
  is_sending_file_ = true;
  FileSource file = spool.read();
  if (!pipe_->send("+FULLRESYNC " + id_ + " 0\r\n") || !pipe_->send_file(file, false, goes_on)) {
    return feed.feed().error().empty() ? kRedisReplicaIsGone : feed.feed().error();
  }
  const std::lock_guard lock(mutex_);
  status_.has_file = true;
  return "";
}

void ReplicaFeed::look_at_replica() {
  std::unique_lock lock(mutex_);
  status_.offset = last_piece_at_ + std::ssize(kept_.back());
  const std::optional<int64_t> resumes_at = std::exchange(resumes_at_, std::nullopt);
  if (resumes_at) sent_ = *resumes_at;
  if (!resumes_at && pipe_ && !pipe_->is_open()) {
    pipe_.reset();
    status_.client = 0;
  }
  while (kept_.size() > 1 &&
         first_kept_ + std::ssize(kept_.front()) <= std::min(status_.acknowledged, sent_)) {
    first_kept_ += std::ssize(kept_.front());
    kept_.pop_front();
  }
  if (!resumes_at) return;
  const uint64_t client = status_.client;
  lock.unlock();
  if (pipe_) pipe_->close();
  pipe_.emplace(context_.clients, client, is_stopping_);
  if (!pipe_->send("+CONTINUE " + id_ + "\r\n")) pipe_->close();
}

std::string ReplicaFeed::send_changes(NodeFeed& feed, const Feed::Sink& sink) {
  int64_t seen_us = monotonic_us();
  int64_t next_sign_us = 0;
  for (;;) {
    if (std::string why = feed.follow(sink); !why.empty()) return why;
    if (const auto libraries = feed.changed_libraries()) stream_.add_libraries(*libraries, tail());
    const int64_t now_us = monotonic_us();
    if (now_us >= next_sign_us) {
      next_sign_us = now_us + kRedisReplicaSignUs;
      tail()->append("*1\r\n$4\r\nPING\r\n");
    }
    look_at_replica();
    if (pipe_) seen_us = now_us;
    if (now_us - seen_us > kRedisReplicaAwayUs) return kRedisReplicaIsGone;
    int64_t piece_at = first_kept_;
    for (auto piece = kept_.begin(); pipe_ && piece != kept_.end(); ++piece) {
      const int64_t end = piece_at + std::ssize(*piece);
      if (sent_ < end) {
        const std::string_view bytes =
            std::string_view(*piece).substr(static_cast<size_t>(sent_ - piece_at));
        if (pipe_->offer(bytes) != ClientPipe::Offer::kTaken) break;
        sent_ = end;
      }
      piece_at = end;
    }
  }
}

}  // namespace dyno
