// SPDX-License-Identifier: Apache-2.0
//
// What HSCAN, SSCAN and ZSCAN have in common: a cursor (element_cursor.h), which gives a position
// in the collection's table, and the options behind it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/execution/context.h"
#include "engine/types/shared/element_cursor.h"
#include "engine/types/shared/scan_cursor.h"
#include "protocol/glob.h"
#include "protocol/words.h"

namespace dyno {

struct ElementScan {
  static constexpr uint64_t kEnd = uint64_t{1} << 32;  // Behind the last position.

  uint64_t cursor = 0;
  int64_t count = 10;
  std::string_view pattern;
  bool has_pattern = false;
  bool no_values = false;
  // Of a value that is paged (pages.h), a call visits exactly the positions before this one.
  std::optional<uint64_t> window_end;
  size_t tested = 0;  // Calls of matches() and pass_over().

  // Sets the window, for a paged value of `size` elements.
  void set_window(uint64_t size) {
    constexpr int64_t kWindowElementsMax = 1000;
    const auto wanted = static_cast<uint64_t>(std::min(count, kWindowElementsMax));
    window_end = std::min(std::min(cursor, kEnd) + wanted * kEnd / size + 1, kEnd);
  }

  // Reads the cursor, which commands check before they look up the key.
  [[nodiscard]] bool read_cursor(Context& context, std::string_view text) {
    std::optional<uint64_t> value = parse_cursor(text);
    if (!value) {
      context.error(errors::kInvalidCursor);
      return false;
    }
    cursor = ElementCursor::position_of(*value);
    return true;
  }
  // Reads the options from args[3] on, and returns the error, if any. `no_values_option` is the
  // command's word for no_values, if it has one.
  [[nodiscard]] std::string_view read_options(Args args, std::string_view no_values_option) {
    for (size_t i = 3; i < args.size(); ++i) {
      bool has_value = i + 1 < args.size();
      if (has_value && is_word(args[i], "COUNT")) {
        std::optional<int64_t> value = parse_int64(args[++i]);
        if (!value || *value < 1) return value ? errors::kSyntax : errors::kNotInteger;
        count = *value;
      } else if (has_value && is_word(args[i], "MATCH")) {
        pattern = args[++i];
        has_pattern = pattern != "*";
      } else if (!no_values_option.empty() && is_word(args[i], no_values_option)) {
        no_values = true;
      } else {
        return errors::kSyntax;
      }
    }
    return {};
  }
  // The same for the running command; replies with the error if it returns false.
  [[nodiscard]] bool read_options(Context& context, std::string_view no_values_option) {
    const std::string_view error = read_options(context.args, no_values_option);
    if (!error.empty()) context.error(error);
    return error.empty();
  }
  // For an element that is not shown, whatever the pattern.
  void pass_over() { ++tested; }
  // Whether matches() may be false.
  [[nodiscard]] bool filters() const { return has_pattern || window_end; }
  [[nodiscard]] bool matches(std::string_view element) {
    ++tested;
    if (window_end) [[unlikely]] {
      const uint32_t position = element_position(element);
      if (position < cursor || position >= *window_end) return false;
    }
    // Redis' scans let an empty element match "*" and the empty pattern only.
    if (element.empty()) return !has_pattern || pattern.empty();
    return !has_pattern || glob_match(pattern, element);
  }

  // Answers with the next cursor and the elements. `step` is called as step(from, wanted,
  // &written): it writes the elements of one stretch, adds to `written` how many replies that were,
  // and returns the next position, or 0 at the end.
  template <class Step>
  void reply_to(Reply& reply, Step&& step) {
    constexpr int64_t kStepElementsMax = 4096;
    reply.array(2);
    size_t begun = reply.begin();
    uint64_t next = cursor;
    size_t written = 0;
    // A stretch ends with its segment, which may have far fewer elements than were asked for.
    int spare_steps = 1024;
    const uint64_t end = window_end.value_or(kEnd);
    for (int64_t left = count; next < end && (left > 0 || window_end);) {
      auto wanted = static_cast<uint32_t>(std::clamp<int64_t>(left, 1, kStepElementsMax));
      const size_t before = std::max(written, tested);
      next = step(static_cast<uint32_t>(next), wanted, &written);
      const size_t seen = std::max(written, tested) - before;
      left -= seen < wanted && spare_steps-- > 0 ? static_cast<int64_t>(seen) : wanted;
      next = next == 0 ? end : std::min(next, end);
    }
    reply.finish_array(begun, written);
    // The cursor goes before the elements, but is known only now.
    std::string digits =
        std::to_string(next >= kEnd ? 0 : ElementCursor::at(static_cast<uint32_t>(next)));
    std::string head = "$" + std::to_string(digits.size()) + "\r\n" + digits + "\r\n";
    reply.buffer().insert(begun, head);
  }
};

}  // namespace dyno
