// SPDX-License-Identifier: Apache-2.0
//
// Fuzz target of dynomite.yml and of Florida's answer, which follows it behind a form feed. Of any
// seeds that make a ring, each node must own Dynomite's tokens, and show clients only its own.
#include <string>
#include <vector>

#include "protocol/check.h"
#include "protocol/contains.h"
#include "src/config/foreign/dynomite_tokens.h"
#include "src/config/foreign/dynomite_translator.h"

namespace dyno {
namespace {

void fuzz_seeds(const std::vector<std::string>& seeds) {
  std::vector<NodeSpec> theirs(seeds.size());
  for (size_t i = 0; i < seeds.size(); ++i) {
    if (!parse_dynomite_seed(seeds[i], &theirs[i]).empty()) return;
  }
  std::vector<NodeSpec> ours = theirs;
  Topology topology;
  if (!translate_dynomite_tokens(ours).empty() || !Topology::make(ours, &topology).empty()) return;
  for (size_t i = 0; i < ours.size(); ++i) {
    const NodeIndex index = topology.find(ours[i].dc, ours[i].rack, ours[i].tokens);
    if (index == kNoNode) continue;  // It has several entries.
    const std::vector<Token> shown = dynomite_tokens_of(topology.node(index));
    for (const Token token : shown) DYNO_CHECK(topology.owns(index, token));
    for (const Token token : theirs[i].tokens) DYNO_CHECK(contains(shown, token));
  }
}

}  // namespace
}  // namespace dyno

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size);

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string source(reinterpret_cast<const char*>(data), size);
  const size_t feed = source.find('\f');
  dyno::FloridaAnswer answer = dyno::parse_florida_response(source.substr(feed + 1));
  const dyno::YamlPool pool = dyno::parse_yaml_pool("file", source.substr(0, feed));
  (void)dyno::translate_dynomite("file", pool, {.ask = [&answer] { return answer; }});
  dyno::fuzz_seeds(answer.seeds);
  if (const auto* seeds = pool.find("dyn_seeds")) dyno::fuzz_seeds(seeds->values);
  return 0;
}
