// SPDX-License-Identifier: Apache-2.0
#include "src/feed/feed_sources.h"

#include "engine/base/system_clock.h"
#include "protocol/words.h"

namespace dyno {

std::string FeedSources::open(Args words, RingNode* ring) {
  constexpr size_t kSourcesMax = 64;
  FeedPlan::Source share{.leads = words[2] == "1" && ring != nullptr};
  for (size_t i = 5; i + 1 < words.size(); i += 2) {
    const std::optional<uint64_t> first = parse_uint64(words[i]);
    const std::optional<uint64_t> last = parse_uint64(words[i + 1]);
    if (!first || !last || *first > *last || *last > UINT32_MAX) return "expected ranges of tokens";
    const TokenRange range{static_cast<Token>(*first), static_cast<Token>(*last)};
    share.ranges = united(share.ranges, {&range, 1});
  }
  FeedOptions options{SlotDigests::of(words[4]), words[3] == "1"};
  if (!options.held && !words[4].empty()) return "expected the digests of all slots, or none";
  const std::lock_guard lock(mutex_);
  std::erase_if(sources_, [](const auto& each) { return each.second->is_over(); });
  if (is_stopped_) return "the node is shutting down";
  if (sources_.contains(words[1])) return "";
  if (sources_.size() >= kSourcesMax) return "too many backups and followers use this node";
  sources_.emplace(words[1],
                   std::make_shared<FeedSource>(FeedSource::Parts{executor_, tap_, ring, catch_up_},
                                                share, std::move(options)));
  return "";
}

void FeedSources::answer(Args words, RingNode* ring, Reply& reply) {
  if (is_word(words[0], "OPEN") && words.size() >= 7 && words.size() % 2 == 1) {
    const std::string error = open(words, ring);
    return error.empty() ? reply.ok() : reply.error("ERR " + error);
  }
  const bool closes = is_word(words[0], "CLOSE") && words.size() == 2;
  const bool asks = is_word(words[0], "NEXT") && words.size() == 4 && parse_uint64(words[2]) &&
                    parse_uint64(words[3]);
  if (!closes && !asks) return reply.error(errors::kSyntax);
  std::unique_lock lock(mutex_);
  const auto found = sources_.find(words[1]);
  if (found == sources_.end()) return reply.error("ERR the node has no such feed");
  const std::shared_ptr<FeedSource> source = found->second;
  lock.unlock();
  if (closes) {
    source->close();
    return reply.ok();
  }
  const FeedSource::Answer next = source->next(*parse_uint64(words[2]), *parse_uint64(words[3]));
  if (!next.error.empty()) return reply.error("ERR " + next.error);
  reply.array(3);
  reply.integer(monotonic_us());
  reply.integer(static_cast<int64_t>(next.state));
  reply.bulk(next.bytes);
}

void FeedSources::stop() {
  std::unique_lock lock(mutex_);
  is_stopped_ = true;
  // Their threads may wait for a network thread, which may wait for the mutex.
  const auto ending = std::exchange(sources_, {});
  lock.unlock();
  for (const auto& [id, source] : ending) source->close();
}

}  // namespace dyno
