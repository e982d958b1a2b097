// SPDX-License-Identifier: Apache-2.0
#include "src/server/role_prompts.h"

#include <string_view>

#include "src/clients/channels.h"
#include "src/clients/client_home.h"
#include "src/clients/client_registry.h"

namespace dyno {
namespace {

constexpr std::string_view kPromptChannel = "__Booksleeve_MasterChanged";
// The library ignores a prompt while it looks already, which takes up to five seconds. So the
// prompt is repeated after 1, 3 and 7.
constexpr int64_t kPromptPauseFirstUs = 1'000'000;
constexpr int64_t kPromptPauseLastUs = 4'000'000;

}  // namespace

void RolePrompts::note_change(int64_t now_us) {
  due_us_ = now_us;
  pause_us_ = kPromptPauseFirstUs;
}

void RolePrompts::note_promotion() {
  clients_.for_each([](const ClientFacts& facts, ClientHome& thread) {
    thread.reach(facts.id, [](ClientHome& home, Client& client) {
      const bool is_idle = client.is_answered() && client.out.empty() && !client.in_multi &&
                           !client.subscribed && !client.monitor;
      if (!client.has_asked_info || !is_idle || client.is_internal || client.is_transfer) return;
      // No request may run between now and the closing.
      client.close_after_reply = true;
      home.close_client(client.id, CloseReason::kAsked);
    });
  });
}

void RolePrompts::look(int64_t now_us) {
  if (now_us < due_us_) return;
  for (const Speaker speaker : {Speaker::kSentinel, Speaker::kTlsSentinel}) {
    channels_.publish(ChannelKind::kChannel, kPromptChannel, "*", speaker);
  }
  due_us_ = pause_us_ > kPromptPauseLastUs ? INT64_MAX : now_us + pause_us_;
  pause_us_ *= 2;
}

}  // namespace dyno
