// SPDX-License-Identifier: Apache-2.0
//
// Writes metrics in the text format of Prometheus, version 0.0.4.
#pragma once

#include <cstdint>
#include <cstdio>
#include <string>
#include <string_view>
#include <vector>

namespace dyno {

// One quote, or a byte that is no UTF-8, would spoil the whole page. So such bytes are written as
// in a URL, which keeps different values apart.
[[nodiscard]] inline std::string metric_label(std::string_view name, std::string_view value) {
  std::string text = std::string(name) + "=\"";
  for (const char c : value) {
    if (c >= ' ' && c <= '~' && c != '"' && c != '\\' && c != '%') {
      text += c;
    } else {
      char code[4];
      std::snprintf(code, sizeof(code), "%%%02X", static_cast<unsigned char>(c));
      text += code;
    }
  }
  return text + "\"";
}

// `count` in a unit of which it has `per_unit`, such as microseconds in seconds.
template <class Number>
[[nodiscard]] std::string metric_value(Number count, double per_unit) {
  char text[32];
  std::snprintf(text, sizeof(text), "%.15g", static_cast<double>(count) / per_unit);
  return text;
}

// Appends the series of one metric to a page. They must not be interleaved with those of another.
class MetricFamily {
 public:
  struct Bucket {
    std::string bound_s;  // Empty for the last one.
    uint64_t count = 0;   // Without those of earlier buckets.
  };

  // The name gets the prefix dyno_, unless it is one of the process_ that all exporters have.
  MetricFamily(std::string* page, std::string_view name, std::string_view type,
               std::string_view help, bool is_of_process = false)
      : page_(page), name_((is_of_process ? "" : "dyno_") + std::string(name)) {
    page_->append("# HELP " + name_ + " ").append(help);
    page_->append("\n# TYPE " + name_ + " ").append(type).append("\n");
  }

  void add(const std::string& labels, const std::string& value, std::string_view suffix = {}) {
    page_->append(name_).append(suffix).append(labels.empty() ? "" : "{" + labels + "}");
    page_->append(" " + value + "\n");
  }
  void add(const std::string& labels, const std::vector<Bucket>& buckets,
           const std::string& sum_s) {
    uint64_t count = 0;
    for (const Bucket& bucket : buckets) {
      count += bucket.count;
      add(labels + "," + metric_label("le", bucket.bound_s.empty() ? "+Inf" : bucket.bound_s),
          std::to_string(count), "_bucket");
    }
    add(labels, sum_s, "_sum");
    add(labels, std::to_string(count), "_count");
  }

 private:
  std::string* page_;
  std::string name_;
};

}  // namespace dyno
