// SPDX-License-Identifier: Apache-2.0
//
// Merges the nodes' diagnoses for the console. This is the one place where names of keys and
// arguments leave the HTTP ports.
#include <algorithm>
#include <cstdio>
#include <map>
#include <tuple>
#include <vector>

#include "engine/base/system_clock.h"
#include "protocol/json_writer.h"
#include "protocol/peer_message.h"
#include "src/admin/console_data.h"
#include "src/admin/legible.h"
#include "src/admin/slow_rows.h"

namespace dyno {
namespace {

using Diagnoses = std::map<NodeIndex, Diagnosis>;

template <class Row, class Weight>
void keep_heaviest(std::vector<Row>* rows, Weight weight) {
  constexpr size_t kRowsMax = 20;
  std::ranges::stable_sort(*rows, std::greater<>(), weight);
  rows->resize(std::min(rows->size(), kRowsMax));
}

void add_merged_commands(const Diagnoses& diagnoses, JsonWriter& json) {
  std::map<std::string_view, Diagnosis::Command> by_name;
  for (const auto& [node, diagnosis] : diagnoses) {
    for (const Diagnosis::Command& command : diagnosis.commands) {
      Diagnosis::Command& sum = by_name[command.name];
      sum = {command.name, sum.calls_per_second + command.calls_per_second,
             sum.busy_share + command.busy_share, std::max(sum.p99_us, command.p99_us)};
    }
  }
  std::vector<Diagnosis::Command> rows;
  for (const auto& [name, command] : by_name) rows.push_back(command);
  keep_heaviest(&rows, &Diagnosis::Command::busy_share);
  json.name("commands").open('[');
  for (const Diagnosis::Command& row : rows) {
    json.open('{').add("name", row.name).add("calls", row.calls_per_second);
    json.add("busy", row.busy_share).add("p99_us", row.p99_us).close('}');
  }
  json.close(']');
}

void add_slow_commands(const Diagnoses& diagnoses, const Viewer& viewer, JsonWriter& json) {
  std::vector<SlowRow> rows = slow_rows(diagnoses);
  keep_heaviest(&rows, [](const SlowRow& row) { return row.command.duration_us; });
  json.name("slow").open('[');
  for (const auto& [command, node, through] : rows) {
    json.open('{').add("node", node).add("at_s", command.at_s).add("name", command.name);
    json.add("duration_us", command.duration_us);
    if (through != kNoNode) json.add("through", through);
    if (viewer.may_see_slow_log()) {
      json.add("client", command.client).name("words").open('[');
      for (const std::string_view word : command.words) json.value(legible(word));
      json.close(']');
    }
    json.close('}');
  }
  json.close(']');
}

// The commands on a key add up over its replicas, but its size does not.
void add_keys(const Diagnoses& diagnoses, bool are_hot, const Viewer& viewer, JsonWriter& json) {
  struct Row {
    Diagnosis::Key key;
    std::vector<NodeIndex> nodes;
  };
  std::map<std::tuple<DatabaseIndex, std::string_view, bool>, Row> by_name;
  for (const auto& [node, diagnosis] : diagnoses) {
    for (const Diagnosis::Key& key : are_hot ? diagnosis.hot : diagnosis.large) {
      Row& row = by_name[{key.db, key.name, key.is_cut}];
      const double sum = row.key.size + key.size;
      if (key.size >= row.key.size) row.key = key;
      if (are_hot) row.key.size = sum;
      row.nodes.push_back(node);
    }
  }
  std::vector<Row> rows;
  for (auto& [name, row] : by_name) rows.push_back(std::move(row));
  keep_heaviest(&rows, [](const Row& row) { return row.key.size; });
  json.name(are_hot ? "hot" : "large").open('[');
  for (const auto& [key, nodes] : rows) {
    json.open('{').add("db", key.db).add("kind", key.kind).add("size", key.size);
    json.add("length", key.length).add_list("nodes", nodes);
    if (viewer.may_see_key(key.db, key.name, key.is_cut)) {
      json.add("name", legible(key.name)).add("is_cut", key.is_cut);
    }
    json.close('}');
  }
  json.close(']');
}

// A setting that some version lacks does not differ for that.
void add_differing_settings(const Diagnoses& diagnoses, JsonWriter& json) {
  std::map<std::string_view, std::map<std::string_view, std::vector<NodeIndex>>> settings;
  for (const auto& [node, diagnosis] : diagnoses) {
    for (const auto& [name, value] : diagnosis.settings) settings[name][value].push_back(node);
  }
  json.name("settings").open('[');
  for (const auto& [name, values] : settings) {
    if (values.size() == 1) continue;
    json.open('{').add("name", name).name("values").open('[');
    for (const auto& [value, nodes] : values) {
      json.open('{').add("value", legible(value)).add_list("nodes", nodes).close('}');
    }
    json.close(']').close('}');
  }
  json.close(']');
}

}  // namespace

std::string diagnosis_json(const RingRecord& record, const Viewer& viewer) {
  Diagnoses diagnoses;
  std::vector<NodeIndex> nodes;
  bool has_sampled = true;
  double searched_share = 1;
  for (const auto& [node, heard] : record.diagnoses) {
    Diagnosis diagnosis;
    if (monotonic_us() - heard.at_us > record.fresh_us || !read_body(heard.body, &diagnosis))
      continue;
    nodes.push_back(node);
    has_sampled &= diagnosis.has_sampled;
    searched_share = std::min(searched_share, diagnosis.searched_share);
    diagnoses[node] = std::move(diagnosis);
  }
  JsonWriter json;
  json.open('{').add("viewer", viewer.name()).add_list("nodes", nodes);
  json.add("has_sampled", has_sampled).add("searched_share", searched_share);
  add_merged_commands(diagnoses, json);
  add_slow_commands(diagnoses, viewer, json);
  add_keys(diagnoses, /*are_hot=*/true, viewer, json);
  add_keys(diagnoses, /*are_hot=*/false, viewer, json);
  add_differing_settings(diagnoses, json);
  return json.close('}').text();
}

}  // namespace dyno
