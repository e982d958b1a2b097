// SPDX-License-Identifier: Apache-2.0
//
// How a store (rocks_store.h) that is new, or of an older disk format, gets the present one.
#include <algorithm>
#include <array>
#include <filesystem>
#include <system_error>

#include "engine/disk/store/folder.h"
#include "engine/disk/store/rocks_old_journal.h"
#include "engine/disk/store/rocks_status.h"
#include "engine/disk/store/rocks_store_files.h"
#include "engine/disk/store/store_damage.h"
#include "protocol/contains.h"

namespace dyno {
namespace {

// An empty column family. RocksDB refuses to open a store without naming it, so older releases do.
constexpr std::string_view kFormatFamily = "format 6 (of Dyno 0.4 or later)";

using Families = std::vector<std::unique_ptr<rocksdb::ColumnFamilyHandle>>;

// Null if there is none.
rocksdb::ColumnFamilyHandle* family_named(const Families& families, std::string_view name) {
  const auto has_name = [name](const auto& family) { return family->GetName() == name; };
  const auto found = std::ranges::find_if(families, has_name);
  return found == families.end() ? nullptr : found->get();
}

// More than a first start leaves if it is cut short.
bool has_data(const std::string& path) {
  constexpr uintmax_t kEmptyLogBytesMax = 64;
  return std::ranges::any_of(files_in(path).files, [](const std::filesystem::path& file) {
    std::error_code error;
    return file.extension() == ".sst" ||
           (file.extension() == kSegmentExtension && file_size(file, error) > kEmptyLogBytesMax);
  });
}

std::string drop_old_journal(rocksdb::DB& db, Families* families) {
  for (const std::string_view name : kPageFamilies) {
    rocksdb::ColumnFamilyHandle* const family = family_named(*families, name);
    if (family == nullptr) continue;
    if (std::string why = text(db.DropColumnFamily(family)); !why.empty()) return why;
    std::erase_if(*families, [family](const auto& each) { return each.get() == family; });
    // The file that the journal was writing. It only takes space.
    std::error_code error;
    std::filesystem::remove(db.GetName() + "/settling", error);
  }
  return {};
}

}  // namespace

std::string add_families(const rocksdb::Options& options, const std::string& path,
                         std::vector<rocksdb::ColumnFamilyDescriptor>* families) {
  std::vector<std::string> names;
  if (!StoreFolder(path).has_store()) return {};
  const rocksdb::Status status = rocksdb::DB::ListColumnFamilies(options, path, &names);
  for (const std::string& name : names) {
    if (name == rocksdb::kDefaultColumnFamilyName) continue;
    if (name != kFormatFamily && !contains(kPageFamilies, name)) {
      return "it is of a later release: it has " + name + ", expected " +
             std::string(kFormatFamily);
    }
    families->emplace_back(name, page_family_options());
  }
  return text(status);
}

// An older store stays as it is until it gets the family of the format.
std::string RocksStore::begin_own_log(Files& files, uint64_t checkpoint, bool salvages) {
  if (family_named(files.families, kFormatFamily) != nullptr)
    return drop_old_journal(*files.db, &files.families);
  const std::array journal{family_named(files.families, kPageFamilies[0]),
                           family_named(files.families, kPageFamilies[1])};
  const bool is_old = !contains(journal, nullptr);
  if (!is_old && has_data(options_.path)) {
    return std::string(kCorruption) + list_of_files(options_.path) + " is cut short, and " +
           std::string(kLogBeginsLater);
  }
  WriteAheadLog log(*files.segments);
  std::string why = begin_log(log, checkpoint);
  if (why.empty() && is_old) {
    const auto append = [&log](std::string_view page) { return log.append({&page, 1}, false); };
    const JournalEnd end = for_each_page(*files.db, journal, checkpoint, append);
    why = salvages && end.is_gap ? "" : end.failure;
    // A snapshot has its pages in a data file.
    if (options_.salvages_files && !end.is_gap && is_damage(why)) {
      repairs_.log = why;
      why = folder().link_into(options_.salvage_path + "/before-" + std::to_string(log.next()));
      if (why.empty()) why = folder().note_lack();
    }
  }
  if (why.empty()) why = log.sync();
  if (!why.empty()) return why;
  rocksdb::ColumnFamilyHandle* format = nullptr;
  why = text(files.db->CreateColumnFamily({}, std::string(kFormatFamily), &format));
  if (format != nullptr) files.families.emplace_back(format);
  return why.empty() ? drop_old_journal(*files.db, &files.families) : why;
}

}  // namespace dyno
