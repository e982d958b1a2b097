// SPDX-License-Identifier: Apache-2.0
//
// The rows of the configuration table, seen only by the table's own files and its test.
//
// A row binds a name to a member of Config or Limits through `number` or `text`. A fixed row has
// neither: it stands for a setting that programs for Redis read or write, and that has one value
// here.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "src/config/config.h"
#include "src/config/config_value.h"

namespace dyno {

struct ModuleLimits;

// A Setting, or a std::atomic<T> of any number-like T, seen as an int64_t.
struct NumberBinding {
  void* at = nullptr;
  int64_t (*read)(const void*) = nullptr;
  void (*write)(void*, int64_t) = nullptr;
};

enum class ConfigChange : uint8_t {
  kStart,  // read once, when the process starts
  kLive,   // CONFIG SET too
  kFixed,  // one value only; CONFIG SET to it is accepted, and others only when they are ignored
};

// Judges and rewrites a text that already has its shape; `current` is the value it would replace.
using ConfigCheck = std::optional<ConfigRefusal> (*)(const std::string& current, std::string& text);

struct ConfigRow {
  std::string_view name;       // section.key of the TOML file; for a fixed row the name in CONFIG
  std::string_view alias;      // the name in CONFIG GET and SET; empty: the key with dashes
  std::string_view old_alias;  // an older spelling of the alias, or empty
  ConfigShape shape;
  std::string_view fallback;  // the default, as text
  ConfigChange change = ConfigChange::kStart;
  NumberBinding number;
  ConfigText* text = nullptr;
  ConfigCheck check = nullptr;
  void (*commit)(Config&, const std::string&) = nullptr;  // spreads a text into typed members
  bool sensitive = false;
  // CONFIG SET to the same value applies it again: a file may have changed, or other nodes differ.
  bool is_reapplied = false;
  // It is meant for this process only, so CONFIG REWRITE leaves it out.
  bool is_temporary = false;
  // It is read at the start, but CONFIG SET to the value that it has is accepted.
  bool takes_own_value = false;
  // At the start, a value above its maximum counts as that, with a warning: Redis takes more.
  bool is_lowered_at_start = false;
  // Of a fixed row: other values are accepted too, and change nothing.
  bool is_ignored = false;
  // Likewise: where its value comes from, when it is not always the default.
  std::string_view (*follows)(const Config&) = nullptr;
  // What CONFIG GET answers while the text is empty.
  std::string_view shown_if_empty;
  std::string_view doc;

  [[nodiscard]] std::string config_name() const;
};

// A name that CONFIG GET answers from other settings: port, bind, unixsocket.
struct ConfigView {
  std::string_view alias;
  std::string_view row;  // where it is really set
  std::string (*read)(const Config&);
};

[[nodiscard]] std::vector<ConfigRow> config_rows(Config& config, Limits& limits);
// Those of client.tls_listen, and of the section peer.
void add_client_tls_rows(std::vector<ConfigRow>& rows, Config::Client& client);
void add_peer_rows(std::vector<ConfigRow>& rows, Config::Peer& peer);
void add_sentinel_rows(std::vector<ConfigRow>& rows, Config::Sentinel& sentinel);
// Those of the sections admin, monitor, ring and storage.
void add_ring_config_rows(std::vector<ConfigRow>& rows, Config& config);
// Those of the sections rdb and import.
void add_transfer_rows(std::vector<ConfigRow>& rows, Config& config);
// Those of the sections search, bloom and cuckoo.
void add_module_rows(std::vector<ConfigRow>& rows, ModuleLimits& limits);
// Those that only Redis has, which are all fixed.
void add_redis_rows(std::vector<ConfigRow>& rows);
[[nodiscard]] std::vector<ConfigView> config_views();

// Names compare without case, and with '.', '-' and '_' the same.
[[nodiscard]] std::string fold_config_name(std::string_view name);

// What --print-config writes before each section.
[[nodiscard]] std::string_view config_section_doc(std::string_view section);

}  // namespace dyno
