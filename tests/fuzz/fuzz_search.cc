// SPDX-License-Identifier: Apache-2.0
//
// Any bytes as the arguments of FT.CREATE, FT.SEARCH, FT.AGGREGATE and FT.HYBRID, one on each line.
// What is accepted runs on a small index, and lists exactly the documents that pass its test.
#include <algorithm>
#include <cstdint>

#include "engine/search/finder.h"
#include "engine/search/replies.h"
#include "protocol/check.h"
#include "protocol/words.h"

namespace dyno::search {
namespace {

const Index& small_index(const SharedDefinition& definition) {
  static Index index(definition);
  constexpr std::string_view kTexts[] = {"a red dog runs", "Running cats", "", "red,dog"};
  for (size_t i = index.size(); i < 12; ++i) {
    const auto number = static_cast<double>(i);
    const std::string text(kTexts[i % 4]);
    const auto place = static_cast<double>(geohash::encode({number, 50}));
    const double point[] = {number, 1};
    Document document{"k" + std::to_string(i), 0, Document::State::kFit};
    document.fields = {{{text}, {}, {}},
                       {{text}, {}, {}},
                       {{}, {number}, {}},
                       {{}, {place}, {}},
                       {{}, {}, vector_of(definition->fields[4].shape, point)}};
    document.fields[i % 5] = {};
    index.put(document);
  }
  return index;
}

void run_lines(std::string_view text) {
  std::string error;
  static const SharedDefinition kDefinition = Definition::parse(
      plain_words("FT.CREATE i SCHEMA w TEXT SORTABLE t TAG INDEXEMPTY n NUMERIC INDEXMISSING "
                  "g GEO v VECTOR HNSW 6 TYPE INT8 DIM 2 DISTANCE_METRIC L2"),
      &error);
  const Index& index = small_index(kDefinition);
  std::vector<std::string_view> args = plain_words(text, "\n");
  args.insert(args.begin(), {"FT.CREATE", "i"});
  if (const SharedDefinition made = Definition::parse(args, &error)) {
    DYNO_CHECK(Definition::decode(made->bytes, &error)->digest == made->digest);
  }
  for (const std::string_view name : {"FT.SEARCH", "FT.AGGREGATE", "FT.HYBRID"}) {
    args.front() = name;
    const std::optional<Request> request = Request::parse(args, kDefinition, Settings(), &error);
    DYNO_CHECK(request.has_value() == error.empty());
    if (!request) continue;
    DYNO_CHECK(!explain(request->query, *kDefinition).empty());
    Effort effort(1000);
    std::vector<TermId> scored;
    const std::unique_ptr<Matcher> matcher = make_matcher(request->query, index, effort, &scored);
    const std::vector<DocId> listed = matcher->list();
    for (DocId doc = 0; doc < index.end(); ++doc) {
      const bool passes = matcher->test(doc);
      DYNO_CHECK(std::ranges::count(listed, doc) == (passes ? 1 : 0) || effort.has_failed());
    }
    const PartOrder order;
    Finder finder(index, *request, order, effort);
    Part part;
    finder.find_rows(finder.statistics(), request->offset + request->count, &part);
    for (const Row& row : part.rows) {
      Cell cell{"w", "a red dog runs, Running cats"};
      request->markings.apply(*kDefinition, "w", row.matches, &cell, effort);
    }
    ByteBuffer bytes;
    Reply reply(&bytes);
    const Part whole = join_parts(*request, {part});
    reply_search(*request, whole, reply);
    const Table table = aggregate(*request, whole, effort);
    reply_records(table.records, table.total, reply);
  }
}

}  // namespace
}  // namespace dyno::search

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  dyno::search::run_lines({reinterpret_cast<const char*>(data), size});
  return 0;
}
