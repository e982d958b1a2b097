// SPDX-License-Identifier: Apache-2.0
#include "engine/script/function_registry.h"

#include "engine/base/system_clock.h"
#include "engine/script/function_time.h"
#include "protocol/number.h"

namespace dyno {
namespace {

std::atomic<int64_t> last_function_change_ms{0};

}  // namespace

int64_t functions_changed_ms() {
  return last_function_change_ms.load();
}

std::shared_ptr<const Script> FunctionLibrary::find(std::string_view function) const {
  const auto found = functions.find(to_lower(function));
  return found == functions.end() ? nullptr : found->second.script;
}

std::string FunctionSet::add(const Library& library) {
  if (std::string error = check_unused(library->name); !error.empty()) return error;
  for (const auto& [name, function] : library->functions) {
    if (by_function_.contains(name)) {
      return "ERR Function " + function.script->name + " already exists";
    }
  }
  if (libraries_.size() >= kLibrariesMax || bytes_ + library->bytes > kBytesMax) {
    return "ERR No room for more libraries";
  }
  for (const auto& each : library->functions) by_function_[each.first] = library;
  libraries_[library->name] = library;
  bytes_ += library->bytes;
  return {};
}

bool FunctionSet::erase(const std::string& name) {
  const auto found = libraries_.find(name);
  if (found == libraries_.end()) return false;
  for (const auto& each : found->second->functions) by_function_.erase(each.first);
  bytes_ -= found->second->bytes;
  libraries_.erase(found);
  return true;
}

std::string FunctionSet::check_unused(const std::string& name) const {
  return libraries_.contains(name) ? "ERR Library '" + name + "' already exists" : "";
}

FunctionSet::Library FunctionSet::library_of(std::string_view function) const {
  const auto found = by_function_.find(to_lower(function));
  return found == by_function_.end() ? nullptr : found->second;
}

std::string FunctionRegistry::change(const std::function<std::string(FunctionSet&)>& edit) {
  const std::lock_guard changing(change_mutex_);
  const std::shared_ptr<const FunctionSet> old = current();  // Freed outside mutex_.
  auto changed = std::make_shared<FunctionSet>(*old);
  std::string error = edit(*changed);
  if (error.empty() && save_) error = save_(*changed);
  if (!error.empty()) return error;
  const std::lock_guard lock(mutex_);
  set_ = std::move(changed);
  last_function_change_ms.store(unix_time_ms());
  edition_.fetch_add(1);
  return {};
}

std::shared_ptr<const FunctionSet> FunctionRegistry::current() const {
  const std::lock_guard lock(mutex_);
  return set_;
}

FunctionRegistry& function_registry() {
  static FunctionRegistry registry;
  return registry;
}

std::string forwarded_function(std::string_view name) {
  const FunctionSet::Library library = function_registry().current()->library_of(name);
  return library == nullptr ? "" : std::string(name) + '\n' + library->code;
}

}  // namespace dyno
