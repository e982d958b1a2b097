// SPDX-License-Identifier: Apache-2.0
#include "engine/types/timeseries/series.h"

#include <atomic>

#include "engine/types/byte_reader.h"
#include "protocol/check.h"
#include "protocol/peer_codec.h"

namespace dyno::timeseries {
namespace {

std::atomic<bool> have_links_existed{false};

}  // namespace

void append_label(std::string* labels, Label label) {
  for (const std::string_view text : {label.first, label.second}) {
    append_varint(labels, text.size());
    labels->append(text);
  }
}

std::vector<Label> labels_in(std::string_view labels) {
  std::vector<Label> all;
  for (ByteReader in(labels); !in.rest().empty();) all.push_back({in.sized(), in.sized()});
  return all;
}

std::optional<std::string_view> find_label(std::string_view labels, std::string_view name) {
  for (ByteReader in(labels); !in.rest().empty();) {
    const Label label{in.sized(), in.sized()};
    if (label.first == name) return label.second;
  }
  return std::nullopt;
}

const Rule* Links::rule_for(std::string_view destination) const {
  const auto found = std::ranges::find(rules, destination, &Rule::destination);
  return found == rules.end() ? nullptr : &*found;
}

void Links::drop_rule(std::string_view destination) {
  std::erase_if(rules, [&](const Rule& rule) { return rule.destination == destination; });
}

std::string section_bytes(Links links) {
  if (!links.has_source) links.source.clear();
  return links.has_source || !links.rules.empty() ? body_of(links) : std::string();
}

std::string section_bytes(Debts debts) {
  return debts.all.empty() ? std::string() : body_of(debts);
}

const Links& Series::no_links() {
  static const Links kNone;
  return kNone;
}

bool Series::has_any_had_links() {
  return have_links_existed.load(std::memory_order_relaxed);
}

Debts Series::debts() const {
  Debts debts;
  DYNO_CHECK(debts_.empty() || read_body(debts_, &debts));
  return debts;
}

std::string Series::section(Section section) const {
  if (section == Section::kSettings) return body_bytes(settings_);
  if (section == Section::kLinks) return section_bytes(links());
  return std::string(section == Section::kLabels ? labels_ : debts_);
}

bool Series::set_section(Section section, std::string_view bytes) {
  const auto read = [bytes](auto* body) { return bytes.empty() || read_body(bytes, body); };
  if (section == Section::kSettings) {
    Settings settings;
    if (!read(&settings)) return false;
    settings_ = settings;
    samples.set_chunk_bytes(settings.chunk_bytes);
  } else if (section == Section::kLabels) {
    ByteReader in(bytes);
    while (!in.rest().empty()) (void)Label{in.sized(), in.sized()};
    if (in.failed()) return false;
    memory::Text(bytes).swap(labels_);
    indexed_as = 0;
  } else if (section == Section::kLinks) {
    Links links;
    if (!read(&links)) return false;
    links_.reset();
    if (bytes.empty()) return true;
    links_ = std::allocate_shared<Links>(memory::Allocator<Links>(), std::move(links));
    have_links_existed.store(true, std::memory_order_relaxed);
  } else {
    Debts debts;
    if (!read(&debts)) return false;
    memory::Text(bytes).swap(debts_);
  }
  return true;
}

std::optional<TimeRange> Series::open_bucket(const Rule& rule) const {
  if (samples.empty() || samples.last().time < rule.since) return std::nullopt;
  return rule.buckets.of(samples.last().time);
}

size_t Series::memory_bytes() const {
  return sizeof(Series) + samples.memory_bytes() + labels_.size() + debts_.size() +
         section(Section::kLinks).size();
}

}  // namespace dyno::timeseries
