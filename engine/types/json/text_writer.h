// SPDX-License-Identifier: Apache-2.0
//
// Writes values as JSON's text, in the form that Redis gives it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/types/json/value.h"
#include "protocol/byte_buffer.h"

namespace dyno::json {

struct Layout {
  std::string_view indent;   // Before an item, once for each container around it.
  std::string_view newline;  // Before the indentation.
  std::string_view space;    // After a name's colon.
};

class TextWriter {
 public:
  // Gives up once `out` has more than `bytes_max`.
  explicit TextWriter(ByteBuffer* out, const Layout& layout = {}, size_t bytes_max = SIZE_MAX)
      : out_(*out),
        layout_(layout),
        has_lines_(!layout.indent.empty() || !layout.newline.empty()),
        bytes_max_(bytes_max) {}

  void write(const Value& value);

  // For containers that no document has. Each value follows a call of element() or member().
  void open(Kind kind);
  void element();
  void member(std::string_view name);
  void close(Kind kind);

  // The text is too long, and perhaps incomplete.
  [[nodiscard]] bool is_cut() const { return out_.size() > bytes_max_; }

 private:
  void write(Packed value);
  void write_string(std::string_view text);
  void break_line();

  ByteBuffer& out_;
  Layout layout_;
  bool has_lines_;
  size_t bytes_max_;
  size_t depth_ = 0;
  bool is_empty_ = false;  // The innermost open container has no item yet.
};

}  // namespace dyno::json
