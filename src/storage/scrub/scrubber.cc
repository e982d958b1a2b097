// SPDX-License-Identifier: Apache-2.0
#include "src/storage/scrub/scrubber.h"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <utility>
#include <vector>

#include "engine/base/system_clock.h"
#include "engine/disk/store/rocks_data_file.h"
#include "engine/disk/store/store_failure.h"
#include "engine/keyspace/cold_keys.h"
#include "src/os/named_thread.h"
#include "src/storage/cold/value_store.h"
#include "src/storage/log/slot_records.h"
#include "src/storage/scrub/given_up_keys.h"

namespace dyno {
namespace {

constexpr int64_t kSecondUs = 1'000'000;
constexpr int64_t kScrubLookUs = kSecondUs / 2;
// Reading files, and refusing writes, take a tenth of the time at most.
constexpr int64_t kRestPerWork = 9;
constexpr int64_t kBackoffMinUs = 5 * kSecondUs;
constexpr int64_t kBackoffMaxUs = 3600 * kSecondUs;
constexpr char kIsTooSoon[] = "the last attempt was not long ago";
// The ring is asked for a sixteenth of the values on disk at most, within these bounds: while the
// disk fails, all that it sends stays in memory.
constexpr size_t kReplacedShare = 16;
constexpr size_t kReplacedMin = 16;
constexpr size_t kReplacedMax = 16'384;

}  // namespace

Scrubber::Scrubber(Replica& replica, RocksStore& store, WriteLog& writes, Config::Storage& config,
                   std::string salvage_path, const Log& log)
    : replica_(replica),
      store_(store),
      writes_(writes),
      config_(config),
      salvage_path_(std::move(salvage_path)),
      log_(log) {
  if (!store.repairs().data_file.empty()) figures_.rewrites = 1;
}

void Scrubber::start(std::function<bool()> is_all_read) {
  thread_ = start_thread("scrubber", [this, is_read = std::move(is_all_read)] { run(is_read); });
}

void Scrubber::stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_all();
  if (thread_.joinable()) thread_.join();
}

void Scrubber::note_failure(const std::string& why) {
  if (!is_damage(why)) return;
  const std::lock_guard lock(mutex_);
  suspicion_ = why;
  // A disk that fails as a whole is not to be read more than it must.
  if (why.starts_with(kCorruption) && !stopping_) store_.set_suspect(true);
}

Scrubber::Figures Scrubber::figures() const {
  const std::lock_guard lock(mutex_);
  return figures_;
}

void Scrubber::tell(std::string* figure, const std::string& text, std::string_view message) {
  std::unique_lock lock(mutex_);
  if (std::exchange(*figure, text) == text || text.empty()) return;
  lock.unlock();
  log_.write(LogLevel::kWarning, message, {{"error", text}});
}

bool Scrubber::is_stopping() const {
  const std::lock_guard lock(mutex_);
  return stopping_;
}

std::string Scrubber::obstacle_to_stop() const {
  const Figures now = figures();
  return is_alone() && !now.damage.empty() && now.obstacle != kIsTooSoon ? now.obstacle : "";
}

bool Scrubber::rest(int64_t duration_us) {
  std::unique_lock lock(mutex_);
  return !wake_.wait_for(lock, std::chrono::microseconds(duration_us), [&] { return stopping_; });
}

// --- Finding ------------------------------------------------------------------------------------

void Scrubber::run(const std::function<bool()>& is_all_read) {
  int64_t scrubbed_us = monotonic_us();  // The start has read all files.
  // Nothing could be done about a suspicion yet.
  while (!is_all_read() && rest(kScrubLookUs)) store_.set_suspect(false);
  if (is_all_read()) (void)store_.folder().tidy_up();
  while (rest(kScrubLookUs)) {
    follow_suspicion();
    const int64_t interval_us = config_.scrub_interval_s * kSecondUs;
    if (interval_us == 0 || monotonic_us() - scrubbed_us < interval_us) continue;
    scrubbed_us = monotonic_us();
    scrub();
  }
  if (is_alone() && is_all_read() && figures().damage.empty()) follow_suspicion();
  store_.set_suspect(false);
  if (figures().damage.empty()) return;
  log_.write(LogLevel::kWarning,
             "the node ends with a damaged file: it cannot read all its data back");
}

void Scrubber::scrub() {
  examine({});
  for (const DataFile& file : store_.data_files()) {
    if (is_stopping()) return;
    examine(file);
    if (!is_stopping()) follow_suspicion();
  }
  const std::lock_guard lock(mutex_);
  ++figures_.scrubs;
}

void Scrubber::follow_suspicion() {
  std::unique_lock lock(mutex_);
  const std::string why = suspicion_;
  lock.unlock();
  if (!why.empty()) {
    const std::vector<DataFile> files = store_.data_files();
    const auto named = std::ranges::find_if(files, [&](const DataFile& file) {
      return why.find(std::filesystem::path(file.path).filename()) != why.npos;
    });
    examine(named == files.end() ? DataFile() : *named);
  }
  lock.lock();
  if (suspicion_ != why) return;
  suspicion_.clear();
  store_.set_suspect(false);
}

std::string Scrubber::check(const DataFile& file) const {
  // A volume that has gone may come back.
  if (std::string why = store_.look(); !why.empty()) return why;
  if (std::string why = store_.refusal(); !why.empty()) return why;
  if (file.path.empty()) return store_.verify_logs();
  std::string why = file.verify();
  if (why.empty() || store_.has_file(file)) return why;
  return store_.refusal();
}

void Scrubber::examine(const DataFile& file) {
  const int64_t doubted_until_us = monotonic_us() + UnreadableKeys::kPatienceMs * 1000;
  readable_.reset();
  for (bool is_first = true;; is_first = false) {
    const bool is_last = !is_first && is_stopping();
    const int64_t began_us = monotonic_us();
    const std::string why = check(file);
    (void)rest(kRestPerWork * (monotonic_us() - began_us));
    if (why.empty()) break;
    // What one read has garbled is no damage yet.
    const bool is_sure =
        !is_first && (!is_bad_sector(why) || began_us >= doubted_until_us || is_last);
    const std::string obstacle = !is_damage(why) ? why : is_sure ? mend(why) : "";
    if (is_sure && obstacle.empty()) break;
    tell(&figures_.obstacle, obstacle, "a file on disk cannot be checked or mended yet");
    if (is_last) return;
    (void)rest(kScrubLookUs);
  }
  const std::lock_guard lock(mutex_);
  figures_.damage.clear();
  figures_.obstacle.clear();
}

// --- Mending ------------------------------------------------------------------------------------

std::string Scrubber::new_keep_path(const std::string& salvage_path) {
  return salvage_path + "/" + kKeptPrefix + std::to_string(unix_time_ms());
}

std::string Scrubber::mend(const std::string& damage) {
  store_.set_suspect(true);
  // Nobody can have agreed to this loss yet.
  if (figures().damage.empty()) config_.salvage = false;
  tell(&figures_.damage, damage, "a file on disk is damaged");
  if (is_stopping() && !is_alone()) return "the node shuts down";
  // Waiting spares the clients nothing if their writes are refused anyway.
  const int64_t wait_us = is_stopping() ? 0 : writes_.has_failed() ? kBackoffMinUs : backoff_us_;
  if (monotonic_us() < rewritten_us_ + wait_us) {
    return kIsTooSoon + (failure_.empty() ? "" : ": " + failure_);
  }
  if (std::string why = salvages() ? "" : find_unreadable(); !why.empty()) {
    return is_alone() ? why + "; storage.salvage gives up such values" : why;
  }
  const std::string why = store_.try_rewrite();
  return why.empty() ? rewrite(damage) : why;
}

std::string Scrubber::find_unreadable() {
  ColdKeys* cold = replica_.keyspace().cold_keys();
  if (cold == nullptr || !replica_.keyspace().has_chilled()) return {};
  const size_t count_max = std::clamp(static_cast<size_t>(Keyspace::cold_count()) / kReplacedShare,
                                      kReplacedMin, kReplacedMax);
  std::vector<ColdName> names;
  bool may_pass = false;
  for (SlotIndex slot = 0; slot < kSlotCount; ++slot) {
    if (readable_[slot]) continue;
    if (!is_alone() && is_stopping()) return "the node shuts down";
    readable_[slot] = !cold->lost().has_any(slot);
    SlotRecords(replica_, slot).try_cold(store_, [&](const RecordKey& key, const std::string& why) {
      readable_.reset(slot);
      may_pass |= !is_damage(why);
      names.push_back({slot, key.db, std::string(key.name)});
    });
    if (names.size() > count_max) return "many values cannot be read";
  }
  for (const auto& [slot, db, name] : names) {
    cold->unreadable().note_failure(slot, db, name, may_pass, monotonic_us() / 1000);
  }
  if (names.empty()) return cold->lost().empty() ? "" : "keys are being restored";
  if (log_.config().hide_user_data) return "a value cannot be read";
  return "the value of " + GivenUpKeys::describe(names.front().db, names.front().text) +
         " cannot be read";
}

std::string Scrubber::rewrite(const std::string& damage) {
  const int64_t began_us = monotonic_us();
  GivenUpKeys given_up(log_);
  const auto give_up = [&](const RecordKey& key, const std::string& why) -> std::string {
    if (!salvages() || !is_damage(why == kIsShut ? store_.refusal() : why)) return why;
    given_up.add(key);
    return given_up.count() > 1 ? "" : store_.folder().link_into(new_keep_path(salvage_path_));
  };
  failure_ =
      writes_.rewrite({"all data is being written anew, for " + damage, give_up, is_alone()});
  readable_.reset();
  const bool is_repeated = began_us - rewritten_us_ < 2 * backoff_us_ + kBackoffMaxUs;
  rewritten_us_ = monotonic_us();
  backoff_us_ =
      std::max(kRestPerWork * (rewritten_us_ - began_us),
               std::clamp(is_repeated ? 2 * backoff_us_ : 0, kBackoffMinUs, kBackoffMaxUs));
  if (!failure_.empty()) return failure_;
  log_.write(LogLevel::kWarning,
             "the damage on disk is mended: earlier snapshots may still have it",
             {{"ms", std::to_string((rewritten_us_ - began_us) / 1000)},
              {"values_given_up", std::to_string(given_up.count())}});
  const std::lock_guard lock(mutex_);
  ++figures_.rewrites;
  return {};
}

}  // namespace dyno
