// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/export/client_pipe.h"

#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <thread>

#include "engine/base/system_clock.h"
#include "src/clients/client_home.h"

namespace dyno {

ClientPipe::Offer ClientPipe::offer(std::string_view bytes, bool is_last) {
  constexpr size_t kUnsentBytesMax = size_t{1} << 20;
  ClientHome* home = clients_.home_of(client_);
  if (home == nullptr || is_stopping_.load()) return Offer::kGone;
  const auto kept = std::make_shared<const std::string>(bytes);
  const auto is_taken = std::make_shared<std::promise<bool>>();
  std::future<bool> answer = is_taken->get_future();
  home->reach(client_, [kept, is_taken, is_last](ClientHome& thread, Client& reader) {
    const bool has_room = reader.out.size() < kUnsentBytesMax;
    reader.close_after_reply |= has_room && is_last;
    if (has_room) thread.send_message(reader, *kept);
    is_taken->set_value(has_room);
  });
  // The task does not run if the client has left.
  for (bool has_left = false;
       answer.wait_for(std::chrono::milliseconds(100)) != std::future_status::ready;
       has_left = is_stopping_.load() || !is_open()) {
    if (has_left) return Offer::kGone;
  }
  return answer.get() ? Offer::kTaken : Offer::kFull;
}

bool ClientPipe::send(std::string_view bytes, bool is_last, const std::function<bool()>& goes_on) {
  constexpr int64_t kPatienceUs = 60'000'000;
  for (const int64_t end_us = monotonic_us() + kPatienceUs; monotonic_us() < end_us;) {
    if (goes_on && !goes_on()) return false;
    const Offer offered = offer(bytes, is_last);
    if (offered != Offer::kFull) return offered == Offer::kTaken;
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return false;
}

bool ClientPipe::send_file(FileSource& file, bool is_last, const std::function<bool()>& goes_on) {
  if (!send("$" + std::to_string(file.size()) + "\r\n")) return false;
  for (; file.fill(); file.consume(file.unread().size())) {
    if (!send(file.unread(), is_last && file.bytes_left_max() == 0, goes_on)) return false;
  }
  return file.error().empty();
}

void ClientPipe::close() {
  if (ClientHome* home = clients_.home_of(client_))
    home->close_client(client_, CloseReason::kAsked);
}

}  // namespace dyno
