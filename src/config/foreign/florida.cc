// SPDX-License-Identifier: Apache-2.0
#include "src/config/foreign/florida.h"

#include <optional>
#include <thread>

#include "protocol/contains.h"
#include "protocol/words.h"
#include "src/config/listen_address.h"
#include "src/config/text_file.h"
#include "src/os/blocking_socket.h"

namespace dyno {
namespace {

constexpr std::string_view kFloridaPath = "/REST/v1/admin/get_seeds";
constexpr int64_t kFloridaTimeoutMs = 5000;
constexpr std::chrono::milliseconds kFloridaPause{250};
constexpr size_t kFloridaBytesMax = size_t{16} << 20;

std::string_view variable_or(std::span<const char* const> env, std::string_view start,
                             std::string_view fallback) {
  for (const std::string_view variable : env) {
    if (variable.starts_with(start)) return variable.substr(start.size());
  }
  return fallback;
}

FloridaAnswer ask_florida_once(const ListenAddress& address, const std::string& request) {
  BlockingSocket socket({}, kFloridaTimeoutMs);
  if (!socket.connect(address.host, address.port)) return {.error = socket.error()};
  socket.set_deadline(kFloridaTimeoutMs);
  ByteBuffer response;
  for (bool is_open = socket.write(request); is_open; is_open = socket.read(&response)) {
    if (response.size() > kFloridaBytesMax) return {.error = "expected at most 16 mb"};
  }
  return socket.failure() == BlockingSocket::Failure::kClosed
             ? parse_florida_response(response.view())
             : FloridaAnswer{.error = socket.error()};
}

}  // namespace

std::string florida_url_of(std::span<const char* const> env) {
  const std::string host(variable_or(env, "DYNOMITE_FLORIDA_IP=", "127.0.0.1"));
  // "GET /path HTTP/1.0 ..."
  const auto request = plain_words(variable_or(env, "DYNOMITE_FLORIDA_REQUEST=", ""));
  return "http://" + (contains(host, ':') ? "[" + host + "]" : host) + ":" +
         std::string(variable_or(env, "DYNOMITE_FLORIDA_PORT=", "8080")) +
         std::string(request.size() > 1 ? request[1] : kFloridaPath);
}

FloridaAnswer ask_florida(const std::string& url, std::chrono::seconds patience) {
  constexpr std::string_view kHttp = "http://";
  const std::string rest = url.starts_with(kHttp) ? url.substr(kHttp.size()) : "";
  const std::string authority = rest.substr(0, rest.find('/'));
  const std::string path =
      rest == authority ? std::string(kFloridaPath) : rest.substr(authority.size());
  std::optional<ListenAddress> address = parse_listen_address(authority);
  if (!address) address = parse_listen_address(authority + ":80");
  if (!address || path.find_first_of(" \r\n") != path.npos) {
    return {.error = "expected a URL such as http://127.0.0.1:8080" + std::string(kFloridaPath)};
  }
  // With HTTP/1.0 the body comes in one piece, and the connection ends behind it.
  const std::string request = "GET " + path + " HTTP/1.0\r\nHost: " + authority + "\r\n\r\n";
  const auto deadline = std::chrono::steady_clock::now() + patience;
  while (true) {
    FloridaAnswer answer = ask_florida_once(*address, request);
    // A sidecar that has just started knows no nodes yet, and each would serve as a ring of one.
    if (answer.error.empty() && answer.seeds.empty()) {
      answer.error =
          "expected the nodes of the ring, but the list is empty; a node that is "
          "meant to be alone needs dyn_seed_provider: simple_provider";
    }
    if (answer.error.empty() || std::chrono::steady_clock::now() >= deadline) return answer;
    std::this_thread::sleep_for(kFloridaPause);
  }
}

FloridaAnswer parse_florida_response(std::string_view response) {
  const size_t end = response.find("\r\n\r\n");
  const std::string_view status = response.substr(0, response.find('\r'));
  const std::vector<std::string_view> words = plain_words(status);
  if (!status.starts_with("HTTP/") || words.size() < 2 || words[1] != "200") {
    return {.error = "expected HTTP status 200; got " + shown_in_quotes(status)};
  }
  if (end == response.npos) return {.error = "the answer ends within its headers"};
  const std::string_view body = response.substr(end + 4);
  for (const std::string_view header : plain_words(response.substr(0, end), "\r\n")) {
    const std::string_view name = header.substr(0, header.find(':'));
    const std::string_view value = without_margins(header.substr(header.find(':') + 1));
    if (is_word(name, "Transfer-Encoding")) return {.error = "expected no Transfer-Encoding"};
    // What is left of a list, or of a token, would pass for a whole one.
    if (is_word(name, "Content-Length") && parse_uint64(value) != body.size()) {
      return {.error = "the answer has " + std::to_string(body.size()) +
                       " bytes; expected its Content-Length, " + shown_in_quotes(value)};
    }
  }
  FloridaAnswer answer;
  for (const std::string_view seed : plain_words(body, "|\r\n")) {
    if (!without_margins(seed).empty()) answer.seeds.emplace_back(seed);
  }
  return answer;
}

}  // namespace dyno
