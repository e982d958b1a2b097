// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/log/transaction_records.h"

#include <algorithm>

#include "protocol/peer_codec.h"

namespace dyno {
namespace {

using RecordKind = TransactionRecord::Kind;

}  // namespace

void for_each_record(std::string_view records,
                     const std::function<void(const TransactionRecord&)>& use) {
  BodyReader reader(records);
  for (TransactionRecord record; reader.has_more();) {
    record.visit(reader);
    reader.require(record.kind >= RecordKind::kWrote && record.kind <= RecordKind::kEnded);
    if (reader.is_good()) use(record);
  }
}

void TransactionRecord::append_to(std::string* records) {
  BodyWriter writer(records);
  visit(writer);
}

std::string withheld_frames(std::span<const SharedEntry> entries, uint64_t cleaned_term) {
  std::map<TransactionId, std::string> withheld;
  for (const SharedEntry& entry : entries) {
    if (!entry->is_own || entry->term <= cleaned_term) continue;
    for_each_record(entry->records, [&](const TransactionRecord& record) {
      if (record.kind == RecordKind::kWrote) withheld[record.id] += record.frames;
      const bool is_undone = record.kind == RecordKind::kEnded && record.stamp != 0;
      if (record.kind == RecordKind::kDecided || record.kind == RecordKind::kCommitted ||
          is_undone) {
        withheld.erase(record.id);
      }
    });
  }
  std::string frames;
  for (const auto& [id, its] : withheld) frames += its;
  return frames;
}

void OpenTransactions::begin_anew() {
  read_ = 0;
  open_.clear();
  indexes_.clear();
  stamps_.clear();
}

void OpenTransactions::read_through(uint64_t commit) {
  for (read_ = std::max(read_, log_.base()); read_ < commit;) {
    for_each_record(log_.at(++read_)->records,
                    [this](const TransactionRecord& record) { add(read_, record); });
  }
}

const OpenTransactions::Open* OpenTransactions::find(TransactionId id) const {
  const auto found = open_.find(id);
  return found == open_.end() ? nullptr : &found->second;
}

void OpenTransactions::add(uint64_t index, const TransactionRecord& record) {
  if (record.kind >= RecordKind::kDecided) erase(record.id);
  if (record.kind > RecordKind::kDecided) return;
  const auto [at, is_new] = open_.try_emplace(record.id);
  Open& open = at->second;
  if (is_new) indexes_.insert(open.index = index);
  if (open.stamp == 0 && record.stamp != 0) stamps_.insert(open.stamp = record.stamp);
  open.kind = record.kind;
  open.frames += record.frames;
  open.others = record.others;
}

void OpenTransactions::erase(TransactionId id) {
  const auto gone = open_.extract(id);
  if (gone.empty()) return;
  indexes_.erase(indexes_.find(gone.mapped().index));
  if (gone.mapped().stamp != 0) stamps_.erase(stamps_.find(gone.mapped().stamp));
}

}  // namespace dyno
