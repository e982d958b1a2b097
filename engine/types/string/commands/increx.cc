// SPDX-License-Identifier: Apache-2.0
#include "engine/types/string/commands/increx.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <optional>

#include "engine/execution/deadline.h"
#include "engine/types/string/string.h"
#include "protocol/extended.h"
#include "protocol/words.h"

namespace dyno {
namespace {

struct IncrexOptions {
  std::optional<std::string_view> amount;
  std::optional<std::string_view> lower;
  std::optional<std::string_view> upper;
  std::optional<TimeUnit> unit;
  std::string_view time;
  bool is_float = false;
  bool saturates = false;
  bool persists = false;
  bool keeps_deadline = false;  // ENX: one that the key has.
};

bool read_increx_options(Context& c, IncrexOptions* out) {
  for (size_t i = 2; i < c.args.size(); ++i) {
    const std::string_view word = c.args[i];
    const bool has_value = i + 1 < c.args.size();
    const bool has_expiry = out->unit || out->persists;
    if (has_value && !out->amount && (is_word(word, "BYINT") || is_word(word, "BYFLOAT"))) {
      out->is_float = is_word(word, "BYFLOAT");
      out->amount = c.args[++i];
    } else if (has_value && !out->lower && is_word(word, "LBOUND")) {
      out->lower = c.args[++i];
    } else if (has_value && !out->upper && is_word(word, "UBOUND")) {
      out->upper = c.args[++i];
    } else if (has_value && !has_expiry && time_option(word)) {
      out->unit = time_option(word);
      out->time = c.args[++i];
    } else if (!out->saturates && is_word(word, "SATURATE")) {
      out->saturates = true;
    } else if (!has_expiry && !out->keeps_deadline && is_word(word, "PERSIST")) {
      out->persists = true;
    } else if (!out->persists && !out->keeps_deadline && is_word(word, "ENX")) {
      out->keeps_deadline = true;
    } else {
      return c.error(errors::kSyntax), false;
    }
  }
  return true;
}

// The two kinds of numbers. A Sum holds any sum or difference of two.
struct Integers {
  using Number = int64_t;
  using Sum = __int128;
  static constexpr std::string_view kNot = " is not an integer or out of range";

  static std::optional<Number> parse(std::string_view text) { return parse_int64(text); }
  static Sum add(Number a, Number b) { return Sum{a} + b; }
  static Sum subtract(Number a, Number b) { return Sum{a} - b; }
  static std::string text(Number number) { return std::to_string(number); }
  static void reply(Reply& reply, Number number) { reply.integer(number); }
};

struct Floats {
  using Number = long double;
  using Sum = long double;
  static constexpr std::string_view kNot = " is not a valid float";

  static std::optional<Number> parse(std::string_view text) { return parse_long_double(text); }
  static Sum add(Number a, Number b) { return Extended::add(a, b); }
  static Sum subtract(Number a, Number b) { return Extended::add(a, -b); }
  static std::string text(Number number) { return format_long_double(number); }
  static void reply(Reply& reply, Number number) {
    reply.version() == 3 ? reply.raw("," + text(number) + "\r\n") : reply.bulk(text(number));
  }
};

template <class Kind>
class BoundedIncrement {
 public:
  BoundedIncrement(Context& c, const IncrexOptions& options) : c_(c), options_(options) {}

  void run() {
    if (!read_arguments()) return;
    Key key(c_, c_.args[1], Key::Use::kWrite);
    String::Buffer buffer;
    Number before = 0;
    if (!key.allows(Type::kString)) return;
    if (key.exists() && !read(String(key).view(&buffer), "value", &before)) return;
    if (!fits(before)) return c_.error("ERR value cannot be Infinity");
    const Sum sum = Kind::add(before, amount_);
    const bool is_within = fits(sum) && sum >= lower_ && sum <= upper_;
    if (!is_within && !options_.saturates) return reply(before, 0);
    const auto after = static_cast<Number>(std::clamp<Sum>(sum, lower_, upper_));
    const Sum added = Kind::subtract(after, before);
    if (!fits(added)) return c_.error("ERR applied increment would overflow");
    write(key, after, is_within ? amount_ : static_cast<Number>(added));
    reply(after, static_cast<Number>(added));
  }

 private:
  using Number = typename Kind::Number;
  using Sum = typename Kind::Sum;
  using Range = std::numeric_limits<Number>;

  static bool fits(Sum sum) { return sum >= Range::lowest() && sum <= Range::max(); }

  bool refuse(const std::string& error) { return c_.error(error), false; }

  // Leaves `out` as it is without a text.
  bool read(std::optional<std::string_view> text, std::string_view what, Number* out) {
    const std::optional<Number> number = text ? Kind::parse(*text) : *out;
    if (!number) return refuse("ERR " + std::string(what) + std::string(Kind::kNot));
    *out = *number;
    return true;
  }

  bool read_arguments() {
    if (!read(options_.amount, "Increment", &amount_)) return false;
    if (!fits(amount_)) return refuse("ERR BYFLOAT increment cannot be Infinity");
    if (!read(options_.lower, "LBOUND", &lower_) || !read(options_.upper, "UBOUND", &upper_)) {
      return false;
    }
    if (lower_ > upper_) return refuse("ERR LBOUND can't be greater than UBOUND");
    if (options_.keeps_deadline && !options_.unit)
      return refuse("ERR ENX flag requires an expiration");
    if (options_.unit)
      deadline_ = read_deadline(c_, options_.time, *options_.unit, /*positive=*/true);
    return !options_.unit || deadline_;
  }

  void write(Key& key, Number after, Number added) {
    const bool expires = deadline_ && !(options_.keeps_deadline && key.deadline() >= 0);
    if (expires && *deadline_ <= c_.now_ms) {
      if (!key.exists()) return;
      key.erase();
      return key.changed(events::kDel);
    }
    String(key).add(Kind::text(after), added);
    const bool persists = options_.persists && key.deadline() >= 0;
    if (expires || persists) key.set_deadline(deadline_.value_or(-1));
    key.changed(KeyEvent{options_.is_float ? "incrbyfloat" : "incrby", kStringEvent});
    if (expires || persists) key.tell(expires ? events::kExpire : events::kPersist);
  }

  void reply(Number value, Number added) {
    c_.reply.array(2);
    Kind::reply(c_.reply, value);
    Kind::reply(c_.reply, added);
  }

  Context& c_;
  const IncrexOptions& options_;
  Number amount_ = 1;
  Number lower_ = Range::lowest();
  Number upper_ = Range::max();
  std::optional<int64_t> deadline_;
};

}  // namespace

void increx(Context& context) {
  IncrexOptions options;
  if (!read_increx_options(context, &options)) return;
  options.is_float ? BoundedIncrement<Floats>(context, options).run()
                   : BoundedIncrement<Integers>(context, options).run();
}

}  // namespace dyno
