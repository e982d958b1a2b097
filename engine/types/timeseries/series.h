// SPDX-License-Identifier: Apache-2.0
//
// A time series: its samples, and four sections that are each replaced as a whole.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/memory/containers.h"
#include "engine/types/timeseries/aggregate.h"
#include "engine/types/timeseries/samples.h"

namespace dyno::timeseries {

// What becomes of a second sample at the same time.
enum class Policy : uint8_t { kBlock, kLast, kFirst, kMin, kMax, kSum };
inline constexpr std::string_view kPolicyNames[] = {"block", "last", "first", "min", "max", "sum"};
inline constexpr std::string_view kEncodingNames[] = {"compressed", "uncompressed"};

inline constexpr int64_t kChunkBytesMin = 48;
inline constexpr int64_t kChunkBytesMax = 1 << 20;

struct Settings {
  int64_t retention_ms = 0;  // 0: for ever.
  int64_t ignore_ms = 0;
  double ignore_value = 0;
  uint32_t chunk_bytes = 4096;
  Policy policy = Policy::kBlock;
  bool is_uncompressed = false;  // Only in RDB files.

  void visit(auto& codec) {
    codec(retention_ms, ignore_ms, ignore_value, chunk_bytes, policy, is_uncompressed);
    codec.require(retention_ms >= 0 && ignore_ms >= 0 && ignore_value >= 0 &&
                  policy <= Policy::kSum && chunk_bytes >= kChunkBytesMin &&
                  chunk_bytes <= kChunkBytesMax);
  }
};

// Labels lie in one text, each name and value after its size.
using Label = std::pair<std::string_view, std::string_view>;
void append_label(std::string* labels, Label label);
[[nodiscard]] std::vector<Label> labels_in(std::string_view labels);
[[nodiscard]] std::optional<std::string_view> find_label(std::string_view labels,
                                                         std::string_view name);

struct Rule {
  std::string destination;
  Aggregator aggregator = Aggregator::kSum;
  Buckets buckets = {};
  // The bucket of this time leaves out the samples before it, which are older than the rule.
  Time since = 0;

  void visit(auto& codec) {
    codec(destination, aggregator, buckets, since);
    codec.require(is_aggregator(static_cast<uint64_t>(aggregator)) && since >= 0);
  }
};

// A link holds only while the series at its other end has it too.
struct Links {
  bool has_source = false;
  std::string source = {};
  std::vector<Rule> rules = {};

  [[nodiscard]] const Rule* rule_for(std::string_view destination) const;
  [[nodiscard]] bool comes_from(std::string_view name) const {
    return has_source && source == name;
  }
  void drop_rule(std::string_view destination);
  void visit(auto& codec) { codec(has_source, source, rules); }
};

// Whole buckets that a rule has yet to write to its destination.
struct Debt {
  std::string destination;
  TimeRange times;
  bool erases = false;  // Buckets without samples are to be removed there.

  friend bool operator==(const Debt&, const Debt&) = default;
  void visit(auto& codec) { codec(destination, times, erases); }
};
struct Debts {
  std::vector<Debt> all;

  void visit(auto& codec) { codec(all); }
};

// The numbers are stored and replicated.
enum class Section : uint8_t { kSettings, kLabels, kLinks, kDebts };
inline constexpr Section kSections[] = {Section::kSettings, Section::kLabels, Section::kLinks,
                                        Section::kDebts};

// The bytes of the last two sections. They are empty if those are.
[[nodiscard]] std::string section_bytes(Links links);
[[nodiscard]] std::string section_bytes(Debts debts);

class Series : public memory::Counted {
 public:
  [[nodiscard]] const Settings& settings() const { return settings_; }
  [[nodiscard]] std::string_view labels() const { return labels_; }
  [[nodiscard]] const Links& links() const { return links_ == nullptr ? no_links() : *links_; }
  [[nodiscard]] Debts debts() const;
  [[nodiscard]] bool has_debts() const { return !debts_.empty(); }

  [[nodiscard]] std::string section(Section section) const;
  // No bytes stand for the defaults. False, and nothing changes, if they are malformed.
  [[nodiscard]] bool set_section(Section section, std::string_view bytes);
  // Whether any series of the process has had a link. Any thread.
  [[nodiscard]] static bool has_any_had_links();

  // The times that the retention lets clients see.
  [[nodiscard]] TimeRange retained() const {
    return samples.empty() ? TimeRange{} : retained_at(samples.last().time);
  }
  // The same if the last sample were at that time.
  [[nodiscard]] TimeRange retained_at(Time last) const {
    const int64_t ms = settings_.retention_ms;
    return {ms == 0 ? 0 : std::max<Time>(last - ms, 0), kTimeMax};
  }
  // The bucket that the rule is filling, if there is one.
  [[nodiscard]] std::optional<TimeRange> open_bucket(const Rule& rule) const;
  [[nodiscard]] size_t memory_bytes() const;

  Samples samples;
  // For LabelIndex: the key under which it has these labels; 0: none.
  uint64_t indexed_as = 0;

 private:
  [[nodiscard]] static const Links& no_links();

  Settings settings_;
  std::shared_ptr<const Links> links_;  // Null: there are none.
  memory::Text labels_;
  memory::Text debts_;
};

}  // namespace dyno::timeseries
