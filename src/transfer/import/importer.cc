// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/import/importer.h"

#include <algorithm>
#include <set>
#include <utility>

#include "engine/base/held_deadline.h"
#include "engine/base/system_clock.h"
#include "engine/script/shebang.h"
#include "engine/search/schema/search_module.h"
#include "engine/types/dump.h"
#include "engine/types/rdb_save.h"
#include "protocol/words.h"
#include "src/acl/key_specs.h"
#include "src/peers/serving/request_text.h"
#include "src/transfer/formats/index_records.h"
#include "src/transfer/formats/rdb_convert.h"
#include "src/transfer/import/cross_owner.h"

namespace dyno {
namespace {

// The most that proto-max-bulk-len can be.
constexpr size_t kImportedValueBytesMax = size_t{512} << 20;

// For the commands of FT._DUMP. An index that exists also keeps its synonyms and aliases.
CallNode keeping_definitions(CallNode call) {
  return [call = std::move(call), kept = std::set<std::string>()](
             std::vector<std::string_view> words) mutable -> std::optional<std::string> {
    constexpr char kOk[] = "+OK\r\n";
    if (words[0] == "FT.DICTADD") {
      const std::optional<std::string> known = call({"FT.DICTDUMP", words[1]});
      return known && known->starts_with("*0") ? call(words) : known;
    }
    const bool creates = words[0] == "FT._CREATEIFNX";
    const bool is_alias = words[0] == "FT._ALIASADDIFNX";
    if (kept.contains(std::string(words[is_alias ? 2 : 1]))) return kOk;
    if (creates || is_alias) words[0] = creates ? "FT.CREATE" : "FT.ALIASADD";
    std::optional<std::string> reply = call(words);
    if (!reply || !reply->ends_with(" already exists\r\n")) return reply;
    if (creates) kept.emplace(words[1]);
    return kOk;
  };
}

}  // namespace

Importer::Importer(ServerLink& node, const CommandTable& commands, Options options,
                   Omissions& omissions, Warn warn)
    : link_(node),
      commands_(commands),
      options_(options),
      omissions_(omissions),
      warn_(std::move(warn)),
      pipeline_(node, commands,
                [ledger = options.ledger] { return ledger == nullptr ? "" : ledger->flush(); }) {}

bool Importer::begin() {
  const std::optional<NodeFacts> facts = begin_transfer(link_);
  if (!facts) return pipeline_.fail(link_.error(), /*is_transient=*/true);
  facts_ = *facts;
  if (options_.keeps_existing) {
    pipeline_.allow_busy_keys();
    // Only at their own level is it ordered with the writes of applications, also in a failover.
    if (facts_.is_ring && !pipeline_.must({"CLIENT", "CONSISTENCY", "WRITE", "DEFAULT"}))
      return false;
  }
  evictions_before_ = count_evictions().value_or(0);
  return failure().why.empty();
}

std::optional<int64_t> Importer::count_evictions() {
  constexpr std::string_view kQuestion[] = {"INFO", "stats"};
  const std::optional<std::string> reply = pipeline_.call(kQuestion);
  const std::optional<int64_t> count = reply ? info_number(*reply, "evicted_keys") : std::nullopt;
  return count ? std::optional(std::max<int64_t>(*count - evictions_before_, 0)) : std::nullopt;
}

bool Importer::forget_source() {
  db_ = 0;
  key_count_ = 0;
  transaction_.reset();
  if (!options_.owns_all_data) return remove_own(0, KeyLedger::kLibraries);
  return pipeline_.must({"FLUSHALL", "ASYNC"}) && pipeline_.must({"FUNCTION", "FLUSH"}) &&
         (options_.ledger == nullptr || sweep([](KeyLedger::Name&) { return false; }));
}

bool Importer::define(const IndexCommands& commands) {
  CallNode call = [this](const auto& words) { return pipeline_.call(words); };
  if (options_.keeps_existing) call = keeping_definitions(std::move(call));
  const std::optional<std::string> error = create_indexes(commands, call, omissions_);
  return error && passes(*error);
}

bool Importer::add(const RdbRecord& record) {
  if (const std::optional<IndexCommands> indexes = index_commands_of(record)) {
    return pipeline_.select(0) && define(*indexes);
  }
  switch (record.kind) {
    case RdbRecord::Kind::kKey:
      return add_key(record);
    case RdbRecord::Kind::kCommand: {
      const std::string db = std::to_string(record.db);
      const std::string_view selects[] = {"SELECT", db};
      return apply(selects) && apply(record.words);
    }
    case RdbRecord::Kind::kLibrary:
      return add_library(record.body);
    case RdbRecord::Kind::kAux:
      // A source that is itself a replica does not begin its stream with a SELECT.
      if (record.name == "repl-stream-db") db_ = parse_uint64(record.body).value_or(0);
      return record.name != "lua" || pipeline_.add({"SCRIPT", "LOAD", record.body});
    default:
      return passes(omissions_.leave_out(record));
  }
}

bool Importer::add_key(const RdbRecord& record) {
  if (!pipeline_.set_repeatable(true) || !pipeline_.select(record.db)) return false;
  constexpr size_t kKeptBytes = size_t{1} << 20;
  if (payload_.capacity() > kKeptBytes) std::string().swap(payload_);
  payload_.assign(1, static_cast<char>(record.type)).append(record.body);
  int64_t deadline_ms = std::max<int64_t>(record.deadline_ms, 0);
  bool is_timed = options_.holds_deadlines && deadline_ms != 0;
  if (is_timed) deadline_ms = held_deadline(deadline_ms);
  // The node refuses a malformed one.
  if (auto held = options_.holds_deadlines ? with_held_deadlines(payload_) : std::nullopt) {
    payload_ = std::move(*held);
    is_timed = true;
  }
  seal_payload(&payload_, kRdbVersion);
  if (payload_.size() > kImportedValueBytesMax) {
    return pipeline_.fail(describe_key(record.db, record.name) + " takes " +
                          std::to_string(payload_.size()) +
                          " bytes, but a value can be imported only up to 512 MiB");
  }
  note(record.db, record.name, is_timed);
  ++key_count_;
  const std::string deadline = std::to_string(deadline_ms);
  const bool has_frequency = record.frequency >= 0;
  const std::string use = std::to_string(has_frequency ? record.frequency : record.idle_s);
  std::vector<std::string_view> words = {"RESTORE", record.name, deadline, payload_, "ABSTTL"};
  if (!options_.keeps_existing) words.emplace_back("REPLACE");
  if (has_frequency || record.idle_s >= 0)
    words.insert(words.end(), {has_frequency ? "FREQ" : "IDLETIME", use});
  if (record.is_never_evicted) words.emplace_back("BLESSED");
  return pipeline_.add(words);
}

bool Importer::add_library(std::string_view code) {
  if (!facts_.shares_functions && !std::exchange(has_told_of_functions_, true)) {
    warn_("functions are imported to this node only, since ring.scope is not \"ring\"");
  }
  note(KeyLedger::kLibraries, read_library_shebang(code).name, /*is_timed=*/false);
  if (options_.keeps_existing) {
    const std::string_view words[] = {"FUNCTION", "LOAD", code};
    const std::optional<std::string> reply = pipeline_.call(words);
    if (!reply || !reply->ends_with(" already exists\r\n"))
      return reply && pipeline_.check(words, *reply);
    if (!reply->starts_with("-ERR Library ")) {
      warn_("the library " + std::string(read_library_shebang(code).name) +
            " is left out: " + reply_line(*reply));
    }
    return true;
  }
  return pipeline_.set_repeatable(true) && pipeline_.add({"FUNCTION", "LOAD", "REPLACE", code}) &&
         pipeline_.settle();
}

bool Importer::apply(Words words) {
  if (is_word(words[0], "MULTI")) {
    transaction_.emplace();
  } else if (!transaction_) {
    return run(words);
  } else if (is_word(words[0], "EXEC")) {
    return run_transaction();
  } else {
    transaction_->emplace_back(words.begin(), words.end());
  }
  return true;
}

// The others need a reply before the next command is sent.
bool Importer::may_queue(const std::vector<std::string>& words) const {
  const CommandSpec* spec = commands_.find_name(words[0]);
  if (spec == nullptr) return false;
  const std::string_view name = spec->name;
  if (name == "FLUSHALL" || name == "FLUSHDB" || name == "FUNCTION") return options_.owns_all_data;
  return spec->keys.first != 0 || spec->find_keys != nullptr || name == "XGROUP" ||
         name == "BLESS" || name == "PUBLISH" || name == "SELECT";
}

bool Importer::run_transaction() {
  const Transaction commands = *std::exchange(transaction_, std::nullopt);
  const bool is_atomic =
      !facts_.refuses_cross_slot &&
      std::ranges::all_of(commands, [this](auto& each) { return may_queue(each); });
  if (is_atomic) {
    if (!pipeline_.set_repeatable(false)) return false;
    // Only outside of a transaction does SELECT tell at once whether the database exists.
    uint64_t first_db = db_;
    for (const std::vector<std::string>& each : commands) {
      if (!is_word(each[0], "SELECT") || each.size() != 2) continue;
      const uint64_t db = parse_uint64(each[1]).value_or(UINT64_MAX);
      if (&each == &commands.front()) first_db = db;
      if (!pipeline_.select(db)) return false;
    }
    if (!pipeline_.select(first_db) || !pipeline_.add({"MULTI"})) return false;
  }
  std::vector<std::string_view> words;
  for (const std::vector<std::string>& each : commands) {
    words.assign(each.begin(), each.end());
    if (!run(words)) return false;
  }
  return !is_atomic || pipeline_.add({"EXEC"});
}

bool Importer::run(Words words) {
  const CommandSpec* spec = commands_.find(words);
  if (spec == nullptr || spec->is_container() || !spec->has_arity(words)) {
    return passes(omissions_.leave_out_command(words[0], words.size() > 1 ? words[1] : ""));
  }
  if (spec->name == "PING") return true;
  if (spec->name == "SELECT") {
    db_ = parse_uint64(words[1]).value_or(UINT64_MAX);
    return true;
  }
  if (!pipeline_.set_repeatable(false) || !pipeline_.select(db_)) return false;
  const bool has_keys = spec->keys.first != 0 || spec->find_keys != nullptr;
  const bool is_data = (spec->flags & (kWrite | kRunsScript)) != 0 || spec->name == "PFCOUNT";
  // An append-only file is data, and must not be able to make the node call other servers.
  return has_keys && is_data && spec->name != "MIGRATE" ? run_on_keys(*spec, words)
                                                        : run_without_keys(*spec, words);
}

bool Importer::run_on_keys(const CommandSpec& spec, Words words) {
  const Words translated = translator_.translate(spec.name, words, unix_time_ms());
  if (translated.empty()) return true;
  const bool is_timed = translator_.is_timed();
  has_held_ |= is_timed;
  keys_.clear();
  if (options_.ledger == nullptr || !CommandTable::key_indexes(spec, translated, &keys_) ||
      keys_.empty()) {
    return pipeline_.add(translated);
  }
  const auto key_at = [&](int index) { return translated[static_cast<size_t>(index)]; };
  const bool deletes = spec.name == "DEL" || spec.name == "UNLINK";
  for (size_t nth = 0; nth < keys_.size(); ++nth) {
    if (keys_.size() == 1 || key_use(key_flags(spec, translated, nth)).writes) {
      note(db_, key_at(keys_[nth]), is_timed, deletes);
    }
  }
  const uint64_t other_db = destination_db(spec.name, translated, db_);
  if (other_db != db_) note(other_db, key_at(keys_.back()), is_timed);
  const bool has_patterns = spec.name == "SORT";
  if (!facts_.refuses_cross_slot || (keys_.size() == 1 && !has_patterns))
    return pipeline_.add(translated);
  return CrossOwnerWrite(pipeline_, *options_.ledger, static_cast<DatabaseIndex>(db_), translated,
                         keys_)
      .apply(spec);
}

bool Importer::run_without_keys(const CommandSpec& spec, Words words) {
  const std::string_view name = spec.name;
  if (name.ends_with("PUBLISH") || name == "SCRIPT|LOAD") return pipeline_.add(words);
  // Scripts of others may be among those of the node, and do no harm.
  if (name == "SCRIPT|FLUSH") return true;
  if (name.starts_with("FUNCTION|") && (spec.flags & kWrite) != 0) {
    return options_.owns_all_data ? pipeline_.add(words) : run_function_command(name, words);
  }
  if (name == "FLUSHALL" || name == "FLUSHDB") {
    if (options_.owns_all_data) return pipeline_.add({name, "ASYNC"});
    return name == "FLUSHDB" ? remove_own(db_, db_) : remove_own(0, KeyLedger::kLibraries - 1);
  }
  if (spec.group == search::kSearchGroup && (spec.flags & kWrite) != 0) {
    std::vector<std::string> command(words.begin(), words.end());
    // As an imported index covers old keys, so do its synonyms.
    if (name == "FT.SYNUPDATE" && words.size() > 3 && is_word(words[3], "SKIPINITIALSCAN")) {
      if (words.size() == 4) return true;
      command.front() = "FT._SYNADD";
      command.erase(command.begin() + 3);
    }
    return define({{std::move(command)}, ""});
  }
  if (name == "SWAPDB") {
    if (options_.ledger == nullptr) return pipeline_.add(words);
    return pipeline_.fail("the source has run SWAPDB, which only a new snapshot can follow",
                          /*is_transient=*/true);
  }
  return passes(omissions_.leave_out_command(words[0], words.size() > 1 ? words[1] : ""));
}

bool Importer::run_function_command(std::string_view name, Words words) {
  constexpr DatabaseIndex kLibraries = KeyLedger::kLibraries;
  if (name == "FUNCTION|LOAD") return add_library(words.back());
  if (name == "FUNCTION|FLUSH") return remove_own(kLibraries, kLibraries);
  if (name == "FUNCTION|DELETE") {
    note(kLibraries, words[2], /*is_timed=*/false, /*is_deleted=*/true);
    return delete_library(words[2]);
  }
  if (is_word(words.back(), "FLUSH") && !remove_own(kLibraries, kLibraries)) return false;
  std::string_view rest = checked_object(words[2]).value_or("?");
  while (!rest.empty()) {
    rest.remove_prefix(1);
    const std::optional<std::string> code = take_rdb_string(&rest, kImportedValueBytesMax);
    if (!code) return pipeline_.fail("the payload of FUNCTION RESTORE is damaged");
    if (!add_library(*code)) return false;
  }
  return true;
}

// Each node of a Redis Cluster has the library, and another may have deleted it first.
bool Importer::delete_library(std::string_view name) {
  const std::string_view words[] = {"FUNCTION", "DELETE", name};
  const std::optional<std::string> reply = pipeline_.call(words);
  return reply && (reply->starts_with("-ERR Library not found") || pipeline_.check(words, *reply));
}

// Names that were noted as deleted count too: the import may have failed before their DEL.
bool Importer::remove_own(uint64_t first_db, uint64_t last_db) {
  return sweep([&](KeyLedger::Name& own) {
    if (own.db < first_db || own.db > last_db) return true;
    static_cast<void>(own.db == KeyLedger::kLibraries
                          ? delete_library(own.name)
                          : pipeline_.select(own.db) && pipeline_.add({"UNLINK", own.name}));
    return false;
  });
}

bool Importer::sweep(const std::function<bool(KeyLedger::Name&)>& visit) {
  return pipeline_.set_repeatable(true) &&
         passes(options_.ledger->sweep(
             [&](KeyLedger::Name& name) { return !failure().why.empty() || visit(name); },
             [this] { return pipeline_.settle(); })) &&
         failure().why.empty();
}

bool Importer::settle() {
  if (!pipeline_.settle()) return false;
  return options_.ledger == nullptr || !options_.ledger->needs_sweep() ||
         sweep([](KeyLedger::Name& name) { return !name.is_deleted; });
}

bool Importer::release_deadlines() {
  if (options_.ledger == nullptr) return !has_held_ || release_by_scan(KeyScan::Of::kHeld);
  return sweep([this](KeyLedger::Name& own) {
    if (std::exchange(own.is_timed, false)) {
      static_cast<void>(pipeline_.select(own.db) &&
                        pipeline_.add({"TRANSFER", "RELEASE", own.name}));
    }
    return true;
  });
}

bool Importer::release_by_scan(KeyScan::Of keys_of) {
  std::vector<std::string> keys;
  for (int64_t db = 0; db < facts_.databases; ++db) {
    if (!pipeline_.set_repeatable(true) || !pipeline_.select(static_cast<uint64_t>(db))) break;
    for (KeyScan scan(link_, keys_of); pipeline_.settle() && scan.next(&keys);) {
      for (const std::string& key : keys) {
        if (!pipeline_.add({"TRANSFER", "RELEASE", key})) return false;
      }
    }
  }
  return pipeline_.settle() && passes(link_.error());
}

bool Importer::finish() {
  const std::string racks = std::to_string(facts_.other_racks);
  if (facts_.other_racks != 0) {
    const std::optional<std::string> reply = pipeline_.must({"WAIT", racks, "10000"});
    if (reply && integer_of_reply(*reply) < facts_.other_racks) {
      warn_("not every rack has confirmed the imported data yet; those that lag will catch up");
    }
  }
  if (facts_.is_durable && !pipeline_.must({"WAITAOF", "1", "0", "60000"})) return false;
  if (const int64_t evicted = count_evictions().value_or(0); evicted != 0) {
    warn_(eviction_warning(evicted));
  }
  return pipeline_.settle();
}

void Importer::note(uint64_t db, std::string_view key, bool is_timed, bool is_deleted) {
  has_held_ |= is_timed;
  // The node refuses the write to a database that it lacks.
  const bool exists = db == KeyLedger::kLibraries || std::cmp_less(db, facts_.databases);
  if (options_.ledger == nullptr || !exists || (options_.owns_all_data && !is_timed && !is_deleted))
    return;
  options_.ledger->note({static_cast<DatabaseIndex>(db), key, is_timed, is_deleted});
}

}  // namespace dyno
