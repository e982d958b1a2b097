// SPDX-License-Identifier: Apache-2.0
//
// The libraries of functions that FUNCTION LOAD has given this node. Unlike scripts they are never
// dropped: when there are too many, further ones are refused.
//
// Functions that return a string return an error for the client, empty on success.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "engine/script/script_library.h"

namespace dyno {

struct FunctionLibrary {
  static constexpr size_t kBytesMax = size_t{1} << 20;
  static constexpr size_t kFunctionsMax = 1024;

  struct Function {
    std::shared_ptr<const Script> script;
    std::optional<std::string> description;
  };

  // Null if there is none. Ignores case.
  [[nodiscard]] std::shared_ptr<const Script> find(std::string_view function) const;

  std::string name;
  std::string code;
  std::map<std::string, Function> functions;  // By their names in lower case.
  size_t bytes = 0;  // Of the code, and the functions' names and descriptions.
};

// Libraries whose names differ, as do those of all their functions.
class FunctionSet {
 public:
  static constexpr size_t kBytesMax = size_t{16} << 20;
  static constexpr size_t kLibrariesMax = 256;

  using Library = std::shared_ptr<const FunctionLibrary>;

  [[nodiscard]] std::string add(const Library& library);
  // False if there was none.
  bool erase(const std::string& name);

  // Fails if a library has this name.
  [[nodiscard]] std::string check_unused(const std::string& name) const;
  // Null if there is none. Ignores case.
  [[nodiscard]] Library library_of(std::string_view function) const;
  [[nodiscard]] const std::map<std::string, Library>& libraries() const { return libraries_; }
  [[nodiscard]] int64_t library_count() const { return std::ssize(libraries_); }
  [[nodiscard]] int64_t function_count() const { return std::ssize(by_function_); }

 private:
  std::map<std::string, Library> libraries_;
  std::map<std::string_view, Library> by_function_;
  size_t bytes_ = 0;
};

// Thread-safe. Readers do not wait for a change, which may wait for the disk.
class FunctionRegistry {
 public:
  // Lets `edit` change a copy of the set, and saves it. Nothing changes if either fails.
  [[nodiscard]] std::string change(const std::function<std::string(FunctionSet&)>& edit);
  // Called while no commands run.
  void set_save(std::function<std::string(const FunctionSet&)> save) { save_ = std::move(save); }

  [[nodiscard]] std::shared_ptr<const FunctionSet> current() const;
  // Grows with every change.
  [[nodiscard]] uint64_t edition() const { return edition_.load(); }

 private:
  std::mutex change_mutex_;
  std::function<std::string(const FunctionSet&)> save_;
  mutable std::mutex mutex_;
  std::shared_ptr<const FunctionSet> set_ = std::make_shared<FunctionSet>();  // Guarded by mutex_.
  std::atomic<uint64_t> edition_{0};
};

// The registry of this process.
[[nodiscard]] FunctionRegistry& function_registry();

// What replaces the function's name in an FCALL that another node runs: the name, a line feed, and
// the code of the library. Empty if there is no such function, so that a client cannot pass code.
[[nodiscard]] std::string forwarded_function(std::string_view name);

}  // namespace dyno
