// SPDX-License-Identifier: Apache-2.0
#include "src/admin/ring_monitor.h"

#include <algorithm>
#include <chrono>
#include <limits>
#include <utility>

#include "engine/base/system_clock.h"
#include "protocol/commit.h"
#include "protocol/words.h"
#include "src/config/config.h"
#include "src/os/named_thread.h"
#include "src/peers/ring_node.h"
#include "src/search/index_keeper.h"

namespace dyno {
namespace {

constexpr int64_t kMonitorSecondUs = 1'000'000;
// After its last request, a console counts as open for so long.
constexpr int64_t kConsoleOpenUs = 10 * kMonitorSecondUs;

int64_t ask_every_us(size_t nodes, bool is_watched) {
  const auto count = static_cast<int64_t>(nodes);
  return is_watched ? std::max(2 * kMonitorSecondUs, count * kMonitorSecondUs / 25)
                    : std::max(30 * kMonitorSecondUs, count * kMonitorSecondUs);
}

// The views point into `task`.
ReportedTask reported_task(const RingTask& task) {
  return {task.what,         task.phase,           task.done,
          task.total,        task.keys_per_second, task.bytes_per_second,
          task.seconds_left, task.waits_for};
}

}  // namespace

void RingMonitor::start() {
  sampler_.emplace(parts_.sampler);
  diagnoser_.emplace(parts_.diagnoser, *sampler_);
  step_ = unix_time_ms() / 1000 / History::kStepS;
  // By then the links are up.
  next_ask_us_ = monotonic_us() + 2 * kMonitorSecondUs;
  look();
  listen_to_ring();
  thread_ = start_thread("figures", [this] { run(); });
}

// A single node may found one at any time.
void RingMonitor::listen_to_ring() {
  if (parts_.ring == nullptr || std::exchange(is_listening_, true)) return;
  parts_.ring->figure_exchange().listen([this](Outbox::Figures message) {
    constexpr size_t kInboxMax = 4 * kNodesMax;
    const std::lock_guard lock(inbox_mutex_);
    if (inbox_.size() < kInboxMax) inbox_.push_back(std::move(message));
    has_work_.notify_one();
  });
}

void RingMonitor::stop() {
  if (!thread_.joinable()) return;
  {
    const std::lock_guard lock(inbox_mutex_);
    is_stopping_ = true;
  }
  has_work_.notify_one();
  thread_.join();
  if (is_listening_) parts_.ring->figure_exchange().listen(nullptr);
}

void RingMonitor::wake() {
  const std::lock_guard lock(inbox_mutex_);
  is_woken_ = true;
  has_work_.notify_one();
}

void RingMonitor::read(Interest interest, const std::function<void(const RingRecord&)>& show) {
  constexpr auto kPatience = std::chrono::milliseconds(400);
  std::unique_lock lock(mutex_);
  const int64_t now_us = monotonic_us();
  int64_t& until_us = interest == Interest::kDiagnosis ? diagnosed_until_us_ : watched_until_us_;
  const bool is_new = now_us >= until_us;
  watched_until_us_ = until_us = now_us + kConsoleOpenUs;
  if (is_new) {
    next_ask_us_ = 0;
    wake();
    has_answers_.wait_for(lock, kPatience,
                          [&] { return next_ask_us_ != 0 && unanswered_.empty(); });
  }
  // The page must not show a state without its event.
  look_at_ring();
  show(record_);
}

void RingMonitor::run() {
  // Looks are at full seconds of the clock, so that all nodes end their steps together.
  int64_t looked_s = unix_time_ms() / 1000;
  while (true) {
    std::unique_lock inbox_lock(inbox_mutex_);
    has_work_.wait_for(inbox_lock, std::chrono::milliseconds(1000 - unix_time_ms() % 1000),
                       [this] { return is_stopping_ || is_woken_ || !inbox_.empty(); });
    if (is_stopping_) return;
    is_woken_ = false;
    const std::vector<Outbox::Figures> messages = std::exchange(inbox_, {});
    inbox_lock.unlock();
    listen_to_ring();

    const std::lock_guard lock(mutex_);
    if (const int64_t now_s = unix_time_ms() / 1000; std::exchange(looked_s, now_s) != now_s)
      look();
    for (const Outbox::Figures& message : messages) handle(message);
    if (const int64_t now_us = monotonic_us(); now_us >= next_ask_us_) ask_all(now_us);
    has_answers_.notify_all();
  }
}

void RingMonitor::look_at_ring() {
  constexpr int64_t kPauseUs = 3 * kMonitorSecondUs;
  const int64_t now_us = monotonic_us();
  const int64_t looked_us = std::exchange(looked_us_, now_us);
  if (looked_us != 0 && now_us - looked_us > kPauseUs)
    record_.events.note_pause(self(), unix_time_ms());
  if (parts_.ring != nullptr) {
    const SharedTopology topology = parts_.ring->topology();
    for (NodeIndex node = 0; node < topology->nodes().size(); ++node) {
      const uint32_t succeeded = topology->member(node).succeeded;
      if (std::exchange(succeeded_[node], succeeded) == succeeded) continue;
      record_.events.forget(node);
      record_.history.forget(node);
    }
  }
  record_.events.look(unix_time_ms(), ring_now());
}

void RingMonitor::look() {
  const int64_t now_s = unix_time_ms() / 1000;
  look_at_ring();
  const EventLog::Ring& ring = record_.events.ring();
  diagnoser_->look();
  if (std::exchange(step_, now_s / History::kStepS) == now_s / History::kStepS) return;
  // Otherwise the process stood still when the step ended, and its counts go into the next one.
  if (now_s % History::kStepS < History::kStepS / 2) take_point(now_s);
  record_.history.forget_old(now_s);
  std::erase_if(record_.reports,
                [&](const auto& each) { return !ring.states.contains(each.first); });
  if (monotonic_us() >= diagnosed_until_us_) record_.diagnoses.clear();
}

void RingMonitor::take_point(int64_t now_s) {
  const NodeSampler::Figures figures = sampler_->end_step();
  ReportedPoint point{.at_s = now_s - now_s % History::kStepS};
  for (const Series& series : kSeries) {
    const auto found = figures.find(series.figure);
    point.values.push_back(found == figures.end() ? std::numeric_limits<float>::quiet_NaN()
                                                  : static_cast<float>(found->second));
  }
  record_.history.add(self(), point, now_s);
  const std::map<NodeIndex, NodeState>& states = record_.events.ring().states;
  if (states.size() < 2 || !states.contains(self())) return;
  const std::string report = report_for(kNoNode, {.after_s = point.at_s - 1});
  for (const auto& [node, state] : states) {
    if (node != self() && state != NodeState::kDown) send(node, MessageKind::kReport, report);
  }
}

void RingMonitor::ask(NodeIndex node, ReportWanted wanted) {
  unanswered_.insert(node);
  send(node, MessageKind::kReportWanted, body_of(wanted));
}

void RingMonitor::ask_all(int64_t now_us) {
  const EventLog::Ring ring = ring_now();
  const int64_t every_us = ask_every_us(ring.states.size(), now_us < watched_until_us_);
  // The thread wakes at full seconds, and must not miss one narrowly.
  next_ask_us_ = now_us + every_us - kMonitorSecondUs / 2;
  record_.fresh_us = 2 * ask_every_us(ring.states.size(), true) + kMonitorSecondUs;
  unanswered_.clear();
  for (const auto& [node, state] : ring.states) {
    if (node != self() && state == NodeState::kDown) continue;
    ask(node, {.after_s = record_.history.newest_s(node),
               .wants_diagnosis = now_us < diagnosed_until_us_});
  }
}

void RingMonitor::send(NodeIndex to, MessageKind kind, std::string body) {
  if (to == self()) return handle({to, kind, std::move(body)});
  parts_.ring->figure_exchange().send(to, kind, body);
}

void RingMonitor::handle(const Outbox::Figures& message) {
  if (message.kind == MessageKind::kReport) {
    take_report(message.from, message.body);
  } else if (message.kind == MessageKind::kReportWanted) {
    if (ReportWanted wanted; read_body(message.body, &wanted)) answer(message.from, wanted);
  } else if (Diagnosis diagnosis; read_body(message.body, &diagnosis)) {
    record_.diagnoses[message.from] = {monotonic_us(), message.body};
  }
}

void RingMonitor::answer(NodeIndex to, const ReportWanted& wanted) {
  // It goes first, since the asker waits only for the report.
  if (wanted.wants_diagnosis) send(to, MessageKind::kDiagnosis, diagnoser_->diagnose());
  send(to, MessageKind::kReport, report_for(to, wanted));
}

std::string RingMonitor::report_for(NodeIndex to, const ReportWanted& wanted) {
  const NodeSampler::Recent& recent = sampler_->recent();
  NodeReport report;
  report.version = DYNO_VERSION;
  report.commit = source_commit();
  report.started_ms = parts_.started_ms;
  report.state_since_ms = std::max(report.started_ms, record_.events.changed_ms(self()));
  report.disk_error = recent.disk_error;
  for (const auto& [name, value] : recent.figures) report.figures.push_back({name, value});
  auto tasks = parts_.ring == nullptr ? std::vector<RingTask>() : parts_.ring->tasks();
  if (auto task = parts_.index_keeper.task()) tasks.push_back(std::move(*task));
  for (const RingTask& task : tasks) report.tasks.push_back(reported_task(task));
  report.points = record_.history.after(self(), wanted.after_s);
  report.has_past = wanted.wants_past;
  std::string extensions;
  if (wanted.wants_past) {
    report.past_points = record_.history.after(to, 0);
    report.past_events = record_.events.reported();
    ReportedHistories histories = histories_for(to);
    append_extension(kHistoriesTag, histories, &extensions);
    report.extensions = extensions;
  }
  return body_of(report);
}

// A node that is up, and has been for longer than this one, knows its own history best.
ReportedHistories RingMonitor::histories_for(NodeIndex to) const {
  const int64_t since_ms = std::max(parts_.started_ms, unix_time_ms() - History::kSpanS * 1000);
  std::set<NodeIndex> unsteady;
  for (const EventLog::Event& event : record_.events.events()) {
    if (event.at_ms > since_ms && event.kind != "elected") unsteady.insert(event.node);
  }
  const std::map<NodeIndex, NodeState>& states = record_.events.ring().states;
  ReportedHistories reported;
  for (const auto& [node, points] : record_.history.all()) {
    const bool is_up = states.contains(node) && states.at(node) != NodeState::kDown;
    if (node == to || node == self() || (is_up && !unsteady.contains(node))) continue;
    reported.histories.push_back({node, record_.history.after(node, 0)});
  }
  return reported;
}

void RingMonitor::take_past(NodeIndex from, const NodeReport& report) {
  const int64_t now_s = unix_time_ms() / 1000;
  ReportedHistories others;
  if (!read_extension(report.extensions, kHistoriesTag, &others)) others = {};
  others.histories.push_back({self(), report.past_points});
  for (const auto& [node, points] : others.histories) {
    for (const ReportedPoint& point : points) record_.history.add(node, point, now_s);
  }
  if (told_past_.empty()) record_.events.inherit(report.past_events);
  told_past_.insert(from);
}

void RingMonitor::take_report(NodeIndex from, std::string_view body) {
  NodeReport report;
  if (!read_body(body, &report)) return;
  const int64_t now_us = monotonic_us();
  const int64_t now_s = unix_time_ms() / 1000;
  unanswered_.erase(from);
  const int64_t known_s = record_.history.newest_s(from);
  for (const ReportedPoint& point : report.points) record_.history.add(from, point, now_s);
  // A single point may have come unasked, and after others that were lost.
  const bool may_lack_points =
      report.points.size() == 1 && record_.history.newest_s(from) > known_s + History::kStepS;
  if (may_lack_points && from != self()) ask(from, {.after_s = known_s});
  if (report.has_past) take_past(from, report);
  record_.events.note_start(from, report.started_ms, report.version);
  report.points.clear();
  report.past_points.clear();
  report.past_events.clear();
  report.extensions = {};
  record_.reports[from] = {now_us, body_of(report)};

  // A node that has started together with this one knows no more. One of the others may have been
  // cut off for a while, so several are asked.
  constexpr size_t kEldersMax = 3;
  const bool is_elder = report.started_ms + 1000 < parts_.started_ms;
  if (told_past_.contains(from) || told_past_.size() >= kEldersMax || !is_elder ||
      now_us < next_past_us_)
    return;
  next_past_us_ = now_us + kMonitorSecondUs;
  ask(from, {.after_s = record_.history.newest_s(from), .wants_past = true});
}

EventLog::Ring RingMonitor::ring_now() const {
  const RingNode* node = parts_.ring;
  if (node == nullptr) return {.states = {{0, NodeState::kNormal}}};
  const SharedLevels& levels = parts_.config.ring.levels;
  EventLog::Ring ring{.levels = to_lower(level_name(levels.read.get())) + " " +
                                to_lower(level_name(levels.write.get()))};
  const SharedView view = node->view();
  const Topology& topology = *view->epoch;
  const std::vector<HeldWrites> backlogs = node->figure_exchange().backlogs(*view);
  for (NodeIndex index = 0; index < view->nodes.size(); ++index) {
    if (!topology.is_listed(index)) continue;
    const View::NodeView& seen = view->nodes[index];
    ring.states[index] = seen.state;
    if (seen.state != NodeState::kDown) continue;
    ring.silent_ms[index] = unix_time_ms() - (monotonic_us() - seen.heard_us) / 1000;
    if (backlogs[index].slots != 0) ring.overrun.insert(index);
  }
  for (const GroupReport& group : node->groups(*view)) {
    if (group.leader == kNoNode) continue;
    ring.leaders[{group.dc, group.first_token}] = {group.leader, group.elected_ms};
  }
  return ring;
}

NodeIndex RingMonitor::self() const {
  return parts_.ring == nullptr ? 0 : parts_.ring->self();
}

}  // namespace dyno
