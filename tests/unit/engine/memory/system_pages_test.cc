// SPDX-License-Identifier: Apache-2.0
//
// The kernel counts and dumps only the addresses that spans use, and its setting of huge pages is
// read as it writes it.
#include "engine/memory/system_pages.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "engine/memory/memory.h"
#include "engine/memory/span.h"

namespace dyno::system_pages_test {
namespace {

// The kernel's flags of the mapping that has the address: " ac " if it counts towards the commit
// limit, " dd " if it is left out of core dumps.
std::string flags_at(const void* address) {
  const auto wanted = reinterpret_cast<uintptr_t>(address);
  std::ifstream maps("/proc/self/smaps");
  bool is_it = false;
  for (std::string line; std::getline(maps, line);) {
    char* rest = nullptr;
    const uintptr_t begin = std::strtoull(line.c_str(), &rest, 16);
    if (*rest == '-') is_it = begin <= wanted && wanted < std::strtoull(rest + 1, nullptr, 16);
    if (is_it && line.starts_with("VmFlags:")) return line + " ";
  }
  return "not mapped";
}

bool has_flag(const void* address, const std::string& flag) {
  return flags_at(address).find(" " + flag + " ") != std::string::npos;
}

TEST_CASE("spans are committed and dumped as far as they are used") {
  memory::reserve_span_range();
  std::vector<memory::Span*> spans;
  // Without the thread that commits ahead, and then with it.
  for (int i = 0; i < 2000; ++i) {
    if (i >= 1000) memory::prepare_pages_of_spans();
    spans.push_back(memory::take_span(memory::SpanArea::kEntries, 2));
    memory::begin_of(spans.back())[memory::kSpanBytes - 1] = 1;
  }
  for (const memory::Span* span : {spans.front(), spans[999], spans.back()}) {
    CHECK(has_flag(memory::begin_of(span), "wr"));
    CHECK(!has_flag(memory::begin_of(span), "dd"));
    CHECK(!has_flag(span, "dd"));
  }
  const memory::Span* unused = spans.back() + (size_t{1} << 30) / memory::kSpanBytes;
  for (const void* address : std::vector<const void*>{unused, memory::begin_of(unused)}) {
    CHECK(has_flag(address, "dd"));
    CHECK(!has_flag(address, "wr"));
    CHECK(!has_flag(address, "ac"));
  }
  for (memory::Span* span : spans) memory::give_back_span(span, /*carved=*/false);
  memory::return_spare_spans(/*all=*/true);
}

TEST_CASE("huge pages are allowed unless the setting says never") {
  std::string folder = std::filesystem::temp_directory_path() / "dyno-huge-pages-XXXXXX";
  REQUIRE(::mkdtemp(folder.data()) != nullptr);
  const auto allowed_with = [&](const std::string& file, const char* text) {
    std::ofstream(folder + file) << text;
    return memory::are_huge_pages_allowed(folder);
  };
  CHECK(!memory::are_huge_pages_allowed(folder));
  CHECK(allowed_with("/enabled", "[always] madvise never\n"));
  CHECK(!allowed_with("/enabled", "always madvise [never]\n"));

  const std::string of_size = "/hugepages-2048kB/enabled";
  std::filesystem::create_directory(folder + "/hugepages-2048kB");
  CHECK(allowed_with(of_size, "always inherit [madvise] never\n"));
  CHECK(!allowed_with(of_size, "always [inherit] madvise never\n"));
  CHECK(allowed_with("/enabled", "always [madvise] never\n"));
  CHECK(!allowed_with(of_size, "always inherit madvise [never]\n"));
  std::filesystem::remove_all(folder);
}

}  // namespace
}  // namespace dyno::system_pages_test
