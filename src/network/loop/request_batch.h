// SPDX-License-Identifier: Apache-2.0
//
// Requests of several clients that are parsed and wait to run. Waiting for memory is the largest
// cost of a small command, so the memory of a whole batch is prefetched, and the waits overlap.
//
// Arguments point into the clients' input buffers, which must not grow until clear().
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "engine/execution/executor.h"
#include "src/clients/client.h"

namespace dyno {

class Replica;
class RingGate;

struct ParsedRequest {
  Client* client;
  uint32_t first_arg;
  uint32_t arg_count;
  size_t size;  // In the client's input.
  Executor::Prefetch prefetch;
  bool prefetched;
  bool is_fetched = false;  // prefetch_stamps() has seen to all that its key needs.
  bool is_renamed = false;  // Its bytes have another name than its first argument.
};

// The client's requests that were parsed ahead are parsed again when it continues.
inline void forget_parsed(Client& client) {
  client.parsed = 0;
  client.parser.next();
  client.protocol_failed = false;
}

class RequestBatch {
 public:
  // More would gain nothing and delay the first reply.
  static constexpr size_t kRequestsMax = 32;

  explicit RequestBatch(const Executor& executor) : executor_(executor) {
    requests_.reserve(kRequestsMax);
  }

  // Makes prefetch() cover the timestamps that writes need. Null: the node keeps none.
  void follow(Replica* replica) { replica_ = replica; }
  void join_ring(const RingGate& gate) { gate_ = &gate; }

  // Adds up to kRequestsMax requests of the client. True if more may follow in its input. Malformed
  // input sets client.protocol_failed.
  [[nodiscard]] bool parse(Client& client, const RequestLimits& limits);
  [[nodiscard]] bool is_full() const { return requests_.size() >= kRequestsMax; }
  // Slots, tables, entries and elements.
  void prefetch();

  [[nodiscard]] std::span<const ParsedRequest> requests() const { return requests_; }
  [[nodiscard]] Args args(const ParsedRequest& request) const {
    return {args_.data() + request.first_arg, request.arg_count};
  }
  // Replaces the name of the request's command.
  void rename(ParsedRequest& request, std::string_view name) {
    request.is_renamed = name != args_[request.first_arg];
    args_[request.first_arg] = name;
  }

  // After the requests have had their turn. Clients that had to stop forget the rest of theirs.
  void clear();
  // Empties the batch while one of its commands still runs. The result keeps its arguments valid.
  [[nodiscard]] std::vector<std::string_view> abandon();

 private:
  void prefetch_stamps();
  void prefetch_elements();

  const Executor& executor_;
  Replica* replica_ = nullptr;
  const RingGate* gate_ = nullptr;
  std::vector<ParsedRequest> requests_;
  std::vector<std::string_view> args_;
};

}  // namespace dyno
