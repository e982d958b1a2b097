// SPDX-License-Identifier: Apache-2.0
//
// The subcommands of CLIENT for clients that keep copies of values (tracking.h).
#include <string>

#include "protocol/words.h"
#include "src/clients/client_registry.h"
#include "src/clients/tracking.h"
#include "src/commands/families.h"
#include "src/peers/ring_node.h"

namespace dyno {
namespace {

using Mode = Tracker::Mode;

// What CLIENT TRACKING was given, in addition to Tracking::Options.
struct TrackingRequest {
  bool broadcasts = false;
  bool opts_in = false;
  bool opts_out = false;
  Tracking::Options options;

  [[nodiscard]] Mode mode() const {
    if (broadcasts) return Mode::kBroadcast;
    return opts_in ? Mode::kOptIn : opts_out ? Mode::kOptOut : Mode::kAll;
  }
};

// ClusterWideCommands has asked that node, unless this is a transaction.
bool is_of_other_node(const RingNode* ring, uint64_t id) {
  const uint64_t node = ClientRegistry::node_of(id);
  return ring != nullptr && node != ring->self() && node < ring->topology()->nodes().size();
}

bool read_redirect(Context& c, std::string_view text, uint64_t* redirect) {
  const auto id = parse_int64(text);
  if (!id) {
    c.error(errors::kNotInteger);
  } else if (*redirect != 0) {
    c.error("ERR A client can only redirect to a single other client");
  } else if (!is_of_other_node(parts_of<TrackingFamily>(c).ring, static_cast<uint64_t>(*id)) &&
             !parts_of<TrackingFamily>(c).tracking.has_listener(static_cast<uint64_t>(*id))) {
    c.error(kNoSuchListener);
  } else {
    *redirect = static_cast<uint64_t>(*id);
    return true;
  }
  return false;
}

bool read_request(Context& c, TrackingRequest* request) {
  for (size_t i = 3; i < c.args.size(); ++i) {
    const std::string_view word = c.args[i];
    const bool has_value = i + 1 < c.args.size();
    if (is_word(word, "REDIRECT") && has_value) {
      if (!read_redirect(c, c.args[++i], &request->options.redirect)) return false;
    } else if (is_word(word, "PREFIX") && has_value) {
      request->options.prefixes.push_back(c.args[++i]);
    } else if (is_word(word, "BCAST")) {
      request->broadcasts = true;
    } else if (is_word(word, "OPTIN")) {
      request->opts_in = true;
    } else if (is_word(word, "OPTOUT")) {
      request->opts_out = true;
    } else if (is_word(word, "NOLOOP")) {
      request->options.no_loop = true;
    } else {
      c.error(errors::kSyntax);
      return false;
    }
  }
  return true;
}

// Why these options cannot be together, or not follow the client's present ones; else empty.
std::string_view conflict(const Client& client, const TrackingRequest& request) {
  const Mode now = client.tracker == nullptr ? request.mode() : client.tracker->mode;
  if (!request.broadcasts && !request.options.prefixes.empty()) {
    return "ERR PREFIX option requires BCAST mode to be enabled";
  }
  if ((now == Mode::kBroadcast) != request.broadcasts) {
    return "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and "
           "then re-enabling it with a different mode.";
  }
  if (request.broadcasts && (request.opts_in || request.opts_out)) {
    return "ERR OPTIN and OPTOUT are not compatible with BCAST";
  }
  if (request.opts_in && request.opts_out) {
    return "ERR You can't specify both OPTIN mode and OPTOUT mode";
  }
  if ((request.opts_in && now == Mode::kOptOut) || (request.opts_out && now == Mode::kOptIn)) {
    return "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and "
           "then re-enabling it with a different mode.";
  }
  return {};
}

void client_tracking(Context& c) {
  Client& client = client_of(c);
  TrackingRequest request;
  if (!read_request(c, &request)) return;
  if (is_word(c.args[2], "OFF")) {
    parts_of<TrackingFamily>(c).tracking.stop(client);
    return c.reply.ok();
  }
  if (!is_word(c.args[2], "ON")) return c.error(errors::kSyntax);
  const std::string_view refusal = conflict(client, request);
  if (!refusal.empty()) return c.error(refusal);
  request.options.mode = request.mode();
  const std::string error = parts_of<TrackingFamily>(c).tracking.start(client, request.options);
  error.empty() ? c.reply.ok() : c.error(error);
}

void client_caching(Context& c) {
  const std::shared_ptr<Tracker>& tracker = client_of(c).tracker;
  if (tracker == nullptr) {
    return c.error(
        "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or "
        "OPTOUT mode enabled");
  }
  const bool yes = is_word(c.args[2], "YES");
  if (!yes && !is_word(c.args[2], "NO")) return c.error(errors::kSyntax);
  if (yes && tracker->mode != Mode::kOptIn) {
    return c.error("ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.");
  }
  if (!yes && tracker->mode != Mode::kOptOut) {
    return c.error("ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.");
  }
  tracker->caching = c.in_exec ? Tracker::Caching::kSaid : Tracker::Caching::kSaidForNext;
  c.reply.ok();
}

void client_getredir(Context& c) {
  const std::shared_ptr<Tracker>& tracker = client_of(c).tracker;
  c.reply.integer(tracker == nullptr ? -1 : static_cast<int64_t>(tracker->redirect.load()));
}

std::vector<std::string_view> flags_of(const Tracker* tracker) {
  if (tracker == nullptr) return {"off"};
  std::vector<std::string_view> flags = {"on"};
  const bool is_said = tracker->caching == Tracker::Caching::kSaidForNext;
  if (tracker->mode == Mode::kBroadcast) flags.emplace_back("bcast");
  if (tracker->mode == Mode::kOptIn) flags.emplace_back("optin");
  if (tracker->mode == Mode::kOptIn && is_said) flags.emplace_back("caching-yes");
  if (tracker->mode == Mode::kOptOut) flags.emplace_back("optout");
  if (tracker->mode == Mode::kOptOut && is_said) flags.emplace_back("caching-no");
  if (tracker->no_loop.load()) flags.emplace_back("noloop");
  if (tracker->is_redirect_gone.load()) flags.emplace_back("broken_redirect");
  return flags;
}

void client_trackinginfo(Context& c) {
  const Tracker* tracker = client_of(c).tracker.get();
  const std::vector<std::string_view> flags = flags_of(tracker);
  c.reply.map(3);
  c.reply.bulk("flags");
  c.reply.set(flags.size());
  for (const std::string_view flag : flags) c.reply.bulk(flag);
  c.reply.bulk("redirect");
  client_getredir(c);
  c.reply.bulk("prefixes");
  c.reply.array(tracker == nullptr ? 0 : tracker->prefixes.size());
  if (tracker == nullptr) return;
  for (const std::string& prefix : tracker->prefixes) c.reply.bulk(prefix);
}

namespace tracking_table {

constexpr auto kGroup = CommandGroup::kConnection;
constexpr uint32_t kPlain = kNoScript | kLoading | kStale | kConnection;

// clang-format off
const CommandSpec kRows[] = {
    {"CLIENT|TRACKING", -3, kPlain, {}, kGroup, "6.0.0",
     "O(1). Some options may introduce additional complexity.",
     "Tells the connection when keys change of which it keeps copies.",
     "<ON | OFF> [REDIRECT client-id] [PREFIX prefix [PREFIX prefix ...]] [BCAST] [OPTIN] [OPTOUT] "
     "[NOLOOP]", client_tracking},
    {"CLIENT|TRACKINGINFO", 2, kPlain, {}, kGroup, "6.2.0", "O(1)",
     "Returns how the connection tracks keys.", "", client_trackinginfo},
    {"CLIENT|GETREDIR", 2, kPlain, {}, kGroup, "6.0.0", "O(1)",
     "Returns the client that hears of changed keys instead of this one.", "", client_getredir},
    {"CLIENT|CACHING", 3, kPlain, {}, kGroup, "6.0.0", "O(1)",
     "Says whether the connection keeps what its next command reads.", "<YES | NO>",
     client_caching},
};
// clang-format on

}  // namespace tracking_table
}  // namespace

const std::span<const CommandSpec> kTrackingCommands{tracking_table::kRows};

}  // namespace dyno
