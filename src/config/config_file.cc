// SPDX-License-Identifier: Apache-2.0
//
// Reads the configuration file with toml11, version 3.7 or 4, and edits it as text.
//
// toml11 recurses once per bracket and reads numbers that do not fit as 0. So the text is looked
// over first (size, encoding, depth of brackets), and a bare value is never taken from the library
// but from the place in the text where it says that the value stands.
#include "src/config/config_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <sstream>
#include <toml.hpp>
#include <utility>

#include "engine/disk/store/folder.h"
#include "protocol/utf8.h"
#include "src/config/text_file.h"
#include "src/config/toml_text.h"

namespace dyno {
namespace {

constexpr size_t kFileLineBytesMax = 16 << 10;
constexpr size_t kDepthMax = 8;
constexpr size_t kDotsMax = 64;  // on one line

// Places in the text, counted as editors do: lines and columns from 1.
class LineIndex {
 public:
  explicit LineIndex(std::string_view source) : source_(source), starts_{0} {
    for (size_t i = 0; i < source.size(); ++i) {
      if (source[i] == '\n') starts_.push_back(i + 1);
    }
  }
  [[nodiscard]] size_t offset(size_t line, size_t column) const {
    if (line == 0 || line > starts_.size()) return source_.size();
    return std::min(starts_[line - 1] + std::max<size_t>(column, 1) - 1, source_.size());
  }
  [[nodiscard]] size_t line_start(size_t line) const { return offset(line, 1); }
  [[nodiscard]] std::pair<size_t, size_t> place(size_t offset) const {
    const auto after = std::upper_bound(starts_.begin(), starts_.end(), offset);
    const auto line = static_cast<size_t>(after - starts_.begin());
    return {line, offset - starts_[line - 1] + 1};
  }

 private:
  std::string_view source_;
  std::vector<size_t> starts_;
};

std::optional<FileError> check_encoding(const std::string& source, const LineIndex& lines) {
  const auto error = [&](size_t at, const char* what) {
    const auto [line, column] = lines.place(at);
    return FileError{line, column, what};
  };
  if (is_utf16(source)) return FileError{0, 0, std::string(kSaveAsUtf8)};
  size_t line_start = 0;
  for (size_t i = 0; i < source.size();) {
    const auto byte = static_cast<unsigned char>(source[i]);
    if (i - line_start > kFileLineBytesMax) return error(i, "expected a line shorter than 16 kb");
    if (byte == '\n') line_start = i + 1;
    if (byte == '\r' && source[i + 1] != '\n') {
      return error(i, "expected lines that end with LF or CR LF, found CR alone");
    }
    if (byte == 0x7f || (byte < 0x20 && byte != '\n' && byte != '\t' && byte != '\r')) {
      return error(i, "expected text, found a control character");
    }
    const size_t length = utf8_length(std::string_view(source).substr(i));
    if (length == 0) return error(i, "expected UTF-8 text");
    i += length;
  }
  return std::nullopt;
}

std::optional<FileError> check_depth(const std::string& source, const LineIndex& lines) {
  size_t depth = 0;
  size_t dots = 0;
  for (size_t i = 0; i < source.size();) {
    const char c = source[i];
    if (c == '"' || c == '\'') {
      i = skip_toml_string(source, i);
      continue;
    }
    if (c == '#') {
      i = std::min(source.find('\n', i), source.size());
      continue;
    }
    if (c == '[' || c == '{') ++depth;
    if ((c == ']' || c == '}') && depth > 0) --depth;
    if (c == '\n') dots = 0;
    if (c == '.') ++dots;
    if (depth > kDepthMax || dots > kDotsMax) {
      const auto [line, column] = lines.place(i);
      return FileError{line, column, "expected less nesting"};
    }
    ++i;
  }
  return std::nullopt;
}

// The first line of what toml11 says, without its own prefix and function name.
std::string complaint_of(std::string_view message) {
  message = message.substr(0, message.find('\n'));
  const size_t colon = message.find(": ", message.find("toml::"));
  return std::string(colon == message.npos ? message : message.substr(colon + 2));
}

std::string duplicate_key(std::string_view name) {
  return "duplicate key" + (name.empty() ? "" : " " + std::string(name)) +
         "; expected each key and section once";
}

struct Region {
  size_t line;
  size_t column;
  size_t length;
};

#if TOML11_VERSION_MAJOR >= 4

// Accepts numbers that do not fit, as toml11 3 does: the setting then says what it expects.
struct AnyNumber : toml::type_config {
  static toml::result<integer_type, toml::error_info> parse_int(const std::string&,
                                                                const toml::source_location&,
                                                                uint8_t) {
    return toml::ok(integer_type{0});
  }
  static toml::result<floating_type, toml::error_info> parse_float(const std::string&,
                                                                   const toml::source_location&,
                                                                   bool) {
    return toml::ok(floating_type{0});
  }
};
using TomlValue = toml::basic_value<AnyNumber>;

TomlValue parse_toml(const std::string& source) {
  return toml::parse_str<AnyNumber>(source, toml::spec::v(1, 0, 0));
}

Region region_of(const toml::source_location& at) {
  return {at.first_line_number(), at.first_column_number(), at.length()};
}

FileError syntax_error(const toml::syntax_error& exception, std::string_view source,
                       const LineIndex& lines) {
  const toml::error_info& first = exception.errors().front();
  const std::string what = complaint_of(first.title());
  const Region at =
      first.locations().empty() ? Region{} : region_of(first.locations().front().first);
  if (what.find("already") == what.npos) return {at.line, at.column, "expected TOML: " + what};
  // The region is a key or a header. Like all errors of a setting, this one points at its value.
  const size_t start = lines.offset(at.line, at.column);
  std::string name(source.substr(start, at.length));
  const bool is_header = name.starts_with('[');
  std::erase_if(name, [](char c) { return c == '[' || c == ']' || c == ' ' || c == '\t'; });
  const size_t value = std::min(source.find_first_not_of(" \t=", start + at.length), source.size());
  return {at.line, is_header ? at.column : lines.place(value).second, duplicate_key(name)};
}

#else

using TomlValue = toml::value;

TomlValue parse_toml(const std::string& source) {
  std::istringstream stream(source);
  return toml::parse(stream, "");
}

Region region_of(const toml::source_location& at) {
  return {at.line(), at.column(), at.region()};
}

FileError syntax_error(const toml::syntax_error& exception, std::string_view, const LineIndex&) {
  const std::string what = complaint_of(exception.what());
  const Region at = region_of(exception.location());
  if (what.find("already exists") == what.npos)
    return {at.line, at.column, "expected TOML: " + what};
  const size_t open = what.find("(\"");
  const size_t close = what.find("\")");
  const bool named = open != what.npos && close != what.npos && close > open;
  return {at.line, at.column, duplicate_key(named ? what.substr(open + 2, close - open - 2) : "")};
}

#endif

class Walker {
 public:
  Walker(const std::string& source, const LineIndex& lines, std::vector<FileSetting>& out)
      : source_(source), lines_(lines), out_(out) {}

  void walk(const TomlValue& value, const std::string& name, size_t depth) {
    if (value.is_table() && depth < 2) {
      for (const auto& [key, child] : value.as_table()) {
        walk(child, name.empty() ? key : name + "." + key, depth + 1);
      }
      if (depth == 0 || !value.as_table().empty()) return;
    }
    if (value.is_table()) return add(value, name, FileValueKind::kTable);
    if (value.is_string()) return add(value, name, FileValueKind::kText);
    if (value.is_array()) return add(value, name, FileValueKind::kList);
    add(value, name, FileValueKind::kBare);
  }

 private:
  void add(const TomlValue& value, const std::string& name, FileValueKind kind) {
    const Region at = region_of(value.location());
    FileSetting setting;
    setting.name = name;
    setting.kind = kind;
    setting.line = at.line;
    setting.column = at.column;
    setting.offset = lines_.offset(at.line, at.column);
    setting.length = std::min<size_t>(at.length, source_.size() - setting.offset);
    setting.name_column = name_column(setting);
    setting.key = key_of(setting);
    setting.text = text_of(value, kind);
    out_.push_back(std::move(setting));
  }

  [[nodiscard]] std::string text_of(const TomlValue& value, FileValueKind kind) const {
    if (kind == FileValueKind::kText) return value.as_string();
    if (kind == FileValueKind::kTable) return "";
    if (kind == FileValueKind::kBare) {
      const Region at = region_of(value.location());
      return bare_text(source_.substr(lines_.offset(at.line, at.column), at.length));
    }
    std::string joined;
    for (const TomlValue& item : value.as_array()) {
      if (!joined.empty()) joined += ' ';
      if (item.is_string()) {
        joined += static_cast<const std::string&>(item.as_string());
      } else if (!item.is_array() && !item.is_table()) {
        joined += text_of(item, FileValueKind::kBare);
      } else {
        joined += "?";
      }
    }
    return joined;
  }

  // TOML allows 10_000 and +5.
  [[nodiscard]] static std::string bare_text(std::string text) {
    std::erase(text, '_');
    if (text.starts_with('+')) text.erase(0, 1);
    return text;
  }

  [[nodiscard]] size_t name_column(const FileSetting& setting) const {
    const std::string_view source = source_;
    const size_t start = lines_.line_start(setting.line);
    const std::string_view line = source.substr(start, setting.offset - start);
    const size_t at = line.rfind(setting.name.substr(setting.name.rfind('.') + 1));
    return at == std::string_view::npos ? setting.column : at + 1;
  }

  // With its section only where the line has that, too.
  [[nodiscard]] std::string key_of(const FileSetting& setting) const {
    const size_t start = lines_.line_start(setting.line);
    const bool is_dotted =
        source_.substr(start, setting.offset - start).find(setting.name) != std::string::npos;
    return is_dotted ? setting.name : setting.name.substr(setting.name.rfind('.') + 1);
  }

  const std::string& source_;
  const LineIndex& lines_;
  std::vector<FileSetting>& out_;
};

struct Splice {
  size_t offset;
  size_t length;
  std::string text;
};

// The end of the line `[section]`, if there is one.
std::optional<size_t> header_end(const std::string& source, std::string_view section) {
  size_t at = source.starts_with(kByteOrderMark) ? kByteOrderMark.size() : 0;
  std::optional<size_t> end;
  while (at < source.size()) {
    const size_t line_end = std::min(source.find('\n', at), source.size());
    std::string_view line = std::string_view(source).substr(at, line_end - at);
    const size_t first = line.find_first_not_of(" \t");
    if (first != std::string_view::npos && line[first] == '[') {
      const size_t close = line.find(']');
      std::string_view inside = line.substr(first + 1, close - first - 1);
      const size_t from = inside.find_first_not_of(" \t");
      const size_t to = inside.find_last_not_of(" \t");
      if (from != std::string_view::npos && inside.substr(from, to - from + 1) == section) {
        end = line_end;
      }
    }
    at = line_end + 1;
  }
  return end;
}

// Puts `key = value` behind the last key of `section`, and writes it as the section is written:
// below a header, with dotted keys, or as an inline table. No value if the file lacks the section.
std::optional<Splice> add_to_section(const std::string& source, const ConfigDocument& document,
                                     const std::string& section, const std::string& assignment) {
  const std::optional<size_t> header = header_end(source, section);
  const auto last = std::find_if(
      document.settings.rbegin(), document.settings.rend(),
      [&](const FileSetting& setting) { return setting.name.starts_with(section + "."); });
  if (last == document.settings.rend()) {
    return header ? std::optional(Splice{*header, 0, "\n" + assignment}) : std::nullopt;
  }
  const size_t behind = last->offset + last->length;
  const size_t next = source.find_first_not_of(" \t", behind);
  if (next != source.npos && source[next] == '}') return Splice{behind, 0, ", " + assignment};
  const size_t line_end = std::min(source.find('\n', behind), source.size());
  return Splice{line_end, 0, "\n" + (header ? "" : section + ".") + assignment};
}

}  // namespace

ConfigDocument parse_config_document(const std::string& typed) {
  const std::string source = with_plain_blanks(typed);
  ConfigDocument document;
  const LineIndex lines(source);
  for (const auto check : {check_encoding, check_depth}) {
    if (std::optional<FileError> error = check(source, lines)) {
      document.errors.push_back(std::move(*error));
      return document;
    }
  }
  try {
    const TomlValue root = parse_toml(source);
    Walker(source, lines, document.settings).walk(root, "", 0);
  } catch (const toml::syntax_error& exception) {
    document.errors.push_back(syntax_error(exception, source, lines));
    document.errors.back().is_of_syntax = true;
  } catch (const std::exception& exception) {
    document.errors.push_back({0, 0, std::string("expected TOML: ") + exception.what()});
  }
  std::sort(document.settings.begin(), document.settings.end(),
            [](const FileSetting& a, const FileSetting& b) { return a.offset < b.offset; });
  return document;
}

std::string edit_config_document(const std::string& source, const ConfigDocument& document,
                                 std::span<const ConfigEdit> edits) {
  std::vector<Splice> splices;
  std::string missing;
  std::string missing_section;
  for (const ConfigEdit& edit : edits) {
    const auto at = std::find_if(document.settings.begin(), document.settings.end(),
                                 [&](const FileSetting& s) { return s.name == edit.name; });
    if (at != document.settings.end()) {
      splices.push_back({at->offset, at->length, edit.literal});
      continue;
    }
    const size_t dot = edit.name.find('.');
    const std::string section = edit.name.substr(0, dot);
    const std::string line = edit.name.substr(dot + 1) + " = " + edit.literal;
    if (std::optional<Splice> splice = add_to_section(source, document, section, line)) {
      splices.push_back(std::move(*splice));
      continue;
    }
    if (section != missing_section) missing += "\n[" + section + "]\n";
    missing_section = section;
    missing += line + "\n";
  }
  // Backwards, so that the offsets that are still to come stay right; of equal ones the later edit
  // goes in first, which keeps their order.
  std::reverse(splices.begin(), splices.end());
  std::stable_sort(splices.begin(), splices.end(),
                   [](const Splice& a, const Splice& b) { return a.offset > b.offset; });
  std::string out = source;
  for (const Splice& splice : splices) out.replace(splice.offset, splice.length, splice.text);
  if (!missing.empty() && !out.empty() && !out.ends_with('\n')) out += '\n';
  return out + missing;
}

std::optional<std::string> read_config_file(const std::string& path, std::string& why,
                                            size_t bytes_max) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) {
    why = std::strerror(errno);
    return std::nullopt;
  }
  std::string content;
  char buffer[16 << 10];
  ssize_t count = 0;
  while (content.size() <= bytes_max && (count = ::read(fd, buffer, sizeof(buffer))) > 0) {
    content.append(buffer, static_cast<size_t>(count));
  }
  if (count < 0) why = std::strerror(errno);
  ::close(fd);
  if (count < 0) return std::nullopt;
  if (content.size() <= bytes_max) return content;
  why = "expected a file of at most " + std::to_string(bytes_max >> 20) + " mb";
  return std::nullopt;
}

std::optional<std::string> replace_config_file(const std::string& name, std::string_view content) {
  // A symbolic link stays one.
  std::error_code unresolved;
  const std::filesystem::path file = std::filesystem::canonical(name, unresolved);
  if (unresolved) return unresolved.message();
  const std::string& path = file.native();
  struct stat status {};
  if (::stat(path.c_str(), &status) != 0) return std::strerror(errno);
  return replace_file(path, content, status.st_mode & 07777);
}

std::optional<std::string> replace_file(const std::string& path, std::string_view content,
                                        unsigned mode) {
  std::string beside = path + ".XXXXXX";
  const int fd = ::mkostemp(beside.data(), O_CLOEXEC);
  if (fd < 0) return std::strerror(errno);
  bool ok = ::fchmod(fd, mode) == 0;
  while (ok && !content.empty()) {
    const ssize_t count = ::write(fd, content.data(), content.size());
    ok = count > 0;
    if (ok) content.remove_prefix(static_cast<size_t>(count));
  }
  ok = ok && ::fsync(fd) == 0;
  int error = errno;
  ok = ::close(fd) == 0 && ok;
  if (ok && ::rename(beside.c_str(), path.c_str()) == 0) {
    const std::error_code synced = sync_name(path);
    // A folder may be writable and not readable, and some file systems sync none.
    const bool is_excused =
        synced == std::errc::permission_denied || synced == std::errc::invalid_argument;
    return synced && !is_excused ? std::optional(synced.message()) : std::nullopt;
  }
  if (ok) error = errno;
  ::unlink(beside.c_str());
  return std::strerror(error);
}

}  // namespace dyno
