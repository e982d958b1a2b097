// SPDX-License-Identifier: Apache-2.0
#include "engine/types/timeseries/part_format.h"

#include <tuple>
#include <vector>

#include "engine/types/byte_reader.h"
#include "engine/types/murmur.h"
#include "engine/types/timeseries/cuts.h"

namespace dyno::timeseries {
namespace {

bool is_valid_part(const KeyPart& part) {
  const std::optional<PartName> name = PartName::read(part.name);
  if (!name || part.is_gone || part.born != 0 || part.stamp == 0) return false;
  if (name->kind == PartName::kSection) return Series().set_section(name->section, part.value);
  if (name->kind == PartName::kHead || name->kind == PartName::kCut) return part.value.empty();
  Block block;
  return !samples_of_part(*name, part.value, &block).empty();
}

// Samples are left by ascending time, in which order they are read back quickest. Cuts stay, since
// the disk may get earlier samples later.
void fold_series(PartFold& fold) {
  struct Named {
    PartName name;
    KeyPart part;

    [[nodiscard]] auto identity() const {
      const std::string_view run = name.kind == PartName::kRun ? part.value : std::string_view();
      return std::tuple(name.has_times(), name.times.first, name.kind, name.section, run);
    }
    [[nodiscard]] auto rank() const {
      const uint64_t tie = name.kind == PartName::kSample ? ByteReader(part.value).fixed<uint64_t>()
                                                          : section_hash(part.value);
      return std::pair(part.stamp, tie);
    }
  };
  Cuts cuts;
  std::vector<Named> kept;
  kept.reserve(fold.parts.size());
  for (const KeyPart& part : fold.parts) {
    const PartName name = PartName::read(part.name).value();
    name.kind == PartName::kCut ? void(cuts.add(name.times, part.stamp))
                                : kept.push_back({name, part});
  }
  std::erase_if(kept, [&cuts](const Named& each) {
    return each.name.has_times() && cuts.stamp_of(each.name.times) > each.part.stamp;
  });
  std::ranges::sort(kept, [](const Named& a, const Named& b) {
    const auto order = a.identity() <=> b.identity();
    return order != 0 ? order < 0 : a.rank() > b.rank();
  });
  const auto are_same = [](const Named& a, const Named& b) { return a.identity() == b.identity(); };
  kept.erase(std::unique(kept.begin(), kept.end(), are_same), kept.end());
  fold.parts.clear();
  cuts.for_each({}, [&fold](TimeRange range, Stamp stamp) {
    const std::string& name = fold.bytes.emplace_back(PartName{PartName::kCut, range}.text());
    fold.parts.push_back({.name = name, .stamp = stamp});
  });
  for (const Named& each : kept) fold.parts.push_back(each.part);
}

}  // namespace

const PartFormat kPartFormat{is_valid_part, fold_series};

std::optional<PartName> PartName::take(std::string_view* bytes) {
  ByteReader in(*bytes);
  PartName name{static_cast<Kind>(in.fixed<char>())};
  if (name.kind == kSection) {
    name.section = static_cast<Section>(in.fixed<uint8_t>());
    if (name.section > Section::kDebts) return std::nullopt;
  } else if (name.kind == kSample || name.kind == kRun || name.kind == kCut) {
    const uint64_t first = in.varint();
    const uint64_t length = name.kind == kSample ? 0 : in.varint();
    if (first > kTimeMax || length > kTimeMax - first) return std::nullopt;
    name.times = {static_cast<Time>(first), static_cast<Time>(first + length)};
  } else if (name.kind != kHead) {
    return std::nullopt;
  }
  *bytes = in.rest();
  return in.failed() ? std::nullopt : std::optional(name);
}

std::optional<PartName> PartName::read(std::string_view name) {
  const std::optional<PartName> taken = take(&name);
  return name.empty() ? taken : std::nullopt;
}

std::string PartName::text() const {
  std::string text(1, kind);
  if (kind == kSection) text += static_cast<char>(section);
  if (has_times()) append_varint(&text, static_cast<uint64_t>(times.first));
  if (kind == kRun || kind == kCut) {
    append_varint(&text, static_cast<uint64_t>(times.last - times.first));
  }
  return text;
}

std::string part_value(std::span<const Sample> samples) {
  if (samples.size() > 1) return encode_chunk(samples);
  std::string value;
  append_fixed(&value, samples.front().value);
  return value;
}

std::span<Sample> samples_of_part(const PartName& name, std::string_view value, Block* block) {
  if (name.kind == PartName::kSample) {
    (*block)[0] = {name.times.first, ByteReader(value).fixed<double>()};
    return {block->data(), value.size() == sizeof(double) ? size_t{1} : 0};
  }
  const std::span<Sample> samples = decode_foreign_chunk(value, name.times.first, block);
  return !samples.empty() && samples.back().time == name.times.last ? samples : std::span<Sample>();
}

uint64_t section_hash(std::string_view bytes) {
  return murmur(bytes, 1);
}

}  // namespace dyno::timeseries
