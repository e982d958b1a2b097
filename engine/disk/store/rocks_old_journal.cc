// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/store/rocks_old_journal.h"

#include <memory>
#include <utility>

#include "engine/disk/checkpoint/record.h"
#include "engine/disk/store/rocks_status.h"
#include "engine/disk/store/store_damage.h"

namespace dyno {

rocksdb::ColumnFamilyOptions page_family_options() {
  rocksdb::ColumnFamilyOptions options;
  options.disable_auto_compactions = true;
  options.compression = rocksdb::kNoCompression;
  return options;
}

JournalEnd for_each_page(rocksdb::DB& db, std::array<rocksdb::ColumnFamilyHandle*, 2> families,
                         uint64_t first,
                         const std::function<std::string(std::string_view page)>& visit) {
  std::unique_ptr<rocksdb::Iterator> page(db.NewIterator({}, families[0]));
  std::unique_ptr<rocksdb::Iterator> other(db.NewIterator({}, families[1]));
  page->Seek(numbered_name(first));
  other->Seek(numbered_name(first));
  for (uint64_t next = first; page->Valid() || other->Valid(); page->Next(), ++next) {
    if (!page->Valid() || (other->Valid() && other->key().compare(page->key()) < 0)) {
      page.swap(other);
    }
    if (number_of_name(page->key().ToStringView()) != next) {
      // A family that cannot be read only seems to have ended.
      if (!page->status().ok() || !other->status().ok()) break;
      const std::string name =
          next == first ? std::string(kFirstPage) : "page " + std::to_string(next);
      return {std::string(kCorruption) + "the logs lack " + name + " of the journal", true};
    }
    if (std::string why = visit(page->value().ToStringView()); !why.empty())
      return {std::move(why)};
  }
  return {text(page->status().ok() ? other->status() : page->status())};
}

}  // namespace dyno
