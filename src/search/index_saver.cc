// SPDX-License-Identifier: Apache-2.0
#include "src/search/index_saver.h"

#include <chrono>
#include <set>
#include <utility>

#include "engine/disk/store/folder.h"
#include "src/os/named_thread.h"
#include "src/search/index_files.h"

namespace dyno {
namespace {

constexpr int64_t kIndexFlushUs = 100'000;

IndexFiles& files_of_index(const search::LiveIndex& index) {
  return static_cast<IndexFiles&>(*index.store());
}

}  // namespace

std::shared_ptr<search::IndexStore> IndexSaver::make_store(
    const search::SharedDefinition& definition) const {
  if (folder_.empty()) return nullptr;
  return std::make_shared<IndexFiles>(folder_, definition, log_, !has_started_.load());
}

void IndexSaver::wake() {
  has_started_.store(true);
  const std::lock_guard lock(mutex_);
  if (folder_.empty() || is_stopped_.load()) return;
  if (std::error_code unknown;
      !thread_.joinable() && (!indexes_.empty() || exists(folder_, unknown))) {
    thread_ = try_thread("search-files", [this] { run(); });
  }
  is_woken_ = true;
  woken_.notify_one();
}

void IndexSaver::stop() {
  std::unique_lock lock(mutex_);
  is_stopped_.store(true);
  woken_.notify_one();
  lock.unlock();
  if (thread_.joinable()) thread_.join();
}

void IndexSaver::flush_all() const {
  for (const search::SharedIndex& index : indexes_.all()) files_of_index(*index).flush();
}

void IndexSaver::delete_strays() const {
  std::set<std::string> stems;
  for (const search::SharedIndex& index : indexes_.all()) {
    stems.insert(files_of_index(*index).stem());
  }
  for (const std::filesystem::path& path : files_in(folder_).files) {
    const std::string name = path.filename();
    if (stems.contains(name.substr(0, name.find('.'))) && !name.ends_with(".new")) continue;
    if (std::error_code stays; remove(path, stays)) {
      log_.write(LogLevel::kNotice, "a file that no index uses is deleted",
                 {{"path", path.string()}});
    }
  }
}

void IndexSaver::tend(const search::LiveIndex& index) const {
  const std::optional<search::KeyReader::Setting> setting = setting_();
  if (!setting) return;
  IndexFiles& files = files_of_index(index);
  files.save_graphs(index, /*is_last=*/false);
  size_t documents = 0;
  index.read([&](const search::Index& contents) { documents = contents.size(); });
  if (!index.is_built() || !files.needs_compaction(documents)) return;
  search::Effort unused(0);
  search::KeyReader reader(*setting, unused);
  int64_t flushed_us = monotonic_us();
  files.compact(reader, documents, [&] {
    if (monotonic_us() - flushed_us > kIndexFlushUs) {
      flush_all();
      flushed_us = monotonic_us();
    }
    return !is_stopped_.load();
  });
}

void IndexSaver::run() {
  constexpr int64_t kTendUs = 1'000'000;
  int64_t tended_us = monotonic_us();
  std::unique_lock lock(mutex_);
  while (!is_stopped_.load()) {
    const bool has_changed = std::exchange(is_woken_, false);
    lock.unlock();
    if (has_changed) delete_strays();
    flush_all();
    if (monotonic_us() - tended_us > kTendUs) {
      for (const search::SharedIndex& index : indexes_.all()) tend(*index);
      tended_us = monotonic_us();
    }
    lock.lock();
    const auto is_called = [this] { return is_woken_ || is_stopped_.load(); };
    if (indexes_.empty()) {
      woken_.wait(lock, is_called);
    } else {
      woken_.wait_for(lock, std::chrono::microseconds(kIndexFlushUs), is_called);
    }
  }
  lock.unlock();
  delete_strays();
  flush_all();
  for (const search::SharedIndex& index : indexes_.all()) {
    files_of_index(*index).save_graphs(*index, /*is_last=*/true);
  }
}

}  // namespace dyno
