// SPDX-License-Identifier: Apache-2.0
#include "src/backup/backups.h"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "engine/base/system_clock.h"
#include "src/os/named_thread.h"
#include "src/peers/ring_node.h"
#include "src/peers/serving/request_text.h"

namespace dyno {

Backups::Backups(const TransferContext& context, ChainWriter::Users users,
                 std::function<std::string()> refusal)
    : context_(context),
      users_(std::move(users)),
      refusal_(std::move(refusal)),
      directory_(context.config.backup.path.get()),
      link_(context, [this] { return !is_stopping_.load(); }) {
  if (!directory_.empty()) status_.role = Role::kStandby;
}

void Backups::start() {
  if (!directory_.empty()) thread_ = start_thread("backups", [this] { run(); });
}

void Backups::stop() {
  is_stopping_.store(true);
  wake_.notify_one();
  if (thread_.joinable()) thread_.join();
}

Backups::Status Backups::status() const {
  const std::lock_guard lock(mutex_);
  return status_;
}

void Backups::set(Role role, const std::string& error) {
  const std::lock_guard lock(mutex_);
  status_.role = role;
  status_.error = error;
}

void Backups::note_second(int64_t second) {
  const std::lock_guard lock(mutex_);
  status_.last_second = std::max(status_.last_second, second);
}

void Backups::answer(Reply& reply) const {
  const Status own = status();
  reply.array(2);
  reply.integer(static_cast<int64_t>(own.role));
  reply.integer(own.last_second);
}

std::optional<Backups::Status> Backups::ask(NodeIndex node) {
  constexpr std::string_view kQuestion[] = {"BACKUP"};
  const auto parts = elements_of_reply(link_.ask(node, kQuestion));
  if (!parts || parts->size() < 2) return std::nullopt;
  const Status its{static_cast<Role>(integer_of_reply((*parts)[0]).value_or(0)),
                   integer_of_reply((*parts)[1]).value_or(0)};
  note_second(its.last_second);
  return its;
}

bool Backups::is_chosen() {
  const RingNode* ring = context_.ring;
  if (ring == nullptr) return true;
  const auto records = [](const std::optional<Status>& its) {
    return its && its->role == Role::kRecorder;
  };
  const SharedView view = ring->view();
  const auto is_up = [&](NodeIndex node) { return view->nodes[node].state != NodeState::kDown; };
  if (recorder_ != kNoNode && is_up(recorder_) && records(ask(recorder_))) return false;
  recorder_ = kNoNode;
  const Role own = status().role;
  // While a ring starts, each node would take the others for dead.
  if (own == Role::kStandby && FeedPlan::of(ring).sources.empty()) return false;
  const NodeIndex self = ring->self();
  bool yields = false;
  for (NodeIndex node = 0; node < view->nodes.size(); ++node) {
    const bool is_near = view->epoch->node(node).dc_index == view->epoch->node(self).dc_index;
    if (node == self || !is_near || !is_up(node)) continue;
    const std::optional<Status> its = ask(node);
    if (records(its) && (own != Role::kRecorder || node < self)) {
      recorder_ = node;
      return false;
    }
    yields |= its && its->role == Role::kStandby && node < self && own == Role::kStandby;
  }
  return !yields;
}

void Backups::run() {
  constexpr int64_t kAskUs = 1'000'000;
  std::string ignored;
  const std::vector<std::filesystem::path> folders = Chain::folders_in(directory_, &ignored);
  for (auto at = folders.rbegin(); at != folders.rend() && status().last_second == 0; ++at) {
    if (const std::optional<Chain> chain = Chain::read(*at)) note_second(chain->last_second());
  }
  bool records = false;
  for (int64_t next_ask_us = 0; !is_stopping_.load();) {
    if (monotonic_us() >= next_ask_us) {
      records = is_chosen();
      next_ask_us = monotonic_us() + kAskUs;
    }
    if (records) {
      record();
    } else {
      next_.reset();
      current_.reset();
      // A node that could not take over must be known before it has to.
      const bool is_there = ::access(directory_.c_str(), W_OK | X_OK) == 0;
      set(Role::kStandby, is_there ? "" : "cannot write in " + directory_.string());
    }
    std::unique_lock lock(mutex_);
    wake_.wait_for(lock, std::chrono::milliseconds(records ? 100 : 500),
                   [this] { return is_stopping_.load(); });
  }
  next_.reset();
  // Only a second that has ended can be restored.
  const int64_t last_second = unix_time_ms() / 1000;
  const int64_t end_us = monotonic_us() + 2 * kAskUs;
  while (current_ != nullptr && !current_->end() && current_->last_second() < last_second &&
         monotonic_us() < end_us) {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  current_.reset();
  set(Role::kOff, "");
}

void Backups::note_end(const ChainWriter::End& end) {
  // An election is over before so many attempts are.
  constexpr int kUsualFailures = 8;
  const bool is_usual = ++failures_ <= kUsualFailures && end.is_of_ring;
  const int64_t rest_ms =
      is_usual ? 100 * failures_ : std::min(1000 << std::min(failures_, 6), 60'000);
  next_attempt_us_ = monotonic_us() + 1000 * rest_ms;
  if (status().error != end.why) {
    context_.log.write(is_usual ? LogLevel::kNotice : LogLevel::kWarning,
                       is_usual ? "the backup begins anew" : "the backup has failed",
                       {{"reason", end.why}});
  }
  if (!is_usual) set(current_ == nullptr ? Role::kFailing : Role::kRecorder, end.why);
}

void Backups::record() {
  constexpr int64_t kRemovalUs = 60'000'000;
  if (status().role == Role::kStandby) set(Role::kRecorder, "");
  const int64_t now_us = monotonic_us();
  if (next_ != nullptr && next_->last_second() != 0 &&
      (current_ == nullptr || current_->last_second() >= next_->last_second() || current_->end())) {
    current_ = std::move(next_);
    began_us_ = now_us;
    failures_ = 0;
    next_removal_us_ = 0;
    set(Role::kRecorder, "");
  }
  for (std::unique_ptr<ChainWriter>* chain : {&current_, &next_}) {
    if (*chain == nullptr) continue;
    const std::optional<ChainWriter::End> end = (*chain)->end();
    note_second((*chain)->last_second());
    if (!end) continue;
    chain->reset();
    note_end(*end);
  }
  if (now_us >= next_removal_us_) {
    next_removal_us_ = now_us + kRemovalUs;
    remove_expired();
  }
  const bool is_due = current_ == nullptr ||
                      (now_us - began_us_) / 1'000'000 >= context_.config.backup.interval_s.load();
  if (next_ == nullptr && is_due && now_us >= next_attempt_us_ && refusal_().empty()) {
    next_ = std::make_unique<ChainWriter>(context_, directory_, users_);
  }
}

// A chain goes when a later one, which has been verified, reaches back beyond backup.keep.
void Backups::remove_expired() const {
  constexpr uint64_t kFirstLinesBytes = 4096;
  constexpr auto kAbandoned = std::chrono::hours(48);
  const int64_t kept_from_s = unix_time_ms() / 1000 - context_.config.backup.keep_s.load();
  std::string ignored;
  const std::vector<std::filesystem::path> folders = Chain::folders_in(directory_, &ignored);
  bool is_covered = false;
  for (auto folder = folders.rbegin(); folder != folders.rend(); ++folder) {
    if (current_ != nullptr && *folder == current_->folder()) {
      if (is_covered) continue;
    } else if (next_ != nullptr && *folder == next_->folder()) {
      continue;
    }
    const std::optional<Chain> chain = Chain::read(*folder, kFirstLinesBytes);
    std::error_code error;
    const auto age = std::filesystem::file_time_type::clock::now() -
                     std::filesystem::last_write_time(*folder, error);
    if (chain ? is_covered : !error && age > kAbandoned) {
      // Without its index it is no backup, also if the rest fails.
      if (std::filesystem::remove(*folder / Chain::kIndexFile, error); !error) {
        std::filesystem::remove_all(*folder, error);
      }
      context_.log.write(error ? LogLevel::kWarning : LogLevel::kNotice,
                         error ? "an old backup cannot be removed" : "an old backup was removed",
                         {{"folder", *folder}});
    } else if (chain && chain->has_seconds() && chain->first_second() <= kept_from_s) {
      is_covered =
          std::filesystem::file_size(*folder / Chain::kBaseFile, error) == chain->base.size;
    }
  }
}

}  // namespace dyno
