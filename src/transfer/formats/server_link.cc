// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/formats/server_link.h"

#include <array>
#include <memory>

#include "protocol/number.h"
#include "protocol/quote.h"
#include "src/peers/serving/request_text.h"

namespace dyno {

void append_words(std::string* requests, Words words) {
  const auto append_head = [requests](char kind, size_t count) {
    requests->push_back(kind);
    append_int64(*requests, static_cast<int64_t>(count));
    requests->append("\r\n");
  };
  append_head('*', words.size());
  for (const std::string_view word : words) {
    append_head('$', word.size());
    requests->append(word).append("\r\n");
  }
}

std::string reply_line(std::string_view reply) {
  return std::string(reply.substr(1, reply.find_first_of("\r\n") - 1));
}

bool ServerLink::connect(const std::string& host, uint16_t port, const TlsFiles* tls) {
  std::shared_ptr<const TlsContext> context;
  if (tls != nullptr) {
    if (tls->authority.empty()) return fail("TLS needs the file of the server's CA");
    TlsContext::Refusal refusal;
    context = TlsContext::read(*tls, TlsDemand::kRequired, &refusal);
    const std::string* files[] = {&tls->certificate, &tls->key, &tls->authority};
    if (context == nullptr)
      return fail(*files[static_cast<int>(refusal.file)] + ": " + refusal.why);
  }
  const bool is_connected = host.starts_with('/')
                                ? socket_.connect(std::array{SocketAddress::of_path(host)})
                                : socket_.connect(host, port);
  if (is_connected && context != nullptr) socket_.encrypt(*context);
  return is_connected;
}

bool ServerLink::log_in(const std::string& user, const std::string& password) {
  if (password.empty()) return true;
  return (user.empty() ? must({"AUTH", password}) : must({"AUTH", user, password})).has_value();
}

bool ServerLink::send(Words words) {
  std::string request;
  append_words(&request, words);
  return write(request);
}

std::optional<std::string_view> ServerLink::read_reply() {
  constexpr std::string_view kKinds = "+-:$*";
  while (error().empty()) {
    const std::string_view bytes = unread();
    if (!bytes.empty() && kKinds.find(bytes.front()) == kKinds.npos) {
      fail("expected a reply in the protocol of Redis; got " + quoted_bytes(bytes.substr(0, 40)));
    } else if (const size_t size = reply_size(bytes); size != 0) {
      consume(size);
      return bytes.substr(0, size);
    } else if (!fill()) {
      break;
    }
  }
  return std::nullopt;
}

std::optional<std::string_view> ServerLink::must(std::initializer_list<std::string_view> words) {
  const std::optional<std::string_view> reply = call(words);
  if (!reply || !is_error_reply(*reply)) return reply;
  fail(std::string(*words.begin()) + " was answered with: " + reply_line(*reply));
  return std::nullopt;
}

std::optional<std::string> ServerLink::read_line() {
  constexpr size_t kBytesMax = 4096;
  while (error().empty()) {
    const size_t end = unread().substr(0, kBytesMax).find('\n');
    if (end != std::string_view::npos) {
      std::string line(unread().substr(0, end));
      consume(end + 1);
      if (line.ends_with('\r')) line.pop_back();
      if (!line.empty()) return line;
    } else if (unread().size() >= kBytesMax) {
      fail("expected a line; got " + quoted_bytes(unread().substr(0, 40)));
    } else if (!fill()) {
      break;
    }
  }
  return std::nullopt;
}

bool ServerLink::fill_within(int wait_ms) {
  only_wait_ms_ = wait_ms;
  const bool is_open = fill();
  only_wait_ms_.reset();
  return is_open;
}

}  // namespace dyno
