// SPDX-License-Identifier: Apache-2.0
//
// Lets a thread of its own send bytes to a client, as fast as that reads them.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string_view>

#include "src/clients/client_registry.h"
#include "src/transfer/formats/plain_file.h"

namespace dyno {

class ClientPipe {
 public:
  enum class Offer : uint8_t { kTaken, kFull, kGone };

  ClientPipe(ClientRegistry& clients, uint64_t client, const std::atomic<bool>& is_stopping)
      : clients_(clients), client_(client), is_stopping_(is_stopping) {}

  // With `is_last`, the client is closed when it has the bytes.
  [[nodiscard]] Offer offer(std::string_view bytes, bool is_last = false);
  // Waits until the client has room, while `goes_on` agrees. False if it has left, or reads nothing
  // for a minute.
  [[nodiscard]] bool send(std::string_view bytes, bool is_last = false,
                          const std::function<bool()>& goes_on = {});
  // As a Redis master sends its RDB file.
  [[nodiscard]] bool send_file(FileSource& file, bool is_last,
                               const std::function<bool()>& goes_on = {});
  [[nodiscard]] bool is_open() const { return clients_.home_of(client_) != nullptr; }
  void close();

 private:
  ClientRegistry& clients_;
  const uint64_t client_;
  const std::atomic<bool>& is_stopping_;
};

}  // namespace dyno
