// SPDX-License-Identifier: Apache-2.0
#include "tests/simulator/modules.h"

#include <algorithm>
#include <set>

#include "protocol/number.h"
#include "src/peers/serving/request_text.h"
#include "tests/simulator/world.h"

namespace dyno::simulator {
namespace {

// As Op::place.
constexpr std::string_view kModuleRoot = "root";
constexpr std::string_view kModuleAddition = "addition";

bool module_key_lasts(const std::string& key) {
  return key.back() % 8 < 4;
}

// No such text is a part of another.
std::string item_of(const Op& op) {
  return "\"v" + std::to_string(op.id) + "\"";
}

std::vector<std::string> draw_document_command(Random& random, Op* op) {
  const std::string& key = op->keys.front();
  const std::string item = item_of(*op);
  const int64_t dice = random.below(module_key_lasts(key) ? 80 : 100);
  if (dice < 10) {
    op->write = false;
    return {"JSON.GET", key, "$.n"};
  }
  if (dice < 20) {
    op->place = kModuleRoot;
    return {"JSON.SET", key, "$", R"({"n":0,"list":[],"queue":[]})", "NX"};
  }
  if (dice < 35) {
    op->amount = random.between(1, 9);
    return {"JSON.NUMINCRBY", key, "$.n", std::to_string(op->amount)};
  }
  if (dice < 50) {
    op->place = kModuleAddition;
    if (dice < 42) return {"JSON.ARRAPPEND", key, "$.list", item};
    return {"JSON.MERGE", key, "$.o" + std::to_string(op->id / 64), "{" + item + ":1}"};
  }
  if (dice < 58) return {"JSON.ARRINSERT", key, "$.queue", "0", item};
  if (dice < 66) return {"JSON.ARRPOP", key, "$.queue"};
  if (dice < 74) return {"JSON.SET", key, "$.m", "{\"x\":" + item + "}"};
  if (dice < 80) return {"JSON.DEL", key, dice < 77 ? "$.m" : "$.m.x"};
  if (dice < 92) return {"JSON.MERGE", key, "$.m", "{\"y\":" + item + "}"};
  if (dice < 97) return {"JSON.DEL", key, "$.*"};
  return {"DEL", key};
}

std::vector<std::string> draw_filter_command(Random& random, Op* op) {
  const std::string& key = op->keys.front();
  const int64_t dice = random.below(module_key_lasts(key) ? 95 : 100);
  if (dice >= 95) return {"DEL", key};
  op->write = dice < 60;
  if (!op->write) return {"BF.CARD", key};
  op->place = kModuleAddition;
  return {"BF.INSERT", key, "CAPACITY", "8", "ITEMS", item_of(*op)};
}

std::string answer_of(NodeEngine& engine, const std::vector<std::string>& words) {
  std::string bytes;
  append_request(&bytes, {words.begin(), words.end()});
  return engine.run(bytes).value();
}

}  // namespace

std::vector<std::string> draw_module_command(Random& random, Op* op) {
  op->write = true;
  const bool is_document = op->family == Family::kDocument;
  return is_document ? draw_document_command(random, op) : draw_filter_command(random, op);
}

void World::check_modules() {
  for (const auto& [family, name] : keys_) {
    if (family != Family::kDocument && family != Family::kFilter) continue;
    const std::string& key = name;
    const auto engine_of = [&](RackNumber rack) -> NodeEngine& {
      NodeEngine& engine = *processes_[owner(rack, key)].engine;
      (void)engine.state_of(key);  // Brings it back into memory.
      return engine;
    };
    NodeEngine& first = engine_of(first_rack());
    for (const Topology::Rack& rack : topology_.racks()) {
      if (answer_of(engine_of(rack.number), {"DUMP", key}) == answer_of(first, {"DUMP", key}))
        continue;
      return fail("rack " + std::to_string(rack.number) + " shows another " + key, key);
    }
    if (!module_key_lasts(key)) continue;
    std::set<const Op*> kept;
    int64_t most = 0;
    int roots = 0;
    bool has_root = family == Family::kFilter;
    for (const WrittenFrame& frame : ledger_.frames) {
      const Op& op = ledger_.ops.at(frame.op);
      if (op.keys.front() != key) continue;
      roots += op.place == kModuleRoot ? 1 : 0;
      has_root |= op.place == kModuleRoot && must_survive(frame);
      most += op.amount;
      if (must_survive(frame)) kept.insert(&op);
    }
    // A later root replaces the edits of an earlier one.
    if (roots > 1 || !has_root) continue;
    probe<"additions to a document or filter checked">();
    const std::string text = roots == 0 ? "" : answer_of(first, {"JSON.GET", key});
    int64_t least = 0;
    for (const Op* op : kept) {
      least += op->amount;
      if (op->place != kModuleAddition) continue;
      const bool shows = roots == 0 ? answer_of(first, {"BF.EXISTS", key, item_of(*op)}) == ":1\r\n"
                                    : text.find(item_of(*op)) != text.npos;
      if (!shows) return fail(key + " has lost " + item_of(*op), key);
    }
    if (roots == 0) continue;
    const std::string number = answer_of(first, {"JSON.GET", key, ".n"});
    const int64_t sum = parse_int64(bulk_of_reply(number).value_or("")).value_or(-1);
    if (sum < least || sum > most) {
      return fail(key + " has counted " + std::to_string(sum) + " of at least " +
                      std::to_string(least) + " and at most " + std::to_string(most),
                  key);
    }
  }
}

}  // namespace dyno::simulator
