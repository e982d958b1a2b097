// SPDX-License-Identifier: Apache-2.0
#include "engine/paging/draws.h"

#include <algorithm>
#include <memory>

#include "engine/paging/page_elements.h"
#include "protocol/check.h"

namespace dyno {

void Draws::add(Context& context, Wanted wanted, Reach* reach) {
  std::shared_ptr<Draws>& draws = context.session.attempts.draws;
  if (draws == nullptr) draws = std::make_shared<Draws>();
  const std::pair index(pages_of(reach->entry())->id, context.ordinal);
  // The gate asks again, with in_exec set, when such a command is about to run.
  const bool is_ahead = context.ordinal != 0 && !context.in_exec;
  if (is_ahead && draws->kept_ >= kKeptMax && !draws->lots_.contains(index)) return;
  Lot& lot = draws->lots_[index];
  // Elements that have come since have no chance in the lot.
  constexpr uint64_t kGrowthShare = 16;
  if (lot.wanted != wanted || reach->size() > lot.drawn_from + lot.drawn_from / kGrowthShare) {
    draws->kept_ += wanted.count - lot.wanted.count;
    lot = {wanted, reach->size()};
  }
  size_t added = 0;
  do {
    while (lot.names.size() + lot.stretches.size() < wanted.count) draw(context, *reach, &lot);
    for (; added < lot.names.size(); ++added) reach->add_element(lot.names[added]);
    for (const auto& [begin, end] : lot.stretches) reach->add_stretch(begin, end);
    if (reach->missing() != 0) return;
    settle(context, reach->entry(), &lot);
    added = lot.names.size();
  } while (lot.names.size() < wanted.count);
}

std::vector<std::string> Draws::take(const Key& key) {
  const Context& context = key.context();
  Draws* draws = context.session.attempts.draws.get();
  DYNO_CHECK(draws != nullptr);
  const auto found = draws->lots_.find({pages_of(key.entry())->id, context.ordinal});
  DYNO_CHECK(found != draws->lots_.end());
  const Lot& lot = found->second;
  DYNO_CHECK(lot.is_settled && lot.names.size() == lot.wanted.count);
  if (context.may_run_again && draws->kept_ <= kKeptMax) {
    for (const std::string& name : lot.names) draws->taken_bytes_ += name.size();
    if (draws->taken_bytes_ <= kTakenBytesMax) return lot.names;
  }
  draws->kept_ -= lot.wanted.count;
  return std::move(draws->lots_.extract(found).mapped().names);
}

void Draws::draw(Context& context, const Reach& reach, Lot* lot) {
  const PageDirectory& directory = pages_of(reach.entry())->directory();
  lot->is_settled = false;
  const uint64_t rank = context.random() % reach.size();
  if (rank >= directory.away()) {
    lot->names.emplace_back(draw_in_memory(reach.entry(), [&] { return context.random(); }));
    return;
  }
  const Page& page = directory[directory.find([rank](const Page& each, uint64_t away_before) {
    return away_before + (each.is_away() ? each.count : 0) <= rank;
  })];
  lot->stretches.emplace_back(page.begin, page.end);
}

void Draws::settle(Context& context, Entry* paged, Lot* lot) {
  std::vector<std::string>& names = lot->names;
  std::erase_if(names, [paged](const std::string& name) { return !is_in_memory(paged, name); });
  if (std::exchange(lot->is_settled, true)) return;
  auto stretches = std::exchange(lot->stretches, {});
  std::ranges::sort(stretches);
  std::vector<std::string_view> found;
  for (size_t i = 0; i < stretches.size(); ++i) {
    if (i == 0 || stretches[i] != stretches[i - 1]) {
      found.clear();
      const auto& [begin, end] = stretches[i];
      for (Boundary at = begin; at < end;) {
        at = visit_stretch(paged, at, end, [&](std::string_view name) { found.push_back(name); });
      }
    }
    if (!found.empty()) names.emplace_back(found[context.random() % found.size()]);
  }
  if (!lot->wanted.allows_repeats) {
    std::ranges::sort(names);
    names.erase(std::unique(names.begin(), names.end()), names.end());
  }
  for (size_t left = names.size(); left > 1; --left) {
    std::swap(names[left - 1], names[context.random() % left]);
  }
}

}  // namespace dyno
