// SPDX-License-Identifier: Apache-2.0
#include "src/commands/info.h"

#include <malloc.h>
#include <sys/resource.h>
#include <sys/sysinfo.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <cstdio>
#include <ctime>
#include <set>

#include "engine/base/error_counts.h"
#include "engine/base/stats.h"
#include "engine/base/system_clock.h"
#include "engine/execution/executor.h"
#include "engine/keyspace/blessed_keys.h"
#include "engine/keyspace/reclaimer.h"
#include "engine/keyspace/shown_keys.h"
#include "engine/memory/memory.h"
#include "engine/script/lua_interpreter.h"
#include "engine/script/script_library.h"
#include "protocol/commit.h"
#include "protocol/number.h"
#include "protocol/redis_version.h"
#include "src/acl/acl.h"
#include "src/clients/channels.h"
#include "src/clients/client_log.h"
#include "src/clients/client_registry.h"
#include "src/clients/tracking.h"
#include "src/commands/families.h"
#include "src/commands/info_section.h"
#include "src/commands/modules.h"
#include "src/commands/persistence_info.h"
#include "src/commands/replication_info.h"
#include "src/config/config.h"
#include "src/network/client_placement.h"
#include "src/network/network_threads.h"
#include "src/os/process_memory.h"
#include "src/os/systemd.h"
#include "src/peers/ring_node.h"
#include "src/server/sentinel.h"
#include "src/stats/command_stats.h"
#include "src/stats/key_sizes.h"
#include "src/stats/recent_rates.h"
#include "src/stats/slow_log.h"
#include "src/storage/host/memory_budget.h"
#include "src/storage/storage.h"

namespace dyno {
namespace {

// maxmemory-policy as the configuration names it.
std::string policy_name(const ConfigTable& table) {
  constexpr std::string_view kName = "maxmemory-policy";
  auto pairs = table.get({&kName, 1});
  return pairs.empty() ? "noeviction" : pairs.front().second;
}

int64_t over_threads(const NetworkThreads& threads, std::atomic<int64_t> NetworkStats::*figure) {
  int64_t sum = 0;
  for (const auto& thread : threads.all()) {
    sum += (thread->stats().*figure).load(std::memory_order_relaxed);
  }
  return sum;
}

void add_server(const Info::Parts& parts, std::string* text) {
  utsname system;
  ::uname(&system);
  int64_t now_us = unix_time_us();
  int64_t uptime_s = (now_us / 1000 - parts.started_ms) / 1000;
  char path[4096];
  ssize_t size = ::readlink("/proc/self/exe", path, sizeof(path));
  Section s(text, "Server");
  s.add("redis_version", announced_redis_version());
  s.add("redis_git_sha1", "00000000");
  s.add("redis_git_dirty", int64_t{0});
  s.add("redis_build_id", DYNO_VERSION);
  s.add("redis_mode", parts.config.ring.redis_cluster ? "cluster" : "standalone");
  s.add("server_name", "dyno");
  s.add("dyno_version", DYNO_VERSION);
  s.add("dyno_commit", source_commit());
  s.add("os", std::string(system.sysname) + " " + system.release + " " + system.machine);
  s.add("arch_bits", int64_t{64});
  s.add("monotonic_clock", "POSIX clock_gettime");
  s.add("multiplexing_api", "epoll");
  s.add("atomicvar_api", "c11-builtin");
  s.add("gcc_version", __VERSION__);
  s.add("process_id", ::getpid());
  s.add("process_supervised", Systemd::supervises() ? "systemd" : "no");
  s.add("run_id", parts.run_id);
  s.add("tcp_port", parts.config.client.port.load());
  s.add("server_time_usec", now_us);
  s.add("uptime_in_seconds", uptime_s);
  s.add("uptime_in_days", uptime_s / 86400);
  s.add("hz", parts.config.server.hz.load());
  s.add("configured_hz", parts.config.server.hz.load());
  s.add("lru_clock", (now_us / 1000000) & 0xffffff);
  s.add("executable", std::string(path, size > 0 ? static_cast<size_t>(size) : 0));
  s.add("config_file", parts.config_table.file_path());
  s.add("io_threads_active", int64_t{parts.threads.placement().threads_in_use() > 1});
  s.add("network_threads", parts.threads.all().size());
  s.add("network_threads_in_use", parts.threads.placement().threads_in_use());
}

void add_clients(const Info::Parts& parts, std::string* text) {
  int64_t input_max = 0;
  int64_t output_max = 0;
  int64_t subscribers = 0;
  parts.clients.for_each([&](const ClientFacts& facts, ClientHome&) {
    input_max = std::max(input_max, facts.input_bytes.load());
    output_max = std::max(output_max, facts.output_bytes.load());
    subscribers += facts.subscribed() ? 1 : 0;
  });
  Section s(text, "Clients");
  s.add("connected_clients", parts.threads.connected_clients());
  s.add("cluster_connections", int64_t{0});
  s.add("maxclients", parts.config.client.maxclients.load());
  s.add("client_recent_max_input_buffer", input_max);
  s.add("client_recent_max_output_buffer", output_max);
  s.add("blocked_clients", over_threads(parts.threads, &NetworkStats::blocked_clients));
  s.add("tracking_clients", parts.tracking.figures().clients);
  s.add("pubsub_clients", subscribers);
  s.add("clients_in_timeout_table", over_threads(parts.threads, &NetworkStats::blocked_clients));
}

void add_memory(const Info::Parts& parts, std::string* text) {
  ProcessMemory memory = read_process_memory();
  int64_t used = memory.allocated;
  const int64_t peak = parts.memory.note_peak(used);
  int64_t clients = over_threads(parts.threads, &NetworkStats::client_memory_bytes);
  auto ratio = [](int64_t a, int64_t b) {
    return b == 0 ? 1.0 : static_cast<double>(a) / static_cast<double>(b);
  };
  struct sysinfo machine;
  ::sysinfo(&machine);
  Section s(text, "Memory");
  s.add_bytes("used_memory", used);
  s.add_bytes("used_memory_rss", memory.resident);
  s.add_bytes("used_memory_peak", peak);
  s.add_number("used_memory_peak_perc", "%.2f%%", 100 * ratio(used, peak));
  s.add("used_memory_overhead", std::max<int64_t>(used - memory::used_bytes(), 0));
  s.add("used_memory_startup", int64_t{0});
  s.add("used_memory_dataset", memory::used_bytes());
  s.add_number("used_memory_dataset_perc", "%.2f%%", 100 * ratio(memory::used_bytes(), used));
  s.add("allocator_allocated", memory.allocated);
  s.add("allocator_active", memory.active);
  s.add("allocator_resident", memory.allocator_resident);
  s.add_bytes("total_system_memory", static_cast<int64_t>(machine.totalram) * machine.mem_unit);
  s.add_bytes("used_memory_lua", LuaInterpreter::memory_bytes());
  s.add_bytes("used_memory_scripts", script_library().text_bytes());
  s.add("number_of_cached_scripts", script_library().count());
  s.add("number_of_functions", function_registry().current()->function_count());
  s.add("number_of_libraries", function_registry().current()->library_count());
  s.add_bytes("maxmemory", parts.executor.limits().maxmemory_bytes);
  s.add("maxmemory_policy", policy_name(parts.config_table));
  s.add_number("allocator_frag_ratio", "%.2f", ratio(memory.active, memory.allocated));
  s.add("allocator_frag_bytes", memory.active - memory.allocated);
  s.add_number("allocator_rss_ratio", "%.2f", ratio(memory.allocator_resident, memory.active));
  s.add("allocator_rss_bytes", memory.allocator_resident - memory.active);
  s.add_number("rss_overhead_ratio", "%.2f", ratio(memory.resident, memory.allocator_resident));
  s.add("rss_overhead_bytes", memory.resident - memory.allocator_resident);
  s.add_number("mem_fragmentation_ratio", "%.2f", ratio(memory.resident, used));
  s.add("mem_fragmentation_bytes", memory.resident - used);
  s.add("mem_not_counted_for_evict", parts.memory.uncounted_bytes());
  s.add("mem_clients_slaves", int64_t{0});
  s.add("mem_clients_normal", clients);
  s.add("mem_cluster_links", int64_t{0});
  s.add("mem_aof_buffer", int64_t{0});
  s.add("mem_allocator", memory.allocator);
  s.add("active_defrag_running", int64_t{0});
  s.add("lazyfree_pending_objects", parts.executor.keyspace().reclaimer().pending());
  s.add("lazyfreed_objects", parts.executor.keyspace().reclaimer().freed());
}

// A request may have to wait for a whole turn of a network thread's loop before it is read.
void add_turn_times(const Info::Parts& parts, Section& s) {
  int64_t count = 0;
  int64_t total_us = 0;
  int64_t longest_us = 0;
  for (const auto& thread : parts.threads.all()) {
    const TurnTimes& times = thread->turn_times();
    count += times.count.load(std::memory_order_relaxed);
    total_us += times.total_us.load(std::memory_order_relaxed);
    longest_us = std::max(longest_us, times.longest_us.load(std::memory_order_relaxed));
  }
  s.add("eventloop_cycles", count);
  s.add("eventloop_duration_sum", total_us);
  s.add("eventloop_duration_max", longest_us);
}

void add_stats(const Info::Parts& parts, std::string* text) {
  ClientCounts& st = parts.client_log.counts();
  const RecentRates::Rates rates = parts.rates.get();
  int64_t errors = 0;
  for (const auto& [_, count] : error_counts()) errors += count;
  Section s(text, "Stats");
  s.add("total_connections_received", st.connections_received.load());
  s.add("total_commands_processed", sum_stats([](ThreadStats& t) { return t.commands.get(); }));
  s.add("instantaneous_ops_per_sec", rates.commands_per_s);
  s.add("total_net_input_bytes", over_threads(parts.threads, &NetworkStats::input_bytes));
  s.add("total_net_output_bytes", over_threads(parts.threads, &NetworkStats::output_bytes));
  s.add("total_net_repl_input_bytes", int64_t{0});
  s.add("total_net_repl_output_bytes", int64_t{0});
  s.add_number("instantaneous_input_kbps", "%.2f", rates.input_kib_per_s);
  s.add_number("instantaneous_output_kbps", "%.2f", rates.output_kib_per_s);
  s.add_number("instantaneous_input_repl_kbps", "%.2f", 0);
  s.add_number("instantaneous_output_repl_kbps", "%.2f", 0);
  s.add("rejected_connections", st.connections_rejected.load());
  s.add("sync_full", int64_t{0});
  s.add("sync_partial_ok", int64_t{0});
  s.add("sync_partial_err", int64_t{0});
  s.add("expired_keys", sum_stats([](ThreadStats& t) { return t.expired_keys.get(); }));
  s.add_number("expired_stale_perc", "%.2f", 0);
  s.add("expired_time_cap_reached_count",
        over_threads(parts.threads, &NetworkStats::hurried_expiries));
  const int64_t expired_fields = sum_stats([](ThreadStats& t) { return t.expired_fields.get(); });
  s.add("expired_hash_fields", expired_fields);
  s.add("expired_fields", expired_fields);  // The name in Valkey.
  s.add("expired_subkeys",
        expired_fields + sum_stats([](ThreadStats& t) { return t.expired_members.get(); }));
  s.add("blessed_keys", parts.executor.keyspace().blessed().count());
  s.add("evicted_keys", sum_stats([](ThreadStats& t) { return t.evicted_keys.get(); }));
  s.add("evicted_clients", st.clients_over_memory_limit.load());
  s.add("keyspace_hits", sum_stats([](ThreadStats& t) { return t.keyspace_hits.get(); }));
  s.add("keyspace_misses", sum_stats([](ThreadStats& t) { return t.keyspace_misses.get(); }));
  const Channels& channels = parts.channels;
  auto count = [&](ChannelKind kind) { return static_cast<int64_t>(channels.count(kind)); };
  s.add("pubsub_channels", count(ChannelKind::kChannel));
  s.add("pubsub_patterns", count(ChannelKind::kPattern));
  s.add("pubsubshard_channels", count(ChannelKind::kShardChannel));
  s.add("pubsub_messages_dropped", channels.dropped());
  s.add("pubsub_clients_closed", channels.closed());
  s.add("latest_fork_usec", int64_t{0});
  s.add("total_forks", int64_t{0});
  s.add("migrate_cached_sockets", int64_t{0});
  // Redis' names for what does not exist here.
  for (std::string_view name :
       {"slave_expires_tracked_keys", "active_defrag_hits", "active_defrag_misses",
        "active_defrag_key_hits", "active_defrag_key_misses", "total_active_defrag_time",
        "current_active_defrag_time"}) {
    s.add(name, int64_t{0});
  }
  const Tracking::Figures tracked = parts.tracking.figures();
  s.add("tracking_total_keys", tracked.keys);
  s.add("tracking_total_items", tracked.items);
  s.add("tracking_total_prefixes", tracked.prefixes);
  s.add("unexpected_error_replies", int64_t{0});
  s.add("total_error_replies", errors);
  s.add("total_reads_processed", over_threads(parts.threads, &NetworkStats::reads));
  s.add("total_writes_processed", over_threads(parts.threads, &NetworkStats::writes));
  s.add("client_query_buffer_limit_disconnections", st.clients_over_query_limit.load());
  s.add("client_output_buffer_limit_disconnections", st.clients_over_output_limit.load());
  s.add("protocol_errors", st.protocol_errors.load());
  s.add("acl_access_denied_auth", st.auth_failures.load());
  AclLog::Counts& denied = parts.acl.log().counts();
  s.add("acl_access_denied_cmd", denied.commands.load());
  s.add("acl_access_denied_key", denied.keys.load());
  s.add("acl_access_denied_channel", denied.channels.load());
  s.add("acl_access_denied_db", denied.databases.load());
  add_turn_times(parts, s);
}

// Of the process' first thread, which only waits for signals while others serve.
void add_main_thread_cpu(Section& s) {
  const std::string path = "/proc/self/task/" + std::to_string(::getpid()) + "/stat";
  std::FILE* file = std::fopen(path.c_str(), "r");
  unsigned long user = 0;
  unsigned long system = 0;
  if (file != nullptr) {
    // The name in parentheses may have spaces.
    constexpr const char* kFormat =
        "%*d (%*[^)]) %*c %*d %*d %*d %*d %*d %*u %*u %*u %*u %*u %lu %lu";
    if (std::fscanf(file, kFormat, &user, &system) != 2) user = system = 0;
    std::fclose(file);
  }
  const auto ticks_per_s = static_cast<double>(::sysconf(_SC_CLK_TCK));
  s.add_number("used_cpu_sys_main_thread", "%.6f", static_cast<double>(system) / ticks_per_s);
  s.add_number("used_cpu_user_main_thread", "%.6f", static_cast<double>(user) / ticks_per_s);
}

void add_cpu(std::string* text) {
  Section s(text, "CPU");
  auto seconds = [](const timeval& t) {
    return static_cast<double>(t.tv_sec) + static_cast<double>(t.tv_usec) / 1e6;
  };
  rusage own;
  rusage children;
  ::getrusage(RUSAGE_SELF, &own);
  ::getrusage(RUSAGE_CHILDREN, &children);
  s.add_number("used_cpu_sys", "%.6f", seconds(own.ru_stime));
  s.add_number("used_cpu_user", "%.6f", seconds(own.ru_utime));
  s.add_number("used_cpu_sys_children", "%.6f", seconds(children.ru_stime));
  s.add_number("used_cpu_user_children", "%.6f", seconds(children.ru_utime));
  add_main_thread_cpu(s);
}

void add_commandstats(const Info::Parts& parts, std::string* text) {
  Section s(text, "Commandstats");
  for (const CommandSpec& spec : parts.executor.commands().all()) {
    CommandStats::Sum sum = parts.stats.sum(spec, false);
    if (sum.calls == 0 && sum.rejected == 0) continue;
    char line[160];
    double us = static_cast<double>(sum.ns) / 1000;
    std::snprintf(line, sizeof(line),
                  "calls=%lld,usec=%.0f,usec_per_call=%.2f,rejected_calls=%lld,failed_calls=%lld",
                  static_cast<long long>(sum.calls), us,
                  sum.calls == 0 ? 0 : us / static_cast<double>(sum.calls),
                  static_cast<long long>(sum.rejected), static_cast<long long>(sum.failed));
    s.add("cmdstat_" + to_lower(spec.name), line);
  }
}

void add_errorstats(std::string* text) {
  Section s(text, "Errorstats");
  for (const auto& [word, count] : error_counts()) {
    s.add("errorstat_" + word, "count=" + std::to_string(count));
  }
}

void add_latencystats(const Info::Parts& parts, std::string* text) {
  Section s(text, "Latencystats");
  if (!parts.config.latency.tracking.load()) return;
  std::vector<std::string> percentiles;
  std::string word;
  for (char c : parts.config.latency.info_percentiles.get() + " ") {
    if (c != ' ') {
      word += c;
    } else if (!word.empty()) {
      percentiles.push_back(std::move(word));
      word.clear();
    }
  }
  for (const CommandSpec& spec : parts.executor.commands().all()) {
    CommandStats::Sum sum = parts.stats.sum(spec, true);
    if (sum.calls == 0) continue;
    std::string line;
    for (const std::string& p : percentiles) {
      char value[64];
      std::snprintf(value, sizeof(value), "p%s=%.3f", p.c_str(),
                    CommandStats::percentile_us(sum.histogram, std::strtod(p.c_str(), nullptr)));
      line.append(line.empty() ? "" : ",").append(value);
    }
    s.add("latency_percentiles_usec_" + to_lower(spec.name), line);
  }
}

void add_keyspace(Keyspace& keyspace, bool may_lock, std::string* text) {
  Section s(text, "Keyspace");
  keyspace.sweep().await();
  for (const auto& [db, counts] : count_own_keys_by_db(keyspace, may_lock)) {
    if (counts.keys == 0) continue;
    s.add("db" + std::to_string(db), "keys=" + std::to_string(counts.keys) + ",expires=" +
                                         std::to_string(counts.expires) + ",avg_ttl=0");
  }
}

void add_key_sizes(Keyspace& keyspace, bool may_lock, std::string* text) {
  Section s(text, KeySizes::kTitle);
  if (!may_lock) return s.add("keysizes_partial", 1);
  *text += KeySizes::of(keyspace, unix_time_ms()).lines();
}

// The sections that the arguments ask for.
class Wanted {
 public:
  explicit Wanted(Args names) : default_(names.empty()) {
    for (std::string_view name : names) {
      std::string lower = to_lower(name);
      default_ |= lower == "default";
      all_ |= lower == "all" || lower == "everything";
      names_.insert(std::move(lower));
    }
  }
  [[nodiscard]] bool operator()(const std::string& name, bool by_default = true) const {
    return all_ || (default_ && by_default) || names_.contains(name);
  }
  [[nodiscard]] bool by_name(const std::string& name) const { return names_.contains(name); }

 private:
  bool default_;
  bool all_ = false;
  std::set<std::string> names_;
};

}  // namespace

std::string Info::text(Args names, bool may_lock) const {
  Wanted wanted(names);
  std::string lines;
  if (wanted("server")) add_server(parts_, &lines);
  if (wanted("clients")) add_clients(parts_, &lines);
  if (wanted("memory")) add_memory(parts_, &lines);
  if (wanted("persistence")) parts_.persistence.add(&lines);
  if (wanted("stats")) add_stats(parts_, &lines);
  if (wanted("replication")) parts_.replication.add(&lines);
  if (wanted("cpu")) add_cpu(&lines);
  if (wanted("modules")) add_modules(&lines);
  if (wanted("commandstats", false)) add_commandstats(parts_, &lines);
  if (wanted("errorstats")) add_errorstats(&lines);
  if (wanted("latencystats", false)) add_latencystats(parts_, &lines);
  if (wanted("ring") && parts_.ring != nullptr) add_ring(*parts_.ring, &lines);
  if (wanted("cluster")) {
    Section(&lines, "Cluster").add("cluster_enabled", int64_t{parts_.config.ring.redis_cluster});
  }
  if (wanted("keyspace")) add_keyspace(parts_.executor.keyspace(), may_lock, &lines);
  // Monitoring asks for all sections every few seconds, and this one visits every key.
  if (wanted.by_name("keysizes")) add_key_sizes(parts_.executor.keyspace(), may_lock, &lines);
  return lines;
}

void Info::for_each_field(const VisitField& visit, Args names) const {
  const std::string all = text(names, /*may_lock=*/true);
  std::string_view rest = all;
  while (!rest.empty()) {
    size_t end = rest.find("\r\n");
    std::string_view line = rest.substr(0, end);
    rest.remove_prefix(end == std::string_view::npos ? rest.size() : end + 2);
    size_t colon = line.find(':');
    if (line.empty() || line.front() == '#' || colon == std::string_view::npos) continue;
    visit(line.substr(0, colon), line.substr(colon + 1));
  }
}

std::string Info::sentinel_text(const Client& client, Args names) const {
  const Wanted wanted(names);
  std::string lines;
  if (wanted("server")) {
    Section s(&lines, "Server");
    s.add("redis_version", announced_redis_version());
    s.add("redis_mode", "sentinel");
    s.add("server_name", "dyno");
    s.add("run_id", parts_.run_id);
    const Config& config = parts_.config;
    s.add("tcp_port",
          (client.is_at_sentinel_port ? config.sentinel.port : config.client.port).load());
  }
  if (wanted("sentinel")) add_sentinel(parts_.sentinel, client, &lines);
  return lines;
}

namespace {

void info(Context& c) {
  const Info& state = parts_of<InfoFamily>(c).info;
  Client& client = client_of(c);
  const Args names = c.args.subspan(1);
  const bool is_sentinel = client.is_at_sentinel_port || client.purpose == Purpose::kSentinel;
  client.has_asked_info |= !is_sentinel;
  c.reply.verbatim(is_sentinel ? state.sentinel_text(client, names)
                               : state.text(names, /*may_lock=*/!c.in_exec));
}

// clang-format off
const CommandSpec kInfoRows[] = {
    {"INFO", -1, kLoading | kStale | kDangerous, {}, CommandGroup::kServer, "1.0.0", "O(1)",
     "Returns the state of the server as text.", "[section [section ...]]", info},
};
// clang-format on

}  // namespace

const std::span<const CommandSpec> kInfoCommands{kInfoRows};

}  // namespace dyno
