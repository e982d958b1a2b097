// SPDX-License-Identifier: Apache-2.0
//
// The one interface through which anything follows changes of keys: WATCH, client-side caching,
// keyspace notifications, indexes. Commands, merges, expiry, eviction, flushes, dropped ranges and
// loading all report here. A value that moves between memory and disk does not change.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string_view>

namespace dyno {

struct KeyEvent;
struct Session;

struct KeyChange {
  int db = 0;  // Physical.
  std::string_view key;
  uint64_t by = 0;  // The session that made the change; 0 if none did.
};

// Called on any thread, with the key's slot locked. An observer locks no slot and changes no key.
class KeyObserver {
 public:
  virtual ~KeyObserver() = default;

  // The key has a new value or deadline, or is gone; the keyspace shows which, though the value may
  // be on disk. A change may be told twice. As in Redis, one of a stream's groups is not told.
  virtual void on_change(const KeyChange& /*change*/) {}
  // In place of that, any key may have changed: all are flushed, or two databases have swapped
  // their numbers. All slots are locked.
  virtual void on_change_of_all() {}
  // What Redis would publish (execution/key_events.h). `db` is the number that clients know; `by`
  // is the session that runs the command, or null.
  virtual void on_event(const KeyEvent& /*event*/, int /*db*/, std::string_view /*key*/,
                        Session* /*by*/) {}
};

// The observers of all keys. Thread-safe. Without any, a change costs one test.
class KeyObservers {
 public:
  struct Interest {
    bool changes = false;
    uint32_t events = 0;  // Bits of KeyEventClass.
  };

  // Replaces the observer's former interest. REQUIRES: at most kObserversMax have one.
  void subscribe(KeyObserver& observer, Interest interest);
  // A thread that holds a slot's lock at this moment may still call the observer.
  void unsubscribe(KeyObserver& observer) { subscribe(observer, {}); }

  [[nodiscard]] bool want_changes() const { return want_changes_.load(std::memory_order_relaxed); }
  // The classes that any observer wants.
  [[nodiscard]] uint32_t wanted_events() const { return events_.load(std::memory_order_relaxed); }

  void tell_change(const KeyChange& change) const;
  void tell_change_of_all() const;
  // `kind` is the event's class.
  void tell_event(const KeyEvent& event, uint32_t kind, int db, std::string_view key,
                  Session* by) const;

  // The index of the labels of time series, which lives as long as the keyspace. The first call
  // makes it.
  template <class Make>
  [[nodiscard]] KeyObserver& label_index(const Make& make) {
    const std::lock_guard lock(mutex_);
    if (label_index_ == nullptr) label_index_ = make();
    return *label_index_;
  }

 private:
  static constexpr size_t kObserversMax = 5;

  // Readers take no lock, so an observer keeps its place.
  struct Place {
    KeyObserver* owner = nullptr;  // Guarded by mutex_.
    std::atomic<KeyObserver*> of_changes{nullptr};
    std::atomic<KeyObserver*> of_events{nullptr};
    std::atomic<uint32_t> events{0};
  };

  std::atomic<bool> want_changes_{false};
  std::atomic<uint32_t> events_{0};
  std::array<Place, kObserversMax> places_;
  std::unique_ptr<KeyObserver> label_index_;  // Guarded by mutex_.
  std::mutex mutex_;
};

}  // namespace dyno
