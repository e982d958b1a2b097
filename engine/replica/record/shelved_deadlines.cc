// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/record/shelved_deadlines.h"

#include <array>
#include <cstring>

#include "engine/replica/delta/delta_kinds.h"

namespace dyno {
namespace {

constexpr size_t kLapsedAt = sizeof(Stamp);
constexpr size_t kTimeAt = kLapsedAt + 1;

}  // namespace

ShelvedDeadlines::Deadline ShelvedDeadlines::read(const NameTable::Node& node) {
  const uint8_t* const value = node.value();
  Stamp stamp;
  std::memcpy(&stamp, value, sizeof(stamp));
  uint64_t time;
  (void)read_varint(value + kTimeAt, &time);
  return {stamp, unzigzag(time), value[kLapsedAt] != 0};
}

std::optional<ShelvedDeadlines::Deadline> ShelvedDeadlines::find(std::string_view field) const {
  if (rows_.empty()) {
    const std::optional<Stamp> stamp = few_.find(field);
    return stamp ? std::optional(Deadline{*stamp}) : std::nullopt;
  }
  const NameTable::Row row = rows_.find(field);
  return row ? std::optional(read(*row)) : std::nullopt;
}

std::optional<ShelvedDeadlines::Deadline> ShelvedDeadlines::find_timed(
    std::string_view field) const {
  if (timed_count_ == 0) return std::nullopt;
  const std::optional<Deadline> deadline = find(field);
  return deadline && deadline->is_timed() ? deadline : std::nullopt;
}

bool ShelvedDeadlines::put(std::string_view field, const Deadline& deadline) {
  if (sum_ != nullptr) sum_->digest += sum_->term(field, deadline);
  if (deadline.is_timed()) ++timed_count_;
  if (!rows_.empty()) {
    const NameTable::Row row = rows_.find(field);
    if (row) discount(field, read(*row));
    put_row(row, field, deadline);
    return !row;
  }
  const bool is_new = !take_of_few(field);
  if (deadline == Deadline{deadline.stamp} && few_.add(field, deadline.stamp)) return is_new;
  std::exchange(few_, {}).for_each(
      [this](std::string_view each, Stamp stamp) { put_row(rows_.find(each), each, {stamp}); });
  put_row(rows_.find(field), field, deadline);
  return is_new;
}

void ShelvedDeadlines::put_row(NameTable::Row found, std::string_view field,
                               const Deadline& deadline) {
  std::array<uint8_t, kTimeAt + kVarintBytesMax> bytes;
  std::memcpy(bytes.data(), &deadline.stamp, sizeof(Stamp));
  bytes[kLapsedAt] = deadline.lapsed ? 1 : 0;
  rows_.put(found, field, {bytes.data(), write_varint(&bytes[kTimeAt], zigzag(deadline.at_ms))});
}

void ShelvedDeadlines::erase(std::string_view field) {
  if (take_of_few(field)) return;
  const NameTable::Row row = rows_.find(field);
  discount(field, read(*row));
  rows_.erase(row);
}

bool ShelvedDeadlines::take_of_few(std::string_view field) {
  const std::optional<Stamp> stamp = few_.take(field);
  if (stamp) discount(field, {*stamp});
  return stamp.has_value();
}

void ShelvedDeadlines::discount(std::string_view field, const Deadline& deadline) {
  if (sum_ != nullptr) sum_->digest -= sum_->term(field, deadline);
  if (deadline.is_timed()) --timed_count_;
}

Digest ShelvedDeadlines::digest(const DigestHash& hash, uint64_t key, uint64_t detail) {
  if (sum_ == nullptr) {
    sum_ = std::make_unique<Sum>(Sum{hash, key, detail, {}});
    for_each([this](std::string_view field, const Deadline& deadline) {
      sum_->digest += sum_->term(field, deadline);
    });
  }
  return sum_->digest;
}

}  // namespace dyno
