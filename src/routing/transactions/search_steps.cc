// SPDX-License-Identifier: Apache-2.0
#include "src/routing/transactions/search_steps.h"

#include <algorithm>

#include "engine/base/system_clock.h"
#include "engine/search/query/part.h"
#include "engine/search/request.h"
#include "src/peers/serving/request_text.h"
#include "src/routing/requests/merged_replies.h"
#include "src/routing/scatter/ring_searches.h"

namespace dyno {
namespace {

// Returns the error, as a reply; empty if all parts are there.
std::string gather_by_steps(LockedSteps& steps, const search::Request& request, Args args,
                            std::vector<std::string>* replies) {
  using Round = search::PartOrder::Round;
  const std::vector<Owner> owners = steps.lock_nodes(/*writes=*/false).owners;
  const std::map<NodeIndex, RangeSet> runners = steps.ranges_of_runners();
  if (!steps.failure().empty()) return steps.failure();
  search::PartOrder order{request.definition->name, request.definition->digest};
  order.round = runners.size() == 1          ? Round::kAlone
                : request.needs_statistics() ? Round::kStatistics
                                             : Round::kRows;
  while (true) {
    replies->clear();
    for (const auto& [node, ranges] : runners) {
      const auto owner = std::ranges::find(owners, node, &Owner::node);
      if (owner == owners.end()) return resp_error("TRYAGAIN some keys are moving to another node");
      order.ranges.clear();
      for (const TokenRange range : ranges) order.ranges.push_back({range});
      replies->push_back(steps.run_at(*owner, part_command(request.encode(order), args), false));
      if (is_error_reply(replies->back())) return replies->back();
    }
    if (order.round != Round::kStatistics) return "";
    order.round = Round::kRows;
    for (const std::string& reply : *replies) {
      search::Part part;
      if (!search::decode_part(bulk_of_reply(reply).value_or(""), &part))
        return std::string(kNotUnderstood);
      order.statistics.add(part.statistics);
    }
  }
}

}  // namespace

std::string run_search(LockedSteps& steps, const CommandSpec& spec, Args args) {
  Client& session = steps.session();
  const SearchHost* host = steps.search();
  // Without a request, the command words the error.
  if (const auto request = host == nullptr ? nullptr : host->request_of(session, spec, args)) {
    auto gathered = std::make_shared<GatheredParts>();
    gathered->request = request;
    std::string error = gather_by_steps(steps, *request, args, &gathered->replies);
    if (!error.empty()) return error;
    session.gathered = std::move(gathered);
  }
  Executor& executor = steps.executor();
  ByteBuffer buffer;
  Reply reply(&buffer, session.protocol);
  Context context{executor, executor.keyspace(), executor.limits(), session, reply};
  context.spec = &spec;
  context.args = args;
  context.now_ms = unix_time_ms();
  spec.body(context);
  session.gathered.reset();
  return std::string(buffer.view());
}

}  // namespace dyno
