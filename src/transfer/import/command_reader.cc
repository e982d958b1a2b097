// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/import/command_reader.h"

#include <algorithm>
#include <map>
#include <utility>

#include "protocol/quote.h"

namespace dyno {

std::span<const std::string_view> CommandReader::next() {
  constexpr size_t kAnnotationBytesMax = 1024;
  while (error_.empty() && !source_.unread().empty()) {
    if (std::exchange(has_command_, false)) parser_.next();
    const std::string_view bytes = source_.unread();
    if (bytes.front() != '*') {
      const size_t end = bytes.substr(0, kAnnotationBytesMax).find('\n');
      const bool is_passed = bytes.front() == '#' || bytes.front() == '\n' || bytes.front() == '\r';
      if (!is_passed || (end == bytes.npos && bytes.size() >= kAnnotationBytesMax)) {
        error_ = "expected a command; got " + quoted_bytes(bytes.substr(0, 20));
      }
      if (!is_passed || end == bytes.npos) break;
      source_.consume(end + 1);
      continue;
    }
    const RequestParser::Status status = parser_.parse(bytes, {});
    if (status == RequestParser::Status::kError) error_ = parser_.error();
    if (status != RequestParser::Status::kRequest) break;
    has_command_ = true;
    source_.consume(parser_.size());
    if (!parser_.args().empty()) return parser_.args();
  }
  return {};
}

std::string parse_aof_manifest(std::string_view text, std::vector<std::string>* files) {
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  bool has_base = false;
  for (int number = 1; !text.empty(); ++number) {
    const std::string_view line = text.substr(0, text.find_first_of("\r\n"));
    text.remove_prefix(line.size());
    text.remove_prefix(std::min<size_t>(text.starts_with("\r\n") ? 2 : 1, text.size()));
    std::vector<std::string> words;
    const bool is_split = line.starts_with('#') || split_words(line, &words);
    if (is_split && words.empty()) continue;
    std::map<std::string, std::string> fields;
    for (size_t i = 0; i + 1 < words.size(); i += 2) fields[words[i]] = words[i + 1];
    const std::string& file = fields["file"];
    const std::string& type = fields["type"];
    const bool is_base = type == "b" && !std::exchange(has_base, true);
    if (!is_split || words.size() % 2 != 0 || file.empty() || file.find('/') != file.npos ||
        (!is_base && type != "i" && type != "h")) {
      return "line " + std::to_string(number) +
             ": expected \"file NAME seq NUMBER type b|h|i\", with one b; got " +
             quoted_bytes(line.substr(0, 100));
    }
    // Files of the history have been replaced by the base.
    if (type != "h") files->insert(is_base ? files->begin() : files->end(), file);
  }
  return files->empty() ? "expected the name of a file, but it has none" : "";
}

}  // namespace dyno
