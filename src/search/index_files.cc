// SPDX-License-Identifier: Apache-2.0
#include "src/search/index_files.h"

#include <unordered_map>
#include <utility>

#include "engine/disk/store/folder.h"
#include "protocol/peer_codec.h"
#include "src/search/saved_form.h"

namespace dyno {
namespace {

constexpr int64_t kIndexSaveRetryUs = 60'000'000;

void write_checked_record(std::string_view bytes, FileSink& file) {
  std::string record;
  append_checked_record(bytes, &record);
  file.append(record);
}

SavedKey saved_key_of(std::string_view document) {
  BodyReader reader(document);
  SavedKey head;
  head.visit(reader);
  return head;
}

// True also if the key's slot is busy.
bool may_be_current(const SavedKey& saved, search::KeyReader& reader) {
  bool is_current = true;
  reader.with_slot(reader.setting().executor.keyspace().hash(saved.key).slot(),
                   [&] { is_current = reader.version_of(saved.key) == saved.version; });
  return is_current;
}

}  // namespace

IndexFiles::IndexFiles(std::filesystem::path folder, search::SharedDefinition definition,
                       const Log& log, bool is_inherited)
    : folder_(std::move(folder)),
      definition_(std::move(definition)),
      log_(log),
      is_inherited_(is_inherited),
      stem_(std::to_string(definition_->digest)),
      is_read_(!is_inherited) {}

std::filesystem::path IndexFiles::documents_path() const {
  return folder_ / (stem_ + ".documents");
}

std::filesystem::path IndexFiles::graph_path(search::FieldId field) const {
  return folder_ / (stem_ + "." + std::to_string(field) + ".graph");
}

std::filesystem::path IndexFiles::unfinished_path() const {
  return folder_ / (stem_ + ".new");
}

void IndexFiles::log_dropped(const std::filesystem::path& path, const std::string& problem) const {
  if (problem.empty()) return;
  log_.write(LogLevel::kWarning, "saved contents of an index are dropped, and built from the keys",
             {{"index", definition_->name}, {"path", path.string()}, {"reason", problem}});
}

bool IndexFiles::note_outcome(const std::string& error) {
  if (!error.empty() && failed_us_ == 0) {
    log_.write(LogLevel::kWarning, "an index cannot be saved, so the next start will take longer",
               {{"index", definition_->name}, {"reason", error}});
  }
  failed_us_ = error.empty() ? 0 : monotonic_us();
  return error.empty();
}

// --- Reading ------------------------------------------------------------------------------------

std::vector<search::SavedDocument> IndexFiles::take_documents() {
  constexpr size_t kAtOnce = 32;
  const std::lock_guard lock(reading_mutex_);
  std::vector<search::SavedDocument> batch;
  if (is_read_.load()) return batch;
  if (inherited_ == nullptr) {
    inherited_ =
        std::make_unique<RecordFileReader>(documents_path(), saved_index_header(*definition_));
  }
  while (const std::optional<std::string_view> bytes = inherited_->next()) {
    std::optional<search::SavedDocument> saved = decode_saved_document(*bytes, *definition_);
    if (!saved) {
      inherited_->reject();
      break;
    }
    ++written_.documents;
    batch.push_back(std::move(*saved));
    if (batch.size() == kAtOnce) return batch;
  }
  log_dropped(documents_path(), inherited_->problem());
  compacted_bytes_ = written_.bytes = inherited_->good_bytes();
  inherited_.reset();
  is_read_.store(true);
  return batch;
}

std::vector<vectors::SavedNode> IndexFiles::read_graph(search::FieldId field) {
  const std::filesystem::path path = graph_path(field);
  RecordFileReader file(path, saved_index_header(*definition_));
  std::vector<vectors::SavedNode> nodes;
  SavedNodes some;
  while (const std::optional<std::string_view> bytes = file.next()) {
    if (!read_body(*bytes, &some)) break;
    if (some.all.empty()) return nodes;
    std::ranges::move(some.all, std::back_inserter(nodes));
  }
  if (file.problem().empty() && file.good_bytes() != 0) file.reject();
  log_dropped(path, file.problem());
  std::error_code stays;
  remove(path, stays);
  return {};
}

void IndexFiles::note_restored(size_t documents, size_t vectors) {
  log_.write(LogLevel::kNotice, "an index is restored",
             {{"index", definition_->name},
              {"saved_documents", std::to_string(documents)},
              {"saved_vectors", std::to_string(vectors)}});
}

// --- Documents ----------------------------------------------------------------------------------

void IndexFiles::add(Digest version, const search::Document& document) {
  constexpr size_t kAddedBytesMax = size_t{64} << 20;
  const std::string bytes = encode_saved_document(version, document);
  const std::lock_guard lock(added_mutex_);
  if (added_.size() + bytes.size() > kAddedBytesMax) return;
  append_checked_record(bytes, &added_);
  ++added_documents_;
}

std::unique_ptr<FileSink> IndexFiles::create(const std::filesystem::path& path) const {
  (void)make_folder(folder_);  // The file reports a failure.
  auto file = std::make_unique<FileSink>(path, FileSink::Open::kEmptied);
  write_checked_record(saved_index_header(*definition_), *file);
  return file;
}

void IndexFiles::flush() {
  if (!is_read_.load()) return;
  std::unique_lock lock(added_mutex_);
  const std::string records = std::exchange(added_, {});
  const uint64_t documents = std::exchange(added_documents_, 0);
  lock.unlock();
  if (records.empty()) return;
  // What follows the good records would hide the new ones.
  std::error_code error;
  const uint64_t size = file_size(documents_path(), error);
  if (!error && size > written_.bytes) resize_file(documents_path(), written_.bytes, error);
  if (error || size < written_.bytes) written_ = {};
  const std::unique_ptr<FileSink> file =
      written_.bytes == 0
          ? create(documents_path())
          : std::make_unique<FileSink>(documents_path(), FileSink::Open::kAppending);
  file->append(records);
  if (file->flush()) written_ = {file->size(), written_.documents + documents};
  note_outcome(file->error());
}

bool IndexFiles::needs_compaction(size_t documents) const {
  constexpr uint64_t kFewDocuments = 1000;
  constexpr uint64_t kFewBytes = uint64_t{64} << 20;
  if (!is_read_.load()) return false;
  if (failed_us_ != 0 && monotonic_us() - failed_us_ < kIndexSaveRetryUs) return false;
  const uint64_t current = documents + outsiders_;
  // What has been deleted must not stay for ever.
  constexpr int64_t kDayUs = 86'400'000'000;
  if (written_.documents > documents && monotonic_us() - compacted_us_ > kDayUs) return true;
  // A few large documents may be written again and again.
  return written_.documents > 2 * current + kFewDocuments ||
         (written_.documents > current && written_.bytes > 2 * compacted_bytes_ + kFewBytes);
}

void IndexFiles::compact(search::KeyReader& reader, size_t documents,
                         const std::function<bool()>& goes_on) {
  const std::string header = saved_index_header(*definition_);
  // Both readers end where the file ends now.
  RecordFileReader survey(documents_path(), header);
  RecordFileReader source(documents_path(), header);
  const Extent before = written_;
  std::unordered_map<size_t, uint64_t> last_ends;  // By the hash of the key.
  const std::hash<std::string_view> hash_of_key;
  while (const std::optional<std::string_view> bytes = survey.next()) {
    last_ends[hash_of_key(saved_key_of(*bytes).key)] = survey.good_bytes();
    if (!goes_on()) return;
  }
  const std::unique_ptr<FileSink> file = create(unfinished_path());
  uint64_t kept = 0;
  while (const std::optional<std::string_view> bytes = source.next()) {
    const SavedKey saved = saved_key_of(*bytes);
    if (last_ends[hash_of_key(saved.key)] == source.good_bytes() && may_be_current(saved, reader)) {
      write_checked_record(*bytes, *file);
      ++kept;
    }
    if (!goes_on()) return;
  }
  log_dropped(documents_path(), source.problem());
  const uint64_t kept_bytes = file->size();
  // What was appended meanwhile.
  constexpr uint64_t kCopiedAtOnce = 1 << 20;
  FileSink former(documents_path(), FileSink::Open::kAppending);
  std::string later;
  for (uint64_t at = before.bytes; at < written_.bytes; at += later.size()) {
    if (!former.read_at(at, std::min(kCopiedAtOnce, written_.bytes - at), &later)) break;
    file->append(later);
  }
  (void)file->replace(documents_path());
  std::error_code absent;
  remove(unfinished_path(), absent);
  if (!note_outcome(file->error())) return;
  written_ = {file->size(),
              kept + written_.documents - std::min(written_.documents, before.documents)};
  compacted_bytes_ = kept_bytes;
  compacted_us_ = monotonic_us();
  outsiders_ = kept - std::min<uint64_t>(kept, documents);
}

// --- Graphs -------------------------------------------------------------------------------------

// In short turns, since searches wait behind a writer that waits for the index's lock.
bool IndexFiles::save_graph(const search::LiveIndex& index, search::FieldId field) {
  constexpr size_t kAtOnce = 1024;
  const std::unique_ptr<FileSink> file = create(unfinished_path());
  SavedNodes some;
  for (uint64_t first_hash = 0; file->error().empty();) {
    index.read([&](const search::Index& contents) {
      some.all = contents.vectors(field).graph().save(first_hash, kAtOnce);
    });
    if (some.all.empty()) break;
    write_checked_record(body_of(some), *file);
    first_hash = some.all.back().hash + 1;
    if (first_hash == 0) break;
  }
  write_checked_record(body_bytes(SavedNodes()), *file);
  (void)file->replace(graph_path(field));
  std::error_code absent;
  remove(unfinished_path(), absent);
  return note_outcome(file->error());
}

void IndexFiles::save_graphs(const search::LiveIndex& index, bool is_last) {
  constexpr int64_t kOldUs = 600'000'000;
  constexpr uint64_t kShareOfChanges = 16;
  constexpr uint64_t kFewChanges = 256;
  if (!is_last && failed_us_ != 0 && monotonic_us() - failed_us_ < kIndexSaveRetryUs) return;
  for (search::FieldId field = 0; field < definition_->fields.size(); ++field) {
    if (!definition_->fields[field].has_graph) continue;
    uint64_t changes = 0;
    uint64_t size = 0;
    bool is_adopting = false;
    index.read([&](const search::Index& contents) {
      is_adopting = contents.vectors(field).graph().is_adopting();
      changes = contents.vectors(field).graph().changes();
      size = contents.vectors(field).graph().linked_count();
    });
    GraphState& saved = graphs_[field];
    if (changes == saved.changes || is_adopting) continue;
    // The count begins again when the index is emptied, and the difference is then huge.
    const bool is_due = is_last || monotonic_us() - saved.saved_us > kOldUs ||
                        changes - saved.changes > std::max(kFewChanges, size / kShareOfChanges);
    if (is_due && save_graph(index, field)) saved = {changes};
  }
}

}  // namespace dyno
