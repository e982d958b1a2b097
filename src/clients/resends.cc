// SPDX-License-Identifier: Apache-2.0
#include "src/clients/resends.h"

#include <algorithm>

namespace dyno {
namespace {

// False if the first reply is no refusal that makes the library send the turn again.
bool take_resent_refusal(std::string_view* replies) {
  constexpr std::string_view kHeads[] = {"-TRYAGAIN ", "-CLUSTERDOWN ", "-NOREPLICAS ",
                                         "-LOADING "};
  const auto is_first = [replies](std::string_view head) { return replies->starts_with(head); };
  if (std::ranges::none_of(kHeads, is_first)) return false;
  replies->remove_prefix(replies->find('\n') + 1);
  return true;
}

}  // namespace

void Resends::guard_first_reply(ByteBuffer* out, bool has_all_replies) {
  if (turn_ != Turn::kRunning || out->empty()) return;
  turn_ = Turn::kAnswering;
  std::string_view rest = out->view();
  if (!take_resent_refusal(&rest)) return;
  while (take_resent_refusal(&rest)) {
  }
  if (!has_all_replies || !rest.empty()) out->insert(1, "ERR ");
}

}  // namespace dyno
