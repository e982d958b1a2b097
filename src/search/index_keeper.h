// SPDX-License-Identifier: Apache-2.0
//
// Keeps the definitions and aliases of indexes: in effect, in a record of the disk, and on a ring
// in the catalog. Their contents are never sent: each node builds and saves its own.
//
//   the record := list of (kind:u8 name:bytes value:bytes)     as the catalog's entries
//
// Each synonym and each word of a dictionary is an entry of its own, so that those which are added
// at different nodes all stay.
//
// Thread-safe.
#pragma once

#include <atomic>
#include <functional>
#include <mutex>
#include <optional>
#include <string>

#include "engine/search/index/indexes.h"
#include "src/os/late_pointer.h"
#include "src/peers/members/catalog_keeper.h"
#include "src/peers/members/ring_tasks.h"
#include "src/routing/scatter/ring_searches.h"
#include "src/search/index_saver.h"
#include "src/search/index_worker.h"
#include "src/storage/disk_tier.h"

namespace dyno {

class RingNode;

class IndexKeeper final : public SearchHost {
 public:
  struct Parts {
    const Config& config;
    const Log& log;
    Executor& executor;
    const DiskTier& disks;
    const LatePointer<RingNode>& ring;
  };
  explicit IndexKeeper(const Parts& parts);

  // Once the disk is open. Returns why the record cannot be read.
  [[nodiscard]] std::optional<std::string> start();
  void stop();
  // Since the start, some index has yet to become searchable.
  [[nodiscard]] bool is_restoring() const { return is_restoring_.load(); }

  [[nodiscard]] const search::Indexes& indexes() const { return indexes_; }
  [[nodiscard]] search::Cursors& cursors();
  [[nodiscard]] search::KeyReader::Setting setting(int64_t now_ms) const;
  // For the console. Nothing unless an index is being built.
  [[nodiscard]] std::optional<RingTask> task() const;

  // After an error nothing has changed. A ring hears of the change afterwards.
  using Edit = std::function<std::string(search::Declarations&)>;
  [[nodiscard]] std::string change(const Edit& edit);
  // After a command has succeeded: a flush of database 0 drops all indexes.
  void note_done(const Session& session, const CommandSpec& spec) {
    if (has_indexes() && spec.name.starts_with("FLUSH")) [[unlikely]]
      note_flush(session, spec);
  }

  [[nodiscard]] static bool keeps(CatalogKind kind);
  // On the catalog's thread: see CatalogContents.
  void begin(Catalog& catalog);
  void apply(const Catalog& catalog);

  // SearchHost.
  [[nodiscard]] bool has_indexes() const override {
    return !indexes_.empty() || indexes_.has_dictionaries();
  }
  [[nodiscard]] std::shared_ptr<const search::Request> request_of(const Client& client,
                                                                  const CommandSpec& spec,
                                                                  Args args) const override;
  [[nodiscard]] bool may_use(const Client& client, const CommandSpec& spec, Args args,
                             std::string_view index) const override;
  void drop_all(std::function<void()> then) override;

 private:
  [[nodiscard]] CatalogKeeper* catalog() const;
  [[nodiscard]] std::optional<search::KeyReader::Setting> background_setting() const;
  // Tells the ring whether searches would have to wait here.
  void publish_progress();
  void note_flush(const Session& session, const CommandSpec& spec);
  void clear();
  // mutex_ is held for these.
  [[nodiscard]] std::string store(const search::Declarations& declarations) const;
  void adopt(search::Declarations declarations);
  void adopt_anyway(search::Declarations declarations);
  void share(std::function<void(Catalog&)> edit);

  const Parts parts_;
  search::Indexes indexes_;
  search::Cursors cursors_;
  std::mutex mutex_;
  size_t unshared_ = 0;  // Changes that are in effect here, and not yet in the catalog.
  std::atomic<bool> is_restoring_{false};
  int64_t had_memory_us_ = monotonic_us();  // The worker's.
  IndexSaver saver_;
  IndexWorker worker_;
};

}  // namespace dyno
