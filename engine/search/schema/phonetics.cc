// SPDX-License-Identifier: Apache-2.0
#include "engine/search/schema/phonetics.h"

#include <algorithm>
#include <cstddef>
#include <initializer_list>

namespace dyno::search {
namespace {

// What the letters at hand sound like, and how many of them that covers.
struct Phoneme {
  std::string_view code;
  ptrdiff_t letters = 1;
};

// Offsets count from the letter at hand.
class Metaphone {
 public:
  explicit Metaphone(std::string_view word)
      : word_(word),
        is_slavic_or_germanic_(word.find_first_of("wk") != word.npos ||
                               word.find("cz") != word.npos) {}

  std::string encode() {
    constexpr size_t kCodeLetters = 4;
    std::string code;
    if (begins({"gn", "kn", "pn", "wr", "ps"})) ++at_;
    while (code.size() < kCodeLetters && at_ < std::ssize(word_)) {
      const Phoneme next = phoneme();
      code += next.code;
      at_ += next.letters;
    }
    return code.substr(0, kCodeLetters);
  }

 private:
  using Spellings = std::initializer_list<std::string_view>;

  // Blanks follow the word.
  [[nodiscard]] char letter(ptrdiff_t offset) const {
    const ptrdiff_t at = at_ + offset;
    return at < 0 ? '\0' : at < std::ssize(word_) ? word_[static_cast<size_t>(at)] : ' ';
  }
  [[nodiscard]] bool is(ptrdiff_t offset, std::string_view letters) const {
    return letters.find(letter(offset)) != letters.npos;
  }
  [[nodiscard]] bool is_vowel(ptrdiff_t offset) const { return is(offset, "aeiouy"); }
  [[nodiscard]] bool has(ptrdiff_t offset, Spellings spellings) const {
    return std::ranges::any_of(spellings, [&](std::string_view spelling) {
      ptrdiff_t next = offset;
      return std::ranges::all_of(spelling, [&](char each) { return letter(next++) == each; });
    });
  }
  [[nodiscard]] bool begins(Spellings spellings) const { return has(-at_, spellings); }
  // How many letters follow.
  [[nodiscard]] ptrdiff_t left() const { return std::ssize(word_) - 1 - at_; }
  [[nodiscard]] bool is_germanic() const { return begins({"van ", "von ", "sch"}); }
  // It takes the next letter along if that is one of these.
  [[nodiscard]] Phoneme with(std::string_view code, std::string_view letters) const {
    return {code, is(1, letters) ? 2 : 1};
  }

  [[nodiscard]] Phoneme phoneme() const {
    if (is_vowel(0)) return {at_ == 0 ? "A" : ""};
    if (has(0, {"ç"})) return {"S", 2};
    if (has(0, {"ñ"})) return {"N", 2};
    // clang-format off
    switch (letter(0)) {
      case 'b': return with("P", "b");
      case 'c': return of_c();
      case 'd': return of_d();
      case 'f': return with("F", "f");
      case 'g': return is(1, "h") ? of_gh() : of_g();
      case 'h': return (at_ == 0 || is_vowel(-1)) && is_vowel(1) ? Phoneme{"H", 2} : Phoneme();
      case 'j': return of_j();
      case 'k': return with("K", "k");
      case 'l': return with("L", "l");
      case 'm': return of_m();
      case 'n': return with("N", "n");
      case 'p': return is(1, "h") ? Phoneme{"F", 2} : with("P", "pb");
      case 'q': return with("K", "q");
      case 'r': return of_r();
      case 's': return of_s();
      case 't': return of_t();
      case 'v': return with("F", "v");
      case 'w': return of_w();
      case 'x': return of_x();
      case 'z': return is(1, "h") ? Phoneme{"J", 2} : with("S", "z");
      default: return {};
    }
    // clang-format on
  }

  [[nodiscard]] Phoneme of_c() const {
    const bool is_hard_ach = at_ > 1 && !is_vowel(-2) && has(-1, {"ach"}) && !is(2, "i") &&
                             (!is(2, "e") || has(-2, {"bacher", "macher"}));
    if (is_hard_ach || has(0, {"chia"})) return {"K", 2};
    if (at_ == 0 && has(0, {"caesar"})) return {"S", 2};
    if (is(1, "h")) return {is_hard_ch() ? "K" : "X", 2};
    if (is(1, "z") && !has(-2, {"wicz"})) return {"S", 2};
    if (has(1, {"cia"})) return {"X", 3};
    if (is(1, "c") && !(at_ == 1 && is(-1, "m"))) {
      if (!is(2, "ieh") || has(2, {"hu"})) return {"K", 2};
      return {(at_ == 1 && is(-1, "a")) || has(-1, {"uccee", "ucces"}) ? "KS" : "X", 3};
    }
    if (is(1, "kgq")) return {"K", 2};
    if (is(1, "iey")) return {"S", 2};
    if (has(1, {" c", " q", " g"})) return {"K", 3};
    return has(1, {"ce", "ci"}) ? Phoneme{"K"} : with("K", "c");
  }

  [[nodiscard]] bool is_hard_ch() const {
    const bool is_greek =
        at_ == 0 && has(1, {"harac", "haris", "hor", "hym", "hia", "hem"}) && !begins({"chore"});
    return (at_ > 0 && (has(0, {"chae"}) || begins({"mc"}))) || is_greek || is_germanic() ||
           has(-2, {"orches", "archit", "orchid"}) || is(2, "ts") ||
           ((at_ == 0 || is(-1, "aoue")) && is(2, "lrnmbhfvw "));
  }

  [[nodiscard]] Phoneme of_d() const {
    if (!is(1, "g")) return with("T", "td");
    return is(2, "iey") ? Phoneme{"J", 3} : Phoneme{"TK", 2};
  }

  [[nodiscard]] Phoneme of_gh() const {
    if (at_ == 0) return {is(2, "i") ? "J" : "K", 2};
    if (!is_vowel(-1)) return {"K", 2};
    if (is(-2, "bhd") || is(-3, "bhd") || is(-4, "bh")) return {"", 2};
    if (is(-1, "u") && is(-3, "cglrt")) return {"F", 2};
    return {is(-1, "i") ? "" : "K", 2};
  }

  [[nodiscard]] Phoneme of_g() const {
    if (is(1, "n")) {
      const bool is_heard = is_slavic_or_germanic_ || (at_ == 1 && is_vowel(-1)) || has(2, {"ey"});
      return {is_heard ? "KN" : "N", 2};
    }
    if (has(1, {"li"}) && !is_slavic_or_germanic_) return {"KL", 2};
    if (at_ == 0 &&
        has(1, {"y", "es", "ep", "eb", "el", "ey", "ib", "il", "in", "ie", "ei", "er"})) {
      return {"K", 2};
    }
    if (has(1, {"er", "y"}) && !begins({"danger", "ranger", "manger"}) && !is(-1, "ei") &&
        !has(-1, {"rgy", "ogy"})) {
      return {"K", 2};
    }
    if (!is(1, "eiy") && !has(-1, {"aggi", "oggi"})) return with("K", "g");
    return {is_germanic() || has(1, {"et"}) ? "K" : "J", 2};
  }

  [[nodiscard]] Phoneme of_j() const {
    if (begins({"san "}) || (at_ == 0 && has(0, {"jose "}))) return {"H"};
    const bool is_heard = at_ == 0 || left() == 0 || has(0, {"jose"}) ||
                          (is_vowel(-1) && !is_slavic_or_germanic_ && is(1, "ao")) ||
                          (!is(1, "ltksnmbz") && !is(-1, "skl"));
    return with(is_heard ? "J" : "", "j");
  }

  [[nodiscard]] Phoneme of_m() const {
    const bool has_silent_b = has(-1, {"umb"}) && (left() == 1 || has(2, {"er"}));
    return has_silent_b ? Phoneme{"M", 2} : with("M", "m");
  }

  [[nodiscard]] Phoneme of_r() const {
    const bool is_french =
        left() == 0 && !is_slavic_or_germanic_ && has(-2, {"ie"}) && !has(-4, {"me", "ma"});
    return with(is_french ? "" : "R", "r");
  }

  [[nodiscard]] Phoneme of_s() const {
    if (has(-1, {"isl", "ysl"})) return {};
    if (at_ == 0 && has(0, {"sugar"})) return {"X"};
    if (is(1, "h")) return {has(1, {"heim", "hoek", "holm", "holz"}) ? "S" : "X", 2};
    if (has(1, {"io", "ia"})) return {"S", 3};
    if (has(1, {"ch"})) {
      return {has(3, {"oo", "uy", "ed", "em"}) ? "SK" : "X", 3};
    }
    if (is(1, "c")) return {is(2, "iey") ? "S" : "SK", 3};
    return with(left() == 0 && has(-2, {"ai", "oi"}) ? "" : "S", "sz");
  }

  [[nodiscard]] Phoneme of_t() const {
    if (has(1, {"ion", "ia", "ch"})) return {"X", 3};
    if (!has(1, {"h", "th"})) return with("T", "td");
    return {has(2, {"om", "am"}) || is_germanic() ? "T" : "0", 2};
  }

  [[nodiscard]] Phoneme of_w() const {
    if (is(1, "r")) return {"R", 2};
    if (at_ == 0 && has(1, {"icz", "itz"})) return {"ATS", 4};
    if (at_ == 0) return {is_vowel(1) || is(1, "h") ? "A" : ""};
    return has(1, {"icz", "itz"}) && !begins({"sch"}) ? Phoneme{"TS", 4} : Phoneme();
  }

  [[nodiscard]] Phoneme of_x() const {
    if (at_ == 0) return {"S"};
    return with(left() == 0 && has(-2, {"au", "ou"}) ? "" : "KS", "cx");
  }

  std::string_view word_;
  bool is_slavic_or_germanic_;
  ptrdiff_t at_ = 0;
};

}  // namespace

std::string sound_of(std::string_view word) {
  constexpr size_t kSoundedBytesMin = 3;
  return word.size() < kSoundedBytesMin ? "" : Metaphone(word).encode();
}

}  // namespace dyno::search
