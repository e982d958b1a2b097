// SPDX-License-Identifier: Apache-2.0
//
// HIMPORT: a connection names the fields of many hashes once, and then sends only their values.
#include <utility>

#include "engine/execution/command.h"
#include "engine/types/hash/commands/fieldsets.h"
#include "engine/types/hash/hash.h"

namespace dyno {
namespace {

void himport_prepare(Context& c) {
  std::optional<std::string> portable = Fieldsets::portable_name(c.args.subspan(3));
  if (!portable) return c.error("ERR duplicate field name in fieldset");
  // Of a transaction that another node has passed on, that node keeps them.
  if (!c.session.is_forwarded) Fieldsets::of(c.session).put(c.args[2], std::move(*portable));
  c.reply.ok();
}

void himport_set(Context& c) {
  const Fieldsets* prepared = c.session.fieldsets.get();
  std::vector<std::string_view> pairs;
  const std::string_view error = Fieldsets::pair_up(
      prepared == nullptr ? c.args[3] : prepared->resolve(c.args[3]), c.args.subspan(4), &pairs);
  if (!error.empty()) return c.error(error);
  Key key(c, c.args[2], Key::Use::kReplace);
  c.replaces = key.exists();
  key.begin_anew();
  Hash(key).set_all(pairs);
  key.changed({"hset", kHashEvent});
  c.reply.ok();
}

void himport_discard(Context& c) {
  c.reply.integer(Fieldsets::of(c.session).erase(c.args[2]) ? 1 : 0);
}

void himport_discard_all(Context& c) {
  c.reply.integer(static_cast<int64_t>(Fieldsets::of(c.session).size()));
  c.session.fieldsets.reset();
}

// clang-format off
const CommandSpec kImportRows[] = {
    {"HIMPORT", -2, 0, {}, CommandGroup::kHash, "8.10.0", "Depends on the subcommand",
     "Loads many hashes that have the same fields.", "", nullptr},
    {"HIMPORT|PREPARE", -4, kNoScript | kDenyOom, {}, CommandGroup::kHash, "8.10.0",
     "O(N log N), N fields given", "Gives a list of fields a name, for this connection.",
     "fieldset-name field [field ...]", himport_prepare},
    {"HIMPORT|SET", -5, kWrite | kDenyOom | kNoScript | kKeepsCold, {2, 2, 1}, CommandGroup::kHash,
     "8.10.0", "O(N), N values given",
     "Replaces a key by a hash of prepared fields and these values.",
     "key fieldset-name value [value ...]", himport_set},
    {"HIMPORT|DISCARD", 3, kNoScript, {}, CommandGroup::kHash, "8.10.0", "O(1)",
     "Forgets a list of fields.", "fieldset-name", himport_discard},
    {"HIMPORT|DISCARDALL", 2, kNoScript, {}, CommandGroup::kHash, "8.10.0",
     "O(N), N lists prepared", "Forgets all lists of fields.", "", himport_discard_all},
};
// clang-format on

}  // namespace

const std::span<const CommandSpec> kHashImportCommands{kImportRows};

}  // namespace dyno
