// SPDX-License-Identifier: Apache-2.0
#include "src/search/index_keeper.h"

#include <map>
#include <memory>
#include <utility>

#include "protocol/peer_codec.h"
#include "protocol/quote.h"
#include "ring/consensus/proposals/held_publications.h"
#include "src/peers/ring_node.h"
#include "src/search/index_access.h"
#include "src/storage/host/memory_budget.h"
#include "src/storage/log/record_names.h"

namespace dyno {
namespace {

constexpr CatalogKind kKindsOfSearch[] = {CatalogKind::kIndex, CatalogKind::kIndexAlias,
                                          CatalogKind::kSynonym, CatalogKind::kDictionaryWord};

struct Declared {
  CatalogKind kind = CatalogKind::kIndex;
  std::string name;
  std::string value;

  auto operator<=>(const Declared&) const = default;
  void visit(auto& codec) { codec(kind, name, value); }
};
struct DeclaredList {
  std::vector<Declared> all;  // They ascend.
  void visit(auto& codec) { codec(all); }
};

// The name of an entry without a value.
struct ListedWord {
  std::string_view index;  // Empty for a dictionary.
  std::string_view list;   // A group of synonyms, or a dictionary.
  std::string_view word;

  void visit(auto& codec) { codec(index, list, word); }
};

DeclaredList list_of(const search::Declarations& declarations) {
  DeclaredList list;
  for (const auto& [name, definition] : declarations.indexes) {
    list.all.push_back({CatalogKind::kIndex, name, definition->bytes});
  }
  for (const auto& [alias, name] : declarations.aliases) {
    list.all.push_back({CatalogKind::kIndexAlias, alias, name});
  }
  const auto add_words = [&](CatalogKind kind, std::string_view index, const auto& lists) {
    for (const auto& [name, words] : lists) {
      for (const std::string& word : words) {
        list.all.push_back({kind, body_bytes(ListedWord{index, name, word}), ""});
      }
    }
  };
  for (const auto& [index, synonyms] : declarations.lexicon->synonyms) {
    add_words(CatalogKind::kSynonym, index, synonyms.words_by_group());
  }
  add_words(CatalogKind::kDictionaryWord, "", declarations.lexicon->dictionaries);
  std::ranges::sort(list.all);
  return list;
}

// Returns why it is left out.
std::string add_declared(const Declared& each, search::Declarations* declarations,
                         search::Lexicon* lexicon) {
  std::string error;
  if (each.kind == CatalogKind::kSynonym || each.kind == CatalogKind::kDictionaryWord) {
    ListedWord listed;
    if (!read_body(each.name, &listed)) return "a word is malformed";
    const std::string list(listed.list);
    if (each.kind == CatalogKind::kSynonym) {
      lexicon->synonyms[std::string(listed.index)].add(list, std::string(listed.word));
    } else {
      lexicon->dictionaries[list].emplace(listed.word);
    }
  } else if (each.kind == CatalogKind::kIndexAlias) {
    declarations->aliases[each.name] = each.value;
  } else if (auto definition = search::Definition::decode(each.value, &error)) {
    declarations->indexes[each.name] = std::move(definition);
  }
  return error;
}

using Floors = std::map<CatalogKind, uint64_t>;

// Those that remove all that search has in the catalog now.
Floors floors_of_all(const Catalog& catalog) {
  Floors floors;
  for (const CatalogKind kind : kKindsOfSearch) {
    const std::vector<CatalogEntry> existing = catalog.existing(kind);
    if (!existing.empty()) floors[kind] = existing.front().stamp;
  }
  return floors;
}

void raise_floors(Catalog& catalog, const Floors& floors) {
  for (const auto& [kind, stamp] : floors) catalog.raise_floor(kind, stamp);
}

}  // namespace

IndexKeeper::IndexKeeper(const Parts& parts)
    : parts_(parts),
      indexes_(parts.executor.keyspace(),
               [this](const auto& definition) { return saver_.make_store(definition); }),
      saver_(indexes_, parts.log, [this] { return background_setting(); }),
      worker_(
          indexes_, cursors_, [this] { return background_setting(); },
          [this] { publish_progress(); }) {}

void IndexKeeper::stop() {
  worker_.stop();
  saver_.stop();
}

std::optional<search::KeyReader::Setting> IndexKeeper::background_setting() const {
  if (parts_.disks.is_reading()) return std::nullopt;
  search::KeyReader::Setting hurried = setting(unix_time_ms());
  hurried.is_patient = false;
  return hurried;
}

void IndexKeeper::publish_progress() {
  // Values may be moving to the disk. If no memory comes free in this time, waiting does not help.
  constexpr int64_t kMemoryPatienceUs = 10'000'000;
  const int64_t now_us = monotonic_us();
  if (parts_.disks.is_reading() || setting(0).has_memory) had_memory_us_ = now_us;
  const auto is_searchable = [](const search::SharedIndex& each) { return each->is_searchable(); };
  const bool is_behind = now_us - had_memory_us_ < kMemoryPatienceUs &&
                         !std::ranges::all_of(indexes_.all(), is_searchable);
  if (!is_behind) is_restoring_.store(false);
  if (RingNode* ring = parts_.ring) ring->note_indexes(is_behind);
}

search::KeyReader::Setting IndexKeeper::setting(int64_t now_ms) const {
  const Limits& limits = parts_.executor.limits();
  const bool is_bound = limits.maxmemory_bytes != 0 && data_limit_bytes(parts_.config, limits) != 0;
  RingNode* ring = parts_.ring;
  return {.executor = parts_.executor,
          .locks = ring == nullptr ? nullptr : &ring->locks(),
          .now_ms = now_ms,
          .has_memory = !is_bound || memory::used_bytes() <= limits.maxmemory_bytes,
          .replica = parts_.disks.storage() == nullptr ? nullptr : parts_.disks.replica()};
}

// A single node may found a ring at any time.
search::Cursors& IndexKeeper::cursors() {
  if (const RingNode* ring = parts_.ring) cursors_.set_node(ring->self());
  return cursors_;
}

std::optional<RingTask> IndexKeeper::task() const {
  // Ordinary writes leave fewer waiting.
  constexpr size_t kManyVectors = 1000;
  RingTask building{.what = "indexing", .phase = "building"};
  RingTask linking{.what = "indexing", .phase = "linking the vectors of"};
  for (const search::SharedIndex& index : indexes_.all()) {
    const auto add = [&](RingTask* task, uint64_t done, uint64_t left) {
      const std::string_view name = index->definition()->name;
      if (task->total == 0) task->phase += " " + quoted_bytes(name.substr(0, 64));
      task->done += done;
      task->total += done + left;
    };
    if (const uint32_t done = index->backlog()->unscanned(); done != kSlotCount) {
      add(&building, done, kSlotCount - done);
    } else if (const size_t left = index->waiting_vectors(); left >= kManyVectors) {
      add(&linking, index->linked_vectors(), left);
    }
  }
  if (building.total != 0) return building;
  return linking.total == 0 ? std::nullopt : std::optional(linking);
}

bool IndexKeeper::keeps(CatalogKind kind) {
  return std::ranges::count(kKindsOfSearch, kind) != 0;
}

CatalogKeeper* IndexKeeper::catalog() const {
  const RingNode* ring = parts_.ring;
  return ring == nullptr ? nullptr : ring->catalog();
}

std::optional<std::string> IndexKeeper::start() {
  Storage* storage = parts_.disks.storage();
  std::string bytes;
  std::string why = storage == nullptr ? "" : storage->read_record(record_names::kIndexes, &bytes);
  DeclaredList list;
  if (!bytes.empty() && !read_body(bytes, &list)) why = "their record is malformed";
  const auto lexicon = std::make_shared<search::Lexicon>();
  search::Declarations declarations{.lexicon = lexicon};
  for (const Declared& each : list.all) {
    if (why.empty()) why = add_declared(each, &declarations, lexicon.get());
  }
  if (!why.empty()) return "the definitions of indexes cannot be read: " + why;
  if (storage != nullptr) {
    saver_.use(std::filesystem::path(parts_.config.storage.path.get()) / "indexes");
  }
  is_restoring_.store(!declarations.indexes.empty());
  if (RingNode* ring = parts_.ring) ring->note_indexes(is_restoring());
  adopt(std::move(declarations));
  return std::nullopt;
}

std::string IndexKeeper::store(const search::Declarations& declarations) const {
  Storage* storage = parts_.disks.storage();
  if (storage == nullptr) return "";
  return storage->write_record(record_names::kIndexes, body_bytes(list_of(declarations)));
}

void IndexKeeper::adopt(search::Declarations declarations) {
  worker_.wake(indexes_.adopt(std::move(declarations)));
  saver_.wake();
}

// The storage reports a failure of the disk.
void IndexKeeper::adopt_anyway(search::Declarations declarations) {
  (void)store(declarations);
  adopt(std::move(declarations));
}

void IndexKeeper::share(std::function<void(Catalog&)> edit) {
  if (catalog() == nullptr) return;
  ++unshared_;
  catalog()->change([this, edit = std::move(edit)](Catalog& shared) {
    edit(shared);
    std::unique_lock lock(mutex_);
    --unshared_;
    lock.unlock();
    apply(shared);
  });
}

std::string IndexKeeper::change(const Edit& edit) {
  const std::lock_guard lock(mutex_);
  const search::Declarations former = indexes_.declarations();
  search::Declarations next = former;
  if (std::string error = edit(next); !error.empty()) return error;
  const DeclaredList before = list_of(former);
  const DeclaredList after = list_of(next);
  if (before.all == after.all) return "";
  if (std::max(next.indexes.size(), next.aliases.size()) > search::Declarations::kMost &&
      after.all.size() > before.all.size()) {
    return "ERR there are at most 1024 indexes, and as many aliases";
  }
  if (const std::string failure = store(next); !failure.empty()) {
    return "ERR the definitions of indexes cannot be written to disk: " + failure;
  }
  adopt(std::move(next));
  std::map<std::pair<CatalogKind, std::string>, std::optional<std::string>> changes;
  for (const Declared& each : before.all) {
    if (!std::ranges::binary_search(after.all, each)) changes[{each.kind, each.name}];
  }
  for (const Declared& each : after.all) {
    if (!std::ranges::binary_search(before.all, each)) changes[{each.kind, each.name}] = each.value;
  }
  share([changes = std::move(changes)](Catalog& shared) {
    for (const auto& [name, value] : changes) {
      shared.put(name.first, name.second, value, unix_time_ms());
    }
  });
  return "";
}

// The floors are no later than what they remove. So several nodes may run one flush, and none
// drops an index that is created after it.
void IndexKeeper::clear() {
  const std::lock_guard lock(mutex_);
  adopt_anyway({});
  share([](Catalog& shared) { raise_floors(shared, floors_of_all(shared)); });
}

void IndexKeeper::note_flush(const Session& session, const CommandSpec& spec) {
  const bool is_inner =
      session.last_command != &spec || (session.owns_locks && session.part_of == nullptr);
  const RingNode* ring = parts_.ring;
  // Else it is a part of the ring's flush, which may yet fail: see drop_all().
  const bool is_whole = ring == nullptr || (is_inner && (catalog() || !session.is_forwarded));
  if (!is_whole || (session.db != 0 && spec.name != "FLUSHALL")) return;
  // A transaction that also changes the catalog builds on the flush, and is not undone there.
  const bool has_turn = static_cast<const Client&>(session).catalog_turn != nullptr;
  if (catalog() == nullptr || !HeldPublications::is_holding() || has_turn) return clear();
  // Any other may yet be.
  const auto floors = std::make_shared<Floors>();
  catalog()->change([floors](Catalog& shared) { *floors = floors_of_all(shared); });
  HeldPublications::send([this, floors] {
    const std::lock_guard lock(mutex_);
    share([floors](Catalog& shared) { raise_floors(shared, *floors); });
  });
}

void IndexKeeper::drop_all(std::function<void()> then) {
  clear();
  if (catalog() == nullptr) return then();
  catalog()->await(parts_.config.ring.timeout_ms, [then](const std::string&) { then(); });
}

// What a node had before it shared anything yields to every change.
void IndexKeeper::begin(Catalog& catalog) {
  for (const Declared& each : list_of(indexes_.declarations()).all) {
    catalog.merge({static_cast<uint8_t>(each.kind), each.name, 1, true, each.value});
  }
  apply(catalog);
}

void IndexKeeper::apply(const Catalog& catalog) {
  const std::lock_guard lock(mutex_);
  if (unshared_ != 0) return;
  const auto lexicon = std::make_shared<search::Lexicon>();
  search::Declarations shared{.lexicon = lexicon};
  for (const CatalogKind kind : kKindsOfSearch) {
    for (const CatalogEntry& entry : catalog.existing(kind)) {
      const Declared each{kind, std::string(entry.name), std::string(entry.value)};
      if (const std::string error = add_declared(each, &shared, lexicon.get()); !error.empty()) {
        parts_.log.write(LogLevel::kWarning, "an index of the ring is left out",
                         {{"index", each.name}, {"reason", error}});
      }
    }
  }
  if (list_of(shared).all != list_of(indexes_.declarations()).all) adopt_anyway(std::move(shared));
}

bool IndexKeeper::may_use(const Client& client, const CommandSpec& spec, Args args,
                          std::string_view index) const {
  const search::SharedIndex found = indexes_.find(index);
  return found != nullptr && refusal_of_index(client, spec, args, *found->definition()).empty();
}

std::shared_ptr<const search::Request> IndexKeeper::request_of(const Client& client,
                                                               const CommandSpec& spec,
                                                               Args args) const {
  const bool needs_contents = spec.name == "FT.SEARCH" || spec.name == "FT.AGGREGATE" ||
                              spec.name == "FT.HYBRID" || spec.name == "FT.INFO" ||
                              spec.name == "FT.PROFILE" || spec.name == "FT.SPELLCHECK" ||
                              spec.name == "FT.TAGVALS" || alters_without_scan(spec, args);
  const bool deletes = deletes_documents(spec, args);
  const bool creates = spec.name == "FT.CREATE";
  if (!needs_contents && !deletes && !creates) return nullptr;
  const search::SharedIndex index = indexes_.find(args[1]);
  if (creates != (index == nullptr)) return nullptr;
  if (deletes && is_outdated_expiry(spec, args, *index)) return nullptr;
  std::string error;
  const search::SharedDefinition definition =
      creates ? search::Definition::parse(args, &error) : index->definition();
  if (definition == nullptr || !refusal_of_index(client, spec, args, *definition).empty()) {
    return nullptr;
  }
  // The first has to ask whether there is anything to skip, and the second is refused.
  if (definition->skips_initial_scan() ? deletes : creates) return nullptr;
  const search::Settings settings(parts_.executor.limits().modules);
  std::optional<search::Request> request = search::Request::parse(
      args, definition, settings, &error, indexes_.lexicon()->synonyms_of(definition->name));
  return request ? std::make_shared<search::Request>(std::move(*request)) : nullptr;
}

}  // namespace dyno
