// SPDX-License-Identifier: Apache-2.0
//
// The settings of RDB files, of backups, and of a running Redis that is a source or a replica.
#include <array>

#include "src/config/config_shapes.h"
#include "src/config/transfer_values.h"

namespace dyno {
namespace {

// In the order of RdbFormat.
constexpr std::array<std::string_view, 4> kRdbFormatNames = {"auto", "redis6", "redis7", "valkey9"};

std::optional<ConfigRefusal> check_rdb_filename(const std::string&, std::string& text) {
  const bool is_path = text.find_first_of(std::string_view("/\\\0", 3)) != std::string::npos;
  if (!is_path && text != "." && text != "..") return std::nullopt;
  return ConfigRefusal{"dbfilename can't be a path, just a filename",
                       "the name of a file in storage.path, without a directory"};
}

std::optional<ConfigRefusal> check_save_rules(const std::string&, std::string& text) {
  const auto rules = parse_save_rules(text);
  if (!rules) {
    return ConfigRefusal{"Invalid save parameters",
                         "pairs of seconds and changes, such as \"3600 1 300 100\", or \"\""};
  }
  text.clear();
  for (const SaveRule& rule : *rules) {
    if (!text.empty()) text += ' ';
    text += std::to_string(rule.seconds) + ' ' + std::to_string(rule.changes);
  }
  return std::nullopt;
}

std::optional<ConfigRefusal> check_import_source(const std::string&, std::string& text) {
  if (names_no_source(text)) {
    text.clear();
    return std::nullopt;
  }
  const auto source = parse_source_address(text);
  if (!source) {
    return ConfigRefusal{"Invalid master port", "a host and a port, such as \"10.0.0.5 6379\""};
  }
  text = source->host + ' ' + std::to_string(source->port);
  return std::nullopt;
}

std::optional<ConfigRefusal> expect_form(bool has_it, const std::string& form) {
  return has_it ? std::nullopt : std::optional(ConfigRefusal{"expected " + form, form});
}

std::optional<ConfigRefusal> check_backup_path(const std::string&, std::string& text) {
  return expect_form(!names_bucket(text) || parse_bucket_url(text),
                     std::string("a directory, or ") + kBucketUrlForm);
}

std::optional<ConfigRefusal> check_s3_endpoint(const std::string&, std::string& text) {
  return expect_form(text.empty() || is_s3_endpoint(text), kS3EndpointForm);
}

std::optional<ConfigRefusal> check_s3_region(const std::string&, std::string& text) {
  return expect_form(text.empty() || is_s3_name(text), kS3RegionForm);
}

ConfigRow live_text(std::string_view name, std::string_view alias, ConfigText& text,
                    ConfigCheck check, std::string_view doc) {
  return {.name = name,
          .alias = alias,
          .shape = {.kind = ConfigKind::kText},
          .fallback = "",
          .change = ConfigChange::kLive,
          .text = &text,
          .check = check,
          .doc = doc};
}

void add_rdb_rows(std::vector<ConfigRow>& rows, Config::Rdb& rdb) {
  rows.push_back(live_text("rdb.filename", "dbfilename", rdb.filename, check_rdb_filename,
                           "RDB file in storage.path that SAVE and BGSAVE write, and that a single "
                           "node without data loads at startup. Empty: dump.rdb, which a ring or a "
                           "node with a storage.mode writes only for rdb.save, or to renew it."));
  rows.back().shown_if_empty = kRdbFilenameDefault;
  rows.push_back(live_text("rdb.save", "save", rdb.save, check_save_rules,
                           "Pairs of seconds and changes: the RDB file is written when a pair has "
                           "been reached, and when a single node shuts down. Empty: never."));
  rows.push_back({.name = "rdb.stop_writes",
                  .alias = "stop-writes-on-bgsave-error",
                  .shape = flag(),
                  .fallback = "yes",
                  .change = ConfigChange::kLive,
                  .number = bind(rdb.stops_writes),
                  .doc = "While rdb.save has rules, a single node refuses writes from a failed "
                         "background save until the next save that succeeds."});
  rows.push_back({.name = "rdb.redis_indexes",
                  .shape = flag(),
                  .fallback = "no",
                  .change = ConfigChange::kLive,
                  .number = bind(rdb.has_redis_indexes),
                  .doc = "RDB files also have the definitions of search indexes in the form of "
                         "Redis 8. A server without Redis' search module cannot load them then."});
  rows.push_back({.name = "rdb.format",
                  .alias = "rdb-format",
                  .shape = one_of(kRdbFormatNames),
                  .fallback = "auto",
                  .change = ConfigChange::kLive,
                  .number = bind(rdb.format),
                  .doc = "auto: the lowest RDB version of Redis that holds the data. valkey9: the "
                         "same, but TTLs of hash fields are written for Valkey. redis7 leaves "
                         "those TTLs out, and redis6 also functions and the counters of streams. "
                         "Only auto keeps the TTLs of set members and the effect of BLESS."});
}

void add_import_rows(std::vector<ConfigRow>& rows, Config::Import& import) {
  rows.push_back(live_text("import.source", "replicaof", import.source, check_import_source,
                           "Host and port of a Redis or Valkey server that this node follows as a "
                           "replica. REPLICAOF sets it. Empty: none."));
  rows.back().old_alias = "slaveof";
  rows.push_back(live_text("import.user", "masteruser", import.user, nullptr,
                           "User at the source. Empty: its default user."));
  rows.push_back(live_text("import.password", "masterauth", import.password, nullptr,
                           "Password at the source. Empty: none."));
  rows.back().sensitive = true;
  rows.insert(
      rows.end(),
      {{.name = "import.tls",
        .alias = "tls-replication",
        .shape = flag(),
        .fallback = "no",
        .change = ConfigChange::kLive,
        .number = bind(import.tls),
        .doc = "Connect to the source with TLS."},
       live_text("import.tls_ca_file", "import-tls-ca-file", import.tls_ca_file, nullptr,
                 "PEM file with the CA of the source's certificate. Empty: client.tls_ca_file."),
       live_text("import.tls_cert_file", "tls-client-cert-file", import.tls_cert_file, nullptr,
                 "PEM certificate to present to the source. Empty: client.tls_cert_file, if any."),
       live_text("import.tls_key_file", "tls-client-key-file", import.tls_key_file, nullptr,
                 "Private key of that certificate."),
       {.name = "import.timeout",
        .alias = "repl-timeout",
        .shape = duration(ConfigUnit::kSeconds, 0, kInt64Max),
        .fallback = "60",
        .change = ConfigChange::kLive,
        .number = bind(import.timeout_s),
        .doc = "Connect again when the source has been silent for this long. 0: never."},
       {.name = "import.read_only",
        .alias = "replica-read-only",
        .old_alias = "slave-read-only",
        .shape = flag(),
        .fallback = "yes",
        .change = ConfigChange::kLive,
        .number = bind(import.read_only),
        .doc = "A single node refuses writes while it follows a source. A ring accepts them."},
       {.name = "import.skip_unknown",
        .alias = "import-skip-unknown",
        .shape = flag(),
        .fallback = "no",
        .change = ConfigChange::kLive,
        .number = bind(import.skip_unknown),
        .doc = "Leave out the keys and commands of unknown modules, from a source or an RDB file, "
               "and search indexes that Dyno cannot have, and list them in the log. Otherwise "
               "the first one ends the import with an error."}});
}

void add_s3_rows(std::vector<ConfigRow>& rows, Config::Backup& backup) {
  rows.insert(
      rows.end(),
      {live_text("backup.s3_endpoint", "backup-s3-endpoint", backup.s3_endpoint, check_s3_endpoint,
                 "URL of the store. Empty: AWS_ENDPOINT_URL_S3 or AWS_ENDPOINT_URL."),
       live_text("backup.s3_region", "backup-s3-region", backup.s3_region, check_s3_region,
                 "Region of the bucket. Empty: AWS_REGION, AWS_DEFAULT_REGION or us-east-1."),
       live_text("backup.s3_credentials_file", "backup-s3-credentials-file",
                 backup.s3_credentials_file, nullptr,
                 "A credentials file of AWS' tools. Empty: AWS_ACCESS_KEY_ID and its companions, "
                 "or else AWS_SHARED_CREDENTIALS_FILE."),
       live_text("backup.s3_ca_file", "backup-s3-ca-file", backup.s3_ca_file, nullptr,
                 "PEM file with the CA of the store. Empty: AWS_CA_BUNDLE, or the system's."),
       live_text("backup.s3_encryption_key_file", "backup-s3-encryption-key-file",
                 backup.s3_encryption_key_file, nullptr,
                 "File with a key of 64 hexadecimal digits, which encrypts the uploads. Empty: "
                 "none."),
       {.name = "backup.s3_upload_interval",
        .alias = "backup-s3-upload-interval",
        .shape = duration(ConfigUnit::kSeconds, 1, 600),
        .fallback = "5",
        .change = ConfigChange::kLive,
        .number = bind(backup.s3_upload_interval_s),
        .doc = "Time between uploads of the newest writes."}});
}

void add_backup_rows(std::vector<ConfigRow>& rows, Config& config) {
  // In the order of Config::Followers::Modules.
  static constexpr std::array<std::string_view, 4> kModules = {"refuse", "send", "omit",
                                                               "send_all"};
  rows.insert(
      rows.end(),
      {live_text(
           "backup.path", "backup-path", config.backup.path, check_backup_path,
           "Existing directory, or s3://BUCKET/PREFIX, for the backups of this ring and of no "
           "other. One of the nodes that have the setting writes there. Empty: none."),
       {.name = "backup.interval",
        .alias = "backup-interval",
        .shape = duration(ConfigUnit::kSeconds, 1, kInt32Max),
        .fallback = "86400",
        .change = ConfigChange::kLive,
        .number = bind(config.backup.interval_s),
        .doc = "Time between full backups. A restore replays the writes since the last one."},
       {.name = "backup.keep",
        .alias = "backup-keep",
        .shape = duration(ConfigUnit::kSeconds, 1, kInt32Max),
        .fallback = "604800",
        .number = bind(config.backup.keep_s),
        .doc = "How far back a restore can go. No client can shorten it."}});
  add_s3_rows(rows, config.backup);
  rows.insert(
      rows.end(),
      {{.name = "followers.modules",
        .alias = "followers-modules",
        .shape = one_of(kModules),
        .fallback = "refuse",
        .change = ConfigChange::kLive,
        .number = bind(config.followers.modules),
        .doc =
            "If the data has types that Redis 7 lacks, such as JSON: refuse Redis replicas, send "
            "the keys since they have those types, or omit the keys. Only send_all sends sparse "
            "bitmaps and idempotent producers, for Redis 8.12."},
       {.name = "followers.buffer",
        .alias = "followers-buffer",
        .shape = bytes(kMegabyte),
        .fallback = "256mb",
        .change = ConfigChange::kLive,
        .number = bind(config.followers.buffer_bytes),
        .doc = "A Redis replica that is behind by more, or by more than both 16 MiB and an eighth "
               "of memory.maxmemory, is dropped, and needs a new copy."}});
}

}  // namespace

void add_transfer_rows(std::vector<ConfigRow>& rows, Config& config) {
  add_rdb_rows(rows, config.rdb);
  add_import_rows(rows, config.import);
  add_backup_rows(rows, config);
}

}  // namespace dyno
