// SPDX-License-Identifier: Apache-2.0
#include "engine/keyspace/key_observer.h"

#include <algorithm>

#include "protocol/check.h"

namespace dyno {

void KeyObservers::subscribe(KeyObserver& observer, Interest interest) {
  const std::lock_guard lock(mutex_);
  const bool wants_any = interest.changes || interest.events != 0;
  auto place = std::ranges::find(places_, &observer, &Place::owner);
  if (place == places_.end()) {
    if (!wants_any) return;
    place = std::ranges::find(places_, static_cast<KeyObserver*>(nullptr), &Place::owner);
    DYNO_CHECK(place != places_.end());
  }
  place->owner = wants_any ? &observer : nullptr;
  place->events.store(interest.events);
  place->of_events.store(interest.events != 0 ? &observer : nullptr);
  place->of_changes.store(interest.changes ? &observer : nullptr);

  Interest all;
  for (const Place& each : places_) {
    all.changes |= each.of_changes.load() != nullptr;
    all.events |= each.events.load();
  }
  want_changes_.store(all.changes);
  events_.store(all.events);
}

void KeyObservers::tell_change(const KeyChange& change) const {
  for (const Place& place : places_) {
    if (KeyObserver* observer = place.of_changes.load()) observer->on_change(change);
  }
}

void KeyObservers::tell_change_of_all() const {
  for (const Place& place : places_) {
    if (KeyObserver* observer = place.of_changes.load()) observer->on_change_of_all();
  }
}

void KeyObservers::tell_event(const KeyEvent& event, uint32_t kind, int db, std::string_view key,
                              Session* by) const {
  for (const Place& place : places_) {
    KeyObserver* observer = place.of_events.load();
    if (observer != nullptr && (place.events.load() & kind) != 0)
      observer->on_event(event, db, key, by);
  }
}

}  // namespace dyno
