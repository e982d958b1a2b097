// SPDX-License-Identifier: Apache-2.0
//
// FT.*: the commands that define indexes, and those that search them (engine/search/).
#include "engine/base/stats.h"
#include "engine/search/part_maker.h"
#include "engine/search/replies.h"
#include "engine/search/schema/search_module.h"
#include "engine/search/spelling.h"
#include "protocol/peer_version.h"
#include "protocol/words.h"
#include "src/commands/families.h"
#include "src/peers/ring_node.h"
#include "src/peers/serving/request_text.h"
#include "src/search/index_access.h"
#include "src/search/index_keeper.h"
#include "src/search/ring_parts.h"

namespace dyno::search {
namespace {

// Libraries compare these texts, and that of find_index().
constexpr std::string_view kUnknownIndex = "Unknown index name";
constexpr std::string_view kIndexExists = "Index already exists";
constexpr std::string_view kNoOrder = "ERR FT._PART is only for the nodes of a ring";
constexpr std::string_view kNeedsUpgrade =
    "ERR this search needs a release that knows it on all nodes of the ring";
constexpr std::string_view kTooManyCursors =
    "ERR a node has at most 1024 open cursors, with 512 MiB of rows, and an index as many as "
    "search-index-cursor-limit allows";

IndexKeeper& keeper_of(Context& c) {
  return parts_of<SearchFamily>(c).index_keeper;
}

// Most of these errors lack a code, as in Redis, and must not become one in the statistics.
void refuse(Context& c, std::string_view error) {
  const std::string_view code = error.substr(0, error.find(' '));
  constexpr std::string_view kCodes[] = {"NOPERM", "OOM", "LOADING", "TRYAGAIN", "CLUSTERDOWN"};
  c.failed = true;
  count_error(std::ranges::count(kCodes, code) != 0 ? code : "ERR");
  c.reply.error(error);
}

// Forms such as FT._CREATEIFNX, which a primary sends to its replicas.
bool is_lenient(const Context& c) {
  return c.spec->name.ends_with("IFNX") || c.spec->name.ends_with("IFX");
}

// For what has to run at the client's node, which a ring's script need not.
bool refuses_elsewhere(Context& c) {
  if (parts_of<SearchFamily>(c).ring == nullptr || (!c.in_script && !c.session.is_forwarded))
    return false;
  c.error("ERR " + std::string(c.spec->name) + " cannot run in a script of a ring");
  return true;
}

// Null after an error.
SharedIndex find_index(Context& c, std::string_view name) {
  SharedIndex index = keeper_of(c).indexes().find(name);
  const bool is_query = c.spec->name == "FT.SEARCH" || c.spec->name == "FT.AGGREGATE" ||
                        c.spec->name == "FT.HYBRID" || c.spec->name == "FT.PROFILE" ||
                        c.spec->name.starts_with("FT.EXPLAIN");
  const std::string error = index != nullptr
                                ? refusal_of_index(c.session, *c.spec, c.args, *index->definition())
                            : is_query ? std::string(echo(name)) + ": no such index"
                                       : std::string(kUnknownIndex);
  if (!error.empty()) {
    refuse(c, error);
    return nullptr;
  }
  index->note_use();
  return index;
}

// False after an error. Else the reply is left to the caller.
bool edit_declarations(Context& c, const IndexKeeper::Edit& edit) {
  if (refuses_elsewhere(c)) return false;
  if (const std::string error = keeper_of(c).change(edit); !error.empty()) {
    refuse(c, error);
    return false;
  }
  RingNode* ring = parts_of<SearchFamily>(c).ring;
  client_of(c).has_changed_catalog = ring != nullptr && ring->catalog() != nullptr;
  stats().changes.add();
  return true;
}

void change_declarations(Context& c, const IndexKeeper::Edit& edit) {
  if (edit_declarations(c, edit)) c.reply.ok();
}

// While the ring has a node of 0.3.0, which does not know these things.
std::string refusal_by_version(Context& c, std::string_view things) {
  const RingNode* ring = parts_of<SearchFamily>(c).ring;
  return ring == nullptr ? "" : ring->refusal_by_version(kPeerVersion3, things);
}

// Queries may be reading the present one.
Lexicon& copy_lexicon(Declarations& all) {
  const auto copy = std::make_shared<Lexicon>(*all.lexicon);
  all.lexicon = copy;
  return *copy;
}

void drop_synonyms(Declarations& all, const std::string& index) {
  if (all.lexicon->synonyms.contains(index)) copy_lexicon(all).synonyms.erase(index);
}

std::string refusal_of(const Context& c, const Definition& definition) {
  return refusal_of_index(c.session, *c.spec, c.args, definition);
}

// Null if there is none.
SharedDefinition declared(const Declarations& all, std::string_view name) {
  const auto alias = all.aliases.find(name);
  auto found = all.indexes.find(name);
  if (found == all.indexes.end() && alias != all.aliases.end()) {
    found = all.indexes.find(alias->second);
  }
  return found == all.indexes.end() ? nullptr : found->second;
}

Part own_part(Context& c, LiveIndex& index, const Request& request, const PartOrder& order,
              Effort& effort) {
  KeyReader::Setting setting = keeper_of(c).setting(c.now_ms);
  setting.holds_all = c.holds_all;
  setting.owns_locks = c.session.owns_locks;
  if (ColdKeys* cold = c.keyspace.cold_keys(); cold != nullptr && !cold->lost().empty()) {
    effort.fail("LOADING some keys have yet to be copied from the other racks");
    return {};
  }
  KeyReader reader(setting, effort);
  Part part = make_part(index, request, order, reader);
  if (effort.error() == Effort::kTimedOut && !index.is_built()) {
    effort = Effort(0);
    effort.fail("LOADING the index is being built: FT.INFO shows the progress");
  }
  return part;
}

// RingSearches lets a search run at once at a node that leads all keys. If that has ended
// meanwhile, the command comes again, and is then gathered like any other.
Part part_of_sole_leader(Context& c, const RingNode& ring, LiveIndex& index, const Request& request,
                         Effort& effort) {
  const uint64_t drops = ring.drops();
  Part part = own_part(c, index, request, {}, effort);
  const auto has_lease = [now_us = monotonic_us()](const SharedLeaderState& each) {
    return each->is_leading() && each->has_lease_at(now_us);
  };
  const bool lacks_keys = effort.error().starts_with("LOADING") && index.is_built();
  if (lacks_keys ||
      !std::ranges::all_of(client_of(c).led.commit_wait.leader_states()->all, has_lease) ||
      !refusal_of_part(ring, {}).empty() || drops != ring.drops()) {
    c.session.awaits_disk = true;
    c.session.awaits_lock = ReadPermit::kRefused;
  }
  return part;
}

bool are_for(const GatheredParts& parts, const Request& request) {
  return parts.request.get() == &request ||
         (parts.request && parts.request->digest() == request.digest());
}

// It is of no use if the effort has failed.
Part whole_of(Context& c, LiveIndex& index, const Request& request, Effort& effort) {
  std::vector<Part> parts;
  const std::shared_ptr<GatheredParts> gathered = std::exchange(client_of(c).gathered, nullptr);
  const RingNode* ring = parts_of<SearchFamily>(c).ring;
  // A transaction or script has come to the node that runs all keys.
  const bool has_all = ring != nullptr && c.holds_all && request.kind != Request::Kind::kKeys &&
                       refusal_of_part(*ring, {}).empty();
  if (ring == nullptr || has_all) {
    parts.push_back(own_part(c, index, request, {}, effort));
  } else if (c.in_exec || c.session.is_forwarded) {
    effort.fail(request.kind == Request::Kind::kKeys
                    ? "ERR documents cannot be dropped in a transaction or script of a ring"
                : request.kind == Request::Kind::kPresence
                    ? "ERR SKIPINITIALSCAN cannot run in a transaction or script of a ring"
                    : "ERR a search in this transaction or script needs other nodes");
  } else if (gathered == nullptr && client_of(c).led.is_on && !c.in_script) {
    parts.push_back(part_of_sole_leader(c, *ring, index, request, effort));
  } else if (gathered == nullptr || !are_for(*gathered, request)) {
    effort.fail("TRYAGAIN the index or a setting has just changed");
  } else if (gathered->error == kNoOrder) {
    effort.fail(kNeedsUpgrade);
  } else {
    effort.fail(gathered->error);
    for (const std::string& reply : gathered->replies) {
      if (decode_part(bulk_of_reply(reply).value_or(""), &parts.emplace_back())) continue;
      effort.fail("ERR a node of the ring gave an answer that cannot be understood");
    }
  }
  return effort.has_failed() ? Part() : join_parts(request, std::move(parts));
}

std::optional<Request> parse_request(Context& c, SharedDefinition definition, std::string* error) {
  const SharedLexicon lexicon = keeper_of(c).indexes().lexicon();
  const Synonyms* synonyms = lexicon->synonyms_of(definition->name);
  return Request::parse(c.args, std::move(definition), Settings(c.limits.modules), error, synonyms);
}

// Nothing records which keys are older than an index, and each node builds its own again and again.
// So SKIPINITIALSCAN can be honoured only if there are none.
std::string refusal_to_skip(Context& c, const SharedDefinition& definition) {
  std::string error;
  const Request request = parse_request(c, definition, &error).value();
  Effort effort(request.timeout_ms);
  LiveIndex unbuilt(definition);
  const Part whole = whole_of(c, unbuilt, request, effort);
  if (effort.has_failed() || whole.total == 0) return effort.error();
  return "ERR SKIPINITIALSCAN cannot leave out the documents that exist: omit it, or keep them "
         "out with PREFIX or FILTER";
}

// A node of 0.3.0 would leave such an index out.
bool has_new_features(const Definition& definition) {
  const auto is_new = [](const Field& field) {
    return field.is_phonetic || field.vamana || field.has_hnsw_compression ||
           field.has_several_vectors() || field.kind == FieldKind::kGeoshape;
  };
  return definition.idle_s != 0 || definition.language == Language::kChinese ||
         std::ranges::any_of(definition.fields, is_new);
}

std::string refusal_by_ring(Context& c, const Definition& definition) {
  const RingNode* ring = parts_of<SearchFamily>(c).ring;
  if (definition.idle_s != 0 && ring != nullptr && ring->catalog() == nullptr)
    return "ERR TEMPORARY needs ring.scope = \"ring\"";
  return has_new_features(definition) ? refusal_by_version(c, "indexes with these options") : "";
}

void ft_create(Context& c) {
  if (!is_lenient(c) && keeper_of(c).indexes().find(c.args[1])) return refuse(c, kIndexExists);
  std::string error;
  SharedDefinition definition = Definition::parse(c.args, &error);
  if (error.empty()) error = refusal_of(c, *definition);
  if (error.empty()) error = refusal_by_ring(c, *definition);
  if (error.empty() && definition->skips_initial_scan() && !is_lenient(c)) {
    error = refusal_to_skip(c, definition);
    definition = definition->without_skipping();
  }
  if (!error.empty()) return refuse(c, error);
  change_declarations(c, [&](Declarations& all) {
    if (declared(all, definition->name)) return std::string(is_lenient(c) ? "" : kIndexExists);
    all.indexes.emplace(definition->name, definition);
    // Another node may have added some while an index of this name was dropped.
    drop_synonyms(all, definition->name);
    return std::string();
  });
}

void ft_alter(Context& c) {
  Arguments in(c.args, 2);
  in.take("SKIPINITIALSCAN");
  if (!in.take("SCHEMA") || !in.take("ADD")) in.expect("SCHEMA ADD");
  if (!in.error().empty()) return refuse(c, in.error());
  if (alters_without_scan(*c.spec, c.args)) {
    const SharedIndex index = find_index(c, c.args[1]);
    if (index == nullptr) return;
    const std::string refusal = refusal_to_skip(c, index->definition());
    if (!refusal.empty()) return refuse(c, refusal);
  }
  change_declarations(c, [&](Declarations& all) {
    const SharedDefinition former = declared(all, c.args[1]);
    std::string error = former ? refusal_of(c, *former) : std::string(kUnknownIndex);
    if (!error.empty()) return error;
    if (auto next = former->with(c.args.subspan(in.position()), &error)) {
      error = refusal_by_ring(c, *next);
      all.indexes[former->name] = std::move(next);
    }
    return is_lenient(c) && error.starts_with("Duplicate") ? "" : error;
  });
}

void ft_alias(Context& c) {
  const std::string alias(c.args[1]);
  const bool may_replace = is_lenient(c) || c.spec->name == "FT.ALIASUPDATE";
  change_declarations(c, [&](Declarations& all) -> std::string {
    if (alias.empty() || alias.size() > 1024) return "ERR expected an alias of 1 to 1024 bytes";
    if (all.indexes.contains(alias)) return "Alias conflicts with an existing index name";
    const SharedDefinition former = declared(all, alias);
    if (std::string error = former ? refusal_of(c, *former) : ""; !error.empty()) return error;
    if (c.args.size() == 2) {
      return all.aliases.erase(alias) != 0 || may_replace ? "" : "Alias does not exist";
    }
    const auto index = all.indexes.find(c.args[2]);
    if (index == all.indexes.end()) return "Unknown index name (or name is an alias itself)";
    if (former && !may_replace) return "Alias already exists";
    all.aliases[alias] = index->first;
    return refusal_of(c, *index->second);
  });
}

void ft_list_aliases(Context& c) {
  const SharedIndex index = find_index(c, c.args[1]);
  if (index == nullptr) return;
  Declarations all = keeper_of(c).indexes().declarations();
  std::erase_if(all.aliases,
                [&](const auto& alias) { return alias.second != index->definition()->name; });
  c.reply.set(all.aliases.size());
  for (const auto& [alias, name] : all.aliases) c.reply.bulk(alias);
}

// Adds the arguments from `first` on to the list that args[name] names, by add(lexicon, word).
template <class Add>
std::string add_listed(Context& c, size_t name, size_t first, Declarations& all, const Add& add) {
  constexpr std::string_view kTooMany =
      "ERR synonyms and dictionaries have at most 100000 words together, in 16 MiB";
  if (c.args.size() - first > Lexicon::kWordsMax) return std::string(kTooMany);
  for (Arguments in(c.args, name); in.has_more();) {
    const std::string_view word = in.text("a word");
    if (word.empty() || word.size() > Lexicon::kWordBytesMax ||
        lower_case(word).size() > Lexicon::kWordBytesMax) {
      in.reject("1 to 256 bytes");
    }
    if (!in.error().empty()) return in.error();
  }
  Lexicon& lexicon = copy_lexicon(all);
  for (const std::string_view word : c.args.subspan(first)) add(lexicon, word);
  if (!lexicon.is_within_limits()) return std::string(kTooMany);
  return refusal_by_version(c, "synonyms and dictionaries");
}

void ft_update_synonyms(Context& c) {
  const SharedIndex index = find_index(c, c.args[1]);
  if (index == nullptr) return;
  const bool skips = alters_without_scan(*c.spec, c.args);
  if (const std::string refusal = skips ? refusal_to_skip(c, index->definition()) : "";
      !refusal.empty()) {
    return refuse(c, refusal);
  }
  const std::string& name = index->definition()->name;
  const std::string group(c.args[2]);
  change_declarations(c, [&](Declarations& all) {
    if (!all.indexes.contains(name)) return std::string(kUnknownIndex);
    return add_listed(c, 2, skips ? 4 : 3, all, [&](Lexicon& lexicon, std::string_view word) {
      lexicon.synonyms[name].add(group, lower_case(word));
    });
  });
}

void ft_dump_synonyms(Context& c) {
  const SharedIndex index = find_index(c, c.args[1]);
  if (index == nullptr) return;
  const SharedLexicon lexicon = keeper_of(c).indexes().lexicon();
  const Synonyms* synonyms = lexicon->synonyms_of(index->definition()->name);
  if (synonyms == nullptr) return c.reply.map(0);
  c.reply.map(synonyms->groups_by_word().size());
  for (const auto& [word, groups] : synonyms->groups_by_word()) {
    c.reply.bulk(word);
    c.reply.array(groups.size());
    for (const std::string& group : groups) c.reply.bulk(group);
  }
}

void ft_add_to_dictionary(Context& c) {
  const std::string name(c.args[1]);
  int64_t added = 0;
  const auto add = [&](Lexicon& lexicon, std::string_view word) {
    added += lexicon.dictionaries[name].emplace(word).second ? 1 : 0;
  };
  if (edit_declarations(c, [&](Declarations& all) { return add_listed(c, 1, 2, all, add); })) {
    c.reply.integer(added);
  }
}

void ft_delete_from_dictionary(Context& c) {
  const std::string name(c.args[1]);
  size_t deleted = 0;
  const bool is_done = edit_declarations(c, [&](Declarations& all) {
    WordSets& dictionaries = copy_lexicon(all).dictionaries;
    WordSet& words = dictionaries[name];
    for (const std::string_view word : c.args.subspan(2)) deleted += words.erase(std::string(word));
    if (words.empty()) dictionaries.erase(name);
    return std::string();
  });
  if (is_done) c.reply.integer(static_cast<int64_t>(deleted));
}

void ft_dump_dictionary(Context& c) {
  const SharedLexicon lexicon = keeper_of(c).indexes().lexicon();
  const auto found = lexicon->dictionaries.find(c.args[1]);
  if (found == lexicon->dictionaries.end()) return c.reply.set(0);
  c.reply.set(found->second.size());
  for (const std::string& word : found->second) c.reply.bulk(word);
}

void ft_list(Context& c) {
  const std::vector<SharedIndex> all = keeper_of(c).indexes().all();
  c.reply.set(all.size());
  for (const SharedIndex& index : all) c.reply.bulk(index->definition()->name);
}

void ft_dump(Context& c) {
  const Declarations all = keeper_of(c).indexes().declarations();
  std::string commands;
  for (const auto& [name, definition] : all.indexes) {
    std::vector<std::string_view> words = definition->command();
    words.front() = "FT._CREATEIFNX";
    append_request(&commands, words);
  }
  for (const auto& [alias, name] : all.aliases) {
    append_request(&commands, {"FT._ALIASADDIFNX", alias, name});
  }
  const auto add_lists = [&](const std::vector<std::string_view>& head, const WordSets& lists) {
    for (const auto& [name, listed] : lists) {
      std::vector<std::string_view> words = head;
      words.push_back(name);
      words.insert(words.end(), listed.begin(), listed.end());
      append_request(&commands, words);
    }
  };
  for (const auto& [name, synonyms] : all.lexicon->synonyms) {
    if (all.indexes.contains(name)) add_lists({"FT._SYNADD", name}, synonyms.words_by_group());
  }
  add_lists({"FT.DICTADD"}, all.lexicon->dictionaries);
  c.reply.bulk(commands);
}

void reply_page(Context& c, const Cursors::Page& page) {
  c.reply.array(2);
  reply_records(page.records, page.total, c.reply);
  c.reply.integer(static_cast<int64_t>(page.cursor));
}

void reply_aggregate(Context& c, const Request& request, Table table) {
  if (request.cursor_count == 0) return reply_records(table.records, table.total, c.reply);
  const auto page = keeper_of(c).cursors().open(request, std::move(table), c.random());
  if (page) return reply_page(c, *page);
  c.error(kTooManyCursors);
}

// As in Redis, each of the two searches gets a cursor of its own.
void reply_hybrid_cursors(Context& c, const Request& request, Part whole, Effort& effort) {
  Part parts[2];
  for (Row& row : whole.rows) parts[row.is_of_vector ? 1 : 0].rows.push_back(std::move(row));
  Table by_text = aggregate(request, std::move(parts[0]), effort);
  Table by_vector = aggregate(request, std::move(parts[1]), effort);
  if (effort.has_failed()) return;
  Cursors& cursors = keeper_of(c).cursors();
  const std::optional<uint64_t> first = cursors.keep(request, std::move(by_text), c.random());
  if (!first) return c.error(kTooManyCursors);
  const std::optional<uint64_t> second = cursors.keep(request, std::move(by_vector), c.random());
  if (!second) {
    (void)cursors.close(*request.definition, *first);
    return c.error(kTooManyCursors);
  }
  c.reply.map(2);
  c.reply.simple("SEARCH");
  c.reply.integer(static_cast<int64_t>(*first));
  c.reply.simple("VSIM");
  c.reply.integer(static_cast<int64_t>(*second));
}

// It writes nothing if the effort fails.
void reply_whole(Context& c, const Request& request, Part whole, Effort& effort) {
  using Kind = Request::Kind;
  if (request.kind == Kind::kSearch) return reply_search(request, whole, c.reply);
  if (request.kind == Kind::kTagValues) return reply_tags(whole, c.reply);
  if (request.kind == Kind::kInfo) return reply_info(*request.definition, whole, c.reply);
  if (request.kind == Kind::kSpelling) {
    return reply_spelling(request, whole, *keeper_of(c).indexes().lexicon(), effort, c.reply);
  }
  if (request.kind == Kind::kHybrid && request.cursor_count != 0) {
    return reply_hybrid_cursors(c, request, std::move(whole), effort);
  }
  const int64_t began_us = monotonic_us() - whole.taken_us;
  Table table = aggregate(request, std::move(whole), effort);
  if (effort.has_failed()) return;
  if (request.kind == Kind::kAggregate) return reply_aggregate(c, request, std::move(table));
  reply_hybrid(table, monotonic_us() - began_us, c.reply);
}

void reply_profiled(Context& c, const Request& request, Part whole, Effort& effort) {
  const Stopwatch watch;
  const std::vector<Profile> profiles = std::move(whole.profiles);
  const bool has_names = c.reply.version() == 3;
  const size_t begun = c.reply.begin();
  if (has_names) c.reply.simple("Results");
  reply_whole(c, request, std::move(whole), effort);
  if (effort.has_failed()) return c.reply.rewind(begun);
  if (has_names) c.reply.simple("Profile");
  reply_profile(request, profiles, watch.taken_ns(), c.reply);
  has_names ? c.reply.finish_map(begun, 2) : c.reply.finish_array(begun, 2);
}

// That for which a ring has gathered the parts, if it has. Null after an error.
std::shared_ptr<const Request> request_of_query(Context& c, const LiveIndex& index) {
  const GatheredParts* gathered = client_of(c).gathered.get();
  if (gathered != nullptr && gathered->request && !c.in_exec && !c.in_script)
    return gathered->request;
  std::string error;
  std::optional<Request> request = parse_request(c, index.definition(), &error);
  if (request) return std::make_shared<Request>(std::move(*request));
  refuse(c, error);
  return nullptr;
}

void ft_query(Context& c) {
  const SharedIndex index = find_index(c, c.args[1]);
  if (index == nullptr) return;
  const std::shared_ptr<const Request> request = request_of_query(c, *index);
  if (request == nullptr) return;
  if (c.spec->name.starts_with("FT.EXPLAIN")) {
    const std::string text = explain(request->query, *request->definition);
    if (c.spec->name == "FT.EXPLAIN") return c.reply.bulk(text);
    const std::vector<std::string_view> lines = plain_words(text, "\n");
    c.reply.array(lines.size());
    for (const std::string_view line : lines) c.reply.bulk(line);
    return;
  }
  Effort effort(request->timeout_ms);
  Part whole = whole_of(c, *index, *request, effort);
  if (c.session.awaits_disk) return;
  if (effort.has_failed()) return refuse(c, effort.error());
  (request->is_profiled ? reply_profiled : reply_whole)(c, *request, std::move(whole), effort);
  if (effort.has_failed()) refuse(c, effort.error());
}

// Each under its own lock, so that no client waits for all.
void delete_documents(Context& c, const Definition& definition, const std::vector<Row>& rows) {
  for (const Row& row : rows) {
    const auto lock = c.lock_slot(c.keyspace.hash(row.key).slot());
    const bool commits = c.records() && !c.holds_all;
    if (commits) c.effects->begin_command(c.now_ms);
    Key key(c, row.key, Key::Use::kPeek, c.keyspace.physical_db(0));
    if (key.exists() && is_document(definition, key.entry(), c.now_ms)) {
      key.erase();
      key.changed(events::kDel);
    }
    if (commits) c.effects->commit();
  }
}

void ft_drop(Context& c) {
  const bool deletes = deletes_documents(*c.spec, c.args);
  Arguments in(c.args, 2);
  if (!deletes) in.take_any({"KEEPDOCS", "_FORCEKEEPDOCS"});
  const bool is_expiry = c.spec->name == "FT._DROPINDEXIFX" && c.args.size() == 4;
  if (!deletes && !is_expiry && in.has_more()) in.expect("DD");
  if (!in.error().empty()) return refuse(c, in.error());
  const SharedIndex named = keeper_of(c).indexes().find(c.args[1]);
  if (is_lenient(c) && named == nullptr) return c.reply.ok();
  // If a ring has deleted the documents, it is too late to keep the index.
  if (named && client_of(c).gathered == nullptr && is_outdated_expiry(*c.spec, c.args, *named)) {
    return refuse(c, "ERR the index is in use again");
  }
  const SharedIndex index = find_index(c, c.args[1]);
  if (index == nullptr) return;
  const Definition& definition = *index->definition();
  // Such a definition comes from an import, or was stored by 0.3.0.
  if (deletes && definition.skips_initial_scan()) {
    return refuse(c,
                  "ERR the index was created with SKIPINITIALSCAN, and may hold keys that were to "
                  "be left out: drop it without its documents");
  }
  for (bool has_more = deletes; has_more;) {
    std::string error;
    const std::optional<Request> request = parse_request(c, index->definition(), &error);
    Effort effort(request->timeout_ms);
    // A ring has deleted them by now, and has no rows.
    const Part whole = whole_of(c, *index, *request, effort);
    if (effort.has_failed()) return refuse(c, effort.error());
    delete_documents(c, definition, whole.rows);
    has_more = whole.total > whole.rows.size();
  }
  change_declarations(c, [&](Declarations& all) {
    all.indexes.erase(definition.name);
    drop_synonyms(all, definition.name);
    std::erase_if(all.aliases, [&](const auto& alias) { return alias.second == definition.name; });
    return std::string();
  });
}

// A ring passes a client's command on to the node of the cursor, unless it is in a transaction.
void ft_cursor(Context& c) {
  if ((c.in_script || c.in_exec) && refuses_elsewhere(c)) return;
  const SharedIndex index = find_index(c, c.args[2]);
  if (index == nullptr) return;
  Arguments in(c.args, 3);
  const auto id = static_cast<uint64_t>(in.integer("a cursor", 0, INT64_MAX));
  const int64_t count = in.take("COUNT") ? in.integer("a count", 1, INT64_MAX) : 0;
  if (in.has_more()) in.expect("COUNT");
  if (!in.error().empty()) return refuse(c, in.error());
  const RingNode* ring = parts_of<SearchFamily>(c).ring;
  if (c.in_exec && ring != nullptr && Cursors::node_of(id).value_or(ring->self()) != ring->self()) {
    return c.error("ERR the cursor is of another node: read it outside of a transaction");
  }
  Cursors& cursors = keeper_of(c).cursors();
  if (c.spec->name == "FT.CURSOR|DEL") {
    return cursors.close(*index->definition(), id) ? c.reply.ok()
                                                   : refuse(c, "Cursor does not exist");
  }
  const auto page = cursors.read(*index->definition(), id, static_cast<size_t>(count));
  page ? reply_page(c, *page) : refuse(c, "Cursor not found, id: " + std::to_string(id));
}

void ft_part(Context& c) {
  const RingNode* ring = parts_of<SearchFamily>(c).ring;
  PartOrder order;
  OrderContext context;
  if (ring == nullptr || !c.session.is_forwarded || c.in_exec ||
      !decode_order(c.args[1], &order, &context)) {
    return c.error(kNoOrder);
  }
  const Args asked = c.args.subspan(2);
  std::string error;
  const SharedDefinition proposed =
      is_word(asked[0], "FT.CREATE") ? Definition::parse(asked, &error) : nullptr;
  const SharedIndex index =
      proposed ? std::make_shared<LiveIndex>(proposed) : keeper_of(c).indexes().find(order.index);
  if (index == nullptr || index->definition()->digest != order.digest) {
    return c.error(ring->catalog() != nullptr
                       ? "TRYAGAIN a node has another definition of the index"
                       : "ERR a node lacks this definition of the index: with ring.scope = "
                         "\"node\", define it alike at each node");
  }
  error = refusal_of_part(*ring, order);
  if (!error.empty()) return c.error(error);
  Synonyms synonyms;
  for (const SynonymGroup& group : context.synonyms) {
    for (const std::string& word : group.words) synonyms.add(group.name, word);
  }
  const std::optional<Settings>& settings = context.settings;
  const auto request =
      Request::parse(asked, index->definition(), settings.value_or(Settings()), &error, &synonyms);
  if (!request) return refuse(c, error);
  if (!settings && request->has_changed_meaning()) return c.error(kNeedsUpgrade);
  if (order.has_others && !index->is_built() && request->kind != Request::Kind::kInfo &&
      request->kind != Request::Kind::kPresence) {
    return c.error("LOADING the index is being built");
  }
  const uint64_t drops = ring->drops();
  Effort effort(request->timeout_ms);
  Part part = own_part(c, *index, *request, order, effort);
  effort.fail(refusal_of_part(*ring, order));
  if (drops != ring->drops()) effort.fail("LOADING a node has dropped its data");
  if (effort.has_failed()) return refuse(c, effort.error());
  c.reply.bulk(encode_part(std::move(part), /*has_nulls=*/settings.has_value()));
}

constexpr uint32_t kDefines = kWrite | kDenyOom;
constexpr uint32_t kMayScan = kDefines | kLocksItself;
constexpr uint32_t kDrops = kWrite | kLocksItself | kDangerous;
constexpr uint32_t kSearches = kReadonly | kLocksItself;
constexpr auto kOf = kSearchGroup;
constexpr std::string_view kFrom = "8.0.0";
constexpr std::string_view kPerDocument = "O(N) for N documents that match";
constexpr std::string_view kPerListedWord = "O(N) for N words of all synonyms and dictionaries";
constexpr std::string_view kForImports = "The form that an import gets from its source.";
constexpr std::string_view kSchema =
    "name [ON (HASH | JSON)] [PREFIX count prefix [prefix ...]] [option [option ...]] SCHEMA field "
    "[field ...]";
constexpr std::string_view kQuery = "name query [option [option ...]]";

// clang-format off
const CommandSpec kSearchRows[] = {
    {"FT.CREATE", -5, kMayScan, {}, kOf, kFrom, "O(1), and O(N) keys in the background",
     "Creates an index of hashes or JSON documents.", kSchema, ft_create},
    {"FT.ALTER", -6, kMayScan, {}, kOf, kFrom, "O(1), and O(N) keys in the background",
     "Adds fields to an index, which is built anew.", "name SCHEMA ADD field [field ...]",
     ft_alter},
    {"FT.DROPINDEX", -2, kDrops, {}, kOf, kFrom, "O(1), or O(N) documents with DD",
     "Drops an index, and with DD deletes its documents.", "name [DD]", ft_drop},
    {"FT.DROP", -2, kDrops, {}, kOf, kFrom, "O(N) for N documents",
     "Drops an index and deletes its documents.", "name [KEEPDOCS]", ft_drop},
    {"FT.ALIASADD", 3, kDefines, {}, kOf, kFrom, "O(1)", "Gives an index a further name.",
     "alias name", ft_alias},
    {"FT.ALIASUPDATE", 3, kDefines, {}, kOf, kFrom, "O(1)", "Points an alias at an index.",
     "alias name", ft_alias},
    {"FT.ALIASDEL", 2, kWrite, {}, kOf, kFrom, "O(1)", "Removes an alias.", "alias", ft_alias},
    {"FT.ALIASLIST", 2, kReadonly, {}, kOf, "8.10.0", "O(N) for N aliases",
     "Returns the aliases of an index.", "name", ft_list_aliases},
    {"FT._LIST", 1, kReadonly, {}, kOf, kFrom, "O(N) for N indexes",
     "Returns the names of all indexes.", "", ft_list},
    {"FT.INFO", 2, kSearches, {}, kOf, kFrom, "O(1)",
     "Returns the schema of an index, its size, and how far it is built.", "name", ft_query},
    {"FT.SEARCH", -3, kSearches, {}, kOf, kFrom, kPerDocument,
     "Returns the documents that match a query.", kQuery, ft_query},
    {"FT.AGGREGATE", -3, kSearches, {}, kOf, kFrom, kPerDocument,
     "Groups, computes with and sorts the documents that match a query.", kQuery, ft_query},
    {"FT.HYBRID", -7, kSearches, {}, kOf, "8.4.0", kPerDocument,
     "Combines a search by text and one by a vector into one ranking.",
     "name SEARCH query VSIM field vector [option [option ...]]", ft_query},
    {"FT.PROFILE", -5, kSearches, {}, kOf, kFrom, kPerDocument,
     "Runs a search, and shows where each node has spent its time.",
     "name (SEARCH | AGGREGATE | HYBRID) [LIMITED] QUERY query [option [option ...]]", ft_query},
    {"FT.SPELLCHECK", -3, kSearches, {}, kOf, kFrom, "O(N) for N distinct words of the index",
     "Proposes corrections for the words of a query that no document has.", kQuery, ft_query},
    {"FT.SYNUPDATE", -4, kMayScan, {}, kOf, kFrom, kPerListedWord,
     "Adds words to a group of synonyms.", "name group [SKIPINITIALSCAN] word [word ...]",
     ft_update_synonyms},
    {"FT.SYNDUMP", 2, kReadonly, {}, kOf, kFrom, "O(N) for N synonyms",
     "Returns the synonyms of an index, each with its groups.", "name", ft_dump_synonyms},
    {"FT.DICTADD", -3, kDefines, {}, kOf, kFrom, kPerListedWord, "Adds words to a dictionary.",
     "dictionary word [word ...]", ft_add_to_dictionary},
    {"FT.DICTDEL", -3, kWrite, {}, kOf, kFrom, kPerListedWord, "Removes words from a dictionary.",
     "dictionary word [word ...]", ft_delete_from_dictionary},
    {"FT.DICTDUMP", 2, kReadonly, {}, kOf, kFrom, "O(N) for N words",
     "Returns the words of a dictionary.", "dictionary", ft_dump_dictionary},
    {"FT.TAGVALS", 3, kSearches, {}, kOf, kFrom, "O(N) for N tags",
     "Returns the distinct tags of a field.", "name field", ft_query},
    {"FT.EXPLAIN", -3, kReadonly, {}, kOf, kFrom, "O(1)", "Shows how a query is understood.",
     kQuery, ft_query},
    {"FT.EXPLAINCLI", -3, kReadonly, {}, kOf, kFrom, "O(1)",
     "Shows how a query is understood, as an array of lines.", kQuery, ft_query},
    {"FT.CURSOR", -2, kContainer, {}, kOf, kFrom, "", "Cursors of FT.AGGREGATE.", "", nullptr},
    {"FT.CURSOR|READ", -4, kReadonly, {}, kOf, kFrom, "O(N) for N rows",
     "Returns the next rows of an aggregation.", "name cursor [COUNT count]", ft_cursor},
    {"FT.CURSOR|DEL", 4, kReadonly, {}, kOf, kFrom, "O(N) for N rows", "Closes a cursor.",
     "name cursor", ft_cursor},
    {"FT._CREATEIFNX", -5, kDefines, {}, kOf, kFrom, "O(1)", kForImports, kSchema, ft_create},
    {"FT._ALTERIFNX", -6, kDefines, {}, kOf, kFrom, "O(1)", kForImports,
     "name SCHEMA ADD field [field ...]", ft_alter},
    {"FT._DROPINDEXIFX", -2, kDrops, {}, kOf, kFrom, "O(1)", kForImports, "name [DD]", ft_drop},
    {"FT._DROPIFX", -2, kDrops, {}, kOf, kFrom, "O(1)", kForImports, "name [KEEPDOCS]", ft_drop},
    {"FT._ALIASADDIFNX", 3, kDefines, {}, kOf, kFrom, "O(1)", kForImports, "alias name", ft_alias},
    {"FT._ALIASDELIFX", 2, kWrite, {}, kOf, kFrom, "O(1)", kForImports, "alias", ft_alias},
    {"FT._SYNADD", -4, kDefines, {}, kOf, kFrom, kPerListedWord,
     "For imports: FT.SYNUPDATE without its option, so that any word can be the first.",
     "name group word [word ...]", ft_update_synonyms},
    {"FT._DUMP", 1, kAdmin, {}, kOf, kFrom, "O(N) for N indexes",
     "Returns the commands that make all indexes, aliases and lists of words, in RESP.", "",
     ft_dump},
    {"FT._PART", -4, kSearches | kNoMulti | kNoScript | kNoMonitor, {}, kOf, kFrom, kPerDocument,
     "Only for the nodes of a ring: one node's part of a search.", "order word [word ...]",
     ft_part},
};
// clang-format on

}  // namespace
}  // namespace dyno::search

namespace dyno {

const std::span<const CommandSpec> kSearchCommands = search::kSearchRows;

}  // namespace dyno
