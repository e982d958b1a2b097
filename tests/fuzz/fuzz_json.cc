// SPDX-License-Identifier: Apache-2.0
//
// Fuzz target of all that reads JSON. The first line is a path, and the rest a document, which is
// tried as text, as CBOR and as a packed value. What is accepted must be written as text that reads
// back the same, and each match of the path must lie at its address.
#include <string>
#include <vector>

#include "engine/json/text_reader.h"
#include "engine/types/json/cbor_reader.h"
#include "engine/types/json/path_search.h"
#include "engine/types/json/text_writer.h"
#include "protocol/check.h"

namespace dyno::json {
namespace {

constexpr int64_t kFuzzedWork = 100'000;

void check_search(const std::optional<Path>& path, const Value& root) {
  int64_t work = kFuzzedWork;
  std::vector<Value> values;
  std::vector<std::string> addresses;
  if (!path || !search(path->segments(), root, &work, &values, &addresses)) return;
  for (size_t i = 0; i < values.size(); ++i) {
    DYNO_CHECK(root.find(addresses[i]).packed().bytes().data() ==
               values[i].packed().bytes().data());
  }
}

void check_document(const std::optional<Path>& path, const Builder& document) {
  DYNO_CHECK(is_packed_value(document.bytes(), kDepthMax));
  const Value root(document.packed());
  ByteBuffer text;
  TextWriter(&text).write(root);
  Builder again;
  int64_t work = 0;
  DYNO_CHECK(read_text(text.view(), &again).empty());
  DYNO_CHECK(are_equal(root, Value(again.packed()), true, &work));
  check_search(path, root);
}

void check_input(std::string_view input) {
  const std::string_view line = input.substr(0, input.find('\n'));
  const std::string_view rest = input.substr(std::min(line.size() + 1, input.size()));
  std::string problem;
  const std::optional<Path> path = Path::parse(line, &problem);
  DYNO_CHECK(path.has_value() == problem.empty());
  Builder document;
  if (read_text(rest, &document).empty()) check_document(path, document);
  document.clear();
  if (read_cbor(rest, &document)) check_document(path, document);
  if (!is_packed_value(rest, kDepthMax)) return;
  ByteBuffer text;
  TextWriter(&text).write(Value(Packed(rest)));
  check_search(path, Value(Packed(rest)));
}

}  // namespace
}  // namespace dyno::json

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  dyno::json::check_input({reinterpret_cast<const char*>(data), size});
  return 0;
}
