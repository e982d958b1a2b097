// SPDX-License-Identifier: Apache-2.0
//
// Keeps the console's record of the ring, on a thread of its own: takes this node's history,
// answers the questions of other nodes, and asks them.
//
// It tells all nodes each point of its history at once, so that the history outlives it. While a
// console is open it asks every two seconds, and otherwise twice a minute. Large rings are asked
// less often. Thread-safe.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <thread>
#include <vector>

#include "ring/core/outbox.h"
#include "src/admin/diagnoser.h"
#include "src/admin/node_sampler.h"
#include "src/admin/ring_record.h"

namespace dyno {

class IndexKeeper;

class RingMonitor {
 public:
  struct Parts {
    const Config& config;
    IndexKeeper& index_keeper;
    const LatePointer<RingNode>& ring;
    int64_t started_ms;
    NodeSampler::Parts sampler;
    Diagnoser::Parts diagnoser;
  };
  explicit RingMonitor(const Parts& parts) : parts_(parts) {}
  ~RingMonitor() { stop(); }
  RingMonitor(const RingMonitor&) = delete;
  RingMonitor& operator=(const RingMonitor&) = delete;

  // When the server has loaded.
  void start();
  void stop();

  // Calls `show` with the record. If no console has asked for the same lately, it first gives the
  // nodes a moment to answer. REQUIRES: after start().
  enum class Interest : uint8_t { kFigures, kDiagnosis };
  void read(Interest interest, const std::function<void(const RingRecord&)>& show);

 private:
  void listen_to_ring();
  void run();
  void wake();
  // The rest needs mutex_.
  void look();
  void look_at_ring();
  void take_point(int64_t now_s);
  void ask(NodeIndex node, ReportWanted wanted);
  void ask_all(int64_t now_us);
  void handle(const Outbox::Figures& message);
  void answer(NodeIndex to, const ReportWanted& wanted);
  [[nodiscard]] std::string report_for(NodeIndex to, const ReportWanted& wanted);
  [[nodiscard]] ReportedHistories histories_for(NodeIndex to) const;
  void take_past(NodeIndex from, const NodeReport& report);
  void take_report(NodeIndex from, std::string_view body);
  void send(NodeIndex to, MessageKind kind, std::string body);
  [[nodiscard]] EventLog::Ring ring_now() const;
  [[nodiscard]] NodeIndex self() const;

  const Parts parts_;

  // Network threads take only this lock.
  std::mutex inbox_mutex_;
  std::condition_variable has_work_;
  std::vector<Outbox::Figures> inbox_;
  bool is_woken_ = false;
  bool is_stopping_ = false;

  std::mutex mutex_;  // Guards what follows.
  std::condition_variable has_answers_;
  RingRecord record_;
  std::optional<NodeSampler> sampler_;
  std::optional<Diagnoser> diagnoser_;
  int64_t watched_until_us_ = 0;
  int64_t diagnosed_until_us_ = 0;
  int64_t next_ask_us_ = 0;
  std::set<NodeIndex> unanswered_;  // Of the last questions.
  int64_t looked_us_ = 0;
  std::map<NodeIndex, uint32_t> succeeded_;  // See RingDocument::Member, as of the last look.
  int64_t step_ = 0;  // The present one of the history, counted from the epoch.
  std::set<NodeIndex> told_past_;
  int64_t next_past_us_ = 0;

  bool is_listening_ = false;  // For the thread, while it runs.
  std::thread thread_;
};

}  // namespace dyno
