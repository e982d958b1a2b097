// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/checkpoint/write_batch.h"

#include <map>
#include <utility>

#include "engine/replica/delta/flush_map.h"
#include "engine/replica/delta/plain_set.h"
#include "protocol/peer_codec.h"

namespace dyno {
namespace {

enum class ItemKind : uint8_t { kEntry = 2, kErasedEntry, kFramesOfEntry, kOldestSegment };

struct EntryItemHead {
  EntryId id;
  Stamp stamp = 0;
  uint32_t seal = 0;
  bool is_own = false;
  uint64_t frame_bytes = 0;
  uint64_t reply_bytes = 0;
  uint64_t record_bytes = 0;

  void visit(auto& codec) {
    codec(id, stamp, seal, is_own, frame_bytes, reply_bytes, record_bytes);
  }
};

void add_changes(std::string_view changes, WriteBuffer* buffer) {
  while (const std::optional<Change> change = Change::take(&changes)) {
    buffer->add({RecordKey::read(change->key), change->bytes, change->replaces});
  }
}

}  // namespace

// The entries as the items of a batch leave them, one after the other.
class ChangingEntries {
 public:
  explicit ChangingEntries(const LiveEntries& before) : before_(before) {}

  // Null: it is erased.
  void set(const EntryId& id, const LogEntry* entry) { changed_[id] = entry; }
  // Empty if there is no such entry, or it is too short.
  [[nodiscard]] std::string_view frames_at(const EntryPlace& place, uint64_t size) const {
    const auto changed = changed_.find(place.entry);
    const LogEntry* entry = changed == changed_.end() ? before_.find(place.entry) : changed->second;
    if (entry == nullptr || place.offset > entry->frames.size()) return {};
    const std::string_view frames = std::string_view(entry->frames).substr(place.offset, size);
    return frames.size() == size ? frames : std::string_view();
  }

 private:
  const LiveEntries& before_;
  std::map<EntryId, const LogEntry*> changed_;
};

void WriteBatch::share(const RecordKey& key, SharedBytes bytes, bool replaces) {
  insert(
      SharedChange{key.bytes(), std::make_shared<const SharedBytes>(std::move(bytes)), replaces});
}

size_t WriteBatch::extend_run(const Frames& frames) {
  const bool is_last = !inserts_.empty() && inserts_.back().at == changes_.size();
  FrameRun* const run = is_last ? std::get_if<FrameRun>(&inserts_.back().what) : nullptr;
  if (run != nullptr && !run->place && !frames.place &&
      run->bytes.data() + run->bytes.size() == frames.bytes.data()) {
    run->bytes = {run->bytes.data(), run->bytes.size() + frames.bytes.size()};
  } else {
    insert(FrameRun{frames.bytes, frames.place, deltas_.size()});
  }
  return inserts_.size() - 1;
}

bool WriteBatch::add_frames(const Frames& frames, const HashRule& rule, const VisitDelta& visit) {
  // Bounds the memory that `deltas` keeps.
  constexpr size_t kKeptFrameBytes = 4096;
  static thread_local std::vector<Delta> deltas;
  const size_t run = extend_run(frames);
  for (std::string_view rest = frames.bytes; !rest.empty();) {
    const std::string_view frame = take_frame(&rest);
    if (!read_frame(frame, &deltas).empty()) return false;
    const Frames one{frame, frame.size() < SharedBytes::kWorthBytes ? nullptr : frames.owner};
    for (const Delta& delta : deltas) {
      const RecordKey key{hash_key(delta.key, rule).slot(), delta.db, delta.key};
      if (!is_flush(delta)) add_delta(delta, key, one, deltas.size() == 1);
      if (visit) visit(delta, key);
    }
    if (frame.size() > kKeptFrameBytes) deltas = std::vector<Delta>();
  }
  std::get<FrameRun>(inserts_[run].what).deltas_end = deltas_.size();
  return true;
}

void WriteBatch::add_delta(const Delta& delta, const RecordKey& key, const Frames& frame,
                           bool is_only) {
  const Stamp set_stamp = is_plain_set(delta) ? delta.stamp : 0;
  if (is_only) return deltas_.push_back({key, frame.bytes, false, set_stamp, frame.owner});
  const auto alone = std::make_shared<FrameWriter>();
  for (const Fact& fact : delta.facts) alone->add(delta.db, delta.key, fact);
  deltas_.push_back({key, alone->finish(), false, set_stamp, alone});
}

void WriteBatch::for_each_other(
    const std::function<void(std::string_view name, std::string_view bytes)>& visit) const {
  for (const size_t at : others_at_) {
    const Change change = Change::at(&changes_[at]);
    visit(RecordKey::read(change.key).name, change.bytes);
  }
}

std::optional<uint64_t> WriteBatch::oldest_segment() const {
  for (const Insert& each : inserts_) {
    if (const auto* oldest = std::get_if<OldestSegment>(&each.what)) return oldest->segment;
  }
  return std::nullopt;
}

void WriteBatch::apply_to(WriteBuffer* buffer) const {
  size_t at = 0;
  size_t delta = 0;
  for (const Insert& each : inserts_) {
    add_changes(changes().substr(at, each.at - at), buffer);
    at = each.at;
    if (const auto* run = std::get_if<FrameRun>(&each.what)) {
      buffer->add_all(std::span(deltas_).subspan(delta, run->deltas_end - delta));
      delta = run->deltas_end;
    } else if (const auto* shared = std::get_if<SharedChange>(&each.what)) {
      const RecordKey key = RecordKey::read(shared->key);
      buffer->add({key, shared->bytes->view(), shared->replaces, 0, shared->bytes});
    }
  }
  add_changes(changes().substr(at), buffer);
}

void WriteBatch::apply_to(LiveEntries* entries, uint64_t segment) const {
  for (const Insert& each : inserts_) {
    if (const auto* kept = std::get_if<GroupEntry>(&each.what)) entries->put(*kept, segment);
    if (const auto* erased = std::get_if<EntryId>(&each.what)) entries->erase(*erased);
  }
}

// --- The payload --------------------------------------------------------------------------------

std::vector<std::string_view> WriteBatch::encode(const LiveEntries& entries,
                                                 std::deque<std::string>* heads) const {
  std::vector<std::string_view> parts;
  const auto add_item = [&](ItemKind kind, auto... fields) {
    BodyWriter writer(&heads->emplace_back());
    writer(kind, fields...);
    parts.emplace_back(heads->back());
  };
  ChangingEntries logged(entries);
  size_t at = 0;
  for (const Insert& each : inserts_) {
    if (each.at != at) parts.push_back(changes().substr(at, each.at - at));
    at = each.at;
    if (const auto* run = std::get_if<FrameRun>(&each.what)) {
      const uint64_t size = run->bytes.size();
      if (run->place && logged.frames_at(*run->place, size) == run->bytes) {
        add_item(ItemKind::kFramesOfEntry, run->place->entry, run->place->offset, size);
      } else {
        parts.push_back(run->bytes);
      }
    } else if (const auto* kept = std::get_if<GroupEntry>(&each.what)) {
      const LogEntry& entry = *kept->entry;
      logged.set(kept->id(), &entry);
      add_item(ItemKind::kEntry,
               EntryItemHead{kept->id(), entry.stamp, entry.seal, entry.is_own, entry.frames.size(),
                             entry.replies.size(), entry.records.size()});
      parts.insert(parts.end(), {entry.frames, entry.replies, entry.records});
    } else if (const auto* erased = std::get_if<EntryId>(&each.what)) {
      logged.set(*erased, nullptr);
      add_item(ItemKind::kErasedEntry, *erased);
    } else if (const auto* shared = std::get_if<SharedChange>(&each.what)) {
      const std::string_view bytes = shared->bytes->view();
      Change::append_head(RecordKey::read(shared->key), bytes.size(), shared->replaces,
                          &heads->emplace_back());
      parts.insert(parts.end(), {heads->back(), bytes});
    } else {
      add_item(ItemKind::kOldestSegment, std::get<OldestSegment>(each.what).segment);
    }
  }
  parts.push_back(changes().substr(at));
  return parts;
}

class WriteBatch::Decoder {
 public:
  Decoder(const SharedBytes& payload, const LiveEntries& entries, const HashRule* rule)
      : owner_(std::make_shared<const SharedBytes>(payload)),
        rest_(payload.view()),
        logged_(entries),
        rule_(rule) {}

  [[nodiscard]] std::optional<WriteBatch> run() {
    while (!rest_.empty()) {
      if (!take_item()) return std::nullopt;
    }
    return std::move(batch_);
  }

 private:
  [[nodiscard]] bool take_item() {
    if (begins_with_frame(rest_)) return add_frames({take_frame(&rest_), owner_});
    if (const std::optional<Change> change = Change::take(&rest_)) {
      if (rule_ != nullptr) add_change(*change);
      return true;
    }
    ItemKind kind{};
    EntryPlace place;
    uint64_t number = 0;
    (void)take(kind);
    switch (kind) {
      case ItemKind::kEntry:
        return take_entry();
      case ItemKind::kErasedEntry:
        if (!take(place.entry)) return false;
        batch_.erase_entry(place.entry);
        return true;
      case ItemKind::kFramesOfEntry:
        if (!take(place.entry, place.offset, number)) return false;
        return add_frames({logged_.frames_at(place, number)});
      case ItemKind::kOldestSegment:
        if (!take(number)) return false;
        batch_.note_oldest_segment(number);
        return true;
    }
    return false;
  }

  [[nodiscard]] bool add_frames(const Frames& frames) {
    return rule_ == nullptr || (!frames.bytes.empty() && batch_.add_frames(frames, *rule_, {}));
  }

  void add_change(const Change& change) {
    const RecordKey key = RecordKey::read(change.key);
    if (change.bytes.size() >= SharedBytes::kWorthBytes) {
      return batch_.share(key, {owner_, change.bytes}, change.replaces);
    }
    Change::append(key, change.bytes, change.replaces, &batch_.changes_);
  }

  [[nodiscard]] bool take_entry() {
    EntryItemHead head;
    if (!take(head)) return false;
    const auto entry = std::make_shared<LogEntry>(
        LogEntry{head.id.term, head.id.index, head.stamp, head.seal, {}, head.is_own});
    const auto take_bytes = [this](uint64_t size, std::string* bytes) {
      *bytes = rest_.substr(0, size);
      rest_.remove_prefix(bytes->size());
      return bytes->size() == size;
    };
    logged_.set(head.id, entry.get());
    batch_.put_entry({head.id.group, entry});
    return take_bytes(head.frame_bytes, &entry->frames) &&
           take_bytes(head.reply_bytes, &entry->replies) &&
           take_bytes(head.record_bytes, &entry->records);
  }

  [[nodiscard]] bool take(auto&... fields) {
    BodyReader reader(rest_);
    reader(fields...);
    reader.rest(rest_);
    return reader.is_good();
  }

  const std::shared_ptr<const SharedBytes> owner_;
  std::string_view rest_;
  ChangingEntries logged_;
  const HashRule* const rule_;
  WriteBatch batch_;
};

std::optional<WriteBatch> WriteBatch::decode(const SharedBytes& payload, const LiveEntries& entries,
                                             const HashRule* rule) {
  return Decoder(payload, entries, rule).run();
}

}  // namespace dyno
