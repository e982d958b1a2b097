// SPDX-License-Identifier: Apache-2.0
#include "engine/script/script_library.h"

#include "engine/script/sha1.h"
#include "protocol/number.h"

namespace dyno {
namespace {

constexpr size_t kScriptsMax = 4096;
constexpr size_t kTextBytesMax = size_t{64} << 20;

}  // namespace

std::shared_ptr<const Script> ScriptLibrary::add(std::string_view text, uint32_t flags) {
  auto script = std::make_shared<const Script>(text, sha1_hex(text), flags);
  std::lock_guard lock(mutex_);
  auto [found, is_new] = scripts_.try_emplace(script->name, script);
  if (!is_new) return found->second;
  names_.push_back(script->name);
  text_bytes_ += text.size();
  if (names_.size() > kScriptsMax || text_bytes_ > kTextBytesMax) forget_oldest();
  return script;
}

// Drops half of them at once, since every thread must then recompile the scripts that it still
// needs.
void ScriptLibrary::forget_oldest() {
  while (names_.size() > 1 &&
         (names_.size() > kScriptsMax / 2 || text_bytes_ > kTextBytesMax / 2)) {
    auto oldest = scripts_.find(names_.front());
    text_bytes_ -= oldest->second->text.size();
    scripts_.erase(oldest);
    names_.pop_front();
  }
  edition_.fetch_add(1);
}

std::shared_ptr<const Script> ScriptLibrary::find(std::string_view name) const {
  std::lock_guard lock(mutex_);
  auto found = scripts_.find(to_lower(name));
  return found == scripts_.end() ? nullptr : found->second;
}

void ScriptLibrary::clear() {
  std::lock_guard lock(mutex_);
  scripts_.clear();
  names_.clear();
  text_bytes_ = 0;
  edition_.fetch_add(1);
}

int64_t ScriptLibrary::count() const {
  std::lock_guard lock(mutex_);
  return static_cast<int64_t>(names_.size());
}

int64_t ScriptLibrary::text_bytes() const {
  std::lock_guard lock(mutex_);
  return static_cast<int64_t>(text_bytes_);
}

ScriptLibrary& script_library() {
  static ScriptLibrary library;
  return library;
}

}  // namespace dyno
