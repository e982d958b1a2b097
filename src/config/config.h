// SPDX-License-Identifier: Apache-2.0
//
// The configuration: one table, and the plain structs that its rows fill: Config for the process,
// engine/base/limits.h for the engine. A row (config_rows.cc) is the single source of a setting's
// name, default, range, unit, whether it may change at run time and its doc; the TOML file, the
// flags, the environment, CONFIG GET/SET/REWRITE and --print-config all follow from it.
//
// Order: default < file < environment < flags < CONFIG SET.
//
// Threads. Numbers in Config are atomics, read relaxed on hot paths; texts are copied out under a
// small lock. ConfigTable's calls may come from any thread and take the table's own lock; the
// callbacks of on_change run under it and must not call the table.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/token.h"
#include "ring/core/shared_level.h"
#include "src/config/config_value.h"

namespace dyno {

// A text that may change while others read it.
class ConfigText {
 public:
  [[nodiscard]] std::string get() const {
    const std::lock_guard lock(mutex_);
    return text_;
  }
  // Without the lock: for "is a password set?" on every new connection.
  [[nodiscard]] bool empty() const { return empty_.load(std::memory_order_relaxed); }
  void set(std::string text) {
    const std::lock_guard lock(mutex_);
    empty_.store(text.empty(), std::memory_order_relaxed);
    text_ = std::move(text);
  }

 private:
  mutable std::mutex mutex_;
  std::string text_;
  std::atomic<bool> empty_{true};
};

// Limits of the replies that wait for one class of clients; 0 means no limit.
struct OutputLimit {
  std::atomic<int64_t> bytes_hard{0};
  std::atomic<int64_t> bytes_soft{0};
  std::atomic<int64_t> soft_seconds{0};
};

// The process' exit code when the configuration is wrong, which no restart mends.
inline constexpr int kExitBadConfig = 2;
inline constexpr int kNetworkThreadsMax = 64;

enum class ClientClass : uint8_t { kNormal, kReplica, kPubsub };
// Which clients may do something dangerous: none, all, or those of this machine.
enum class GuardedAccess : uint8_t { kNo, kYes, kLocal };
// What makes a key's token, unless ring.redis_cluster does.
enum class RingHash : uint8_t { kXxhash, kMurmur, kDynomite };
enum class RingScope : uint8_t { kNode, kRing };
enum class RingFailover : uint8_t { kDatacenter, kAll };  // Where to go if the near owner is away.
// Nodes share a machine in tests and trials: only there is it given up when another has it.
inline constexpr std::string_view kAdminListenDefault = "127.0.0.1:22222";
// Whether clients show a certificate on client.tls_listen.
enum class TlsAuthClients : uint8_t { kAuto, kYes, kOptional, kNo };
// Which links between nodes are encrypted: those between data centers, between racks, all.
enum class PeerEncrypt : uint8_t { kNone, kDatacenter, kRack, kAll };
enum class StorageMode : uint8_t { kOff, kSpill, kDurable };
enum class StorageFsync : uint8_t { kAlways, kEverysec, kNo };
// The oldest server that must be able to load an RDB file.
enum class RdbFormat : uint8_t { kAuto, kRedis6, kRedis7, kValkey9 };
enum class LogLevel : uint8_t { kDebug, kVerbose, kNotice, kWarning, kNothing };
enum class AclPubsubDefault : uint8_t { kAllChannels, kResetChannels };
enum class LogFormat : uint8_t { kText, kLogfmt, kJson };

enum class ConfigFormat : uint8_t { kToml, kRedis, kDynomite };

// A line `user NAME RULE ...` of a redis.conf.
struct ConfiguredUser {
  std::string place;
  std::string name;
  std::vector<std::string> rules;
};

// Values are meaningless until a ConfigTable is built over it.
struct Config {
  struct Client {
    ConfigText listen;  // addresses joined with spaces; see src/config/listen_address.h
    ConfigText requirepass;
    ConfigText announce;
    std::atomic<int64_t> announce_tls_port{0};  // 0: tls_port
    ConfigText acl_file;
    std::vector<ConfiguredUser> users;  // Constant after the start.
    std::atomic<int64_t> acl_log_entries_max{0};
    std::atomic<AclPubsubDefault> acl_pubsub_default{AclPubsubDefault::kResetChannels};
    std::atomic<int64_t> port{0};  // of the first TCP address; the server stores what it was given
    std::atomic<int64_t> unixsocketperm{0};  // 0: as the umask leaves it
    std::atomic<int64_t> maxclients{0};
    std::atomic<int64_t> timeout_s{0};        // 0: never
    std::atomic<int64_t> tcp_keepalive_s{0};  // 0: off
    std::atomic<int64_t> tcp_backlog{0};
    std::atomic<bool> protected_mode{false};
    std::atomic<GuardedAccess> enable_debug_command{GuardedAccess::kNo};
    std::atomic<GuardedAccess> enable_protected_configs{GuardedAccess::kNo};
    ConfigText rename_commands;  // NAME=NEW, joined with spaces
    std::atomic<int64_t> query_buffer_bytes_max{0};
    std::atomic<int64_t> memory_max{0};  // of all clients; negative: per cent of maxmemory; 0: none
    std::atomic<int64_t> tracked_keys_max{0};  // 0: no limit
    ConfigText output_buffer_limit;
    std::array<OutputLimit, 3> output_limits;  // by ClientClass
    ConfigText tls_listen;                     // as listen; empty: none
    std::atomic<int64_t> tls_port{0};          // as port
    ConfigText tls_cert_file;                  // src/config/certificates.h reads the files
    ConfigText tls_key_file;
    ConfigText tls_ca_file;
    std::atomic<TlsAuthClients> tls_auth_clients{TlsAuthClients::kAuto};
  } client;

  struct Sentinel {
    ConfigText master_name;
    ConfigText listen;                      // as client.tls_listen
    std::atomic<int64_t> port{0};           // as client.port
    std::atomic<int64_t> announce_port{0};  // 0: port
    std::atomic<bool> tls{false};
    std::atomic<bool> require_auth{true};
    std::atomic<bool> replica_role{false};
  } sentinel;

  struct Peer {
    ConfigText listen;
    ConfigText secret;  // src/config/peer_secrets.h reads these four
    ConfigText previous_secret;
    ConfigText secret_file;
    ConfigText secret_in_file;
    std::atomic<bool> allow_unauthenticated{false};
    std::atomic<PeerEncrypt> encrypt{PeerEncrypt::kNone};
    ConfigText tls_cert_file;
    ConfigText tls_key_file;
    ConfigText tls_ca_file;
    std::atomic<bool> tls_require_name{false};
  } peer;

  struct Admin {
    ConfigText listen;    // empty: none
    ConfigText password;  // empty: none
    ConfigText hosts;     // joined with spaces
  } admin;

  struct Monitor {
    ConfigText listen;  // empty: none
  } monitor;

  struct Ring {
    ConfigText cluster;
    ConfigText dc;
    ConfigText rack;
    ConfigText tokens;  // joined with spaces
    ConfigText seeds;   // joined with spaces; src/config/ring_membership.h reads them
    ConfigText dcs;     // likewise
    ConfigText join;    // likewise
    ConfigText node;
    std::atomic<int64_t> move_rate{0};  // bytes per second; 0: no limit
    std::atomic<RingHash> hash{RingHash::kXxhash};
    std::atomic<int64_t> hash_seed{0};
    ConfigText hash_tag;
    ConfigText pool;           // Its name in dynomite.yml; empty without such a file.
    bool lacks_seeds = false;  // Florida has them, and was not asked. Never in a node that serves.
    ConfigText key_groups;
    std::atomic<bool> redis_cluster{false};
    std::atomic<bool> redirect{false};
    std::atomic<bool> refuses_cross_slot{false};
    SharedLevels levels;
    std::atomic<int64_t> min_replicas{0};
    std::atomic<int64_t> min_replicas_lag_s{0};
    ConfigText primary_rack;
    std::atomic<RingScope> scope{RingScope::kNode};
    std::atomic<bool> trust_own_users{false};
    std::atomic<RingFailover> failover{RingFailover::kDatacenter};
    std::atomic<int64_t> timeout_ms{0};
    std::atomic<int64_t> hint_bytes_max{0};       // of one thread for one peer
    std::atomic<int64_t> hint_disk_bytes_max{0};  // likewise
    std::atomic<int64_t> hint_window_s{0};        // 0: no end
    std::atomic<int64_t> shutdown_wait_s{0};
    std::atomic<int64_t> pending_bytes_max{0};  // of one thread
    std::atomic<bool> log_conflicts{false};
    std::atomic<int64_t> full_mesh_max{0};
    std::atomic<int64_t> link_idle_ms{0};
    std::atomic<bool> wan_compression{true};
    std::atomic<int64_t> wan_rate{0};  // bytes per second; 0: no limit

    [[nodiscard]] bool redirects() const { return redis_cluster && redirect; }
    [[nodiscard]] bool allows_locks() const { return !refuses_cross_slot && !redirects(); }
    // As in Redis, a lag of 0 turns it off.
    [[nodiscard]] bool demands_replicas() const {
      return min_replicas.load(std::memory_order_relaxed) != 0 && min_replicas_lag_s != 0;
    }
  } ring;

  struct Storage {
    std::atomic<StorageMode> mode{StorageMode::kOff};
    ConfigText path;
    std::atomic<StorageFsync> fsync{StorageFsync::kEverysec};
    std::atomic<bool> await_write{false};
    // No setting: the node was started as Redis is with `appendonly no`, where an RDB file that
    // someone has put into the directory is the data.
    std::atomic<bool> prefers_rdb{false};
    std::atomic<bool> salvage{false};
    std::atomic<int64_t> scrub_interval_s{0};  // 0: never
    std::atomic<int64_t> queue_bytes_max{0};
    std::atomic<int64_t> cache_bytes{0};
    std::atomic<int64_t> buffer_bytes{0};
    std::atomic<int64_t> readers{0};
  } storage;

  struct Rdb {
    ConfigText filename;  // empty: not set
    ConfigText save;      // src/config/transfer_values.h reads it
    std::atomic<RdbFormat> format{RdbFormat::kAuto};
    std::atomic<bool> has_redis_indexes{false};
    std::atomic<bool> stops_writes{true};
    // No setting: the node was started as Redis is, so its users count on SAVE for the file.
    std::atomic<bool> is_expected{false};
  } rdb;

  struct Import {
    ConfigText source;  // likewise; empty: none
    ConfigText user;
    ConfigText password;
    std::atomic<bool> tls{false};
    ConfigText tls_ca_file;
    ConfigText tls_cert_file;
    ConfigText tls_key_file;
    std::atomic<int64_t> timeout_s{0};  // 0: never
    std::atomic<bool> skip_unknown{false};
    std::atomic<bool> read_only{true};
  } import;

  struct Backup {
    ConfigText path;  // empty: none
    std::atomic<int64_t> interval_s{0};
    std::atomic<int64_t> keep_s{0};
    ConfigText s3_endpoint;  // src/backup/s3_access.h reads these five
    ConfigText s3_region;
    ConfigText s3_credentials_file;
    ConfigText s3_ca_file;
    ConfigText s3_encryption_key_file;
    std::atomic<int64_t> s3_upload_interval_s{0};
    // No setting: the node has started with backups, or they have worked since. From then on, a
    // client needs client.enable_protected_configs to stop or divert them.
    std::atomic<bool> is_protected{false};
  } backup;

  struct Followers {
    enum class Modules : uint8_t { kRefuse, kSend, kOmit, kSendAll };
    std::atomic<Modules> modules{Modules::kRefuse};
    std::atomic<int64_t> buffer_bytes{0};
  } followers;

  struct Server {
    std::atomic<int64_t> threads{0};  // 0: chosen from the cores
    std::atomic<int64_t> hz{0};
    std::atomic<bool> daemonize{false};
    ConfigText pidfile;  // empty: none
    ConfigText redis_version;
  } server;

  struct Latency {
    std::atomic<bool> tracking{false};
    ConfigText info_percentiles;  // numbers joined with spaces
  } latency;

  struct Log {
    std::atomic<LogLevel> level{LogLevel::kNotice};
    std::atomic<LogFormat> format{LogFormat::kText};
    ConfigText file;        // empty: standard error
    ConfigText audit_file;  // empty: where the log goes
    std::atomic<bool> hide_user_data{false};
    std::atomic<bool> syslog_enabled{false};
    ConfigText syslog_ident;
    std::atomic<int> syslog_facility{0};  // 0: user; then local0 to local7
    ConfigText syslog_socket;
  } log;

  struct Notify {
    ConfigText keyspace_events;  // Letters of engine/execution/key_events.h.
  } notify;
};

// How keys are hashed, as the configuration says.
[[nodiscard]] HashRule hash_rule_of(const Config& config);

struct ConfigRow;
struct ConfigView;
struct ConfigSource;
struct ConfigLoad;
struct CommandLine;
struct Translation;
struct Limits;

class ConfigTable {
 public:
  // Fills `config` and `limits` with the defaults. Both must outlive the table.
  ConfigTable(Config& config, Limits& limits);
  ~ConfigTable();
  ConfigTable(const ConfigTable&) = delete;
  ConfigTable& operator=(const ConfigTable&) = delete;

  // What the process should do after the command line was read: serve, or print `out` (to standard
  // output) and `err` (to standard error) and exit with `exit_code`. Who serves logs `warnings`.
  struct LoadResult {
    bool serve = false;
    bool is_checked = false;  // --check-config has found no error.
    int exit_code = 0;
    std::string out;
    std::string err;
    std::vector<std::string> warnings;
    std::vector<std::string> notices;  // Likewise, at a lower level.
    // The parts of the arguments and of the environment that others must not see.
    std::vector<std::string_view> secrets;
  };

  // Reads the files (TOML, redis.conf or dynomite.yml), the environment (DYNO_CLIENT_LISTEN ...)
  // and the flags, and answers --help, --version, --print-config, --show-config and
  // --check-config. Every error is collected; any leaves the values unspecified and exits with 2.
  // REQUIRES: before any other thread reads.
  [[nodiscard]] LoadResult load(std::span<const char* const> args,
                                std::span<const char* const> env);

  using Pair = std::pair<std::string, std::string>;

  // CONFIG GET: names that match, each once, with their values. A name without glob characters is
  // given back as it was asked for. Dotted names (client.timeout) work too.
  [[nodiscard]] std::vector<Pair> get(std::span<const std::string_view> patterns) const;

  // CONFIG SET: all or nothing. Returns the error as Redis words it, without "ERR ".
  [[nodiscard]] std::optional<std::string> set(std::span<const Pair> pairs);

  // CONFIG UNSET: gives them the values with which the process has started. Likewise.
  [[nodiscard]] std::optional<std::string> unset(std::span<const std::string_view> names);
  // The shared settings and levels that the file, the environment or a flag has set, with those
  // values.
  [[nodiscard]] std::vector<Pair> given_to_share() const;

  // CONFIG REWRITE: edits changed values in place, adds what is missing, leaves all else as it is.
  // Returns the error as Redis words it, without "ERR ". `users` replace those of a redis.conf.
  [[nodiscard]] std::optional<std::string> rewrite(
      const std::vector<ConfiguredUser>* users = nullptr);
  // Why rewrite() would fail, as far as that is known without reading the file.
  [[nodiscard]] std::optional<std::string> refusal_to_rewrite() const;

  // Calls `apply` after a CONFIG SET changed this row; an answer with text refuses the change,
  // which is then undone. REQUIRES: a name of the table; before other threads start.
  using Apply = std::function<std::optional<std::string>()>;
  void on_change(std::string_view name, Apply apply);
  // Likewise for what cannot refuse: `follow` is called only when all of a CONFIG SET is accepted.
  void after_change(std::string_view name, std::function<void()> follow);

  // The value of a setting must not appear in MONITOR, SLOWLOG or a log.
  [[nodiscard]] bool is_sensitive(std::string_view name) const;
  // One of Redis that has no meaning here: any value is accepted, and changes nothing.
  [[nodiscard]] bool ignores(std::string_view name) const;

  // The name of a setting as section.key, whichever of its names is given; empty if there is none.
  [[nodiscard]] std::string_view name_in_file(std::string_view name) const;
  // With ring.scope = "ring", a CONFIG SET of it holds for all nodes.
  [[nodiscard]] bool is_shared(std::string_view name) const;

  // The file, the environment or a flag has set it. REQUIRES: a name of the table, as section.key.
  [[nodiscard]] bool is_given(std::string_view name) const;
  // Sets a value that comes from the node's ring, also one that CONFIG SET could not, and calls
  // nobody. False if there is no such setting, or no such value.
  [[nodiscard]] bool adopt(std::string_view name, std::string_view text);

  // Of ring.read_consistency or ring.write_consistency; null for any other name.
  [[nodiscard]] SharedLevel* level(std::string_view name) const;

  // The whole table as a TOML file in which every key is a comment with its doc and default.
  [[nodiscard]] std::string print() const;

  // Absolute path of the file given at the start; empty without one.
  [[nodiscard]] const std::string& file_path() const { return file_path_; }
  [[nodiscard]] ConfigFormat file_format() const { return file_format_; }

 private:
  [[nodiscard]] const ConfigRow* find(std::string_view name) const;
  [[nodiscard]] const ConfigView* find_view(std::string_view name) const;
  void remember_loaded();
  [[nodiscard]] std::string_view fixed(const ConfigRow& row) const;
  [[nodiscard]] ConfigValue read(const ConfigRow& row) const;
  void write(const ConfigRow& row, const ConfigValue& value);
  // `base` is what a text that names only some of its parts is laid over.
  [[nodiscard]] ParsedConfigValue parse(const ConfigRow& row, std::string_view text,
                                        const std::string& base) const;
  struct Change {
    const ConfigRow* row = nullptr;
    std::string_view name;  // As the client has given it.
    ConfigValue value;
    ConfigValue old_value;
  };
  // Both return the error of CONFIG SET.
  [[nodiscard]] std::optional<std::string> apply(std::vector<Change> changes);
  [[nodiscard]] std::optional<std::string> run_callbacks(std::span<const Change> changes);
  [[nodiscard]] std::string_view nearest_key(std::string_view name) const;
  // The line about it, without its end.
  [[nodiscard]] std::string unknown(const ConfigSource& source) const;

  [[nodiscard]] std::optional<std::string> rewrite_toml(const std::string& source);
  [[nodiscard]] std::optional<std::string> rewrite_redis_conf(
      const std::string& source, const std::vector<ConfiguredUser>* users);

  void load_file(const std::string& path, ConfigLoad& load);
  void load_toml(const std::string& path, const std::string& source, ConfigLoad& load);
  void load_flags(const CommandLine& line, ConfigLoad& load);
  void load_translation(const Translation& translation, ConfigLoad& load);
  void load_environment(std::span<const char* const> env, ConfigLoad& load);
  [[nodiscard]] std::optional<std::string> warn_of_loneliness() const;
  void load_setting(const ConfigSource& source, ConfigLoad& load);
  // What is wrong with a value that is written in a form that its row does not take.
  [[nodiscard]] std::string miswritten(const ConfigRow& row, const ConfigSource& source) const;
  // The values in force as a TOML file, each with its origin.
  [[nodiscard]] std::string show_in_force(const ConfigLoad& load) const;

  Config& config_;
  std::vector<ConfigRow> rows_;
  std::vector<ConfigView> views_;
  std::vector<std::pair<const ConfigRow*, Apply>> callbacks_;
  std::vector<std::pair<const ConfigRow*, std::function<void()>>> followers_;
  std::vector<std::string> given_;   // Constant after load(),
  std::vector<ConfigValue> loaded_;  // as are the values that it has left, by row.
  // The secrets that flags or the environment have set, with their values. Likewise constant.
  std::vector<std::pair<const ConfigRow*, ConfigValue>> secrets_above_file_;
  std::string file_path_;
  ConfigFormat file_format_ = ConfigFormat::kToml;
  std::vector<ConfigValue> values_in_file_;  // By row, of a redis.conf: what it has given.
  mutable std::mutex mutex_;
};

}  // namespace dyno
