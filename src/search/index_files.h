// SPDX-License-Identifier: Apache-2.0
//
// The files of one index, in the folder `indexes` of storage.path. They are named by the digest of
// its definition, and are files of records (record_file.h, saved_form.h):
//
//   DIGEST.documents      Each document that the index reads is appended. When most are outdated,
//                         the file is written anew with the others.
//   DIGEST.FIELD.graph    The links of a vector field, replaced as a whole now and then.
//
// Since they are a cache, nothing waits for the disk, and a failure is only logged.
#pragma once

#include <atomic>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "engine/search/index/live_index.h"
#include "src/search/record_file.h"
#include "src/stats/log.h"

namespace dyno {

class IndexFiles final : public search::IndexStore {
 public:
  // Without `is_inherited`, files that exist are overwritten. It does not use the disk yet.
  IndexFiles(std::filesystem::path folder, search::SharedDefinition definition, const Log& log,
             bool is_inherited);

  // With which the names of its files begin, up to the first dot.
  [[nodiscard]] const std::string& stem() const { return stem_; }

  // IndexStore.
  [[nodiscard]] bool is_inherited() const override { return is_inherited_; }
  [[nodiscard]] std::vector<search::SavedDocument> take_documents() override;
  [[nodiscard]] std::vector<vectors::SavedNode> read_graph(search::FieldId field) override;
  void note_restored(size_t documents, size_t vectors) override;
  void add(Digest version, const search::Document& document) override;

  // One thread calls the rest.

  // Appends the documents that were added.
  void flush();
  // `documents` are those of the index.
  [[nodiscard]] bool needs_compaction(size_t documents) const;
  // `goes_on` is called often, and may flush.
  void compact(search::KeyReader& reader, size_t documents, const std::function<bool()>& goes_on);
  // Those that have changed much or long ago; with `is_last`, all that have changed.
  void save_graphs(const search::LiveIndex& index, bool is_last);

 private:
  struct Extent {
    uint64_t bytes = 0;
    uint64_t documents = 0;
  };
  struct GraphState {
    uint64_t changes = 0;  // GraphIndex::changes() when it was saved.
    int64_t saved_us = monotonic_us();
  };

  [[nodiscard]] std::filesystem::path documents_path() const;
  [[nodiscard]] std::filesystem::path graph_path(search::FieldId field) const;
  [[nodiscard]] std::filesystem::path unfinished_path() const;
  // An empty file but for its header.
  [[nodiscard]] std::unique_ptr<FileSink> create(const std::filesystem::path& path) const;
  [[nodiscard]] bool save_graph(const search::LiveIndex& index, search::FieldId field);
  void log_dropped(const std::filesystem::path& path, const std::string& problem) const;
  // True if the error is empty.
  bool note_outcome(const std::string& error);

  const std::filesystem::path folder_;
  const search::SharedDefinition definition_;
  const Log& log_;
  const bool is_inherited_;
  const std::string stem_;

  std::mutex reading_mutex_;
  std::unique_ptr<RecordFileReader> inherited_;
  // From then on, the members after the next three are the writing thread's.
  std::atomic<bool> is_read_;

  std::mutex added_mutex_;
  std::string added_;
  uint64_t added_documents_ = 0;

  Extent written_;
  uint64_t compacted_bytes_ = 0;
  int64_t compacted_us_ = monotonic_us();
  uint64_t outsiders_ = 0;  // Current documents that are unfit, or that the filter keeps out.
  std::map<search::FieldId, GraphState> graphs_;
  int64_t failed_us_ = 0;  // 0: the last write has succeeded.
};

}  // namespace dyno
