// SPDX-License-Identifier: Apache-2.0
//
// What replies do not show of an index: its distances, its graph, and the memory that it keeps.
#include <doctest/doctest.h>

#include <algorithm>
#include <cmath>
#include <numeric>
#include <random>
#include <set>

#include "engine/search/index/index.h"
#include "protocol/words.h"

namespace dyno::search_index_test {

using search::Component;
using search::DocId;
using search::Metric;

TEST_CASE("all instruction sets give the same distances, for all types") {
  for (const size_t dimensions : {1U, 16U, 70U, 768U}) {
    std::vector<double> left;
    std::vector<double> right;
    for (size_t i = 0; i < dimensions; ++i) {
      left.push_back(static_cast<double>(i % 7) + 1);
      right.push_back(static_cast<double>(i % 5) + 2);
    }
    const auto product = [](const std::vector<double>& a, const std::vector<double>& b) {
      return std::inner_product(a.begin(), a.end(), b.begin(), 0.0);
    };
    const double both = product(left, right);
    const double expected[] = {product(left, left) + product(right, right) - 2 * both, 1 - both,
                               1 - both / std::sqrt(product(left, left) * product(right, right))};
    for (size_t type = 0; type < std::size(search::kComponentNames); ++type) {
      for (size_t metric = 0; metric < std::size(expected); ++metric) {
        const search::VectorShape shape{dimensions, static_cast<Component>(type),
                                        static_cast<Metric>(metric)};
        const search::VectorBytes a = vectors::vector_of(shape, left);
        const search::VectorBytes b = vectors::vector_of(shape, right);
        for (const vectors::Distance each : vectors::distances_for(shape)) {
          CHECK(std::abs(each(a.data(), b.data(), shape.width()) - expected[metric]) < 1e-6);
        }
      }
    }
  }
}

TEST_CASE("all instruction sets give the same products of bytes") {
  std::vector<char> a;
  std::vector<char> b;
  int expected = 0;
  for (int i = 0; i < 320; ++i) {
    const int x = i < 64 ? -127 : i % 255 - 127;
    const int y = i < 64 ? -127 : i * 7 % 255 - 127;
    a.push_back(static_cast<char>(x));
    b.push_back(static_cast<char>(y));
    expected += x * y;
  }
  for (const vectors::ByteProduct each : vectors::byte_products()) {
    CHECK(each(a.data(), b.data(), a.size()) == expected);
  }
}

TEST_CASE("each float of 16 bits stays as it is, unless it is too large") {
  for (const Component type : {Component::kFloat16, Component::kBfloat16}) {
    const int end = type == Component::kFloat16 ? 0x7c00 : 0x5864;
    for (int bits = 0; bits <= 0xffff; bits += bits % 0x400 < 0x300 ? 0x41 : 1) {
      const char blob[] = {static_cast<char>(bits), static_cast<char>(bits >> 8)};
      const search::VectorBytes vector = vectors::vector_of({1, type}, std::string_view(blob, 2));
      REQUIRE(vector.empty() == ((bits & 0x7fff) >= end));
      if (!vector.empty()) REQUIRE(std::equal(blob, blob + 2, vector.begin()));
    }
  }
}

TEST_CASE("numbers are rounded to their type, or refused") {
  const auto kept = [](Component type, double number) {
    const search::VectorBytes vector = vectors::vector_of({1, type}, std::span(&number, 1));
    return vector.empty() ? HUGE_VAL : vectors::components_of({1, type}, vector.data()).at(0);
  };
  CHECK(kept(Component::kFloat16, -2.5) == -2.5);
  CHECK(kept(Component::kFloat16, 0.1) == 0.0999755859375);
  CHECK(kept(Component::kFloat16, 1.9999) == 2);
  CHECK(kept(Component::kFloat16, 1e-7) == 0x1p-23);
  CHECK(kept(Component::kBfloat16, 0.1) == 0.10009765625);
  CHECK(kept(Component::kFloat64, 1e100) == 1e100);
  CHECK(kept(Component::kInt8, -128) == -128);
  CHECK(kept(Component::kUint8, 255) == 255);
  CHECK(kept(Component::kFloat16, 1e5) == HUGE_VAL);
  CHECK(kept(Component::kFloat32, NAN) == HUGE_VAL);
  CHECK(kept(Component::kInt8, 0.5) == HUGE_VAL);
  CHECK(kept(Component::kUint8, -1) == HUGE_VAL);
}

TEST_CASE("the distance of two codes is near the exact one, or leaves it to the vectors") {
  std::mt19937_64 random{1};
  for (const Metric metric : {Metric::kL2, Metric::kCosine}) {
    // Far from the origin, a byte cannot tell them apart.
    for (const double offset : {0.0, 1000.0, 1e6}) {
      const search::VectorShape shape{100, Component::kFloat32, metric};
      vectors::VectorRows rows(shape, /*is_quantized=*/true);
      for (DocId doc = 0; doc < 50; ++doc) {
        std::vector<double> numbers(shape.dimensions);
        for (double& number : numbers) number = static_cast<double>(random() % 1000) - 500;
        numbers[3] += 10 * offset;
        rows.set(doc, vectors::vector_of(shape, numbers));
        if (doc == 0) continue;
        const double exact = rows.distance(rows.at(0), doc);
        const double rough = rows.rough_distance(rows.at(0), doc);
        CHECK(std::abs(rough - exact) <= 0.03 * std::abs(exact));
        if (offset == 0) CHECK(rough != exact);
      }
    }
  }
}

struct Churn {
  static constexpr DocId kDocuments = 600;

  static search::SharedDefinition definition() {
    std::string error;
    return search::Definition::parse(
        plain_words("FT.CREATE i SCHEMA w TEXT v VECTOR HNSW 10 TYPE FLOAT32 DIM 8 DISTANCE_METRIC "
                    "L2 M 6 EF_CONSTRUCTION 30"),
        &error);
  }
  search::VectorBytes vector() {
    std::vector<double> numbers(8);
    for (double& number : numbers) number = static_cast<double>(random() % 1000);
    return vectors::vector_of({8}, numbers);
  }
  // With `twins`, every other vector is the same, in the middle of the rest.
  void replace_all(bool twins = false) {
    for (DocId i = 0; i < kDocuments; ++i) {
      search::Document document{std::to_string(i), 0, search::Document::State::kFit};
      document.fields = {{{"dogs w" + std::to_string(random())}, {}, {}}, {{}, {}, vector()}};
      if (twins && i % 2 == 0)
        document.fields[1].vector = vectors::vector_of({8}, std::vector(8, 500.0));
      index.put(document);
      REQUIRE(index.link_vector());
    }
  }
  // In percent.
  size_t recall() {
    const search::VectorField& vectors = index.vectors(1);
    size_t found = 0;
    for (int query = 0; query < 100; ++query) {
      const search::VectorBytes at = vector();
      std::multiset<double> all;
      for (DocId i = 0; i < kDocuments; ++i) all.insert(vectors.rows().distance(at.data(), i));
      auto walked = vectors.walk(at, 10, 20, {});
      REQUIRE(walked.has_value());
      std::sort(walked->begin(), walked->end());
      for (size_t i = 0; i < 10; ++i) found += (*walked)[i].distance <= *std::next(all.begin(), 9);
    }
    return found / 10;
  }

  std::mt19937_64 random{1};
  search::Index index{definition()};
};

TEST_CASE_FIXTURE(Churn, "replacing all documents again and again does not wear an index") {
  const int64_t empty_bytes = memory::thread_used_bytes();
  replace_all();
  replace_all();
  const int64_t bytes = memory::thread_used_bytes() - empty_bytes;
  for (int round = 0; round < 6; ++round) replace_all();
  CHECK(index.vectors(1).linked_count() == kDocuments);
  CHECK(memory::thread_used_bytes() - empty_bytes < bytes * 11 / 10);
  CHECK(recall() >= 95);
  for (DocId i = 0; i < kDocuments; ++i) index.put({std::to_string(i)});
  CHECK(index.terms().size() == 0);
  CHECK(index.vectors(1).linked_count() == 0);
  CHECK(index.total_length() == 0);
}

TEST_CASE("a walk finds each document once, at the distance of its nearest vector") {
  constexpr DocId kDocuments = 400;  // A graph of up to 1,024 vectors is not walked for a range.
  std::string error;
  search::Index index(search::Definition::parse(
      plain_words("FT.CREATE i ON JSON SCHEMA $.v[*] VECTOR HNSW 6 TYPE FLOAT32 DIM 1 "
                  "DISTANCE_METRIC L2"),
      &error));
  const auto at = [](double number) { return vectors::vector_of({1}, std::span(&number, 1)); };
  for (const int count : {3, 8, 5}) {
    for (DocId doc = 0; doc < kDocuments; ++doc) {
      search::Document document{std::to_string(doc), 0, search::Document::State::kFit};
      search::VectorBytes& all = document.fields.emplace_back().vector;
      for (int i = 0; i < count; ++i)
        std::ranges::copy(at(10.0 * doc + i), std::back_inserter(all));
      index.put(document);
    }
    while (index.link_vector()) {
    }
    CHECK(index.vectors(0).linked_count() == kDocuments * static_cast<size_t>(count));
    auto walked = index.vectors(0).walk(at(-1), 3, 16, [](DocId doc) { return doc != 1; });
    REQUIRE(walked);
    REQUIRE(walked->size() >= 3);
    std::sort(walked->begin(), walked->end());
    CHECK((*walked)[1].doc == 2);
    CHECK((*walked)[1].distance == 21 * 21);
    CHECK((*walked)[2].doc == 3);
    const auto within = index.vectors(0).walk_within(at(-1), 15 * 15, 0.01);
    REQUIRE(within);
    CHECK(within->size() == 2);
  }
}

TEST_CASE_FIXTURE(Churn, "documents may change between the steps that restore a graph") {
  std::vector<search::Document> documents;
  const auto put = [&](DocId doc, search::Index& into) {
    documents[doc].fields = {{}, {{}, {}, vector()}};
    into.put(documents[doc]);
  };
  search::Index former(definition());
  for (DocId doc = 0; doc < kDocuments; ++doc) {
    documents.push_back({std::to_string(doc), 0, search::Document::State::kFit});
    put(doc, former);
    REQUIRE(former.link_vector());
    index.put(documents[doc]);
  }
  vectors::GraphAdoption adoption(former.vectors(1).graph().save(0, kDocuments));
  size_t steps = 0;
  for (; index.adopt_some(1, adoption); ++steps) {
    if (steps % 20 == 0) put(static_cast<DocId>(random() % kDocuments), index);
    if (steps == kDocuments * 5 / 2) CHECK_FALSE(index.vectors(1).walk(vector(), 1, 20, {}));
  }
  CHECK(steps > 3 * kDocuments);
  CHECK(adoption.adopted() > kDocuments * 3 / 4);
  CHECK(adoption.adopted() + index.waiting_vectors() == kDocuments);
  CHECK(recall() >= 95);
}

TEST_CASE_FIXTURE(Churn, "equal vectors do not trap a walk, and all are found") {
  replace_all(/*twins=*/true);
  CHECK(recall() >= 95);
  const search::VectorBytes same = vectors::vector_of({8}, std::vector(8, 500.0));
  for (DocId i = 0; i < kDocuments; i += 2) {
    const auto walked = index.vectors(1).walk(same, 1, 10, {});
    REQUIRE(walked.has_value());
    REQUIRE(walked->size() == (kDocuments - i) / 2);
    // From both ends, so that the node goes as well as its twins.
    index.put({std::to_string(i % 4 == 0 ? i / 2 : kDocuments - 1 - i / 2)});
  }
  CHECK(index.vectors(1).linked_count() == kDocuments / 2);
}

TEST_CASE("neither a vector in the middle nor rounded copies hide the others") {
  constexpr size_t kDimensions = 64;
  constexpr DocId kOthers = 300;
  for (const std::string metric : {"L2", "COSINE"}) {
    for (const bool is_central : {true, false}) {
      std::string error;
      const std::string words =
          "FT.CREATE i SCHEMA v VECTOR HNSW 6 TYPE FLOAT32 DIM 64 DISTANCE_METRIC " + metric;
      search::Index index(search::Definition::parse(plain_words(words), &error));
      std::mt19937_64 random{1};
      const auto share = [&] { return static_cast<double>(random() % 10'000) / 10'000; };
      std::vector<double> copied(kDimensions, 0.5);
      if (!is_central) std::ranges::generate(copied, share);
      // The copies come first.
      for (DocId doc = 0; doc < 2 * kOthers; ++doc) {
        std::vector<double> numbers = copied;
        for (double& number : numbers) number = doc < kOthers ? number + share() / 1e6 : share();
        search::Document document{std::to_string(doc), 0, search::Document::State::kFit};
        document.fields = {{{}, {}, vector_of(index.definition().fields[0].shape, numbers)}};
        index.put(document);
        REQUIRE(index.link_vector());
      }
      size_t missed = 0;
      for (DocId doc = 0; doc < 2 * kOthers; ++doc) {
        const search::VectorField& vectors = index.vectors(0);
        // A walk that gives up leaves it to a scan.
        const auto walked = vectors.walk(vectors.rows().vector_at(doc), 1, 16, {});
        missed += walked && std::ranges::count(*walked, doc, &search::Neighbour::doc) == 0;
      }
      CHECK(missed <= 3);
      for (DocId doc = 0; doc < 2 * kOthers; ++doc) index.put({std::to_string(doc)});
      CHECK(index.vectors(0).linked_count() == 0);
    }
  }
}

TEST_CASE("documents of other languages leave no stems behind") {
  std::string error;
  search::Index index(search::Definition::parse(
      plain_words("FT.CREATE i LANGUAGE_FIELD l SCHEMA w TEXT x TEXT"), &error));
  for (const std::string_view language : {"german", "english", "italian", "german"}) {
    for (const std::string key : {"a", "b"}) {
      search::Document document{key, 0, search::Document::State::kFit};
      document.language = search::find_language(language);
      document.fields = {{{"kinder arance cats kinder"}, {}, {}}, {{"kindern"}, {}, {}}};
      index.put(document);
    }
    const bool has_stem = index.terms().find(search::Terms::kStems, "kind") != search::kNoTerm;
    CHECK(has_stem == (language == "german"));
  }
  index.put({"a"});
  index.put({"b"});
  CHECK(index.terms().size() == 0);
}

}  // namespace dyno::search_index_test
