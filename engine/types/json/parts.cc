// SPDX-License-Identifier: Apache-2.0
#include "engine/types/json/parts.h"

#include <algorithm>
#include <memory>
#include <tuple>

#include "engine/types/json/edit.h"
#include "engine/types/json/entry_form.h"

namespace dyno::json {
namespace {

struct WaitingPart {
  memory::Text value;
  Stamp stamp = 0;
  Stamp born = 0;
};
using WaitingParts = memory::NameMap<WaitingPart>;

KeyPart view_of(const WaitingParts::value_type& waiting) {
  const WaitingPart& part = waiting.second;
  return {.name = waiting.first, .value = part.value, .stamp = part.stamp, .born = part.born};
}

struct DocumentRecord final : PartRecord {
  [[nodiscard]] bool empty() const override { return born == 0 && waiting.empty(); }
  [[nodiscard]] Births births() const override {
    Births all;
    if (born != 0) all.add(born);
    for (const auto& [name, part] : waiting) all.add(part.born);
    return all;
  }
  void drop_waiting_before(Stamp stamp) {
    std::erase_if(waiting, [stamp](const auto& part) { return part.second.born < stamp; });
  }

  Stamp born = 0;            // Of the key's root; 0 if it is missing.
  uint64_t fingerprint = 0;  // That of the key's one term.
  bool has_term = false;
  Stamp emptying = 0;  // The root's last one (fact.h), and its value.
  bool empties = false;
  std::unique_ptr<Document> hidden;  // The document while the key is missing because of that.
  WaitingParts waiting;              // Edits of later roots.
};

void set_term(PartState& state, DocumentRecord& record, Stamp born, uint64_t fingerprint) {
  if (record.has_term) state.drop_term({}, record.born, record.fingerprint);
  record.born = born;
  record.fingerprint = fingerprint;
  record.has_term = born != 0 && record.hidden == nullptr;
  if (record.has_term) state.add_term({}, born, fingerprint);
}

// 0: none.
void set_root(PartState& state, DocumentRecord& record, Stamp born) {
  record.hidden.reset();
  record.emptying = 0;
  record.empties = false;
  set_term(state, record, born, 0);
}

Fact emptying_of(const DocumentRecord& record) {
  return {.form = Fact::Form::kEmptying,
          .address = {},
          .version = record.emptying,
          .empties = record.empties};
}

void write_emptying(PartWrite& write, DocumentRecord& record, Stamp after, bool empties) {
  record.emptying = write.stamp_after(std::max(after, record.emptying));
  record.empties = empties;
  write.claim(record.born);
  write.emit(PartBuffer().part_of(emptying_of(record), record.born));
}

void write_root(PartWrite& write) {
  const auto* before = write.find<DocumentRecord>();
  const Stamp stamp = write.stamp_after(before != nullptr ? before->births().latest : 0);
  write.claim(stamp);
  auto& record = write.make<DocumentRecord>();
  record.waiting.clear();
  set_root(write, record, stamp);
  write.emit({.name = {}, .value = base_in(write.key().entry()).bytes(), .stamp = stamp});
}

void write_effect(PartWrite& write, const Effect& effect) {
  const Edit edit = edit_of(effect);
  if (edit.form == Edit::Form::kRoot) return write_root(write);
  auto* record = write.find<DocumentRecord>();
  Document* document = document_in(write.key().entry());
  DYNO_CHECK(record != nullptr && record->born != 0 && document != nullptr);
  const Stamp born = record->born;
  const Stamp latest = std::max(born, document->latest());
  if (edit.form == Edit::Form::kEmpty) {
    write_emptying(write, *record, latest, true);
    record->hidden = take_document(write.key());
    write.await_collection();
    return set_term(write, *record, born, record->fingerprint);
  }
  // The document has returned, and only another JSON.DEL may take its key away.
  if (record->empties) write_emptying(write, *record, latest, false);
  thread_local PartBuffer buffer;
  const Stamp stamp = write.stamp_after(latest);
  write.claim(born);
  MadeEdit made;
  make_edit(*document, edit, stamp, write.actor(), &made);
  if (made.fact.form == Fact::Form::kWrite && made.fact.address.empty()) return write_root(write);
  set_term(write, *record, born, document->fingerprint());
  if (made.is_kept) {
    write.emit(buffer.part_of(made.fact, born));
  } else {
    write.emit({.name = buffer.name_of(edit.address, born), .stamp = stamp, .is_gone = true});
  }
  buffer.shrink();
}

// Merges the parts of the key's own root into its document.
class EditMerge {
 public:
  EditMerge(PartMerge& merge, DocumentRecord& record)
      : merge_(merge),
        record_(record),
        document_(record.hidden != nullptr ? *record.hidden : make_editable(merge.key())) {}

  void add(const KeyPart& part) {
    const Fact fact = fact_of(part);
    if (fact.form == Fact::Form::kEmptying) {
      if (fact.version <= record_.emptying) return merge_.lose(0);
      record_.emptying = fact.version;
      record_.empties = fact.empties;
      return finish();
    }
    const Stamp removed = latest_tombstone(fact.address);
    if (removed > (fact.form == Fact::Form::kTotal ? fact.total.base : fact.version)) {
      return merge_.lose(removed);
    }
    if (!document_.merge(fact)) return merge_.lose(0);
    // Even if it does not show: a copy of the value on disk lacks it.
    merge_.changed();
    if (fact.form == Fact::Form::kWrite) {
      std::string address(fact.address);
      apply_tombstones(&address, fact.value, fact.version);
    }
    finish();
  }

  void erase(const KeyPart& tombstone) {
    document_.erase(fact_of(tombstone).address, tombstone.stamp);
    finish();
  }

 private:
  [[nodiscard]] Stamp tombstone_at(std::string_view address) {
    return merge_.gone(names_.name_of(address, record_.born));
  }

  // At or above the address.
  [[nodiscard]] Stamp latest_tombstone(std::string_view address) {
    Stamp latest = 0;
    for (std::string_view rest = address; !rest.empty();) {
      take_step(&rest);
      latest = std::max(latest, tombstone_at(address.substr(0, address.size() - rest.size())));
    }
    return latest;
  }

  // Those that came before the value, from replicas that had not seen it. They cannot name its
  // elements.
  void apply_tombstones(std::string* address, Packed value, Version version) {
    if (value.kind() != Kind::kObject) return;
    const size_t size = address->size();
    std::string_view name;
    for (Packed::Items items(value); items.left() > 0; address->resize(size)) {
      const Packed member = items.next(&name);
      append_step(address, {false, name});
      if (const Stamp removed = tombstone_at(*address); removed > version) {
        document_.erase(*address, removed);
      } else {
        apply_tombstones(address, member, version);
      }
    }
  }

  void finish() {
    document_.collect(merge_.horizon());
    const Value root = document_.root();
    const bool hides = record_.empties && root.is_container() && root.size() == 0;
    const bool was_hidden = record_.hidden != nullptr;
    if (hides == was_hidden && document_.fingerprint() == record_.fingerprint) return;
    if (hides && !was_hidden) {
      record_.hidden = take_document(merge_.key());
      merge_.key().drop();
    }
    if (was_hidden && !hides) put_document(merge_.key(), std::move(record_.hidden));
    set_term(merge_, record_, record_.born, document_.fingerprint());
    merge_.changed();
  }

  PartMerge& merge_;
  DocumentRecord& record_;
  Document& document_;
  PartBuffer names_;
};

void merge_root(PartMerge& merge, DocumentRecord& record, const KeyPart& part) {
  store_root(merge.key(), Packed(part.value));
  set_root(merge, record, part.stamp);
  merge.changed();
  for (const auto& waiting : record.waiting) {
    if (waiting.second.born == part.stamp) EditMerge(merge, record).add(view_of(waiting));
  }
  record.drop_waiting_before(part.stamp + 1);
}

void merge_part(PartMerge& merge, const KeyPart& part) {
  auto& record = merge.make<DocumentRecord>();
  const Stamp born = root_of(part);
  if (born < record.born) return merge.lose(is_root(part) ? record.born : 0);
  if (is_root(part)) return born == record.born ? merge.lose(0) : merge_root(merge, record, part);
  if (born == record.born) return EditMerge(merge, record).add(part);
  WaitingPart& waiting = record.waiting[memory::Text(part.name)];
  if (waiting.stamp >= part.stamp) return merge.lose(0);
  waiting = {memory::Text(part.value), part.stamp, born};
}

bool erase_part(PartMerge& merge, const KeyPart& tombstone) {
  auto& record = *merge.find<DocumentRecord>();
  if (root_of(tombstone) == record.born) EditMerge(merge, record).erase(tombstone);
  return true;
}

void purge(PartMerge& merge, Stamp floor) {
  auto* record = merge.find<DocumentRecord>();
  if (record == nullptr) return;
  record->drop_waiting_before(floor);
  if (record->born == 0 || record->born >= floor) return;
  set_root(merge, *record, 0);
  if (merge.key().exists()) merge.key().drop();
  merge.changed();
}

// The cursor's `first` is the root that is being told.
enum TellStep : uint32_t { kTellRoot, kTellEdits, kTellWaiting };

bool tell_edits(PartTeller& teller, const Document& document, Stamp born, PartCursor* cursor) {
  const std::string from = address_depth(cursor->name) ? cursor->name : std::string();
  PartBuffer buffer;
  bool has_told = false;
  return document.for_each_fact(from, [&](const Fact& fact) {
    const bool stops = has_told && teller.is_full() && fact.address != cursor->name;
    cursor->name = fact.address;
    if (!stops && teller.wants(fact.version)) {
      teller.tell(buffer.part_of(fact, born));
      has_told = true;
    }
    return !stops;
  });
}

bool tell_all(PartTeller& teller, PartCursor* cursor) {
  const auto* record = teller.find<DocumentRecord>();
  if (record == nullptr) return true;
  const Stamp born = record->born;
  const Document* document = record->hidden.get();
  if (born != 0 && document == nullptr) document = document_in(teller.key().entry());
  if (cursor->first != born || cursor->step == kTellRoot) {
    *cursor = {.step = kTellEdits, .first = born};
    if (born != 0 && teller.wants(born)) {
      const Packed base = document != nullptr ? document->base() : base_in(teller.key().entry());
      teller.tell({.name = {}, .value = base.bytes(), .stamp = born});
    }
    if (record->emptying != 0) teller.tell(PartBuffer().part_of(emptying_of(*record), born));
  }
  if (cursor->step == kTellEdits) {
    if (document != nullptr && !tell_edits(teller, *document, born, cursor)) return false;
    *cursor = {.step = kTellWaiting, .first = born};
  }
  const WaitingParts& waiting = record->waiting;
  for (auto next = waiting.lower_bound(std::string_view(cursor->name)); next != waiting.end();) {
    teller.tell(view_of(*next));
    if (++next == waiting.end() || !teller.is_full()) continue;
    cursor->name = std::string_view(next->first);
    return false;
  }
  return true;
}

void for_each_term(PartState& state, const PartOps::VisitTerm& visit) {
  const auto* record = state.find<DocumentRecord>();
  if (record == nullptr || record->born == 0 || record->hidden != nullptr) return;
  const Document* document = document_in(state.key().entry());
  visit({}, record->born, document != nullptr ? document->fingerprint() : 0);
}

// Of each name, keeps the latest part, and the latest tombstone beside it.
void keep_latest(std::vector<KeyPart>& parts) {
  std::ranges::sort(parts, [](const KeyPart& a, const KeyPart& b) {
    return std::tie(a.name, b.stamp, b.is_gone) < std::tie(b.name, a.stamp, a.is_gone);
  });
  size_t kept = 0;
  for (const KeyPart& part : parts) {
    const bool is_first = kept == 0 || parts[kept - 1].name != part.name;
    if (is_first || (part.is_gone && !parts[kept - 1].is_gone)) parts[kept++] = part;
  }
  parts.resize(kept);
}

// Replaces the root and its edits by what a document keeps of them.
void fold_edits(PartFold& fold, const KeyPart& root) {
  std::ranges::sort(fold.parts, {}, &KeyPart::stamp);
  Document document{Packed(root.value)};
  std::erase_if(fold.parts, [&](const KeyPart& part) {
    if (root_of(part) != root.stamp || is_root(part)) return is_root(part);
    const Fact fact = fact_of(part);
    if (fact.form == Fact::Form::kEmptying) return false;
    part.is_gone ? document.erase(fact.address, part.stamp) : document.merge(fact);
    return !part.is_gone;
  });
  const std::string& base = fold.bytes.emplace_back(document.base().bytes());
  fold.parts.push_back({.name = {}, .value = base, .stamp = root.stamp});
  PartBuffer buffer;
  document.for_each_fact({}, [&](const Fact& fact) {
    KeyPart& part = fold.parts.emplace_back(buffer.part_of(fact, root.stamp));
    part.name = fold.bytes.emplace_back(part.name);
    part.value = fold.bytes.emplace_back(part.value);
    return true;
  });
}

void fold_parts(PartFold& fold) {
  keep_latest(fold.parts);
  if (fold.parts.size() < 2 || !is_root(fold.parts[0])) return;
  const KeyPart root = fold.parts[0];
  std::erase_if(fold.parts,
                [&](const KeyPart& part) { return !part.is_gone && root_of(part) < root.stamp; });
  const auto is_edit = [&](const KeyPart& part) {
    return !is_root(part) && root_of(part) == root.stamp;
  };
  if (std::ranges::any_of(fold.parts, is_edit)) fold_edits(fold, root);
}

}  // namespace

const PartFormat kPartFormat{is_valid_part, fold_parts};
const PartOps kPartOps{write_effect, merge_part, erase_part, purge, tell_all, for_each_term};

}  // namespace dyno::json
