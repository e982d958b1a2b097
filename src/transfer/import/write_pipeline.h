// SPDX-License-Identifier: Apache-2.0
//
// Sends writes to a node in batches, and looks at every reply. One batch is built while the node
// runs another. Used by one thread. After a failure, all calls fail.
#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "engine/execution/command.h"
#include "src/transfer/formats/server_link.h"

namespace dyno {

struct ImportFailure {
  std::string why;  // Empty: none.
  // Another attempt from the beginning may succeed, as after a failure of a node.
  bool is_transient = false;
};

class WritePipeline {
 public:
  // `before_send` returns why nothing may be sent, if so.
  WritePipeline(ServerLink& link, const CommandTable& commands,
                std::function<std::string()> before_send)
      : link_(link), commands_(commands), before_send_(std::move(before_send)) {}

  // Until the next call, writes are independent and idempotent, or they are not. The former are
  // repeated for a while if the node cannot take them.
  [[nodiscard]] bool set_repeatable(bool is_repeatable);
  [[nodiscard]] bool select(uint64_t db);
  // From now on, the error BUSYKEY is only counted.
  void allow_busy_keys() { allows_busy_keys_ = true; }
  [[nodiscard]] int64_t busy_keys() const { return busy_keys_; }

  [[nodiscard]] bool add(Words words);
  [[nodiscard]] bool add(std::initializer_list<std::string_view> words) {
    return add({words.begin(), words.size()});
  }
  // All that was added has been applied.
  [[nodiscard]] bool settle();

  // Runs the command after all earlier ones. Its reply may be an error.
  [[nodiscard]] std::optional<std::string> call(Words words);
  // The same, but an error is a failure.
  [[nodiscard]] std::optional<std::string> must(std::initializer_list<std::string_view> words);
  // Fails if the reply is an error, or is a transaction's and has one.
  [[nodiscard]] bool check(Words words, std::string_view reply);

  // Returns false.
  bool fail(std::string why, bool is_transient = false);
  [[nodiscard]] const ImportFailure& failure() const { return failure_; }

 private:
  struct Batch {
    std::string requests;
    size_t count = 0;
  };

  [[nodiscard]] bool send_batch();
  [[nodiscard]] bool read_replies(const Batch& batch);
  [[nodiscard]] bool may_repeat(std::string_view error) const;
  [[nodiscard]] bool repeat_refused();
  bool fail_with_link();

  ServerLink& link_;
  const CommandTable& commands_;
  const std::function<std::string()> before_send_;
  Batch building_;
  Batch running_;
  Batch refused_;  // To be repeated.
  int64_t repeating_since_us_ = 0;
  bool is_repeatable_ = false;
  bool allows_busy_keys_ = false;
  int64_t busy_keys_ = 0;
  uint64_t db_ = 0;
  uint64_t highest_db_ = 0;  // That the node is known to have.
  ImportFailure failure_;
};

}  // namespace dyno
