// SPDX-License-Identifier: Apache-2.0
#include "src/backup/staging.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "engine/base/system_clock.h"
#include "src/backup/retention.h"
#include "src/os/named_thread.h"

namespace dyno {

Staging::Staging(const TransferContext& context, const S3Access& access, Bucket::GoesOn goes_on)
    : context_(context),
      directory_(std::filesystem::path(context.config.storage.path.get()) / "backup-staging"),
      chains_(access, std::move(goes_on)) {
  std::error_code ignored;
  std::filesystem::remove_all(directory_, ignored);
  // Whoever uses it reports a failure.
  std::filesystem::create_directories(directory_, ignored);
}

Staging::~Staging() {
  is_stopping_.store(true);
  uploads_.clear();
  if (remover_.joinable()) remover_.join();
  std::error_code ignored;
  std::filesystem::remove_all(directory_, ignored);
}

std::set<std::filesystem::path> Staging::in_use() const {
  std::set<std::filesystem::path> names;
  for (const auto& upload : uploads_) {
    for (const std::filesystem::path& folder : upload->line()) names.insert(folder.filename());
  }
  return names;
}

void Staging::remove_unused() const {
  const std::set<std::filesystem::path> used = in_use();
  std::string unlisted;
  for (const std::filesystem::path& folder : Chain::folders_in(directory_, &unlisted)) {
    std::error_code ignored;
    if (!used.contains(folder.filename())) std::filesystem::remove_all(folder, ignored);
  }
}

std::string Staging::fetch_line(std::string name) {
  auto kind = BucketChains::Outline::kWithTip;
  for (std::error_code unknown; !std::filesystem::exists(directory_ / name, unknown);) {
    const std::filesystem::path folder = directory_ / name;
    std::string damage;
    std::string error = chains_.outline(folder, kind, &damage);
    const std::optional<Chain> chain = Chain::read(folder);
    // Nothing may build on a part of an outline.
    if (!error.empty() || !damage.empty())
      std::filesystem::remove(folder / Chain::kIndexFile, unknown);
    if (!error.empty() || !damage.empty() || !chain) return error;
    last_second_ = std::max(last_second_, chain->last_second());
    if (chain->incremental) name = chain->incremental->parent;
    kind = BucketChains::Outline::kFirstLines;
  }
  return "";
}

std::string Staging::prepare() {
  // The newest may have no index yet.
  constexpr size_t kCandidates = 2;
  if (is_prepared_) return "";
  std::error_code failure;
  std::filesystem::create_directories(directory_, failure);
  if (failure) return "cannot write in " + directory_.string() + ": " + failure.message();
  remove_unused();
  std::vector<std::string> names;
  std::string error = chains_.list(&names);
  for (size_t i = 1; i <= std::min(kCandidates, names.size()) && error.empty(); ++i) {
    error = fetch_line(names[names.size() - i]);
  }
  is_prepared_ = error.empty();
  return error;
}

std::string Staging::stand_by() {
  constexpr int64_t kProbeUs = 60'000'000;
  constexpr int64_t kFailedProbeUs = 2'000'000;
  is_prepared_ = false;
  follow(nullptr, nullptr);
  if (monotonic_us() >= next_probe_us_) {
    remove_unused();
    std::vector<std::string> names;
    probe_error_ = chains_.list(&names);
    next_probe_us_ = monotonic_us() + (probe_error_.empty() ? kProbeUs : kFailedProbeUs);
  }
  return probe_error_.empty() ? error() : probe_error_;
}

const ChainUpload* Staging::upload_of(const std::filesystem::path& folder) const {
  const auto found = std::ranges::find(uploads_, folder, &ChainUpload::folder);
  return found == uploads_.end() ? nullptr : found->get();
}

void Staging::follow(const ChainWriter* current, const ChainWriter* next) {
  std::set<std::filesystem::path> written;
  for (const ChainWriter* writer : {current, next}) {
    if (writer == nullptr) continue;
    written.insert(writer->folder());
    if (upload_of(writer->folder()) != nullptr) continue;
    std::vector<std::filesystem::path> line = writer->ancestors();
    line.push_back(writer->folder());
    uploads_.push_back(std::make_unique<ChainUpload>(context_.config.backup, context_.log,
                                                     chains_.bucket().access(), std::move(line)));
  }
  std::erase_if(uploads_, [this](const auto& upload) {
    const bool is_done = upload->is_done();
    last_second_ = std::max(last_second_, upload->last_second());
    return is_done;
  });
  for (const auto& upload : uploads_) {
    if (!written.contains(upload->folder())) upload->finish();
    const auto is_awaited = [&](const std::filesystem::path& folder) {
      return folder != upload->folder() && upload_of(folder) != nullptr;
    };
    if (std::ranges::none_of(upload->line(), is_awaited)) upload->start();
  }
  // Until then, the next chain may build on any of them.
  if (current != nullptr && current->last_second() != 0 &&
      std::exchange(current_, current->folder()) != current->folder()) {
    remove_unused();
  }
}

void Staging::drain() {
  constexpr int64_t kDrainUs = 10'000'000;
  const int64_t end_us = monotonic_us() + kDrainUs;
  follow(nullptr, nullptr);
  while (!uploads_.empty() && error().empty() && monotonic_us() < end_us) {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
    follow(nullptr, nullptr);
  }
  if (uploads_.empty()) return;
  context_.log.write(LogLevel::kWarning, "the end of the backup was not uploaded",
                     {{"restorable", last_second_ == 0 ? "nothing" : utc_text(last_second_)}});
}

bool Staging::remove_expired() {
  if (is_removing_.exchange(true)) return false;
  if (remover_.joinable()) remover_.join();
  const Retention retention{context_.log, context_.config.backup.keep_s.load(), in_use()};
  remover_ = try_thread("backup-removal", [this, retention, access = chains_.bucket().access()] {
    BucketChains chains(access, [this] { return !is_stopping_.load(); });
    retention.apply(chains, directory_ / "outlines");
    is_removing_.store(false);
  });
  if (!remover_.joinable()) is_removing_.store(false);
  return remover_.joinable();
}

std::string Staging::error() const {
  for (const auto& upload : uploads_) {
    if (std::string why = upload->error(); !why.empty()) return why;
  }
  return "";
}

std::string Staging::lack_of_room() const {
  constexpr uintmax_t kSparedBytesMax = uintmax_t{1} << 30;
  std::error_code unknown;
  const std::filesystem::space_info disk = std::filesystem::space(directory_, unknown);
  if (unknown || disk.available >= std::min(disk.capacity / 10, kSparedBytesMax)) return "";
  return "the disk of " + directory_.string() + " is too full for what awaits its upload";
}

}  // namespace dyno
