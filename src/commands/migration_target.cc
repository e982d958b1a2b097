// SPDX-License-Identifier: Apache-2.0
#include "src/commands/migration_target.h"

#include "protocol/number.h"
#include "protocol/resp_item.h"

namespace dyno {
namespace {

constexpr size_t kChunkBytes = 64 * 1024;
// Redis' own status and error replies are far shorter.
constexpr size_t kLineBytesMax = 4096;
constexpr int64_t kPortMax = 65535;

}  // namespace

MigrationTarget::MigrationTarget(std::chrono::milliseconds timeout,
                                 const std::atomic<bool>& stopping)
    : timeout_(timeout), socket_([&stopping] { return !stopping.load(); }) {}

bool MigrationTarget::connect(std::string_view host, std::string_view port) {
  auto number = parse_int64(port);
  if (!number || *number <= 0 || *number > kPortMax) return false;
  std::string why;
  const auto addresses =
      SocketAddress::resolve(std::string(host), static_cast<uint16_t>(*number), &why);
  socket_.set_deadline(timeout_.count());
  return socket_.connect(addresses) || socket_.failure() == BlockingSocket::Failure::kRefused;
}

bool MigrationTarget::write(std::string_view bytes) {
  for (size_t at = 0; at < bytes.size(); at += kChunkBytes) {
    socket_.set_deadline(timeout_.count());
    if (!socket_.write(bytes.substr(at, kChunkBytes))) return false;
  }
  return true;
}

std::optional<std::string> MigrationTarget::read_status() {
  socket_.set_deadline(timeout_.count());
  for (;;) {
    std::string_view rest = unread_.view();
    if (!rest.empty() && rest.front() != '+' && rest.front() != '-') return std::nullopt;
    if (const std::optional<RespItem> item = take_resp_item(&rest)) {
      std::string line = item->kind + std::string(item->text);
      unread_.consume(unread_.size() - rest.size());
      return line;
    }
    if (unread_.size() > kLineBytesMax || !socket_.read(&unread_)) return std::nullopt;
  }
}

}  // namespace dyno
