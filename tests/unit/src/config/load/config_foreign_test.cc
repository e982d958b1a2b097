// SPDX-License-Identifier: Apache-2.0
//
// What the files and flags of redis-server and of Dynomite become.
#include <doctest/doctest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "engine/base/limits.h"
#include "src/config/config.h"
#include "src/config/foreign/config_format.h"
#include "src/config/foreign/dynomite_tokens.h"
#include "src/config/foreign/florida.h"

namespace dyno::config_foreign_test {
namespace {

struct Loaded {
  explicit Loaded(const std::vector<const char*>& args) : result(table.load(args, {})) {}
  // Messages call the file "FILE".
  Loaded(const std::string& content, std::vector<const char*> args,
         const std::vector<const char*>& env = {}) {
    std::string folder = std::filesystem::temp_directory_path() / "dyno_foreign.XXXXXX";
    REQUIRE(::mkdtemp(folder.data()) != nullptr);
    const std::string path = folder + "/FILE";
    std::ofstream(path) << content;
    args.insert(args.begin(), path.c_str());
    result = table.load(args, env);
    std::filesystem::remove_all(folder);
    for (size_t at = 0; (at = result.err.find(folder)) != std::string::npos;) {
      result.err.erase(at, folder.size() + 1);
    }
  }

  [[nodiscard]] std::string get(std::string_view name) const {
    CHECK(result.err == "");
    return table.get({&name, 1}).at(0).second;
  }

  Config config;
  Limits limits;
  ConfigTable table{config, limits};
  ConfigTable::LoadResult result;
};

std::string error_of(const std::string& content) {
  const Loaded loaded(content, {});
  CHECK(loaded.result.exit_code == kExitBadConfig);
  return loaded.result.err;
}

TEST_CASE("a file is known by its first line, and then by its name") {
  using enum ConfigFormat;
  CHECK(format_of_config("dyno.conf", "# mine\n\n[client]\n") == kToml);
  CHECK(format_of_config("dyno.yml", "client.timeout=5\n") == kToml);
  CHECK(format_of_config("dyno.toml", "port 1\n") == kToml);
  CHECK(format_of_config("dyno.conf", "# nothing\n") == kToml);
  CHECK(format_of_config("redis.conf", "# nothing\n") == kRedis);
  CHECK(format_of_config("6379", "\xef\xbb\xbf# mine\r\nbind ::1\r\n") == kRedis);
  CHECK(format_of_config("node", "dyn_o_mite:\n  rack: r\n") == kDynomite);
  CHECK(format_of_config("node.yml", "") == kDynomite);
}

TEST_CASE("port, bind and unixsocket each change their part of the addresses") {
  CHECK(Loaded({"--port", "7000"}).get("client.listen") == "127.0.0.1:7000");
  CHECK(Loaded({"--bind", "10.0.0.1", "::1", "--hz", "5"}).get("client.listen") ==
        "10.0.0.1:6379 [::1]:6379");
  CHECK(Loaded({"--bind", "* ::*", "--port=1"}).get("client.listen") == "*:1 [::]:1");
  CHECK(Loaded({"--port", "0", "--unixsocket", "/run/r.sock"}).get("client.listen") ==
        "/run/r.sock");
  CHECK(Loaded("[client]\nlisten = '*:6379 /run/r.sock'\n", {"--port", "2"}).get("client.listen") ==
        "*:2 /run/r.sock");
  const std::string file = "bind 10.0.0.1\nport 0\ndir /srv\nunixsocket r.sock\n";
  CHECK(Loaded(file, {"--port", "2"}).get("client.listen") == "10.0.0.1:2 /srv/r.sock");
  CHECK(Loaded(file, {}, {"DYNO_CLIENT_LISTEN=h:3"}).get("client.listen") == "h:3");
  CHECK(Loaded({"--port", "0"}).result.err ==
        "flag --port: port: nothing is left to listen on; expected a port, a tls-port or a "
        "unixsocket\n");
}

TEST_CASE("what is kept on disk follows appendonly and save") {
  const Loaded image({"redis-server", "--save", "60", "1", "--loglevel", "warning"});
  CHECK(image.get("save") == "60 1");
  CHECK(image.get("dir") == ".");
  CHECK(image.get("loglevel") == "warning");
  const std::string file = "bind 127.0.0.1\nsave 900 1\nsave 300 10\n";
  CHECK(Loaded(file, {}).get("save") == "900 1 300 10");
  CHECK(Loaded(file + "save \"\"\n", {}).get("save") == "");
  CHECK(Loaded(file, {"--save", "--hz", "5"}).get("save") == "");
  CHECK(Loaded(file, {"--save", "5 6"}).get("save") == "5 6");
  CHECK(Loaded(file + "appendonly yes\n", {}).get("storage.mode") == "durable");
  CHECK(Loaded(file + "appendonly yes\n", {"--appendonly", "no"}).get("storage.mode") == "durable");
  CHECK(Loaded(file, {"--appendonly", "no", "--save", ""}).get("storage.mode") == "off");
  CHECK(Loaded(file + "appendonly yes\n", {}).get("storage.await_write") == "yes");
  CHECK(Loaded({"--storage-mode", "durable"}).get("storage.await_write") == "yes");
  CHECK(Loaded({"--appendonly", "yes", "--storage-mode", "spill"}).result.exit_code == 2);
  // These were accepted before they meant anything.
  CHECK(Loaded({"--storage-mode", "durable", "--appendonly", "yes", "--save", ""}).get("dir") ==
        "data");
}

TEST_CASE("a redis.conf has Redis' quotes, Valkey's names and Dyno's settings") {
  Loaded loaded(
      "bind 127.0.0.1\r\n  RequirePass \"a b\\x41\"\r\nmaxmemory\u00a01gb\ndir /srv\nlogfile "
      "r.log\n"
      "primaryauth 'it''s'\n"
      "primaryauth other\nlog-format legacy\nread-consistency dc_quorum\ndisable-thp yes\n"
      "rdbcompression no\nclient-output-buffer-limit pubsub 1mb 0 0",
      {});
  CHECK(loaded.result.err == "FILE:6: expected quotes that are closed, and a space behind them\n");
  loaded.result.err.clear();
  CHECK(loaded.get("requirepass") == "a bA");
  CHECK(loaded.get("maxmemory") == "1073741824");
  CHECK(loaded.get("logfile") == "/srv/r.log");
  CHECK(loaded.get("masterauth") == "other");
  CHECK(loaded.get("read-consistency") == "dc_quorum");
  CHECK(loaded.get("client-output-buffer-limit").ends_with("pubsub 1048576 0 0"));
  CHECK(Loaded("bind 127.0.0.1\ndisable-thp yes\nrdbcompression no\n", {}).result.notices ==
        std::vector<std::string>{
            "settings without a meaning here, ignored: disable-thp rdbcompression"});
}

TEST_CASE("a directive that cannot be kept, or read, is refused with its line") {
  const auto error = [](const std::string& line) { return error_of("bind 127.0.0.1\n" + line); };
  CHECK(error("prot 1") == "FILE:2: unknown directive \"prot\"; did you mean port?\n");
  CHECK(error("maxmemroy 1") ==
        "FILE:2: unknown directive \"maxmemroy\"; did you mean maxmemory?\n");
  CHECK(error("requirepass two words").starts_with("FILE:2: requirepass: expected one value;"));
  CHECK(error("requirepass") == "FILE:2: requirepass: expected a value behind it\n");
  CHECK(error("port 6379 # usual").starts_with("FILE:2: port: expected one value;"));
  CHECK(error("port 65536").starts_with("FILE:2: port: expected a port"));
  CHECK(error("bind 127.0.0.1:6379").starts_with("FILE:2: bind: expected addresses without"));
  CHECK(error("# a\rport 1").ends_with("found CR alone\n"));
  CHECK(error("save 60").starts_with("FILE:2: rdb.save: expected pairs"));
  CHECK(error("rename-command FLUSHALL").find("and its new name") != std::string::npos);
  CHECK(error("cluster-enabled yes").find("use ring.seeds") != std::string::npos);
  CHECK(error("tls-key-file-pass secret").find("secret") == std::string::npos);
  CHECK(error("replica-serve-stale-data no") ==
        "FILE:2: replica-serve-stale-data: only 'yes' is possible: read_consistency says what "
        "reads may miss; got \"no\"\n");
}

TEST_CASE("CONFIG SET accepts the log file and the daemon mode that are in force") {
  Loaded loaded({"--hz", "5"});
  CHECK(!loaded.table.set({{{"logfile", ""}, {"daemonize", "no"}}}));
  CHECK(loaded.table.set(std::vector<ConfigTable::Pair>{{"logfile", "x"}}));
}

constexpr const char* kPool = "dyn_o_mite:\n  listen: 127.0.0.1:8102\n";

TEST_CASE("a node of Dynomite begins behind the token before its own") {
  const Loaded loaded(std::string(kPool) +
                          "  tokens: 1000000000, 4294967295\n  read_consistency : DC_QUORUM\n"
                          "  dyn_seeds:\n  - b:1:localrack:localdc:2000000000,3000000000 name\n"
                          "  - '[::1]:2:r2:localdc:7'\n",
                      {});
  CHECK(loaded.get("ring.tokens") == "0 3000000001");
  CHECK(loaded.get("ring.seeds") ==
        "b:1:localrack:localdc:1000000001 b:1:localrack:localdc:2000000001 [::1]:2:r2:localdc:8");
  CHECK(loaded.get("ring.hash") == "dynomite");
  CHECK(loaded.get("ring.hash_tag") == "");
  CHECK(loaded.get("ring.timeout") == "5000");
  CHECK(loaded.get("read-consistency") == "dc_quorum");
  CHECK(loaded.get("protected-mode") == "yes");
  CHECK(Loaded("p:\n  listen: 0.0.0.0:1\n  tokens: 0\n", {}).get("protected-mode") == "yes");
}

TEST_CASE("clients get the last token of each range") {
  const auto shown = [](std::vector<Token> tokens, std::vector<TokenRange> ranges) {
    return dynomite_tokens_of({.tokens = std::move(tokens), .ranges = std::move(ranges)});
  };
  using Tokens = std::vector<Token>;
  CHECK(shown({8}, {{0, 4294967295}}) == Tokens{7});
  CHECK(shown({0}, {{0, 4294967295}}) == Tokens{4294967295});
  CHECK(shown({901}, {{0, 100}, {901, 4294967295}}) == Tokens{100});
  CHECK(shown({101, 501}, {{101, 900}}) == Tokens{500, 900});
  CHECK(shown({901}, {{901, 4294967295}}) == Tokens{4294967295});
  CHECK(shown({901}, {}).empty());
}

TEST_CASE("a dynomite.yml that has no equivalent, or is none, is refused with its line") {
  const auto error = [](const std::string& line) {
    return error_of(std::string(kPool) + "  tokens: '5'\n" + line + "\n");
  };
  CHECK(error("  rakc: r") == "FILE:4: unknown key \"rakc\"; did you mean rack?\n");
  CHECK(error("  tokens: 6").starts_with("FILE:4: duplicate key \"tokens\""));
  CHECK(error("  hash_tag: {}").ends_with("needs quotes\n"));
  CHECK(error("  hash_tag: '{'").starts_with("FILE:4: ring.hash_tag: expected two"));
  CHECK(error("  read_consistency:") == "FILE:4: read_consistency: expected a value\n");
  CHECK(error("  hash: md5").starts_with("FILE:4: hash: expected murmur"));
  CHECK(error("  data_store: 1").starts_with("FILE:4: data_store: expected 0"));
  CHECK(error("  dyn_seed_provider: dns_provider").find("simple_provider") != std::string::npos);
  CHECK(error("  dyn_seeds: ['h:1:r:d:4294967296']").find("0 to 4294967295") != std::string::npos);
  CHECK(error("  dyn_seeds: ['h:1:r:d:7', 'i:1:r:d:7']").find("7 twice") != std::string::npos);
  CHECK(error("  dyn_seeds:\n    h:1:r:d:7\n    i:1:s:d:7").find("one node in each") !=
        std::string::npos);
  CHECK(error("  dyn_seeds: ['h:1:r:d:7']\n  secure_server_option: datacenter")
            .find("--peer-tls-cert-file") != std::string::npos);
  CHECK(error("\track: r").starts_with("FILE:4: expected YAML"));
  CHECK(error("other:\n  rack: r").starts_with("FILE:4: expected only one pool"));
  CHECK(error_of(kPool) == "FILE: tokens: expected at least one token\n");
}

TEST_CASE("an answer of Florida counts only if it is whole") {
  const std::string head = "HTTP/1.1 200 OK\r\ncontent-length: 8\r\n\r\n";
  CHECK(parse_florida_response(head + "a:1|b:2\n").seeds == std::vector<std::string>{"a:1", "b:2"});
  CHECK(parse_florida_response(head + "a:1|b:").error.starts_with("the answer has 6 bytes"));
  CHECK(parse_florida_response("HTTP/1.0 200 OK\r\n").error ==
        "the answer ends within its headers");
  CHECK(parse_florida_response("").error.starts_with("expected HTTP status 200"));
  CHECK(florida_url_of({}) == "http://127.0.0.1:8080/REST/v1/admin/get_seeds");
  const char* env[] = {"DYNOMITE_FLORIDA_IP=h", "DYNOMITE_FLORIDA_REQUEST=GET /seeds HTTP/1.0"};
  CHECK(florida_url_of(env) == "http://h:8080/seeds");
}

}  // namespace
}  // namespace dyno::config_foreign_test
