// SPDX-License-Identifier: Apache-2.0
#include "src/admin/metrics.h"

#include <algorithm>
#include <cctype>
#include <cstdio>
#include <map>
#include <utility>
#include <vector>

#include "engine/base/error_counts.h"
#include "protocol/number.h"
#include "protocol/words.h"
#include "src/commands/info.h"
#include "src/peers/ring_node.h"
#include "src/server/server.h"

namespace dyno {
namespace {

// One quote, or a byte that is no UTF-8, would spoil the whole page. So such bytes are written as
// in a URL, which keeps different values apart.
std::string label(std::string_view name, std::string_view value) {
  std::string text = std::string(name) + "=\"";
  for (const char c : value) {
    if (c >= ' ' && c <= '~' && c != '"' && c != '\\' && c != '%') {
      text += c;
    } else {
      char code[4];
      std::snprintf(code, sizeof(code), "%%%02X", static_cast<unsigned char>(c));
      text += code;
    }
  }
  return text + "\"";
}

template <class Number>
std::string seconds(Number count, double per_second) {
  char text[32];
  std::snprintf(text, sizeof(text), "%.15g", static_cast<double>(count) / per_second);
  return text;
}

struct Bucket {
  std::string bound_s;  // Empty for the last one.
  uint64_t count = 0;   // Without those of earlier buckets.
};

// Appends the series of one metric to a page. They must not be interleaved with those of another.
class Family {
 public:
  Family(std::string* page, std::string_view name, std::string_view type, std::string_view help)
      : page_(page), name_("dyno_" + std::string(name)) {
    page_->append("# HELP " + name_ + " ").append(help);
    page_->append("\n# TYPE " + name_ + " ").append(type).append("\n");
  }

  void add(const std::string& labels, const std::string& value, std::string_view suffix = {}) {
    page_->append(name_).append(suffix).append("{" + labels + "} " + value + "\n");
  }
  void add(const std::string& labels, const std::vector<Bucket>& buckets,
           const std::string& sum_s) {
    uint64_t count = 0;
    for (const Bucket& bucket : buckets) {
      count += bucket.count;
      add(labels + "," + label("le", bucket.bound_s.empty() ? "+Inf" : bucket.bound_s),
          std::to_string(count), "_bucket");
    }
    add(labels, sum_s, "_sum");
    add(labels, std::to_string(count), "_count");
  }

 private:
  std::string* page_;
  std::string name_;
};

// Adds nothing if the value is not a number.
void add_field(std::string_view name, std::string_view value, std::string* page) {
  if (!parse_int64(value) && !parse_double(value)) return;
  *page += "dyno_";
  for (const char c : name) *page += std::isalnum(static_cast<unsigned char>(c)) != 0 ? c : '_';
  *page += " " + std::string(value) + "\n";
}

void add_fields(Server& server, std::string* page) {
  for_each_info_field(server, [&](std::string_view name, std::string_view value) {
    add_field(name, value, page);
    // db0:keys=2,expires=1 has several numbers: dyno_db0_keys and dyno_db0_expires.
    while (name.starts_with("db") && !value.empty()) {
      const std::string_view part = value.substr(0, value.find(','));
      value.remove_prefix(std::min(part.size() + 1, value.size()));
      const size_t equals = part.find('=');
      if (equals == std::string_view::npos) continue;
      add_field(std::string(name) + "_" + std::string(part.substr(0, equals)),
                part.substr(equals + 1), page);
    }
  });
}

// Bounds are powers of four from 1 us to 1 s, at which buckets of a LatencyHistogram end too.
std::vector<Bucket> buckets_of(const CommandStats::Sum& sum) {
  constexpr uint64_t kFirstNs = uint64_t{1} << 10;
  constexpr uint64_t kLastNs = uint64_t{1} << 30;
  std::vector<Bucket> buckets;
  for (uint64_t ns = kFirstNs; ns <= kLastNs; ns *= 4) buckets.push_back({seconds(ns, 1e9)});
  buckets.emplace_back();
  size_t at = 0;
  for (int fine = 0; fine < LatencyHistogram::kBuckets; ++fine) {
    const bool is_beyond = LatencyHistogram::upper_ns(fine) >= kFirstNs << 2 * at;
    if (is_beyond && at + 1 < buckets.size()) ++at;
    buckets[at].count += static_cast<uint64_t>(sum.histogram[static_cast<size_t>(fine)]);
  }
  return buckets;
}

void add_commands(Server& server, std::string* page) {
  using Sum = CommandStats::Sum;
  const bool is_timed = server.config().latency.tracking.load();
  std::vector<std::pair<std::string, Sum>> used;
  for (const CommandSpec& spec : server.commands().all()) {
    Sum sum = server.reporter().stats().sum(spec, is_timed);
    if (sum.calls == 0 && sum.rejected == 0) continue;
    used.emplace_back(label("cmd", to_lower(spec.name)), std::move(sum));
  }
  auto add_counter = [&](std::string_view name, std::string_view help, int64_t Sum::*count) {
    Family family(page, name, "counter", help);
    for (const auto& [labels, sum] : used) family.add(labels, std::to_string(sum.*count));
  };
  add_counter("commands_total", "Commands that ran for the clients of this node.", &Sum::calls);
  add_counter("commands_failed_total", "Those that answered with an error.", &Sum::failed);
  add_counter("commands_rejected_total", "Commands that were refused.", &Sum::rejected);
  if (!is_timed) return;
  Family times(page, "command_seconds", "histogram", "How long commands ran on this node.");
  for (const auto& [labels, sum] : used) times.add(labels, buckets_of(sum), seconds(sum.ns, 1e9));
}

void add_errors(std::string* page) {
  Family errors(page, "errors_total", "counter", "Error replies, by their first word.");
  const auto seen = error_counts();
  std::map<std::string, int64_t> counts(seen.begin(), seen.end());
  counts.try_emplace("OOM", 0);  // For its alert: a series that appears has not increased.
  for (const auto& [word, count] : counts) {
    errors.add(label("err", word), std::to_string(count));
  }
}

void add_requests(const RequestTimes& times, std::string* page) {
  Family family(page, "ring_request_seconds", "histogram",
                "How long requests of this node's clients waited for other nodes.");
  for (uint8_t number = 0; number < kLevelCount; ++number) {
    for (const bool write : {false, true}) {
      const Level level{number};
      const RequestTimes::Histogram& histogram = times.of(write, level);
      std::vector<Bucket> buckets;
      for (const uint64_t count : histogram.counts) {
        buckets.push_back({seconds(RequestTimes::bound_us(buckets.size()), 1e6), count});
      }
      buckets.back().bound_s.clear();
      family.add(
          label("op", write ? "write" : "read") + "," + label("level", to_lower(level_name(level))),
          buckets, seconds(histogram.total_us, 1e6));
    }
  }
}

void add_peers(const RingNode& ring, const LaneFigures& figures, std::string* page) {
  struct Peer {
    std::string labels;
    const View::NodeView& seen;
    const LaneFigures::Peer& sent;
  };
  const SharedView view = ring.view();
  const std::vector<PeerAddress> addresses = ring.addresses();
  std::vector<Peer> peers;
  for (NodeIndex index = 0; index < view->nodes.size(); ++index) {
    if (index == ring.self() || ring.topology().is_retired(index)) continue;
    const Topology::Node& node = ring.topology().node(index);
    peers.push_back({label("dc", node.dc) + "," + label("rack", node.rack) + "," +
                         label("token", std::to_string(node.tokens.front())) + "," +
                         label("peer", addresses[index].text()),
                     view->nodes[index], figures.peers[index]});
  }
  auto add = [&](std::string_view name, std::string_view help, std::string (*value)(const Peer&)) {
    Family family(page, name, "gauge", help);
    for (const Peer& peer : peers) family.add(peer.labels, value(peer));
  };
  add("peer_up", "1 if the node answers.",
      [](const Peer& peer) { return std::to_string(peer.seen.state != NodeState::kDown); });
  add("peer_normal", "1 if its state is NORMAL.",
      [](const Peer& peer) { return std::to_string(peer.seen.state == NodeState::kNormal); });
  add("peer_given_up", "1 if tombstones are no longer kept for it.",
      [](const Peer& peer) { return std::to_string(peer.seen.is_given_up); });
  add("peer_round_trip_seconds", "The shortest round trip of the last seconds.",
      [](const Peer& peer) { return seconds(peer.seen.round_trip_us, 1e6); });
  add("peer_clock_offset_seconds", "Its clock minus this node's.",
      [](const Peer& peer) { return seconds(peer.seen.clock_offset_ms, 1e3); });
  add("peer_behind_writes", "Writes of this node that it has not acknowledged.",
      [](const Peer& peer) { return std::to_string(peer.sent.unacked_frames); });
  add("peer_behind_bytes", "Their size, in memory and on disk.", [](const Peer& peer) {
    return std::to_string(peer.sent.unacked_bytes + peer.sent.disk_bytes);
  });
  add("peer_behind_slots", "Slots that it has to compare, since writes were not kept.",
      [](const Peer& peer) { return std::to_string(peer.sent.dirty_slots); });
}

}  // namespace

std::string metrics_text(Server& server) {
  std::string page;
  add_fields(server, &page);
  add_commands(server, &page);
  add_errors(&page);
  if (const RingNode* ring = server.ring()) {
    const LaneFigures figures = ring->figures();
    add_requests(figures.request_times, &page);
    add_peers(*ring, figures, &page);
  }
  return page;
}

}  // namespace dyno
