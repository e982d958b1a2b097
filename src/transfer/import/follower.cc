// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/import/follower.h"

#include <chrono>
#include <utility>

#include "engine/base/system_clock.h"
#include "engine/execution/blocking.h"
#include "src/clients/client_home.h"
#include "src/os/named_thread.h"
#include "src/stats/audit_log.h"
#include "src/transfer/import/import_record.h"
#include "src/transfer/import/live_import.h"

namespace dyno {
namespace {

constexpr std::chrono::seconds kFollowerPause{1};

// Whether the data does: on a disk, at the other nodes, or in the RDB file.
bool outlives_process(const TransferContext& context) {
  return context.is_durable() || context.ring != nullptr || !context.config.rdb.save.empty();
}

// What an import that ends in this state may lack of its source's data, if anything.
std::string lack_of_import(const ImportStatus& status) {
  using Phase = ImportStatus::Phase;
  const std::string cause = status.error.empty() ? "" : ": " + status.error;
  if (status.is_partial) return "its data is incomplete" + cause;
  if (status.phase == Phase::kNone || status.phase == Phase::kStreaming) return "";
  if (status.copied.empty()) return "nothing was imported" + cause;
  if (status.history.empty()) return "it lacks any writes of the source since its copy" + cause;
  return "it lacks any writes of the source after offset " + std::to_string(status.offset) + cause;
}

}  // namespace

Follower::Follower(const TransferContext& context) : context_(context) {}

Follower::~Follower() {
  stop();
}

void Follower::remember() {
  using State = ImportRecord::State;
  Config& config = context_.config;
  const std::optional<ImportRecord> record = ImportRecord::read(config);
  if (!record) return;
  if (record->state == State::kEnded) {
    if (config.import.source.empty()) return;
    context_.log.write(LogLevel::kWarning,
                       "replicaof is ignored, since an import has been cut over: remove it from "
                       "the configuration. The command REPLICAOF imports anew",
                       {{"replicaof", config.import.source.get()}});
    return config.import.source.set("");
  }
  if (config.import.source.empty()) {
    config.import.source.set(record->source.host + " " + std::to_string(record->source.port));
  }
  const bool has_data = outlives_process(context_);
  const bool is_partial = has_data && record->state == State::kPartial;
  status_.change([&](ImportStatus& status) {
    status.phase = ImportStatus::Phase::kConnecting;
    status.source = record->source;
    status.down_since_us = monotonic_us();
    status.is_partial = is_partial;
    if (has_data) status.copied = record->copied;
  });
}

void Follower::start() {
  {
    const std::lock_guard lock(mutex_);
    is_started_ = true;
    is_busy_ = LedgerFiles(context_.config).has_active() ||
               status_.get().phase != ImportStatus::Phase::kNone;
  }
  take_up(/*is_ordered=*/false);
}

void Follower::stop() {
  std::unique_lock lock(mutex_);
  order_.store(Order::kStop);
  lock.unlock();
  wake_.notify_one();
  if (thread_.joinable()) thread_.join();
}

void Follower::follow_setting() {
  take_up(/*is_ordered=*/true);
}

void Follower::end_abandoned() {
  {
    const std::lock_guard lock(mutex_);
    if (!is_started_ || is_busy_) return;
    is_busy_ = true;
  }
  take_up(/*is_ordered=*/true);
}

void Follower::take_up(bool is_ordered) {
  const std::lock_guard lock(mutex_);
  if (!is_started_ || order_.load() == Order::kStop) return;
  wanted_ = parse_source_address(context_.config.import.source.get());
  if (!wanted_ && !is_busy_) return;
  if (wanted_ && status_.get().phase == ImportStatus::Phase::kNone) {
    const std::string why = ImportRecord{.source = *wanted_}.write(context_.config);
    if (!why.empty()) context_.warn(why);
  }
  if (!thread_.joinable()) thread_ = try_thread("import", [this] { run(); });
  is_busy_ = thread_.joinable();
  order_.store(wanted_ ? Order::kFollow : Order::kEnd);
  wake_.notify_one();
  if (!wanted_) return;
  if (context_.ring == nullptr && context_.mode.get() == ReplicaMode::State::kOff && is_busy_) {
    context_.mode.set(status_.get().is_partial ? ReplicaMode::State::kLoading
                                               : ReplicaMode::State::kFollowing);
  }
  status_.change([&](ImportStatus& status) {
    if (status.phase == ImportStatus::Phase::kNone) {
      status = ImportStatus();
      status.down_since_us = monotonic_us();
    }
    status.phase = is_busy_ ? ImportStatus::Phase::kConnecting : ImportStatus::Phase::kFailed;
    status.error = is_busy_ ? "" : "the system refuses a thread";
    status.source = *wanted_;
    status.is_ordered = is_ordered;
  });
}

void Follower::await_end(WhenDone then) {
  std::unique_lock lock(mutex_);
  if (is_busy_) return waiting_.push_back(std::move(then));
  lock.unlock();
  then(status_.get().error);
}

void Follower::run() {
  const auto has_order = [this] { return order_.load() != Order::kNone; };
  std::unique_lock lock(mutex_);
  for (bool tries_again = false;;) {
    tries_again ? static_cast<void>(wake_.wait_for(lock, kFollowerPause, has_order))
                : wake_.wait(lock, has_order);
    if (order_.load() == Order::kStop) break;
    order_.store(Order::kNone);
    const std::optional<SourceAddress> source = wanted_;
    std::vector<WhenDone> told;
    if (source) told.swap(waiting_);
    lock.unlock();
    for (const WhenDone& then : told) then("another REPLICAOF has continued the import");
    tries_again = source && follow(*source);
    const std::string error = source ? "" : end();
    lock.lock();
    if (source || order_.load() == Order::kFollow) continue;
    // Its keys must not keep held deadlines.
    tries_again = is_busy_ = import_ != nullptr;
    context_.mode.set(ReplicaMode::State::kOff);
    status_.change([&](ImportStatus& status) {
      status = ImportStatus();
      status.error = error;
    });
    for (const WhenDone& then : std::exchange(waiting_, {})) then(error);
  }
  lock.unlock();
  import_.reset();
}

void Follower::make_import() {
  if (import_ != nullptr) return;
  const auto wish = [this] {
    using Wish = SourceSession::Wish;
    const Order order = order_.load();
    if (order == Order::kNone) return is_ending_ ? Wish::kCatchUp : Wish::kGoOn;
    return order == Order::kEnd ? Wish::kCatchUp : Wish::kEnd;
  };
  import_ = std::make_unique<LiveImport>(context_, status_, wish,
                                         [this] { return order_.load() == Order::kStop; });
}

bool Follower::follow(const SourceAddress& source) {
  const std::string name = source.host + ":" + std::to_string(source.port);
  if (std::exchange(followed_, source) != source) {
    AuditLog(context_.log)
        .write({.topic = AuditTopic::kImport,
                .action = "live import",
                .names = {name},
                .outcome = AuditOutcome::kBegun});
    context_.log.write(LogLevel::kNotice, "importing", {{"source", name}});
    if (context_.ring == nullptr) release_blocked_clients();
  }
  make_import();
  const ImportFailure failure = import_->follow(source);
  const Order order = order_.load();
  if (failure.why.empty()) return status_.get().phase != ImportStatus::Phase::kCopied;
  if (order == Order::kFollow || order == Order::kStop) return true;
  bool is_news = false;
  status_.change([&](ImportStatus& status) {
    if (status.phase == ImportStatus::Phase::kStreaming) status.down_since_us = monotonic_us();
    status.phase =
        failure.is_transient ? ImportStatus::Phase::kConnecting : ImportStatus::Phase::kFailed;
    is_news = status.error != failure.why;
    if (failure.why != kInterrupted || status.error.empty()) status.error = failure.why;
  });
  if (is_news && order == Order::kNone) {
    context_.log.write(LogLevel::kWarning,
                       failure.is_transient ? "the import is interrupted, and will be tried again"
                                            : "the import has failed; REPLICAOF starts it anew",
                       {{"source", name}, {"reason", failure.why}});
    AuditLog(context_.log).write_end(AuditTopic::kImport, "live import", name, failure.why);
  }
  return failure.is_transient;
}

std::string Follower::end() {
  make_import();
  ImportStatus status = status_.get();
  if (status.phase == ImportStatus::Phase::kNone && !followed_ &&
      !LedgerFiles(context_.config).has_active()) {
    const std::string why = std::exchange(import_, nullptr)->release_abandoned().why;
    return why.empty() ? "" : "keys of an earlier import may not be able to expire yet: " + why;
  }
  // The link may have broken only a moment ago.
  if (followed_ && status.phase == ImportStatus::Phase::kConnecting && !status.history.empty()) {
    is_ending_ = true;
    static_cast<void>(follow(*followed_));
    is_ending_ = false;
    status = status_.get();
  }
  std::string lack = status.phase == ImportStatus::Phase::kCopied && followed_
                         ? import_->compare_with_copy(*followed_)
                         : lack_of_import(status);
  status_.change([](ImportStatus& shown) {
    if (shown.phase != ImportStatus::Phase::kNone) shown.phase = ImportStatus::Phase::kEnding;
  });
  const ImportFailure failure = import_->end(followed_ ? &*followed_ : nullptr);
  if (failure.why.empty() || !failure.is_transient) {
    import_.reset();
    followed_.reset();
  }
  const auto add = [&lack](const std::string& more) {
    if (!more.empty()) lack += (lack.empty() ? "" : "; and ") + more;
  };
  if (!failure.why.empty()) add("not all its keys can expire yet: " + failure.why);
  add(store_end(status));
  AuditLog(context_.log).write_end(AuditTopic::kImport, "live import", "", lack);
  if (lack.empty()) {
    context_.log.write(LogLevel::kNotice, "the import has ended",
                       {{"offset", std::to_string(status.offset)}});
    return "";
  }
  std::string error = "the import has ended, but " + lack;
  context_.warn(error);
  return error;
}

std::string Follower::store_end(const ImportStatus& status) const {
  if (status.phase == ImportStatus::Phase::kNone) return "";
  const Config& config = context_.config;
  // A pure cache has nothing that another import would replace.
  if (outlives_process(context_)) {
    return ImportRecord{ImportRecord::State::kEnded, status.source}.write(config);
  }
  ImportRecord::remove(config);
  return "";
}

// They would take elements that the source still has.
void Follower::release_blocked_clients() const {
  context_.clients.for_each([](const ClientFacts& facts, ClientHome& home) {
    std::unique_lock lock(facts.mutex);
    const bool waits_for_keys = facts.waiter != nullptr && !facts.waiter->keys.empty();
    lock.unlock();
    if (waits_for_keys) static_cast<void>(home.unblock(facts, Unblocking::kError));
  });
}

}  // namespace dyno
