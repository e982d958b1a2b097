// SPDX-License-Identifier: Apache-2.0
#include "src/config/florida.h"

#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <optional>
#include <thread>

#include "protocol/contains.h"
#include "protocol/words.h"
#include "src/config/listen_address.h"
#include "src/config/text_file.h"

namespace dyno {
namespace {

constexpr std::string_view kFloridaPath = "/REST/v1/admin/get_seeds";
constexpr std::chrono::seconds kFloridaTimeout{5};
constexpr std::chrono::milliseconds kFloridaPause{250};
constexpr size_t kFloridaBytesMax = size_t{16} << 20;

std::string_view variable_or(std::span<const char* const> env, std::string_view start,
                             std::string_view fallback) {
  for (const std::string_view variable : env) {
    if (variable.starts_with(start)) return variable.substr(start.size());
  }
  return fallback;
}

// Returns the socket, or -1 and the reason.
int dial_florida(const ListenAddress& address, std::string* why) {
  const addrinfo hints{.ai_socktype = SOCK_STREAM};
  addrinfo* found = nullptr;
  const std::string port = std::to_string(address.port);
  if (const int error = ::getaddrinfo(address.host.c_str(), port.c_str(), &hints, &found)) {
    *why = ::gai_strerror(error);
    return -1;
  }
  int fd = -1;
  for (const addrinfo* each = found; each != nullptr && fd < 0; each = each->ai_next) {
    fd = ::socket(each->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const timeval timeout{.tv_sec = kFloridaTimeout.count()};
    ::setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout));
    ::setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
    if (::connect(fd, each->ai_addr, each->ai_addrlen) == 0) break;
    *why = std::strerror(errno == EINPROGRESS ? ETIMEDOUT : errno);
    ::close(fd);
    fd = -1;
  }
  ::freeaddrinfo(found);
  return fd;
}

FloridaAnswer ask_florida_once(const ListenAddress& address, const std::string& request) {
  std::string why;
  const int fd = dial_florida(address, &why);
  if (fd < 0) return {.error = why};
  const auto deadline = std::chrono::steady_clock::now() + kFloridaTimeout;
  std::string response;
  char buffer[4096];
  ssize_t count = ::send(fd, request.data(), request.size(), MSG_NOSIGNAL);
  while (count > 0 && response.size() <= kFloridaBytesMax &&
         std::chrono::steady_clock::now() < deadline) {
    count = ::recv(fd, buffer, sizeof(buffer), 0);
    if (count > 0) response.append(buffer, static_cast<size_t>(count));
  }
  const int error = count < 0 && errno != EAGAIN ? errno : ETIMEDOUT;
  ::close(fd);
  if (response.size() > kFloridaBytesMax) return {.error = "expected at most 16 mb"};
  return count == 0 ? parse_florida_response(response)
                    : FloridaAnswer{.error = std::strerror(error)};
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
