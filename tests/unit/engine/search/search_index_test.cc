// SPDX-License-Identifier: Apache-2.0
//
// What replies do not show of an index: its distances, its graph, and the memory that it keeps.
#include <doctest/doctest.h>

#include <random>
#include <set>

#include "engine/search/index.h"
#include "protocol/words.h"

namespace dyno::search_index_test {

using search::DocId;

TEST_CASE("all instruction sets give the same distances") {
  for (const size_t dimensions : {1U, 16U, 70U, 768U}) {
    const search::VectorShape shape{dimensions};
    std::vector<double> left;
    std::vector<double> right;
    double squares = 0;
    double products = 0;
    for (size_t i = 0; i < dimensions; ++i) {
      left.push_back(static_cast<double>(i % 7) - 3);
      right.push_back(static_cast<double>(i % 5));
      squares += (left[i] - right[i]) * (left[i] - right[i]);
      products += left[i] * right[i];
    }
    const std::vector<float> a = search::vector_of(shape, left);
    const std::vector<float> b = search::vector_of(shape, right);
    for (const search::Distance each : search::distances_for(search::Metric::kL2)) {
      CHECK(each(a.data(), b.data(), shape.width()) == squares);
    }
    for (const search::Distance each : search::distances_for(search::Metric::kInnerProduct)) {
      CHECK(each(a.data(), b.data(), shape.width()) == 1 - products);
    }
  }
}

TEST_CASE("halves are read, and what is not finite is refused") {
  using namespace std::string_view_literals;
  CHECK(search::vector_of({1, search::Component::kFloat16}, "\x00\xc1"sv).at(0) == -2.5F);
  CHECK(search::vector_of({1, search::Component::kBfloat16}, "\x20\xc0"sv).at(0) == -2.5F);
  CHECK(search::vector_of({1, search::Component::kFloat16}, "\x00\x7c"sv).empty());
  CHECK(search::vector_of({1, search::Component::kFloat32}, "\x00\x00\xc0\x7f"sv).empty());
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
  std::vector<float> vector() {
    std::vector<double> numbers(8);
    for (double& number : numbers) number = static_cast<double>(random() % 1000);
    return search::vector_of({8}, numbers);
  }
  void replace_all() {
    for (DocId i = 0; i < kDocuments; ++i) {
      search::Document document{std::to_string(i), 0, search::Document::State::kFit};
      document.fields = {{{"dogs w" + std::to_string(random())}, {}, {}}, {{}, {}, vector()}};
      index.put(document);
      REQUIRE(index.link_vector());
    }
  }
  // In percent.
  size_t recall() {
    const search::VectorField& vectors = index.vectors(1);
    size_t found = 0;
    for (int query = 0; query < 100; ++query) {
      const std::vector<float> at = vector();
      std::multiset<float> all;
      for (DocId i = 0; i < kDocuments; ++i) all.insert(vectors.rows().distance(at.data(), i));
      const auto walked = vectors.walk(at.data(), 10, 20, {});
      REQUIRE(walked.has_value());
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

}  // namespace dyno::search_index_test
