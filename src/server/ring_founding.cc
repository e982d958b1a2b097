// SPDX-License-Identifier: Apache-2.0
#include "src/server/ring_founding.h"

#include <algorithm>
#include <filesystem>
#include <memory>
#include <random>
#include <utility>

#include "protocol/check.h"
#include "src/config/member_record.h"
#include "src/config/ring_settings.h"

namespace dyno {
namespace {

std::string make_ring_of_one(const FoundingOrder& order, const Config& config,
                             RingMembership* membership) {
  if (std::string why = read_claim(config, &membership->claim); !why.empty()) return why;
  const PeerAddress& listens = membership->claim.listens;
  NodeSpec own{config.ring.dc.get(),
               config.ring.rack.get(),
               {},
               listens.host.empty() ? order.reached_host : listens.host,
               listens.port};
  // Certificates may name them.
  if (std::string why = read_tokens(config.ring, &own.tokens); !why.empty()) return why;
  Topology first;
  if (std::string why = Topology::make({own}, &first); !why.empty()) return why;
  std::random_device device;
  const uint64_t draw = std::uniform_int_distribution<uint64_t>()(device);
  membership->topology =
      Topology(std::make_shared<const RingDocument>(first.document().successor(draw)));
  membership->self = 0;
  membership->alone = false;
  membership->record_path = member_record_path(config);
  return "";
}

}  // namespace

std::string found_ring(const FoundingOrder& order, uint64_t hash_seed, Config& config,
                       ConfigTable& table,
                       const std::function<std::optional<std::string>()>& listen,
                       RingMembership* membership) {
  const RingSetting seed{"ring.hash_seed", std::to_string(hash_seed)};
  RingMembership made{.settings = ring_settings(table)};
  *std::ranges::find(made.settings, seed.name, &RingSetting::name) = seed;
  const std::string former_listen = config.peer.listen.get();
  config.peer.listen.set(order.listen);
  std::string why = make_ring_of_one(order, config, &made);
  if (why.empty()) {
    why = write_member_record(made.record_path,
                              {made.self, made.topology.document(), made.settings, order.listen});
  }
  if (why.empty()) why = listen().value_or("");
  if (!why.empty()) {
    std::error_code ignored;
    std::filesystem::remove(made.record_path, ignored);
    config.peer.listen.set(former_listen);
    return why;
  }
  DYNO_CHECK(table.adopt(seed.name, seed.value));
  *membership = std::move(made);
  return "";
}

}  // namespace dyno
