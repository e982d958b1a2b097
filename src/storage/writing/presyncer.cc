// SPDX-License-Identifier: Apache-2.0
#include "src/storage/writing/presyncer.h"

#include "protocol/check.h"
#include "src/os/named_thread.h"

namespace dyno {

Presyncer::Presyncer(RocksStore& store)
    : thread_(start_thread("presync", [this, &store] { run(store); })) {}

Presyncer::~Presyncer() {
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  wake_.notify_one();
  thread_.join();
}

void Presyncer::begin() {
  DYNO_CHECK(!is_busy());
  const std::lock_guard lock(mutex_);
  is_busy_.store(true);
  wake_.notify_one();
}

void Presyncer::run(RocksStore& store) {
  for (;;) {
    std::unique_lock lock(mutex_);
    wake_.wait(lock, [this] { return is_stopping_ || is_busy(); });
    if (is_stopping_) return;
    lock.unlock();
    store.presync();
    is_busy_.store(false);
  }
}

}  // namespace dyno
