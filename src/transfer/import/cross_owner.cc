// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/import/cross_owner.h"

#include <map>
#include <string>
#include <vector>

#include "protocol/words.h"
#include "src/acl/key_specs.h"
#include "src/acl/secrets.h"
#include "src/peers/serving/request_text.h"
#include "src/transfer/formats/node_requests.h"

namespace dyno {

uint64_t destination_db(std::string_view name, Words words, uint64_t db) {
  if (name == "MOVE") return parse_uint64(words[2]).value_or(db);
  for (size_t i = 3; name == "COPY" && i + 1 < words.size(); ++i) {
    if (is_word(words[i], "DB")) db = parse_uint64(words[i + 1]).value_or(db);
  }
  return db;
}

bool CrossOwnerWrite::apply(const CommandSpec& spec) {
  const std::string_view name = spec.name;
  // A ring splits the first two itself. The third only caches its result.
  if (name == "DEL" || name == "UNLINK") return pipeline_.add(words_);
  if (name == "PFCOUNT") return true;
  if (name.starts_with("MSET")) return set_each();
  // With one key, a list or set of one element would lose its deadline in between.
  if (words_.size() > 2 && words_[1] != words_[2]) {
    if (name == "SMOVE") {
      return pipeline_.add({"SREM", words_[1], words_[3]}) &&
             pipeline_.add({"SADD", words_[2], words_[3]});
    }
    if (name.ends_with("RPOPLPUSH")) return move_element("RIGHT", "LEFT");
    if (name.ends_with("LMOVE")) return move_element(words_[3], words_[4]);
  }
  const std::optional<std::string> reply = pipeline_.call(words_);
  if (!reply) return false;
  if (!is_beyond_one_owner(*reply)) return pipeline_.check(words_, *reply);
  if (name == "COPY") return copy_key(words_[1], words_[2], destination_db(name, words_, db_));
  if (name.starts_with("RENAME")) {
    return copy_key(words_[1], words_[2], db_) && pipeline_.add({"UNLINK", words_[1]});
  }
  return run_on_copies(spec);
}

bool CrossOwnerWrite::is_beyond_one_owner(std::string_view reply) {
  return reply.starts_with("-CROSSSLOT") || reply.starts_with("-ERR BY and GET patterns");
}

bool CrossOwnerWrite::set_each() {
  const Words options = words_.subspan(std::min<size_t>(keys_.back() + 2, words_.size()));
  std::vector<std::string_view> set = {"SET", "", ""};
  set.insert(set.end(), options.begin(), options.end());
  for (const size_t key : keys_) {
    if (key + 1 >= words_.size()) return pipeline_.add(words_);
    set[1] = words_[key];
    set[2] = words_[key + 1];
    if (!pipeline_.add(set)) return false;
  }
  return true;
}

bool CrossOwnerWrite::move_element(std::string_view from_end, std::string_view to_end) {
  const auto reply = pipeline_.must({is_word(from_end, "LEFT") ? "LPOP" : "RPOP", words_[1]});
  if (!reply) return false;
  const std::optional<std::string_view> element = bulk_of_reply(*reply);
  return !element ||
         pipeline_.add({is_word(to_end, "LEFT") ? "LPUSH" : "RPUSH", words_[2], *element});
}

bool CrossOwnerWrite::copy_key(std::string_view from, std::string_view to, uint64_t to_db) {
  const std::optional<std::string> reply = pipeline_.must({"TRANSFER", "DUMP", from});
  if (!reply || !pipeline_.select(to_db)) return false;
  const std::optional<DumpedKey> key = dumped_key_of(*reply);
  if (!key) return pipeline_.add({"UNLINK", to});
  const std::string deadline = std::to_string(std::max<int64_t>(key->deadline_ms, 0));
  return pipeline_.add({"RESTORE", to, deadline, key->payload, "REPLACE", "ABSTTL"});
}

// The copies have one hash tag, and so one owner.
bool CrossOwnerWrite::run_on_copies(const CommandSpec& spec) {
  const std::string prefix = "{dyno-import-" + random_hex(8) + "}";
  std::map<std::string_view, std::string> copies;
  std::vector<std::string_view> words(words_.begin(), words_.end());
  for (const size_t key : keys_) {
    const auto [copy, is_new] = copies.emplace(words_[key], prefix + std::to_string(key));
    words[key] = copy->second;
    if (!is_new) continue;
    ledger_.note({.db = db_, .name = copy->second});
    if (!copy_key(words_[key], copy->second, db_)) return false;
  }
  const std::optional<std::string> reply = pipeline_.call(words);
  if (!reply) return false;
  if (is_beyond_one_owner(*reply)) {
    return pipeline_.fail("the ring cannot run this " + std::string(spec.name) + " of the source",
                          /*is_transient=*/true);
  }
  if (!pipeline_.check(words_, *reply)) return false;
  for (size_t nth = 0; nth < keys_.size(); ++nth) {
    const auto key = static_cast<size_t>(keys_[nth]);
    const bool is_written = key_use(key_flags(spec, words_, nth)).writes;
    if (is_written && !copy_key(words[key], words_[key], db_)) return false;
  }
  for (const auto& [_, copy] : copies) {
    ledger_.note({.db = db_, .name = copy, .is_deleted = true});
    if (!pipeline_.add({"UNLINK", copy})) return false;
  }
  return true;
}

}  // namespace dyno
