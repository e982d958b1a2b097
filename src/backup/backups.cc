// SPDX-License-Identifier: Apache-2.0
#include "src/backup/backups.h"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "engine/base/system_clock.h"
#include "src/backup/retention.h"
#include "src/backup/staging.h"
#include "src/os/named_thread.h"
#include "src/peers/ring_node.h"
#include "src/peers/serving/request_text.h"

namespace dyno {

Backups::Backups(const TransferContext& context, ChainWriter::Users users,
                 std::function<std::string()> refusal)
    : context_(context),
      users_(std::move(users)),
      refusal_(std::move(refusal)),
      link_(context, [this] { return !is_stopping_.load(); }) {
  if (context.config.backup.path.empty()) return;
  status_.role = Role::kStandby;
  context.config.backup.is_protected.store(true);
}

Backups::~Backups() {
  stop();
}

void Backups::start() {
  // The ring may have told the settings meanwhile.
  target_ = BackupTarget::of(context_.config.backup);
  if (!target_.path.empty()) context_.config.backup.is_protected.store(true);
  thread_ = start_thread("backups", [this] { run(); });
}

void Backups::stop() {
  {
    const std::lock_guard lock(mutex_);
    is_stopping_.store(true);
  }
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
  if (second > 0) context_.config.backup.is_protected.store(true);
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

bool Backups::is_up(NodeIndex node) const {
  return node != kNoNode && context_.ring->view()->nodes[node].state != NodeState::kDown;
}

bool Backups::is_chosen() {
  const RingNode* ring = context_.ring;
  if (ring == nullptr) return true;
  const auto records = [](const std::optional<Status>& its) {
    return its && its->role == Role::kRecorder;
  };
  const SharedView view = ring->view();
  if (is_up(recorder_) && records(ask(recorder_))) return false;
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

bool Backups::goes_on() const {
  return !is_stopping_.load() && BackupTarget::of(context_.config.backup) == target_;
}

void Backups::rest(int ms) {
  std::unique_lock lock(mutex_);
  wake_.wait_for(lock, std::chrono::milliseconds(ms), [this] { return is_stopping_.load(); });
}

void Backups::run() {
  constexpr int kLookMs = 500;
  while (!is_stopping_.load()) {
    if (!target_.path.empty() && goes_on() && open_target()) serve();
    // The settings of one CONFIG SET change one by one, and a bucket must not be used before its
    // encryption key is known. So a target counts only if it is still the same after this rest.
    const BackupTarget former = std::exchange(target_, BackupTarget::of(context_.config.backup));
    if (former != target_ || status().role != Role::kFailing) {
      const std::lock_guard lock(mutex_);
      status_ = {};
    }
    rest(kLookMs);
  }
}

bool Backups::open_target() {
  std::string error;
  if (!names_bucket(target_.path)) {
    directory_ = target_.path;
    if (!target_.encryption_key_file.empty()) {
      context_.log.write(LogLevel::kWarning,
                         "backups in a directory are not encrypted: "
                         "backup.s3_encryption_key_file is for buckets");
    }
    std::string ignored;
    const std::vector<std::filesystem::path> folders = Chain::folders_in(directory_, &ignored);
    for (auto at = folders.rbegin(); at != folders.rend() && status().last_second == 0; ++at) {
      if (const std::optional<Chain> chain = Chain::read(*at)) note_second(chain->last_second());
    }
  } else if (const std::optional<S3Access> access = S3Access::of(target_, "backup.s3_", &error)) {
    staging_ = std::make_unique<Staging>(context_, *access, [this] { return goes_on(); });
    error = staging_->claim();
    directory_ = staging_->directory();
    if (!error.empty()) staging_.reset();
  }
  if (!error.empty() && error != status().error) {
    context_.log.write(LogLevel::kWarning, "the backup has failed", {{"reason", error}});
  }
  set(error.empty() ? Role::kStandby : Role::kFailing, error);
  return error.empty();
}

void Backups::serve() {
  constexpr int64_t kAskUs = 1'000'000;
  at_current_ = at_next_ = {};
  seeks_parent_ = true;
  next_removal_us_ = 0;
  bool records = false;
  for (int64_t next_ask_us = 0; goes_on();) {
    if (monotonic_us() >= next_ask_us || (!records && !is_up(recorder_))) {
      records = is_chosen();
      next_ask_us = monotonic_us() + kAskUs;
    }
    records ? record() : stand_by();
    rest(records ? 25 : 100);
  }
  end_chains();
}

void Backups::end_chains() {
  constexpr int64_t kLastSecondUs = 2'000'000;
  next_.reset();
  // Only a second that has ended can be restored.
  const int64_t last_second = unix_time_ms() / 1000;
  const int64_t end_us = monotonic_us() + kLastSecondUs;
  while (current_ != nullptr && !current_->end() && current_->last_second() < last_second &&
         monotonic_us() < end_us) {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  current_.reset();
  if (staging_ != nullptr) staging_->drain();
  staging_.reset();
}

void Backups::stand_by() {
  next_.reset();
  current_.reset();
  seeks_parent_ = true;
  is_flushed_ = false;
  // On a full disk, the nodes take turns at failing. The alarm stays until one succeeds.
  if (status().last_second > failed_second_) at_current_ = at_next_ = {};
  // A node that could not take over must be known before it has to.
  std::string error = staging_ == nullptr ? "" : staging_->stand_by();
  if (::access(directory_.c_str(), W_OK | X_OK) != 0) {
    error = "cannot write in " + directory_.string();
  }
  set(Role::kStandby, error.empty() ? alarm() : error);
}

std::string Backups::alarm() const {
  if (at_next_.is_alarming) return at_next_.reason;
  return at_current_.is_alarming ? at_current_.reason : "";
}

void Backups::note_failure(const ChainWriter::End& end, Attempts* attempts) {
  constexpr int64_t kElectionUs = 10'000'000;
  const int64_t now_us = monotonic_us();
  if (attempts->failures++ == 0) attempts->first_failed_us = now_us;
  const int64_t failing_us = now_us - attempts->first_failed_us;
  const int64_t rest_us = end.is_of_ring
                              ? std::min<int64_t>(failing_us / 10, 2'000'000)
                              : std::min<int64_t>(1'000'000 + failing_us / 2, 60'000'000);
  attempts->next_us = now_us + rest_us;
  const bool is_usual = end.is_of_ring && failing_us < kElectionUs;
  if (attempts->failures == 1 || (!is_usual && !attempts->is_alarming)) {
    context_.log.write(is_usual ? LogLevel::kNotice : LogLevel::kWarning,
                       is_usual ? "the backup is interrupted" : "the backup has failed",
                       {{"reason", end.why}});
  }
  if (!is_usual || !attempts->is_alarming) attempts->reason = end.why;
  attempts->is_alarming |= !is_usual;
  failed_second_ = unix_time_ms() / 1000;
  seeks_parent_ = true;
  is_flushed_ |= end.is_flushed;
}

std::optional<ChainWriter::Parent> Backups::find_parent() const {
  constexpr size_t kCandidates = 4;
  // Below this, a full backup takes no longer, and stands alone.
  constexpr uint64_t kWorthBytes = uint64_t{1} << 20;
  if (context_.ring == nullptr || is_flushed_) return std::nullopt;
  const int64_t rule = ChainTip::detail_of(context_.executor.keyspace().hash_rule());
  std::string ignored;
  const std::vector<std::filesystem::path> folders = Chain::folders_in(directory_, &ignored);
  std::optional<ChainWriter::Parent> best;
  size_t seen = 0;
  for (auto folder = folders.rbegin(); folder != folders.rend() && seen < kCandidates; ++folder) {
    std::optional<Chain> chain = Chain::read(*folder, Chain::kFirstLinesBytes);
    if (!chain) continue;
    ++seen;
    std::optional<ChainTip> tip = ChainTip::read(*folder);
    if (!chain->damage.empty() || !tip || tip->mark.detail != rule) continue;
    if (best && best->tip.mark.unix_ms >= tip->mark.unix_ms) continue;
    const Chain incremental{.folder = *folder,
                            .incremental = IncrementalBackup{folder->filename(), tip->mark}};
    if (auto line = incremental.ancestors(&ignored)) best = {std::move(*line), std::move(*tip)};
  }
  const bool is_small =
      best && best->line.size() == 1 && best->line[0].base.size + best->tip.mark.size < kWorthBytes;
  return is_small ? std::nullopt : std::move(best);
}

void Backups::begin_chains() {
  constexpr size_t kAncestorsMax = 32;
  const int64_t now_us = monotonic_us();
  if (now_us < at_current_.next_us || !refusal_().empty()) return;
  if (current_ == nullptr && FeedPlan::of(context_.ring).sources.empty()) {
    return note_failure({"some keys have no node that serves them", /*is_of_ring=*/true},
                        &at_current_);
  }
  const bool may_begin_next = next_ == nullptr && now_us >= at_next_.next_us;
  if (current_ == nullptr && (std::exchange(seeks_parent_, false) || may_begin_next)) {
    if (std::optional<ChainWriter::Parent> parent = find_parent()) {
      current_ = std::make_unique<ChainWriter>(context_, directory_, users_, std::move(parent),
                                               /*is_gentle=*/false);
    }
  }
  const auto is_old = [this] {
    const int64_t age_s = (unix_time_ms() - current_->full_ms()) / 1000;
    return age_s >= context_.config.backup.interval_s.load() ||
           current_->ancestors().size() >= kAncestorsMax;
  };
  const bool is_recording = current_ != nullptr && current_->last_second() != 0;
  if (is_recording && !is_old()) {
    at_next_ = {};
  } else if (may_begin_next && (is_recording || current_ == nullptr)) {
    // Without a current chain, no second is covered until it has read all keys.
    next_ = std::make_unique<ChainWriter>(context_, directory_, users_, std::nullopt,
                                          /*is_gentle=*/current_ != nullptr);
  }
}

bool Backups::may_stage() {
  const bool is_writing = current_ != nullptr || next_ != nullptr;
  if (!is_writing && monotonic_us() < at_current_.next_us) return false;
  // Otherwise nodes that take turns at failing would pile up chains.
  if (!is_writing && !staging_->error().empty()) return false;
  std::string why = staging_->lack_of_room();
  if (why.empty()) why = staging_->prepare();
  if (why.empty()) return true;
  next_.reset();
  current_.reset();
  if (goes_on()) note_failure({why}, &at_current_);
  return false;
}

int64_t Backups::stored_second(const ChainWriter& chain) const {
  if (staging_ == nullptr) return chain.last_second();
  const ChainUpload* upload = staging_->upload_of(chain.folder());
  return upload == nullptr ? 0 : upload->last_second();
}

bool Backups::is_storing() const {
  if (current_ == nullptr || stored_second(*current_) == 0) return false;
  return staging_ == nullptr || staging_->upload_of(current_->folder())->error().empty();
}

void Backups::record() {
  if (next_ != nullptr && stored_second(*next_) != 0 && !next_->end() &&
      (current_ == nullptr || current_->last_second() >= next_->last_second() || current_->end())) {
    current_ = std::move(next_);
    at_next_ = {};
    is_flushed_ = false;
    next_removal_us_ = 0;
  }
  if (current_ != nullptr && current_->last_second() != 0) at_current_ = {};
  for (const auto& [chain, attempts] : {std::pair(&current_, &at_current_), {&next_, &at_next_}}) {
    if (*chain == nullptr) continue;
    const std::optional<ChainWriter::End> end = (*chain)->end();
    note_second(stored_second(**chain));
    if (!end) continue;
    chain->reset();
    note_failure(*end, attempts);
  }
  if (monotonic_us() >= next_removal_us_) remove_expired();
  if (staging_ == nullptr || may_stage()) begin_chains();
  std::string error = alarm();
  if (staging_ != nullptr) {
    staging_->follow(current_.get(), next_.get());
    note_second(staging_->last_second());
    if (error.empty()) error = staging_->error();
  }
  set(error.empty() || is_storing() ? Role::kRecorder : Role::kFailing, error);
}

void Backups::remove_expired() {
  constexpr int64_t kRemovalUs = 60'000'000;
  // Requests to a bucket cost money.
  constexpr int64_t kBucketRemovalUs = 60 * kRemovalUs;
  if (staging_ != nullptr) {
    if (is_storing() && staging_->remove_expired()) {
      next_removal_us_ = monotonic_us() + kBucketRemovalUs;
    }
    return;
  }
  next_removal_us_ = monotonic_us() + kRemovalUs;
  Retention retention{context_.log, context_.config.backup.keep_s.load()};
  for (const ChainWriter* chain : {current_.get(), next_.get()}) {
    if (chain == nullptr) continue;
    retention.in_use.insert(chain->folder().filename());
    for (const auto& folder : chain->ancestors()) retention.in_use.insert(folder.filename());
  }
  retention.apply(directory_);
}

}  // namespace dyno
