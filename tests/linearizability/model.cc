// SPDX-License-Identifier: Apache-2.0
#include "tests/linearizability/model.h"

#include <algorithm>
#include <type_traits>
#include <utility>

namespace dyno::linearizability {
namespace {

Reply text_reply(std::string text) {
  return {Reply::Kind::kText, std::move(text)};
}
Reply number_reply(int64_t number) {
  return {Reply::Kind::kNumber, std::to_string(number)};
}
Reply error_reply(std::string code) {
  return {Reply::Kind::kError, std::move(code)};
}
Reply array_reply(std::vector<Reply> items) {
  return {Reply::Kind::kArray, "", std::move(items)};
}

Reply texts_reply(const Words& texts) {
  Reply array = array_reply({});
  for (const std::string& text : texts) array.items.push_back(text_reply(text));
  return array;
}

// One command at its key's value, which is absent or of the command's type.
struct Call {
  const Words& words;
  Value& value;
  const Reply* seen;

  bool is_absent() const { return std::holds_alternative<std::monostate>(value); }
  bool has_option(std::string_view option) const {
    return std::find(words.begin() + 3, words.end(), option) != words.end();
  }
  int64_t integer(size_t at) const { return *integer_of(words[at]); }
  template <typename Type>
  Type& created() {
    return is_absent() ? value.emplace<Type>() : std::get<Type>(value);
  }
};

Reply model_get(Call& call) {
  return call.is_absent() ? Reply{} : text_reply(std::get<std::string>(call.value));
}

Reply model_set(Call& call) {
  const bool is_set = call.is_absent() || !call.has_option("NX");
  Reply reply = is_set ? text_reply("OK") : Reply{};
  if (call.has_option("GET")) {
    if (!call.is_absent() && !std::holds_alternative<std::string>(call.value)) {
      return error_reply("WRONGTYPE");
    }
    reply = model_get(call);
  }
  if (is_set) call.value = call.words[2];
  return reply;
}

Reply model_getdel(Call& call) {
  Reply reply = model_get(call);
  call.value = {};
  return reply;
}

Reply model_del(Call& call) {
  const bool was_absent = call.is_absent();
  call.value = {};
  return number_reply(was_absent ? 0 : 1);
}

Reply add_to(std::string& number, int64_t step) {
  std::optional<int64_t> count = integer_of(number);
  if (!count || __builtin_add_overflow(*count, step, &*count)) return error_reply("ERR");
  number = std::to_string(*count);
  return number_reply(*count);
}

Reply model_incr(Call& call) {
  if (call.is_absent()) call.value = "0";
  return add_to(call.created<std::string>(), call.words.size() > 2 ? call.integer(2) : 1);
}

Reply model_append(Call& call) {
  return number_reply(std::ssize(call.created<std::string>() += call.words[2]));
}

Reply model_setrange(Call& call) {
  if (call.integer(2) < 0) return error_reply("ERR");
  const std::string& part = call.words[3];
  if (part.empty() && call.is_absent()) return number_reply(0);
  auto& text = call.created<std::string>();
  if (part.empty()) return number_reply(std::ssize(text));
  const auto at = static_cast<size_t>(call.integer(2));
  text.resize(std::max(text.size(), at + part.size()));
  return number_reply(std::ssize(text.replace(at, part.size(), part)));
}

Reply model_getrange(Call& call) {
  const std::string text = model_get(call).text;
  const int64_t first = call.integer(2) + (call.integer(2) < 0 ? std::ssize(text) : 0);
  return text_reply(
      text.substr(static_cast<size_t>(std::clamp<int64_t>(first, 0, std::ssize(text)))));
}

template <typename Collection>
Reply model_remove(Call& call) {
  return number_reply(static_cast<int64_t>(call.created<Collection>().erase(call.words[2])));
}

Reply model_hset(Call& call) {
  const bool is_new =
      call.created<HashValue>().insert_or_assign(call.words[2], call.words[3]).second;
  return number_reply(is_new ? 1 : 0);
}

Reply model_hget(Call& call) {
  const auto& fields = call.created<HashValue>();
  const auto found = fields.find(call.words[2]);
  return found == fields.end() ? Reply{} : text_reply(found->second);
}

Reply model_hincrby(Call& call) {
  return add_to(call.created<HashValue>().try_emplace(call.words[2], "0").first->second,
                call.integer(3));
}

Reply model_sadd(Call& call) {
  auto& members = call.created<SetValue>();
  const int64_t before = std::ssize(members);
  members.insert(call.words.begin() + 2, call.words.end());
  return number_reply(std::ssize(members) - before);
}

Reply model_sismember(Call& call) {
  return number_reply(call.created<SetValue>().contains(call.words[2]) ? 1 : 0);
}

// Any order is right.
Reply model_smembers(Call& call) {
  const auto& members = call.created<SetValue>();
  const Reply sorted = texts_reply({members.begin(), members.end()});
  const bool is_seen = call.seen != nullptr && call.seen->kind == sorted.kind &&
                       std::ranges::is_permutation(call.seen->items, sorted.items);
  return is_seen ? *call.seen : sorted;
}

Reply model_zadd(Call& call) {
  const int64_t score = call.integer(call.words.size() - 2);
  const auto [member, is_new] = call.created<ScoreValue>().try_emplace(call.words.back(), score);
  member->second = call.words[2] == "GT" ? std::max(member->second, score) : score;
  return number_reply(is_new ? 1 : 0);
}

Reply model_zincrby(Call& call) {
  return text_reply(std::to_string(call.created<ScoreValue>()[call.words[3]] += call.integer(2)));
}

Reply model_zscore(Call& call) {
  const auto& scores = call.created<ScoreValue>();
  const auto found = scores.find(call.words[2]);
  return found == scores.end() ? Reply{} : text_reply(std::to_string(found->second));
}

Reply model_zpopmin(Call& call) {
  auto& scores = call.created<ScoreValue>();
  if (scores.empty()) return array_reply({});
  const auto least =
      scores.extract(std::ranges::min_element(scores, {}, &ScoreValue::value_type::second));
  return texts_reply({least.key(), std::to_string(least.mapped())});
}

Reply model_lpush(Call& call) {
  auto& list = call.created<Words>();
  list.insert(list.begin(), call.words.rbegin(), call.words.rend() - 2);
  return number_reply(std::ssize(list));
}

Reply model_rpop(Call& call) {
  if (call.is_absent()) return {};
  auto& list = call.created<Words>();
  const std::string last = std::move(list.back());
  list.pop_back();
  return call.words[0] == "RPOP" ? text_reply(last) : texts_reply({call.words[1], last});
}

Reply model_lrange(Call& call) {
  return texts_reply(call.created<Words>());
}

Reply model_linsert(Call& call) {
  if (call.is_absent()) return number_reply(0);
  auto& list = call.created<Words>();
  const auto pivot = std::find(list.begin(), list.end(), call.words[3]);
  if (pivot == list.end()) return number_reply(-1);
  list.insert(call.words[2] == "AFTER" ? pivot + 1 : pivot, call.words[4]);
  return number_reply(std::ssize(list));
}

Reply model_lrem(Call& call) {
  auto& list = call.created<Words>();
  const int64_t count = call.integer(2);
  if (count < 0) std::reverse(list.begin(), list.end());
  int64_t removed = 0;
  for (auto at = list.begin(); at != list.end() && (count == 0 || removed < std::abs(count));) {
    const bool is_match = *at == call.words[3];
    at = is_match ? list.erase(at) : at + 1;
    removed += is_match ? 1 : 0;
  }
  if (count < 0) std::reverse(list.begin(), list.end());
  return number_reply(removed);
}

Reply model_ltrim(Call& call) {
  auto& list = call.created<Words>();
  const int64_t size = std::ssize(list);
  const auto position = [&](size_t at) {
    return call.integer(at) + (call.integer(at) < 0 ? size : 0);
  };
  const int64_t first = std::max<int64_t>(position(2), 0);
  const int64_t last = std::min(position(3), size - 1);
  list = first > last ? Words() : Words(list.begin() + first, list.begin() + last + 1);
  return text_reply("OK");
}

std::optional<std::pair<int64_t, int64_t>> stream_id_of(std::string_view id) {
  const size_t dash = id.find('-');
  if (dash == std::string_view::npos) return std::nullopt;
  const auto time = integer_of(id.substr(0, dash));
  const auto sequence = integer_of(id.substr(dash + 1));
  if (!time || !sequence) return std::nullopt;
  return std::pair(*time, *sequence);
}

// The server chooses ids, so any is right that keeps the entries in order.
void learn_id(StreamValue& stream, size_t at, const std::string& id) {
  const auto learned = stream_id_of(id);
  StreamValue::Entry& entry = stream.entries[at];
  if (!entry.id.empty() || learned <= stream_id_of(stream.last_trimmed)) return;
  for (size_t other = 0; other < stream.entries.size(); ++other) {
    const auto known = stream_id_of(stream.entries[other].id);
    if (known && (other < at ? *known >= *learned : *known <= *learned)) return;
  }
  entry.id = id;
  for (const std::string& group : std::exchange(entry.read_by, {})) {
    stream.groups[group].pending.insert(id);
  }
}

Reply model_xadd(Call& call) {
  auto& stream = call.created<StreamValue>();
  const bool is_capped = call.words[2] == "MAXLEN";
  stream.entries.push_back({"", Words(call.words.begin() + (is_capped ? 5 : 3), call.words.end())});
  if (call.seen != nullptr) learn_id(stream, stream.entries.size() - 1, call.seen->text);
  Reply reply = text_reply(stream.entries.back().id);
  while (is_capped && std::ssize(stream.entries) > std::max<int64_t>(call.integer(3), 0)) {
    if (!stream.entries.front().id.empty()) stream.last_trimmed = stream.entries.front().id;
    stream.entries.erase(stream.entries.begin());
    for (auto& [name, group] : stream.groups) group.next -= group.next > 0 ? 1 : 0;
  }
  return reply;
}

Reply model_xgroup(Call& call) {
  if (call.is_absent() && call.words.size() == 5) return error_reply("ERR");
  auto& stream = call.created<StreamValue>();
  const StreamValue::Group group{call.words[4] == "$" ? stream.entries.size() : 0};
  const bool is_new = stream.groups.emplace(call.words[3], group).second;
  return is_new ? text_reply("OK") : error_reply("BUSYGROUP");
}

StreamValue::Group* named_group(Call& call) {
  if (call.is_absent()) return nullptr;
  auto& groups = call.created<StreamValue>().groups;
  const auto found = groups.find(call.words[2]);
  return found == groups.end() ? nullptr : &found->second;
}

Reply model_xreadgroup(Call& call) {
  StreamValue::Group* group = named_group(call);
  if (group == nullptr) return error_reply("NOGROUP");
  auto& stream = call.created<StreamValue>();
  if (group->next == stream.entries.size()) return {};
  const size_t at = group->next++;
  StreamValue::Entry& entry = stream.entries[at];
  entry.id.empty() ? entry.read_by.insert(call.words[2]) : group->pending.insert(entry.id);

  const Reply* id = call.seen;
  for (const size_t item : {0, 1, 0, 0}) {
    id = id != nullptr && item < id->items.size() ? &id->items[item] : nullptr;
  }
  if (id != nullptr) learn_id(stream, at, id->text);
  const Reply entries =
      array_reply({array_reply({text_reply(entry.id), texts_reply(entry.fields)})});
  return array_reply({array_reply({text_reply(call.words[call.words.size() - 2]), entries})});
}

Reply model_xack(Call& call) {
  StreamValue::Group* group = named_group(call);
  if (group == nullptr) return number_reply(0);
  const auto is_named = [&](const std::string& id) { return call.has_option(id); };
  return number_reply(static_cast<int64_t>(std::erase_if(group->pending, is_named)));
}

// In the order of Value.
enum class Needs : uint8_t { kAnything, kString, kList, kStream, kHash, kSet, kScores };

// In a syntax, K is the key, # an integer, _ any word, V a word that is only stored, and ... any
// more of the last.
struct Form {
  Words syntax;
  Needs needs;
  Reply (*run)(Call&);
};

const std::vector<Form>& modelled_forms() {
  static const std::vector<Form> forms = {
      {{"GET", "K"}, Needs::kString, model_get},
      {{"SET", "K", "V"}, Needs::kAnything, model_set},
      {{"SET", "K", "V", "NX"}, Needs::kAnything, model_set},
      {{"SET", "K", "V", "GET"}, Needs::kAnything, model_set},
      {{"SET", "K", "V", "NX", "GET"}, Needs::kAnything, model_set},
      {{"GETDEL", "K"}, Needs::kString, model_getdel},
      {{"DEL", "K"}, Needs::kAnything, model_del},
      {{"INCR", "K"}, Needs::kString, model_incr},
      {{"INCRBY", "K", "#"}, Needs::kString, model_incr},
      {{"APPEND", "K", "_"}, Needs::kString, model_append},
      {{"SETRANGE", "K", "#", "_"}, Needs::kString, model_setrange},
      {{"GETRANGE", "K", "#", "-1"}, Needs::kString, model_getrange},
      {{"HSET", "K", "_", "V"}, Needs::kHash, model_hset},
      {{"HGET", "K", "_"}, Needs::kHash, model_hget},
      {{"HDEL", "K", "_"}, Needs::kHash, model_remove<HashValue>},
      {{"HINCRBY", "K", "_", "#"}, Needs::kHash, model_hincrby},
      {{"SADD", "K", "_", "..."}, Needs::kSet, model_sadd},
      {{"SREM", "K", "_"}, Needs::kSet, model_remove<SetValue>},
      {{"SISMEMBER", "K", "_"}, Needs::kSet, model_sismember},
      {{"SMEMBERS", "K"}, Needs::kSet, model_smembers},
      {{"ZADD", "K", "#", "_"}, Needs::kScores, model_zadd},
      {{"ZADD", "K", "GT", "#", "_"}, Needs::kScores, model_zadd},
      {{"ZINCRBY", "K", "#", "_"}, Needs::kScores, model_zincrby},
      {{"ZREM", "K", "_"}, Needs::kScores, model_remove<ScoreValue>},
      {{"ZSCORE", "K", "_"}, Needs::kScores, model_zscore},
      {{"ZPOPMIN", "K"}, Needs::kScores, model_zpopmin},
      {{"LPUSH", "K", "V", "..."}, Needs::kList, model_lpush},
      {{"RPOP", "K"}, Needs::kList, model_rpop},
      {{"BRPOP", "K", "_"}, Needs::kList, model_rpop},
      {{"LRANGE", "K", "0", "-1"}, Needs::kList, model_lrange},
      {{"LINSERT", "K", "BEFORE", "_", "V"}, Needs::kList, model_linsert},
      {{"LINSERT", "K", "AFTER", "_", "V"}, Needs::kList, model_linsert},
      {{"LREM", "K", "#", "_"}, Needs::kList, model_lrem},
      {{"LTRIM", "K", "#", "#"}, Needs::kList, model_ltrim},
      {{"XADD", "K", "*", "_", "V", "..."}, Needs::kStream, model_xadd},
      {{"XADD", "K", "MAXLEN", "#", "*", "_", "V", "..."}, Needs::kStream, model_xadd},
      {{"XGROUP", "CREATE", "K", "_", "0"}, Needs::kStream, model_xgroup},
      {{"XGROUP", "CREATE", "K", "_", "$"}, Needs::kStream, model_xgroup},
      {{"XGROUP", "CREATE", "K", "_", "0", "MKSTREAM"}, Needs::kStream, model_xgroup},
      {{"XGROUP", "CREATE", "K", "_", "$", "MKSTREAM"}, Needs::kStream, model_xgroup},
      {{"XREADGROUP", "GROUP", "_", "_", "COUNT", "1", "STREAMS", "K", ">"},
       Needs::kStream,
       model_xreadgroup},
      {{"XREADGROUP", "GROUP", "_", "_", "COUNT", "1", "BLOCK", "#", "STREAMS", "K", ">"},
       Needs::kStream,
       model_xreadgroup},
      {{"XACK", "K", "_", "_", "..."}, Needs::kStream, model_xack},
  };
  return forms;
}

bool has_syntax(const Words& command, const Words& syntax) {
  const bool is_open = syntax.back() == "...";
  const size_t fixed = syntax.size() - (is_open ? 1 : 0);
  if (is_open ? command.size() < fixed : command.size() != fixed) return false;
  for (size_t at = 0; at < fixed; ++at) {
    const std::string_view wanted = syntax[at];
    if (wanted == "K" || wanted == "V" || wanted == "_") continue;
    if (wanted == "#" ? !integer_of(command[at]) : wanted != command[at]) return false;
  }
  return true;
}

const Form* form_of(const Words& command) {
  for (const Form& form : modelled_forms()) {
    if (has_syntax(command, form.syntax)) return &form;
  }
  return nullptr;
}

size_t position_in(const Form& form, std::string_view mark) {
  return static_cast<size_t>(std::find(form.syntax.begin(), form.syntax.end(), mark) -
                             form.syntax.begin());
}

// Nothing, or a collection without elements.
bool is_no_key(const Value& value) {
  const auto is_empty = []<typename Type>(const Type& each) {
    if constexpr (requires { each.empty(); })
      return each.empty() && !std::is_same_v<Type, std::string>;
    return std::is_same_v<Type, std::monostate>;
  };
  return std::visit(is_empty, value);
}

bool run_command(Keys& keys, const Words& command, const Reply* seen) {
  const Form& form = *form_of(command);
  const auto place = keys.try_emplace(command[position_in(form, "K")]).first;
  Call call{command, place->second, seen};
  const bool fits = call.is_absent() || form.needs == Needs::kAnything ||
                    call.value.index() == static_cast<size_t>(form.needs);
  const Reply reply = fits ? form.run(call) : error_reply("WRONGTYPE");
  if (is_no_key(call.value)) keys.erase(place);
  return seen == nullptr || reply == *seen;
}

bool changed_nothing(const Words& command, const Reply& seen) {
  const std::string& name = command[0];
  static const std::set<std::string> reads = {"GET",       "GETRANGE", "HGET",  "LRANGE",
                                              "SISMEMBER", "SMEMBERS", "ZSCORE"};
  static const std::set<std::string> blind_writes = {"APPEND", "HINCRBY", "HSET",
                                                     "INCR",   "INCRBY",  "ZADD"};
  if (reads.contains(name) || seen.kind == Reply::Kind::kError) return true;
  if (name == "SET") {
    const bool is_null = seen.kind == Reply::Kind::kNull;
    return command.size() > 3 && command[3] == "NX" && is_null == (command.size() == 4);
  }
  if (blind_writes.contains(name)) return false;
  return seen.kind == Reply::Kind::kNull || seen == number_reply(0) || seen == number_reply(-1);
}

}  // namespace

bool is_modelled(const Words& command) {
  return form_of(command) != nullptr;
}

size_t stored_at(const Words& command) {
  const Form& form = *form_of(command);
  const size_t at = position_in(form, "V");
  return at < form.syntax.size() ? at : 0;
}

bool run_commands(Keys& keys, std::span<const Words> commands, const Reply* seen) {
  if (commands.size() == 1) return run_command(keys, commands[0], seen);
  if (seen != nullptr && seen->items.size() != commands.size()) return false;
  for (size_t at = 0; at < commands.size(); ++at) {
    if (!run_command(keys, commands[at], seen != nullptr ? &seen->items[at] : nullptr)) {
      return false;
    }
  }
  return true;
}

void forget_unnamed(Keys& keys, const std::set<std::string>& named) {
  for (auto& [key, value] : keys) {
    auto* stream = std::get_if<StreamValue>(&value);
    if (stream == nullptr) continue;
    for (auto& [name, group] : stream->groups) {
      std::erase_if(group.pending, [&](const std::string& id) { return !named.contains(id); });
    }
  }
}

bool is_read(std::span<const Words> commands, const Reply& seen) {
  if (commands.size() == 1) return changed_nothing(commands[0], seen);
  return std::equal(commands.begin(), commands.end(), seen.items.begin(), seen.items.end(),
                    changed_nothing);
}

}  // namespace dyno::linearizability
