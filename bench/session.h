// SPDX-License-Identifier: Apache-2.0
// One invocation against one set of endpoints: reach the server, prepare, load, run each workload,
// verify.
//
// `compare` runs a session per target, so a session prints nothing but progress.
#pragma once

#include <string>
#include <vector>

#include "bench/load/options.h"
#include "bench/load/run_result.h"

namespace dyno::bench {

/// Fills `access`: looks up addresses and reads certificates. On failure returns false and `why`
/// has one line.
bool find_servers(const Options& options, ServerAccess& access, std::string& why);

class Session {
 public:
  Session(const Options& options, Progress& progress) : options_(options), progress_(progress) {}

  /// Resolves the endpoints and finds one that answers. False with one line in error().
  bool reach();
  /// Runs everything that the options ask for. False with one line in error(); results() has the
  /// phases that completed.
  bool run();
  /// Only prepares and loads; the next run reports how many requests and seconds that took.
  bool load();
  /// Only the run phases; may be called repeatedly.
  bool measure();

  std::vector<RunResult>& results() { return results_; }
  const std::string& error() const { return error_; }
  /// True when the error is in the command line and was found before connecting.
  bool bad_settings() const { return bad_settings_; }
  /// 0 when no phase failed, else one of the codes below.
  int exit_code() const;

 private:
  /// Builds the workloads of `tests_`, or else the one that the options describe.
  bool build_workloads();
  bool prepare();
  bool fill();
  bool call_once(const std::string& command);
  bool load_workload(const Workload& workload);
  Plan plan_for(const Workload& workload) const;
  RunResult run_one(const Workload& workload, double rate, double duration_s, double warmup_s);
  bool climb(const Workload& workload);
  bool verified_run();
  void describe(RunResult& run) const;

  const Options& options_;
  Progress& progress_;
  ServerAccess access_;
  std::vector<std::string> tests_;  // those that build_workloads() builds
  std::vector<Workload> workloads_;
  std::vector<RunResult> results_;
  uint64_t loaded_ = 0;
  double load_seconds_ = 0;
  std::string error_;
  bool bad_settings_ = false;
};

inline constexpr int kExitVerify = 1;
inline constexpr int kExitUsage = 2;
inline constexpr int kExitServer = 3;

}  // namespace dyno::bench
