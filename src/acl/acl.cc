// SPDX-License-Identifier: Apache-2.0
#include "src/acl/acl.h"

#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "protocol/words.h"
#include "src/acl/secrets.h"
#include "src/clients/client.h"
#include "src/config/config_file.h"
#include "src/config/foreign/acl_roles.h"
#include "src/config/text_file.h"

namespace dyno {
namespace {

constexpr std::string_view kDefaultName = "default";
constexpr std::string_view kBlanks = " \t\r";
// Users of other nodes whose rules are kept in the form in which they are asked.
constexpr size_t kOfScriptsMax = 64;
// Of the file, which may have very many users.
constexpr size_t kFileBytesMax = size_t{256} << 20;

bool may_be_name(std::string_view name) {
  return !name.empty() && name.find_first_of(std::string_view(" \t\r\n\0", 5)) == name.npos;
}

// A password may have these, so they are only named when a line is refused.
std::string unseen_in(std::string_view line) {
  for (line = without_margins(line); !line.empty(); line.remove_prefix(1)) {
    if (line.front() == '\r') return "; expected lines that end with LF or CR LF, found CR alone";
    if (blank_length(line) > 1) return "; the line has a no-break space or another unusual blank";
  }
  return "";
}

struct AclLine {
  size_t number;
  std::string_view text;
};

// Those that are neither empty nor comments.
std::vector<AclLine> acl_lines(std::string_view rest) {
  std::vector<AclLine> lines;
  for (size_t number = 1; !rest.empty(); ++number) {
    // Files that were joined have one each.
    if (rest.starts_with(kByteOrderMark)) rest.remove_prefix(kByteOrderMark.size());
    const std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(line.size() + 1, rest.size()));
    const size_t first = line.find_first_not_of(kBlanks);
    if (first != line.npos && line[first] != '#') lines.push_back({number, line});
  }
  return lines;
}

std::string joined_rules(std::span<const std::string_view> rules) {
  std::string text;
  for (const std::string_view rule : rules) text.append(text.empty() ? "" : " ").append(rule);
  return text;
}

int64_t modified_ms(const std::string& path) {
  struct stat file {};
  if (::stat(path.c_str(), &file) != 0) return 0;
  return int64_t{file.st_mtim.tv_sec} * 1000 + file.st_mtim.tv_nsec / 1'000'000;
}

}  // namespace

void log_in(Client& client, std::shared_ptr<const AclUser> user) {
  {
    const std::lock_guard lock(client.facts.mutex);
    client.facts.user = user->name();
  }
  client.permissions = std::move(user);
}

Acl::Acl(const CommandTable& commands, Config& config)
    : commands_(commands),
      config_(config),
      log_(config),
      default_(std::make_shared<AclUser>(std::string(kDefaultName), default_rules(), &log_)) {
  users_.emplace(kDefaultName, default_);
}

bool Acl::opens_channels() const {
  return config_.client.acl_pubsub_default == AclPubsubDefault::kAllChannels;
}

AclRules Acl::default_rules() const {
  const std::string password = config_.client.requirepass.get();
  const std::string by = password.empty() ? "nopass" : ">" + password;
  const std::string_view rules[] = {"on", "allkeys", "allchannels", "allcommands", by};
  AclRules made(commands_);
  [[maybe_unused]] const std::string refused = made.apply(rules);
  return made;
}

std::optional<std::string> Acl::start(ConfigTable& table) {
  table.after_change("client.requirepass", [this] {
    const std::string password = config_.client.requirepass.get();
    const std::string by = password.empty() ? "nopass" : ">" + password;
    const std::string_view rules[] = {"resetpass", by};
    const std::lock_guard lock(mutex_);
    AclRules changed = *default_->rules();
    [[maybe_unused]] const std::string refused = changed.apply(rules);
    default_->set_rules(std::move(changed));
  });
  return read_configured();
}

std::optional<std::string> Acl::read_configured() {
  default_->set_rules(default_rules());
  const std::string password = config_.client.requirepass.get();
  configured_.password_hash = password.empty() ? "" : sha256_hex(password);
  for (const ConfiguredUser& user : config_.client.users) {
    std::vector<std::string_view> rules = {"reset"};
    rules.insert(rules.end(), user.rules.begin(), user.rules.end());
    const std::string why = set(user.name, rules);
    if (!why.empty()) return user.place + ": user: " + why;
    const std::string file = user.place.substr(0, user.place.rfind(':'));
    configured_.written_ms = std::max(configured_.written_ms, modified_ms(file));
    // A quoted word of a redis.conf may have spaces, which the rules as they are kept have not.
    const bool has_spaces = plain_words(joined_rules(rules), " ").size() != rules.size();
    configured_.rules[user.name] = has_spaces ? find(user.name)->rules()->describe()
                                              : joined_rules(std::span(rules).subspan(1));
  }
  return config_.client.acl_file.empty() ? std::nullopt : load();
}

Acl::UserPtr Acl::find(std::string_view name) const {
  const std::lock_guard lock(mutex_);
  const auto found = users_.find(name);
  return found == users_.end() ? nullptr : found->second;
}

std::vector<Acl::UserPtr> Acl::users() const {
  const std::lock_guard lock(mutex_);
  std::vector<UserPtr> all;
  for (const auto& [name, user] : users_) all.push_back(user);
  return all;
}

bool Acl::requires_password() const {
  return !default_->rules()->is_open();
}

bool Acl::doubts(std::string_view name) const {
  return is_doubtful_.load() && (name != kDefaultName || requires_password());
}

std::optional<std::string> Acl::refusal_of_default(const AclRules& rules) const {
  const bool closes = refusal_of_password_ && !rules.is_open() && !requires_password();
  return closes ? refusal_of_password_() : std::nullopt;
}

bool Acl::overrules_password() const {
  const std::string password = config_.client.requirepass.get();
  return !password.empty() && (!requires_password() || !default_->rules()->accepts(password));
}

std::string Acl::set(std::string_view name, std::span<const std::string_view> rules) {
  return change(name, rules, /*is_guarded=*/true);
}

std::string Acl::adopt(std::string_view name, std::span<const std::string_view> rules) {
  return change(name, rules, /*is_guarded=*/false);
}

std::string Acl::change(std::string_view name, std::span<const std::string_view> rules,
                        bool is_guarded) {
  if (!may_be_name(name)) return "Usernames can't contain spaces or null characters";
  const std::lock_guard lock(mutex_);
  const auto found = users_.find(name);
  const bool is_new = found == users_.end();
  AclRules changed = is_new ? AclRules(commands_, opens_channels()) : *found->second->rules();
  changed.opens_channels = opens_channels();
  if (std::string why = changed.apply(rules); !why.empty()) return why;
  if (is_guarded && name == kDefaultName) {
    if (std::optional<std::string> why = refusal_of_default(changed)) return *why;
  }
  if (is_new) {
    users_.emplace(name, std::make_shared<AclUser>(std::string(name), std::move(changed), &log_));
  } else {
    found->second->set_rules(std::move(changed));
  }
  return "";
}

bool Acl::erase(std::string_view name) {
  const std::lock_guard lock(mutex_);
  const auto found = users_.find(name);
  if (found == users_.end()) return false;
  // Its connections are closed later than what they have sent may run.
  found->second->set_rules(AclRules(commands_));
  users_.erase(found);
  return true;
}

// --- The file -----------------------------------------------------------------------------------

std::optional<std::string> Acl::read(const std::string& text,
                                     std::map<std::string, AclRules>* found,
                                     std::map<std::string, std::string>* written) const {
  if (is_utf16(text)) return config_.client.acl_file.get() + ": " + std::string(kSaveAsUtf8);
  const auto refusal = [this](const AclLine& line, const std::string& why) {
    return config_.client.acl_file.get() + ":" + std::to_string(line.number) + ": " + why +
           unseen_in(line.text);
  };
  // A user may come before its roles.
  AclRoles roles;
  std::vector<AclLine> users;
  for (const AclLine& line : acl_lines(text)) {
    const std::vector<std::string_view> words = plain_words(line.text, kBlanks);
    if ((words[0] != "user" && words[0] != "role") || words.size() < 2 || !may_be_name(words[1])) {
      return refusal(line, "expected a line as ACL LIST has them, 'user name rule ...'");
    }
    if (words[0] == "user") {
      users.push_back(line);
      continue;
    }
    const std::span rules = std::span(words).subspan(2);
    std::string why = roles.define(words[1], rules);
    if (why.empty()) why = AclRules(commands_).apply(rules);
    if (!why.empty()) return refusal(line, why);
  }
  for (const AclLine& line : users) {
    const std::vector<std::string_view> words = plain_words(line.text, kBlanks);
    const auto [at, is_new] = found->emplace(words[1], AclRules(commands_, opens_channels()));
    if (!is_new) return refusal(line, "user '" + at->first + "' was defined before");
    std::vector<std::string> expanded(words.begin() + 2, words.end());
    std::string why = roles.expand(&expanded);
    const std::vector<std::string_view> rules(expanded.begin(), expanded.end());
    if (why.empty()) why = at->second.apply(rules);
    if (!why.empty()) return refusal(line, why);
    (*written)[at->first] = joined_rules(rules);
  }
  return std::nullopt;
}

std::optional<std::string> Acl::load() {
  std::string why;
  const std::optional<std::string> text =
      read_config_file(config_.client.acl_file.get(), why, kFileBytesMax);
  if (!text) return "client.acl_file: cannot read " + config_.client.acl_file.get() + ": " + why;
  std::map<std::string, AclRules> found;
  std::map<std::string, std::string> written;
  if (auto error = read(*text, &found, &written)) return error;
  const auto of_default = found.try_emplace(std::string(kDefaultName), default_rules()).first;
  if (auto refusal = refusal_of_default(of_default->second)) return refusal;
  const std::lock_guard lock(mutex_);
  configured_.rules = std::move(written);
  configured_.written_ms = modified_ms(config_.client.acl_file.get());
  // Sessions of those who stay go by the new rules at once, as do those of the others, by none.
  for (const auto& [name, user] : users_) {
    if (!found.contains(name)) user->set_rules(AclRules(commands_));
  }
  Users users;
  for (auto& [name, rules] : found) {
    const auto known = users_.find(name);
    if (known != users_.end()) {
      known->second->set_rules(std::move(rules));
      users.insert(*known);
    } else {
      users.emplace(name, std::make_shared<AclUser>(name, std::move(rules), &log_));
    }
  }
  users_ = std::move(users);
  return std::nullopt;
}

std::optional<std::string> Acl::save() {
  const std::lock_guard lock(mutex_);
  std::string text;
  std::map<std::string, std::string> written;
  for (const auto& [name, user] : users_) {
    written[name] = user->rules()->describe();
    text += "user " + name + " " + written[name] + "\n";
  }
  std::optional<std::string> error = replace_config_file(config_.client.acl_file.get(), text);
  if (!error) configured_.rules = std::move(written);
  return error;
}

ConfiguredUsers Acl::configured() const {
  const std::lock_guard lock(mutex_);
  return configured_;
}

void Acl::set_configured(ConfiguredUsers users) {
  const std::lock_guard lock(mutex_);
  configured_ = std::move(users);
}

std::optional<AclRules> Acl::configured_rules(const std::string& name) const {
  const std::lock_guard lock(mutex_);
  const auto found = configured_.rules.find(name);
  if (found == configured_.rules.end()) {
    return name == kDefaultName ? std::optional(default_rules()) : std::nullopt;
  }
  AclRules rules(commands_);
  // They were accepted when they were read.
  [[maybe_unused]] const std::string refused = rules.apply(plain_words(found->second, " "));
  return rules;
}

// --- Scripts from other nodes -------------------------------------------------------------------

std::string Acl::describe_for(const Session& session) {
  if (!is_limited(session)) return "";
  const auto& user = static_cast<const AclUser&>(*session.permissions);
  AclRules rules = *user.rules();
  rules.password_hashes.clear();
  rules.limits = {};
  return user.name() + " " + rules.describe();
}

std::shared_ptr<const Permissions> Acl::of_scripts(std::string_view text) {
  const std::lock_guard lock(mutex_);
  const auto known = of_scripts_.find(text);
  if (known != of_scripts_.end()) return known->second;
  const std::vector<std::string_view> words = plain_words(text, kBlanks);
  AclRules rules(commands_);
  // What this node cannot read allows nothing.
  if (words.empty() || !rules.apply(std::span(words).subspan(1)).empty()) {
    rules = AclRules(commands_);
  }
  if (of_scripts_.size() >= kOfScriptsMax) of_scripts_.clear();
  const std::string name(words.empty() ? "" : words.front());
  return of_scripts_[std::string(text)] = AclUser::of_scripts(name, std::move(rules), &log_);
}

}  // namespace dyno
