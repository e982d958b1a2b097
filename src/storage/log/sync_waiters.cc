// SPDX-License-Identifier: Apache-2.0
#include "src/storage/log/sync_waiters.h"

#include <chrono>
#include <utility>

#include "engine/execution/blocking.h"
#include "protocol/resp_reply.h"
#include "src/os/named_thread.h"

namespace dyno {
namespace {

// How long the thread may not notice that it is to stop, or that clients have left.
constexpr int64_t kLookMs = 100;

}  // namespace

SyncWaiters::SyncWaiters(WriteLog& log, RocksStore& store)
    : log_(log), store_(store), thread_(start_thread("waitaof", [this] { run(); })) {}

void SyncWaiters::add(std::shared_ptr<Waiter> waiter) {
  const uint64_t position = log_.appended();
  {
    std::lock_guard lock(mutex_);
    if (stopping_) return;
    waiting_.push_back({position, std::move(waiter)});
  }
  wake_.notify_one();
}

void SyncWaiters::stop() {
  {
    std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_one();
  if (thread_.joinable()) thread_.join();
}

void SyncWaiters::run() {
  std::unique_lock lock(mutex_);
  while (true) {
    wake_.wait(lock, [this] { return stopping_ || !waiting_.empty(); });
    if (stopping_) return;
    const uint64_t position = waiting_.front().position;
    lock.unlock();
    const uint64_t synced = sync(position);
    lock.lock();
    std::erase_if(waiting_, [synced](const Awaited& each) {
      if (each.position <= synced) serve(each.waiter);
      return each.waiter->state.load() != Waiter::kWaiting;
    });
  }
}

uint64_t SyncWaiters::sync(uint64_t position) {
  if (!log_.drain(kLookMs, position)) return 0;
  const uint64_t written = log_.safe();
  if (store_.sync().empty()) return written;
  std::this_thread::sleep_for(std::chrono::milliseconds(kLookMs));
  return 0;
}

void SyncWaiters::serve(const std::shared_ptr<Waiter>& waiter) {
  if (!waiter->claim()) return;
  Reply reply(&waiter->reply, waiter->protocol);
  answer(reply, true);
  waiter->state.store(Waiter::kServed);
  waiter->wake(waiter);
}

void SyncWaiters::answer(Reply& reply, bool is_synced) {
  reply.array(2);
  reply.integer(is_synced ? 1 : 0);
  reply.integer(0);  // Replicas that have synced: they do not tell.
}

}  // namespace dyno
