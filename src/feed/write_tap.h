// SPDX-License-Identifier: Apache-2.0
//
// Listens in on this node's writes while any feed wants them, and hands them to the captures.
// Without one, it is not on the path of a write. Thread-safe.
#pragma once

#include <memory>
#include <vector>

#include "engine/execution/effect_tap.h"
#include "engine/keyspace/key_observer.h"
#include "src/feed/capture.h"

namespace dyno {

class WriteTap final : public EffectTap, public KeyObserver {
 public:
  explicit WriteTap(Executor& executor) : executor_(executor) {}
  ~WriteTap() override;

  // Both lock all slots for a moment, and are false while a long script holds some.
  [[nodiscard]] bool attach(std::shared_ptr<Capture> capture, const WriteIntents* intents);
  [[nodiscard]] bool detach(const Capture& capture);

  void record(const Effect& effect) override;
  void will_overwrite(int db, std::string_view key) override;
  [[nodiscard]] int64_t now_ms(int64_t unix_ms) override;
  void begin_command(int64_t now_ms) override;
  void commit() override;
  [[nodiscard]] bool refuses_swap() const override;
  [[nodiscard]] std::string type_refusal(Type type) const override;
  [[nodiscard]] std::string version_refusal(uint16_t version,
                                            std::string_view things) const override;
  [[nodiscard]] uint8_t ring_rack() const override;

  void on_change(const KeyChange& change) override;
  void on_change_of_all() override;

 private:
  struct Pending;

  // What the calling thread's command has written.
  static Pending& pending();
  [[nodiscard]] bool change(const std::function<void()>& edit);

  Executor& executor_;
  // These change under the locks of all slots, so any one lets them be read.
  std::vector<std::shared_ptr<Capture>> captures_;
  const WriteIntents* intents_ = nullptr;
};

}  // namespace dyno
