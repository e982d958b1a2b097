// SPDX-License-Identifier: Apache-2.0
// Runs one phase: starts the workers, gathers what they post, samples the server and shows
// progress. The phase ends when its time or its requests are used up, on an interrupt, or, without
// a time limit, when replies stop coming.
#pragma once

#include <atomic>
#include <cstdio>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "bench/load/plan.h"
#include "bench/load/progress.h"
#include "bench/load/run_result.h"

namespace dyno::bench {

struct LoadRunSettings {
  double warmup_s = 0;
  double duration_s = 0;  // 0: the plan's number of requests decides
  double give_up_s = 30;  // without a duration: the run ends after this long without a reply
  std::vector<int> server_pids;
  std::vector<EventSpec> events;
  bool want_info = true;
  std::string csv_path;  // the time series, written during the run
};

class LoadRun {
 public:
  LoadRun(Plan plan, LoadRunSettings settings, Progress& progress)
      : plan_(std::move(plan)), settings_(std::move(settings)), progress_(progress) {}
  /// Blocks until the phase is over.
  RunResult execute();

  /// Set by the signal handler: the phase ends soon and is reported.
  static std::atomic<bool> interrupted;

 private:
  struct OpenSecond {
    Histogram latency;
    SeriesPoint point;
  };
  static constexpr size_t kSeriesMax = 4096;

  void start_clock();
  void watch_workers();
  void gather();
  void add_tick(uint64_t tick, const Tally& tally);
  void close_seconds(int64_t before);
  int64_t last_second() const;
  void halve_series();
  void show(uint64_t now);
  std::vector<std::pair<std::string, InfoFigures>> read_info() const;
  void sample_before();
  void sample_after();

  Plan plan_;
  LoadRunSettings settings_;
  Progress& progress_;
  Shared shared_;
  Mailbox mailbox_;
  RunResult result_;
  std::map<int64_t, OpenSecond> open_;
  int64_t closed_before_ = 0;  // earlier seconds are closed; late tallies count in this one
  OpenSecond last_;            // the newest closed second, for the progress line
  std::vector<std::pair<std::string, InfoFigures>> info_before_;
  std::optional<uint64_t> cpu_before_;
  uint64_t own_cpu_before_ = 0;
  struct CloseFile {
    void operator()(std::FILE* file) const { std::fclose(file); }
  };
  std::unique_ptr<std::FILE, CloseFile> csv_;
};

}  // namespace dyno::bench
