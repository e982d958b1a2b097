// SPDX-License-Identifier: Apache-2.0
#include "src/peers/lane_driver.h"

#include <sys/epoll.h>

#include <algorithm>
#include <utility>

#include "engine/base/system_clock.h"
#include "engine/maintenance/evictor.h"
#include "ring/consensus/proposals/leaders.h"
#include "src/clients/channels.h"
#include "src/peers/host/lane_log.h"
#include "src/peers/members/catalog_keeper.h"
#include "src/peers/news/client_news.h"
#include "src/peers/ring_node.h"
#include "src/peers/store/written_frames.h"
#include "src/storage/host/write_refusals.h"
#include "src/storage/storage.h"

namespace dyno {
namespace {

constexpr int64_t kConnectUs = 1000 * kMicrosPerMs;
constexpr int64_t kGreetingUs = 2000 * kMicrosPerMs;
// How long a link may merge in a turn while clients and other links wait.
constexpr int64_t kMergeUs = 1000;
// After so long, a turn begins no further round before the sockets are read.
constexpr int64_t kLongTurnUs = 10 * kMicrosPerMs;
constexpr int64_t kSlotRetryUs = 2 * kMicrosPerMs;
constexpr int64_t kLookUs = 100 * kMicrosPerMs;
constexpr int64_t kRefusalLogUs = 1000 * kMicrosPerMs;  // Between two lines of refused writes.
constexpr int64_t kWatchedUs = 10 * kMicrosPerMs;

// The number of troubles logged per node.
constexpr size_t kTroublesMax = 32;

// Refusals, and what is not the expected node or no node at all, need an operator.
LogLevel level_of(const std::string& trouble) {
  constexpr std::string_view kHeads[] = {"refused", "another", "no welcome", "a message of"};
  const bool is_wrong =
      std::ranges::any_of(kHeads, [&](auto head) { return trouble.starts_with(head); });
  return is_wrong ? LogLevel::kWarning : LogLevel::kVerbose;
}

}  // namespace

LaneDriver::LaneDriver(RingNode& node, LaneHost& thread, EventLoop& loop, uint16_t number,
                       Steward* steward)
    : node_(node),
      thread_(thread),
      loop_(loop),
      number_(number),
      store_(node.replica(), *node.topology(), node.self(), unix_time_ms),
      collector_(node.replica(), store_.traits, number, node.identity().lanes),
      hint_file_(node.context().config.storage.path.get(), node.context().log,
                 [&loop] { loop.post([] {}); }),
      log_(node.context().config.storage.mode.load() == StorageMode::kDurable
               ? std::make_unique<LaneLog>(node.context().disks, thread)
               : nullptr),
      lane_(std::make_unique<Lane>(*node.topology(), node.identity(), number,
                                   node.lane_options(hint_file_, log_.get()), store_.parts(),
                                   node.logs(), steward)),
      runs_({node.context(), node, node.replica(), node.logs(), node.locks(), node.held_watches(),
             node.own_keys(), [&node] { return node.has_versions(); }},
            thread, loop, *lane_, store_, log_.get(), [this](LinkId id) { return unsent_on(id); }),
      authentication_(node.context().config.peer) {
  figures_.peers.resize(lane_->topology().nodes().size());
}

LaneDriver::~LaneDriver() = default;

void LaneDriver::adopt(PeerSocket socket, std::string bytes) {
  loop_.post([this, socket = std::move(socket), bytes = std::move(bytes)]() mutable {
    LinkId id = next_link_++;
    auto link = std::make_unique<PeerLink>(loop_, std::move(socket), PeerLink::Role::kAccepted);
    link->id = id;
    link->since_us = monotonic_us();
    link->in.append(bytes);
    lane_->accepted_from(id, link->other_host());
    PeerLink& added = *link;
    accepted_[id] = std::move(link);
    take_accepted(added);
  });
}

void LaneDriver::run_here(std::function<void()> task) {
  loop_.post([this, task = std::move(task)]() mutable {
    is_awake_ ? task() : early_tasks_.push_back(std::move(task));
  });
}

void LaneDriver::wake() {
  is_awake_ = true;
  if (number_ == 0 && log_ != nullptr) node_.open_logs(*log_);
  for (const auto& task : std::exchange(early_tasks_, {})) task();
}

void LaneDriver::tell(const Note& note) {
  run_here([this, note] {
    if (const auto* changed = std::get_if<ViewChanged>(&note)) {
      view_ = changed->view;
      horizon_.store(view_->horizon);
      // They were formed by the present layout.
      if (view_->epoch->epoch() != lane_->topology().epoch()) gate_->begin_groups();
    }
    const uint32_t epoch = lane_->topology().epoch();
    lane_->handle_note(ring_now(), note);
    if (lane_->topology().epoch() == epoch) return;
    publish_written();
    take_held();
  });
}

LaneFigures LaneDriver::figures() const {
  std::lock_guard lock(mutex_);
  return figures_;
}

void LaneDriver::watch_figures() {
  loop_.post([this] { watched_until_us_ = monotonic_us() + kWatchedUs; });
}

int64_t LaneDriver::sleep_ms() const {
  if (runs_.is_behind() || is_cut_short_) return 0;
  int64_t next_us =
      std::min({lane_->next_timeout(), next_look_us_, gate_->next_look_us(), slot_retry_us_});
  const int64_t left_us = next_us - monotonic_us();
  return std::max<int64_t>((left_us + kMicrosPerMs - 1) / kMicrosPerMs, 0);
}

// --- Links --------------------------------------------------------------------------------------

void LaneDriver::on_ready(PeerLink& link, uint32_t events) {
  if (link.closed) return;
  if (link.connecting) return connected(link);
  if ((events & EPOLLOUT) != 0 && !link.flush()) return lost(link);
  if (link.closed || (events & (EPOLLIN | EPOLLHUP | EPOLLERR)) == 0) return;
  bool open = link.receive();
  read(link);
  if (!open && !link.closed) lost(link);
}

void LaneDriver::read(PeerLink& link) {
  if (link.proof != nullptr && link.role != PeerLink::Role::kGreeting) {
    const LinkAuthentication::Verdict verdict = authentication_.take(link);
    if (!verdict.refusal.empty()) return lost(link);
    if (!verdict.passes) return;
  }
  switch (link.role) {
    case PeerLink::Role::kOwn:
      return take_own(link);
    case PeerLink::Role::kAccepted:
      return take_accepted(link);
    case PeerLink::Role::kGreeting:
      return read_greeting(link);
  }
}

void LaneDriver::take_own(PeerLink& link) {
  auto take = [&] {
    link.in.consume(lane_->received(ring_now(), link.node, link.in.view()));
    return !lane_->is_held(link.node);
  };
  if (!take()) {
    // The disk may have progressed before it knew that a link waits.
    thread_.await_disk();
    (void)take();
  }
  link.hold(lane_->is_held(link.node));
}

void LaneDriver::take_accepted(PeerLink& link) {
  if (link.late) return;
  store_.merges.begin_turn(kMergeUs);
  auto take = [&] {
    link.in.consume(lane_->accepted(ring_now(), link.id, link.in.view()));
    return !lane_->is_held_accepted(link.id);
  };
  if (!take() && !store_.merges.is_out_of_time() && !store_.taken.is_waiting()) {
    thread_.await_disk();
    (void)take();
  }
  if (store_.taken.is_waiting())
    slot_retry_us_ = std::min(slot_retry_us_, monotonic_us() + kSlotRetryUs);
  link.hold(lane_->is_held_accepted(link.id));
  if (!store_.merges.is_out_of_time()) return;
  link.late = true;
  loop_.post([this, id = link.id] {
    auto found = accepted_.find(id);
    if (found == accepted_.end()) return;
    found->second->late = false;
    take_accepted(*found->second);
  });
}

void LaneDriver::disk_moved() {
  publish_written();
  runs_.retry_soon();
  take_held();
}

void LaneDriver::take_held() {
  for (auto& [node, link] : own_links_) {
    if (lane_->is_held(node)) take_own(*link);
  }
  for (auto& [id, link] : accepted_) {
    if (lane_->is_held_accepted(id)) take_accepted(*link);
  }
}

// The connection is over.
void LaneDriver::lost(PeerLink& link) {
  const std::string tls_error = link.tls_error();
  switch (link.role) {
    case PeerLink::Role::kOwn:
      if (lane_->is_linked(link.node)) troubles_.erase(link.node);
      if (!tls_error.empty()) {
        note_trouble(link.node, "TLS: " + tls_error, LogLevel::kWarning);
      } else if (const std::optional<std::string> why = authentication_.lost(link)) {
        const bool is_expected = node_.context().config.peer.allow_unauthenticated;
        note_trouble(link.node, *why, is_expected ? LogLevel::kVerbose : LogLevel::kWarning);
      } else if (!link.connecting && !lane_->is_linked(link.node)) {
        note_trouble(link.node, "no welcome before the link was closed", LogLevel::kWarning);
      } else {
        note_trouble(link.node, "the link is lost");
      }
      lane_->link_closed(ring_now(), link.node);
      break;
    case PeerLink::Role::kAccepted:
      lane_->accepted_closed(link.id);
      break;
    case PeerLink::Role::kGreeting:
      if (!tls_error.empty()) note_refused(link, "TLS: " + tls_error);
      ++closed_greetings_;
      break;
  }
  drop(link);
}

// The lane knows, or need not know. The link is freed at the end of the wake-up, when nothing can
// refer to it.
void LaneDriver::drop(PeerLink& link) {
  if (link.closed) return;
  link.closed = true;
  link.leave_loop();
  busy_signal_.forget(link);
  auto take = [this](std::unique_ptr<PeerLink>& from) { closed_.push_back(std::move(from)); };
  switch (link.role) {
    case PeerLink::Role::kOwn: {
      auto found = own_links_.find(link.node);
      take(found->second);
      own_links_.erase(found);
      break;
    }
    case PeerLink::Role::kAccepted: {
      auto found = accepted_.find(link.id);
      take(found->second);
      accepted_.erase(found);
      break;
    }
    case PeerLink::Role::kGreeting: {
      auto found = std::find_if(greeting_.begin(), greeting_.end(),
                                [&](const auto& each) { return each.get() == &link; });
      take(*found);
      greeting_.erase(found);
      break;
    }
  }
}

// False when a link was lost; the lane has been told.
bool LaneDriver::flush_links() {
  std::vector<PeerLink*> over;
  auto flush = [&](auto& links) {
    for (auto& [_, link] : links) {
      if (link->is_due() && !link->flush()) over.push_back(link.get());
    }
  };
  flush(own_links_);
  flush(accepted_);
  for (PeerLink* link : over) lost(*link);
  return over.empty();
}

void LaneDriver::note_trouble(NodeIndex node, const std::string& why, LogLevel level) {
  std::string address = lane_->address_of(node).text();
  if (!is_news(node, address + " " + why)) return;
  node_.context().log.write(
      level, "no link to a node",
      {{"node", std::move(address)}, {"thread", std::to_string(number_)}, {"reason", why}});
}

bool LaneDriver::is_news(NodeIndex node, std::string trouble) {
  std::set<std::string>& known = troubles_[node];
  if (known.size() >= kTroublesMax) known.clear();
  return known.insert(std::move(trouble)).second;
}

void LaneDriver::log_refusal(const Outbox::Refusal& refusal) {
  if (monotonic_us() < next_refusal_us_) return;
  next_refusal_us_ = monotonic_us() + kRefusalLogUs;
  std::vector<PeerAddress> addresses = node_.addresses();
  node_.context().log.write(LogLevel::kWarning, "a replica cannot apply a write: it pulls the key",
                            {{"written_by", addresses[refusal.origin].text()},
                             {"refused_by", addresses[refusal.by].text()},
                             {"reason", refusal.reason}});
}

void LaneDriver::hang_up(NodeIndex node, const std::string& reason) {
  note_trouble(node, reason, level_of(reason));
  if (reason.find(LinkEncryption::kDemand) != reason.npos) wants_encryption_.insert(node);
  auto found = own_links_.find(node);
  if (found != own_links_.end()) drop(*found->second);
}

void LaneDriver::close_link(LinkId id, const std::string& reason) {
  auto found = accepted_.find(id);
  if (found == accepted_.end()) return;
  std::string from = found->second->other_host();
  bool is_new = is_news(kNoNode, from + " " + reason);
  node_.context().log.write(is_new ? level_of(reason) : LogLevel::kVerbose,
                            "closing a link of another node",
                            {{"from", std::move(from)}, {"reason", reason}});
  [[maybe_unused]] bool open = found->second->flush();
  drop(*found->second);
}

// --- The lane's requests ------------------------------------------------------------------------

void LaneDriver::publish_written() {
  if (!WrittenFrames::empty()) lane_->publish(WrittenFrames::take());
}

void LaneDriver::publish(std::vector<Frame> frames) {
  lane_->publish(std::move(frames));
}

size_t LaneDriver::unsent_to(NodeIndex node) const {
  const auto found = own_links_.find(node);
  return found == own_links_.end() ? 0 : found->second->unsent();
}

std::optional<size_t> LaneDriver::unsent_on(LinkId id) const {
  const auto found = accepted_.find(id);
  return found == accepted_.end() ? std::nullopt : std::optional(found->second->unsent());
}

void LaneDriver::turn() {
  if (runs_.is_behind()) runs_.catch_up();
  runs_.run_queued();
  if (slot_retry_us_ != INT64_MAX && monotonic_us() >= slot_retry_us_) {
    slot_retry_us_ = INT64_MAX;
    publish_written();
    take_held();
  }
  if (watched_until_us_ != 0) {
    renew_figures();
    if (monotonic_us() >= watched_until_us_) watched_until_us_ = 0;
  }
  gate_->look_at_waits();
  // Clients that wait at a node which is leaving, or in standby, go on at another.
  const bool ends_waits = view_ && view_->nodes[node_.self()].is_resting();
  runs_.time_out(ends_waits ? INT64_MAX : unix_time_ms());
  runs_.tell_of_long_runs();
  evict_for_peers();
  if (std::exchange(are_reads_due_, false)) tell_reads();
  if (lane_->coordinator().is_yielding()) thread_.move_waiters();
  gate_->begin_groups();
  // Each round may merge a large frame, after which a heartbeat is due, and so another round.
  const int64_t end_us = monotonic_us() + kLongTurnUs;
  for (is_cut_short_ = false; !is_cut_short_;) {
    publish_written();
    Now now = ring_now();
    if (now.mono_us >= lane_->next_timeout()) lane_->handle_timeout(now);
    std::swap(box_, lane_->drain(now));
    // Everything that this wake-up has for a peer is sent at once.
    if (box_.empty() && flush_links()) break;
    act(box_);
    box_.clear();
    runs_.run_queued();
    is_cut_short_ = monotonic_us() > end_us;
  }
  if (is_cut_short_) (void)flush_links();
  gate_->flush_answered();
  if (!is_cut_short_ && gate_->is_closed() && lane_->coordinator().owes_nothing() &&
      thread_.has_delivered()) {
    has_closed_.store(true);
  }
  int64_t now_us = monotonic_us();
  if (number_ == 0) busy_signal_.note_turn(now_us);
  if (now_us >= next_look_us_) look_around(now_us);
  closed_.clear();
  runs_.end_turn();
}

void LaneDriver::act(Outbox& box) {
  for (auto& [node, reason] : box.hangups) hang_up(node, reason);
  for (auto& [node, bytes] : box.to_nodes) {
    if (bytes.empty()) continue;
    auto found = own_links_.find(node);
    if (found != own_links_.end() && !found->second->queue(&bytes)) lost(*found->second);
  }
  for (auto& [id, bytes] : box.to_links) {
    if (bytes.empty()) continue;
    auto found = accepted_.find(id);
    if (found != accepted_.end() && !found->second->queue(&bytes)) lost(*found->second);
  }
  for (const Outbox::Close& close : box.closes) close_link(close.link, close.reason);
  for (const Outbox::Dial& wanted : box.dials) dial(wanted);
  if (box.is_urgent && !box.runs.empty()) (void)flush_links();
  for (uint64_t run : box.withdrawn) runs_.withdraw(run);
  runs_.queue(box.runs);
  const int64_t now_us = box.answers.empty() ? 0 : monotonic_us();
  for (Outbox::Answer& answer : box.answers) gate_->answer(answer, now_us);
  for (const Outbox::Refusal& refusal : box.refusals) log_refusal(refusal);
  for (const Outbox::Publication& each : box.publications) {
    auto kind = each.sharded ? ChannelKind::kShardChannel : ChannelKind::kChannel;
    node_.context().channels.publish(kind, each.channel, each.message);
  }
  for (auto& [node, body] : box.catalog_news) node_.catalog()->received(node, std::move(body));
  for (Outbox::Figures& each : box.figures) node_.figure_exchange().received(std::move(each));
  for (Outbox::Figures& each : box.client_news) node_.client_news().received(std::move(each));
  for (const Note& note : box.notes) node_.deliver(note);
}

void LaneDriver::look_around(int64_t now_us) {
  // A link is late only if it was so at the last look: after a long turn or a pause, the loop has
  // yet to see what happened meanwhile.
  const int64_t looked_us = std::exchange(next_look_us_, now_us + kLookUs) - kLookUs;
  std::vector<PeerLink*> late;
  std::vector<BusySignal::Link*> up;
  for (auto& [node, link] : own_links_) {
    if (link->connecting && looked_us - link->since_us > kConnectUs) late.push_back(link.get());
    if (lane_->is_linked(node)) up.push_back(link.get());
    link->shrink_buffers();
  }
  busy_signal_.set_links(std::move(up));
  for (auto& [id, link] : accepted_) link->shrink_buffers();
  for (auto& link : greeting_) {
    if (looked_us - link->since_us > kGreetingUs) late.push_back(link.get());
  }
  for (PeerLink* link : late) {
    bool dialing = link->role == PeerLink::Role::kOwn;
    NodeIndex node = link->node;
    if (dialing) {
      drop(*link);
      dial_failed(node, "no connection in time");
    } else {
      lost(*link);
    }
  }
  review_links(now_us);
  if (number_ == 0) node_.publish_steward();
  // Runs whose link takes nothing are refused when their time is up.
  runs_.retry_soon();
  are_reads_due_ = true;
  collect_some();
  renew_figures();
}

void LaneDriver::renew_figures() {
  publish_written();
  LaneFigures figures;
  figures.counts = lane_->coordinator().counts();
  figures.gateways = lane_->gateway_counts();
  figures.request_times = gate_->request_times();
  figures.wan = lane_->wan_counts();
  figures.unanswered = lane_->coordinator().unanswered();
  figures.pending_bytes = static_cast<uint64_t>(gate_->pending_bytes());
  figures.refused_frames = lane_->refused_frames();
  figures.own_refused_frames = lane_->own_refused_frames();
  figures.closed_links = lane_->closed_links() + closed_greetings_;
  figures.long_commands = store_.clock.hold_count();
  figures.blocked_runs = runs_.blocked();
  figures.parked_runs = runs_.parked();
  figures.held_messages = lane_->held_messages();
  figures.forwards = lane_->forwards();
  figures.held_bytes = lane_->held_bytes();
  figures.peers.resize(lane_->topology().nodes().size());
  const Stamp watermark = store_.clock.watermark();
  for (auto& [node, sender] : lane_->streams().all()) {
    figures.peers[node] = {sender.writes(),
                           sender.log_bytes(),
                           sender.disk_bytes(),
                           sender.dirty().size(),
                           false,
                           lane_->logs().limit_watermark(node, sender.applied(watermark))};
    figures.hint_bytes += sender.share_bytes();
  }
  for (const auto& [node, link] : own_links_) {
    figures.hint_bytes += static_cast<int64_t>(link->output_memory_bytes());
  }
  // The logs are long only while a member lacks their entries, and no eviction shortens them.
  if (lane_->number() == 0 && view_ && view_->leaders) {
    figures.hint_bytes += static_cast<int64_t>(view_->leaders->log_bytes);
  }
  for (NodeIndex node = 0; node < figures.peers.size(); ++node) {
    figures.peers[node].linked = lane_->is_linked(node);
  }
  std::lock_guard lock(mutex_);
  figures_ = std::move(figures);
}

void LaneDriver::collect_some() {
  // Data that the disk has missed may be written again from memory, including tombstones.
  Storage* storage = node_.context().disks.storage();
  if (!view_ || (storage != nullptr && storage->log().is_failing())) return;
  node_.replica().set_lag_ms(node_.backlog().lag_ms(monotonic_us()));
  collector_.look(node_.horizon(), unix_time_ms());
  if (number_ != 0) return;
  if (auto refusal = collector_.take_refusal()) {
    node_.context().refusals.set_for_tombstones(std::move(*refusal));
  }
}

}  // namespace dyno
