// SPDX-License-Identifier: Apache-2.0
//
// What FT.PROFILE adds to a reply. It has Redis' form, in which each node is a shard.
#include "engine/search/replies.h"

namespace dyno::search {
namespace {

void reply_milliseconds(std::string_view name, int64_t nanoseconds, Reply& reply) {
  reply.simple(name);
  reply.number(static_cast<double>(nanoseconds) / 1e6);
}

void reply_count(std::string_view name, uint64_t count, Reply& reply) {
  reply.simple(name);
  reply.integer(static_cast<int64_t>(count));
}

// Writes the first of the steps with those below it, and removes them.
void reply_step(std::span<const Profile::Step>* steps, bool is_limited, Reply& reply) {
  const Profile::Step& step = steps->front();
  const auto is_beyond = [&](const Profile::Step& each) { return each.depth <= step.depth; };
  const auto end = std::find_if(steps->begin() + 1, steps->end(), is_beyond);
  std::span<const Profile::Step> below(steps->begin() + 1, end);
  *steps = {end, steps->end()};
  reply.map(4U + !step.term.empty() + !below.empty());
  reply.simple("Type");
  reply.bulk(step.type);
  if (!step.term.empty()) {
    reply.simple("Term");
    reply.bulk(step.term);
  }
  reply_milliseconds("Time", step.taken_ns, reply);
  reply_count("Number of reading operations", step.reads, reply);
  reply_count("Estimated number of matches", step.estimate, reply);
  if (below.empty()) return;
  reply.simple("Child iterators");
  if (is_limited && step.type == "UNION") {
    const auto count = std::ranges::count(below, step.depth + 1, &Profile::Step::depth);
    return reply.simple("The number of iterators in the union is " + std::to_string(count));
  }
  const size_t begun = reply.begin();
  size_t count = 0;
  for (; !below.empty(); ++count) reply_step(&below, is_limited, reply);
  reply.finish_array(begun, count);
}

void reply_processor(std::string_view type, int64_t taken_ns, uint64_t rows, Reply& reply) {
  reply.map(3);
  reply.simple("Type");
  reply.simple(type);
  reply_milliseconds("Time", taken_ns, reply);
  reply_count("Results processed", rows, reply);
}

void reply_shard(const Profile& profile, bool is_limited, Reply& reply) {
  reply.map(4);
  reply_milliseconds("Total profile time", profile.taken_ns, reply);
  reply.simple("Warning");
  reply.array(1);
  reply.simple("None");
  reply.simple("Iterators profile");
  std::span<const Profile::Step> steps = profile.steps;
  steps.empty() ? reply.map(0) : reply_step(&steps, is_limited, reply);
  reply.simple("Result processors profile");
  reply.array(2);
  reply_processor("Index", profile.finding_ns, profile.found, reply);
  reply_processor("Loader", profile.loading_ns, profile.loaded, reply);
}

}  // namespace

void reply_profile(const Request& request, std::span<const Profile> profiles, int64_t taken_ns,
                   Reply& reply) {
  reply.map(2);
  reply.simple("Shards");
  reply.array(profiles.size());
  for (const Profile& profile : profiles) reply_shard(profile, request.limits_profile, reply);
  reply.simple("Coordinator");
  reply.map(1);
  reply_milliseconds("Total coordinator time", taken_ns, reply);
}

}  // namespace dyno::search
