// SPDX-License-Identifier: Apache-2.0
//
// HOTKEYS: which keys take the most time and bytes (src/stats/key_loads.h).
#include <algorithm>
#include <utility>

#include "protocol/number.h"
#include "protocol/words.h"
#include "src/commands/families.h"
#include "src/stats/key_loads.h"

namespace dyno {
namespace {

// The next three take what they read from the front of `rest`, and return the error, if any.

std::string read_metrics(Args* rest, KeyLoads::Order* order) {
  if (rest->size() < 2 || !is_word(rest->front(), "METRICS"))
    return "ERR METRICS parameter is required";
  const uint64_t count = parse_uint64((*rest)[1]).value_or(0);
  if (count < 1 || count > 2) return "ERR METRICS count must be > 0 and <= 2";
  if (count > rest->size() - 2)
    return "ERR METRICS count does not match number of metric types provided";
  for (const std::string_view name : rest->subspan(2, count)) {
    if (!is_word(name, "CPU") && !is_word(name, "NET")) continue;
    if (std::exchange(is_word(name, "CPU") ? order->by_time : order->by_bytes, true)) {
      return "ERR METRICS " + to_upper(name) + " defined more than once!";
    }
  }
  *rest = rest->subspan(2 + count);
  return order->by_time || order->by_bytes
             ? ""
             : "ERR METRICS no valid metrics passed. Supported: CPU|NET";
}

std::string read_tracked_slots(const Keyspace& keyspace, Args* rest,
                               std::vector<SlotIndex>* slots) {
  if (!keyspace.is_redis_cluster()) return "ERR SLOTS parameter cannot be used in non-cluster mode";
  if (!slots->empty()) return "ERR SLOTS parameter already specified";
  const uint64_t count = parse_uint64((*rest)[1]).value_or(0);
  if (count < 1 || count > kSlotCount) return "ERR SLOTS count must be between 1 and 16384";
  if (count > rest->size() - 2) return "ERR not enough slot numbers provided";
  for (const std::string_view text : rest->subspan(2, count)) {
    const uint64_t slot = parse_uint64(text).value_or(kSlotCount);
    if (slot >= kSlotCount) return "ERR Invalid or out of range slot";
    slots->push_back(static_cast<SlotIndex>(slot));
    if (keyspace.is_hidden(slots->back()))
      return "ERR slot " + std::to_string(slot) + " not handled by this node";
  }
  std::ranges::sort(*slots);
  *rest = rest->subspan(2 + count);
  return std::ranges::adjacent_find(*slots) == slots->end() ? "" : "ERR duplicate slot number";
}

std::string read_tracking_option(const Keyspace& keyspace, Args* rest, KeyLoads::Order* order) {
  if (rest->size() < 2) return std::string(errors::kSyntax);
  const std::string_view name = rest->front();
  if (is_word(name, "SLOTS")) return read_tracked_slots(keyspace, rest, &order->slots);
  const int64_t number = parse_int64((*rest)[1]).value_or(0);
  *rest = rest->subspan(2);
  const auto take = [number](int64_t* option, int64_t most, const char* error) {
    *option = number;
    return number >= 1 && number <= most ? "" : error;
  };
  if (is_word(name, "COUNT")) return take(&order->count, 64, "ERR COUNT must be between 1 and 64");
  if (is_word(name, "DURATION"))
    return take(&order->seconds, 1'000'000, "ERR DURATION must be between 1 and 1000000");
  if (is_word(name, "SAMPLE"))
    return take(&order->sample, INT32_MAX, "ERR SAMPLE ratio must be positive");
  return std::string(errors::kSyntax);
}

KeyLoads& loads_of(Context& c) {
  return parts_of<HotKeysFamily>(c).loads;
}

void hotkeys_start(Context& c) {
  KeyLoads::Order order;
  Args rest = c.args.subspan(2);
  std::string error = read_metrics(&rest, &order);
  while (error.empty() && !rest.empty()) error = read_tracking_option(c.keyspace, &rest, &order);
  if (!error.empty()) return c.error(error);
  loads_of(c).start(std::move(order)) ? c.reply.ok()
                                      : c.error("ERR hotkey tracking session already in progress");
}

void hotkeys_stop(Context& c) {
  loads_of(c).stop() ? c.reply.ok() : c.reply.null();
}

void hotkeys_reset(Context& c) {
  loads_of(c).reset() ? c.reply.ok()
                      : c.error("ERR hotkey tracking session in progress, stop tracking first");
}

// As ranges. None selected means all that the node shows.
void reply_tracked_slots(Context& c, const std::vector<SlotIndex>& selected) {
  const auto is_tracked = [&](uint32_t slot) {
    const auto index = static_cast<SlotIndex>(slot);
    return slot < kSlotCount && (selected.empty() ? !c.keyspace.is_hidden(index)
                                                  : std::ranges::binary_search(selected, index));
  };
  const size_t begun = c.reply.begin();
  size_t ranges = 0;
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
    if (!is_tracked(slot)) continue;
    const uint32_t first = slot;
    while (is_tracked(slot + 1)) ++slot;
    c.reply.array(first == slot ? 1 : 2);
    c.reply.integer(first);
    if (first != slot) c.reply.integer(slot);
    ++ranges;
  }
  c.reply.finish_array(begun, ranges);
}

void hotkeys_get(Context& c) {
  const std::optional<KeyLoads::Report> report = loads_of(c).report();
  if (!report) return c.reply.null();
  const KeyLoads::Order& order = report->order;
  const bool has_slots = !order.slots.empty();
  const bool is_sampled = has_slots && order.sample > 1;
  c.reply.array(1);
  const size_t begun = c.reply.begin();
  size_t fields = 0;
  const auto name = [&](std::string_view text) {
    c.reply.bulk(text);
    ++fields;
  };
  const auto number = [&](std::string_view text, int64_t value, bool is_shown = true) {
    if (!is_shown) return;
    name(text);
    c.reply.integer(value);
  };
  const auto ranking = [&](std::string_view text, const KeyLoads::Ranking& keys, int64_t unit) {
    name(text);
    c.reply.array(2 * keys.size());
    for (const auto& [key, amount] : keys) {
      c.reply.bulk(key);
      c.reply.integer(amount / unit);
    }
  };
  constexpr int64_t kNsPerUs = 1000;
  // The node that joins the replies of a ring cuts the rankings to it.
  number("count", order.count, c.session.is_forwarded);
  number("tracking-active", report->is_active ? 1 : 0);
  number("sample-ratio", order.sample);
  name("selected-slots");
  reply_tracked_slots(c, order.slots);
  number("sampled-commands-selected-slots-us", report->of_sample.ns / kNsPerUs, is_sampled);
  number("all-commands-selected-slots-us", report->of_slots.ns / kNsPerUs, has_slots);
  number("all-commands-all-slots-us", report->of_all.ns / kNsPerUs);
  number("net-bytes-sampled-commands-selected-slots", report->of_sample.bytes, is_sampled);
  number("net-bytes-all-commands-selected-slots", report->of_slots.bytes, has_slots);
  number("net-bytes-all-commands-all-slots", report->of_all.bytes);
  number("collection-start-time-unix-ms", report->start_ms);
  number("collection-duration-ms", report->duration_ms);
  number("total-cpu-time-user-ms", report->user_cpu_ms, order.by_time);
  number("total-cpu-time-sys-ms", report->system_cpu_ms, order.by_time);
  number("total-net-bytes", report->of_sample.bytes, order.by_bytes);
  if (order.by_time) ranking("by-cpu-time-us", report->by_ns, kNsPerUs);
  if (order.by_bytes) ranking("by-net-bytes", report->by_bytes, 1);
  c.reply.finish_map(begun, fields);
}

namespace hot_keys_table {

constexpr auto kGroup = CommandGroup::kServer;
constexpr uint32_t kPower = kAdmin | kNoScript | kDangerous;

// clang-format off
const CommandSpec kRows[] = {
    {"HOTKEYS", -2, 0, {}, kGroup, "8.6.0", "Depends on the subcommand.",
     "Finds the keys that take the most time and bytes.", "", nullptr},
    {"HOTKEYS|START", -2, kPower, {}, kGroup, "8.6.0", "O(1)",
     "Begins to measure the time and the bytes of each key's commands.",
     "METRICS count [CPU] [NET] [COUNT k] [DURATION seconds] [SAMPLE ratio] "
     "[SLOTS count slot [slot ...]]", hotkeys_start},
    {"HOTKEYS|STOP", 2, kPower, {}, kGroup, "8.6.0", "O(1)",
     "Ends the measurement, and keeps its results.", "", hotkeys_stop},
    {"HOTKEYS|GET", 2, kPower, {}, kGroup, "8.6.0", "O(1)",
     "Returns the results of the measurement so far.", "", hotkeys_get},
    {"HOTKEYS|RESET", 2, kPower, {}, kGroup, "8.6.0", "O(1)",
     "Forgets the results of a measurement that has ended.", "", hotkeys_reset},
};
// clang-format on

}  // namespace hot_keys_table
}  // namespace

const std::span<const CommandSpec> kHotKeysCommands{hot_keys_table::kRows};

}  // namespace dyno
