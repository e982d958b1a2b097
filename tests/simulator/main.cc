// SPDX-License-Identifier: Apache-2.0
//
// Runs the simulator over a range of seeds:
//   simulator [--scene NAME] [--lies] [--sparse] [--seeds A..B] [--seconds S] [--verbose|--brief]
//   simulator --controls|--control NAME [--seeds A..B] [--seconds S]
// The first seed of the range runs twice and must do the same both times. Prints what failed, how
// often each fault was made, how often each rare path was reached, and a hash by which two runs can
// be compared; ends with a line "N passed, N failed". --seconds starts no further seeds after that
// time. --scene has every seed play one of scenes.cc. --lies: see lies.cc. --brief: a
// failure is not shrunk. --key KEY: --verbose tells all about that key. --sparse: links are as in a
// large ring. If the program crashes or is interrupted, its last line names the seed.
//
// --controls plants mistakes of ring/core/planted_fault.h, one at a time. Each passes when one of
// the seeds finds it within --seconds. No control depends on one seed, since each change of the
// ring shifts them all: kControls has only mistakes that many seeds find, and unit tests have the
// rest (tests/support/finds.h).
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <string>
#include <string_view>
#include <utility>

#include "ring/core/planted_fault.h"
#include "tests/simulator/modules.h"
#include "tests/simulator/world.h"

namespace {

using dyno::simulator::Conditions;
using dyno::simulator::Scene;
using dyno::simulator::scene_settings;
using dyno::simulator::World;

struct Arguments {
  uint64_t first = 1;
  uint64_t last = 20;
  double seconds = 1e9;
  bool verbose = false;
  bool is_brief = false;
  bool controls = false;
  std::string control;  // The only control to run; empty: all.
};

Scene scene_of(std::string_view name) {
  for (const auto& each : scene_settings()) {
    if (each.name == name) return each.scene;
  }
  return Scene::kNone;
}

bool parse(int count, char** words, Arguments* arguments) {
  for (int i = 1; i < count; ++i) {
    std::string word = words[i];
    if (word == "--controls") {
      arguments->controls = true;
    } else if (word == "--control" && i + 1 < count) {
      arguments->controls = true;
      arguments->control = words[++i];
    } else if (word == "--scene" && i + 1 < count) {
      std::string name = words[++i];
      Scene scene = scene_of(name);
      if (scene == Scene::kNone) return false;
      World::stage(scene);
    } else if (word == "--key" && i + 1 < count) {
      World::follow(words[++i]);
    } else if (word == "--modules") {
      dyno::simulator::has_modules = true;
    } else if (word == "--lies") {
      World::lie();
    } else if (word == "--brief") {
      arguments->is_brief = true;
    } else if (word == "--sparse") {
      World::thin_out();
    } else if (word == "--verbose") {
      arguments->verbose = true;
    } else if (word == "--seconds" && i + 1 < count) {
      arguments->seconds = std::strtod(words[++i], nullptr);
    } else if (word == "--seeds" && i + 1 < count) {
      char* rest = nullptr;
      arguments->first = arguments->last = std::strtoull(words[++i], &rest, 10);
      if (std::strncmp(rest, "..", 2) == 0) arguments->last = std::strtoull(rest + 2, nullptr, 10);
    } else {
      return false;
    }
  }
  return arguments->first <= arguments->last;
}

uint64_t hash_of(uint64_t seed) {
  World world(seed);
  world.run();
  return world.trace_hash();
}

// What the process says if a signal ends it. It is made in advance, since a handler cannot format.
char last_words[48];

void name_at_end(uint64_t seed) {
  std::snprintf(last_words, sizeof last_words, "ended in seed %s\n", std::to_string(seed).c_str());
}

void catch_ends() {
  for (const int each : {SIGABRT, SIGSEGV, SIGINT, SIGTERM}) {
    std::signal(each, [](int number) {
      [[maybe_unused]] const ssize_t written =
          write(STDERR_FILENO, last_words, std::strlen(last_words));
      std::signal(number, SIG_DFL);
      std::raise(number);
    });
  }
}

// What the seeds of a run have done.
struct Sums {
  dyno::simulator::ProbeCounts probes = dyno::simulator::named_probes();
  uint64_t trace_hashes = 0;
};

// `hash`: the expected hash of the trace, or 0.
bool run_seed(uint64_t seed, bool verbose, uint64_t hash, Sums* sums) {
  World world(seed, verbose);
  bool good = world.run();
  if (hash != 0 && world.trace_hash() != hash) {
    std::printf("seed %llu did two different things\n", static_cast<unsigned long long>(seed));
    good = false;
  }
  for (const auto& [name, times] : world.probes()) sums->probes[name] += times;
  sums->trace_hashes += world.trace_hash();
  if (!good || verbose) std::printf("%s\n", world.describe().c_str());
  if (!good && verbose) std::printf("%s\n", world.history().c_str());
  return good;
}

// What was reached, what was not, and then the exemptions.
void print_counts(const dyno::simulator::ProbeCounts& probes) {
  std::vector<std::pair<std::string, uint64_t>> counts(probes.begin(), probes.end());
  std::ranges::stable_sort(counts, {}, [](const auto& count) {
    return std::pair(count.first.starts_with(dyno::simulator::kExemptionPrefix), count.second == 0);
  });
  for (const auto& [name, times] : counts) {
    std::printf("%10s %s\n", times == 0 ? "never" : std::to_string(times).c_str(), name.c_str());
  }
}

constexpr World::Simplify kSimplifications[] = {
    [](Conditions& c) { c.load_us /= 2; },
    [](Conditions& c) { c.load_us -= c.load_us / 4; },
    [](Conditions& c) { c.reset_per_million = 0; },
    [](Conditions& c) { c.partition_percent = 0; },
    [](Conditions& c) { c.pause_percent = 0; },
    [](Conditions& c) { c.crash_percent = 0; },
    [](Conditions& c) { c.clock_percent = 0; },
    [](Conditions& c) { c.clog_percent = 0; },
    [](Conditions& c) { c.wish_percent = 0; },
    [](Conditions& c) { c.cold_percent = 0; },
    [](Conditions& c) { c.refused_per_thousand = 0; },
    [](Conditions& c) { c.short_turns_percent = 0; },
    [](Conditions& c) { c.flush_every_us = 0; },
    [](Conditions& c) { c.starts_off_time = false; },
    [](Conditions& c) { c.freezes_clocks = false; },
    [](Conditions& c) { c.has_ragged_cuts = false; },
    [](Conditions& c) { c.long_cut_us = 0; },
    [](Conditions& c) { c.hunt_rest_us = 0; },
    [](Conditions& c) { c.op_every_us *= 4; },
};

// Runs a failed seed again, with each simplification that leaves it failing, and prints what led to
// the failure.
void tell_history(uint64_t seed) {
  std::vector<World::Simplify> kept;
  for (const World::Simplify each : kSimplifications) {
    kept.push_back(each);
    if (World(seed, false, kept).run()) kept.pop_back();
  }
  World world(seed, true, kept);
  world.run();
  std::printf("the smallest case that was found: %s%s\n", world.summary().c_str(),
              world.history().c_str());
}

struct Control {
  dyno::PlantedFault fault;
  const char* name;
  Scene scene = Scene::kNone;                   // The scene that shows it.
  bool dyno::PlantedFaults::*engine = nullptr;  // A mistake in the engines.
  World::Simplify adapt = [](Conditions&) {};   // What else it takes.
};
constexpr Control kControls[] = {
    {dyno::PlantedFault::kUnagedFrontier, "unaged frontier", Scene::kLateAnswers},
    {dyno::PlantedFault::kFixedGrace, "fixed grace"},
    {dyno::PlantedFault::kFirstLaneOnly, "first lane only"},
    {dyno::PlantedFault::kSkipsAway, "skips away"},
    {dyno::PlantedFault::kRefusedCounts, "refused counts"},
    {dyno::PlantedFault::kLateAnswers, "late answers", Scene::kLateAnswers},
    {dyno::PlantedFault::kIgnoresCallers, "ignores callers", Scene::kFirewalls},
    {dyno::PlantedFault::kPartCovers, "part covers", Scene::kDisturbedFills},
    {dyno::PlantedFault::kTrustsOldData, "trusts old data", Scene::kOldDisk},
    {dyno::PlantedFault::kKeepsBirth, "keeps birth", Scene::kLeftOutDisks},
    {dyno::PlantedFault::kIgnoresGaps, "ignores gaps", Scene::kNewestDisk},
    {dyno::PlantedFault::kForeignHorizon, "foreign horizon", Scene::kUnevenRacks},
    {dyno::PlantedFault::kSameIncarnation, "same incarnation"},
    {dyno::PlantedFault::kLeasesAtOnce, "leases at once", Scene::kAbsentTotals},
    {dyno::PlantedFault::kFlushesAllTokens, "flushes all tokens", Scene::kUnevenRacks, nullptr,
     [](Conditions& c) { c.flush_every_us = dyno::simulator::kSecond; }},
    {dyno::PlantedFault::kDropsBesideEmpty, "drops beside empty", Scene::kOrphans},
    {dyno::PlantedFault::kStaysStale, "stays stale", Scene::kOrphans},
    {dyno::PlantedFault::kPrimaryWithoutYield, "primary without yield", Scene::kHandovers},
    {dyno::PlantedFault::kPrimaryLacksStream, "primary lacks stream", Scene::kHandovers},
    {dyno::PlantedFault::kLocksShared, "locks shared", Scene::kTransfers},
    {dyno::PlantedFault::kIgnoresLocks, "ignores locks", Scene::kLostCoordinators},
    {dyno::PlantedFault::kAbortsInDoubt, "aborts in doubt", Scene::kLostCoordinators},
    {dyno::PlantedFault::kCommitsAfterNo, "commits after no", Scene::kLostCoordinators},
    {dyno::PlantedFault::kLocksForEver, "locks for ever", Scene::kLostCoordinators},
    {dyno::PlantedFault::kPromisesUndrained, "promises undrained", Scene::kChanges},
    {dyno::PlantedFault::kAwaitsDeparted, "awaits departed", Scene::kCalmChanges},
    {dyno::PlantedFault::kNoHandoff, "no handoff", Scene::kLaggards},
    {dyno::PlantedFault::kNoCleanup, "no cleanup", Scene::kCalmChanges},
    {dyno::PlantedFault::kNoRerouting, "no rerouting", Scene::kCalmChanges},
    {dyno::PlantedFault::kRepliesUncommitted, "replies uncommitted", Scene::kLeaders},
    {dyno::PlantedFault::kReadsWithoutLease, "reads without lease", Scene::kLeaders},
    {dyno::PlantedFault::kExportsUncommitted, "exports uncommitted", Scene::kLeaders},
    {dyno::PlantedFault::kForgetfulVotes, "forgetful votes", Scene::kLeaders},
    {dyno::PlantedFault::kMarksPassLog, "marks pass log", Scene::kLeaders},
    {dyno::PlantedFault::kKeepsRejected, "keeps rejected", Scene::kLeaders},
    {dyno::PlantedFault::kRepeatsBlindly, "repeats blindly", Scene::kLeaders},
    {dyno::PlantedFault::kDecidesUnprepared, "decides unprepared", Scene::kAtomic},
    {dyno::PlantedFault::kInheritsNoLocks, "inherits no locks", Scene::kAtomic},
    {dyno::PlantedFault::kForgetsDecisions, "forgets decisions", Scene::kAtomic},
    {dyno::PlantedFault::kAbsentWhileHeld, "absent while held", Scene::kAtomic},
    {dyno::PlantedFault::kKeepsAborted, "keeps aborted", Scene::kAtomic},
    {dyno::PlantedFault::kExportsIntents, "exports intents", Scene::kAtomic},
    {dyno::PlantedFault::kTrimsOpen, "trims open", Scene::kAtomic},
    {dyno::PlantedFault::kCommitsPastReaders, "commits past readers", Scene::kLeaders},
    {dyno::PlantedFault::kReadsUnmerged, "reads unmerged", Scene::kLeaders},
    {dyno::PlantedFault::kReadsUndecided, "reads undecided", Scene::kRouted},
    {dyno::PlantedFault::kNone, "whole key wins", Scene::kNone,
     &dyno::PlantedFaults::whole_key_wins},
    {dyno::PlantedFault::kNone, "no generations", Scene::kNone,
     &dyno::PlantedFaults::no_generations},
    {dyno::PlantedFault::kNone, "observed by winner", Scene::kNone,
     &dyno::PlantedFaults::observed_by_winner},
    {dyno::PlantedFault::kNone, "patches anything", Scene::kNone,
     &dyno::PlantedFaults::patches_anything},
    {dyno::PlantedFault::kNone, "digest without deadlines", Scene::kNone,
     &dyno::PlantedFaults::digest_without_deadlines},
};

// These are tried first, to save time. If one no longer finds its mistake, the others are tried:
// then put here the seed that the output names.
constexpr std::pair<std::string_view, uint64_t> kLikelySeeds[] = {
    {"absent while held", 13},   {"commits after no", 4},
    {"commits past readers", 5}, {"digest without deadlines", 29},
    {"drops beside empty", 2},   {"first lane only", 9},
    {"fixed grace", 3},          {"flushes all tokens", 3},
    {"forgetful votes", 2},      {"ignores gaps", 2},
    {"inherits no locks", 15},   {"keeps birth", 3},
    {"leases at once", 8},       {"marks pass log", 9},
    {"no handoff", 21},          {"no rerouting", 11},
    {"observed by winner", 69},  {"part covers", 3},
    {"patches anything", 48},    {"promises undrained", 5},
    {"reads undecided", 3},      {"reads without lease", 2},
    {"refused counts", 7},       {"skips away", 2},
    {"unaged frontier", 4},
};

double seconds_since(std::chrono::steady_clock::time_point started) {
  return std::chrono::duration<double>(std::chrono::steady_clock::now() - started).count();
}

int run_controls(const Arguments& arguments) {
  int found = 0;
  int missed = 0;
  for (const Control& control : kControls) {
    if (!arguments.control.empty() && arguments.control != control.name) continue;
    dyno::plant(control.fault);
    World::plant(control.engine);
    World::stage(control.scene);
    // Logs hide the mistakes of streams and repair.
    const bool needs_logs = control.fault >= dyno::PlantedFault::kRepliesUncommitted;
    World::lead(needs_logs ? World::kUsualLedPercent : 20);
    auto started = std::chrono::steady_clock::now();
    auto finds = [&](uint64_t seed) {
      World world(seed, false, {&control.adapt, 1});
      if (world.run()) return false;
      std::printf("%s: seed %s: %s\n", control.name, std::to_string(seed).c_str(),
                  world.failures().front().c_str());
      if (arguments.verbose) tell_history(seed);
      return true;
    };
    bool caught = false;
    for (const auto& [name, seed] : kLikelySeeds) {
      caught |=
          name == control.name && seed >= arguments.first && seed <= arguments.last && finds(seed);
    }
    for (uint64_t seed = arguments.first;
         seed <= arguments.last && !caught && seconds_since(started) < arguments.seconds; ++seed) {
      caught = finds(seed);
    }
    std::printf("%s: %s after %.1f s\n", control.name, caught ? "found" : "MISSED",
                seconds_since(started));
    std::fflush(stdout);
    ++(caught ? found : missed);
  }
  std::printf("simulator controls: %d passed, %d failed, 0 skipped\n", found, missed);
  return missed == 0 && found != 0 ? 0 : 1;
}

}  // namespace

int main(int count, char** words) {
  Arguments arguments;
  if (!parse(count, words, &arguments)) {
    std::string usage =
        "usage: simulator [--controls|--control NAME|--scene NAME] [--lies] [--sparse] "
        "[--modules] [--seeds A..B] [--seconds S] [--verbose [--key KEY]|--brief]\nscenes:";
    for (const auto& each : scene_settings()) usage += " " + std::string(each.name);
    std::fprintf(stderr, "%s\n", usage.c_str());
    return 2;
  }
  if (arguments.controls) return run_controls(arguments);
  catch_ends();
  auto started = std::chrono::steady_clock::now();
  Sums sums;
  int passed = 0;
  int failed = 0;
  for (uint64_t seed = arguments.first; seed <= arguments.last; ++seed) {
    name_at_end(seed);
    const uint64_t hash = seed == arguments.first ? hash_of(seed) : 0;
    const bool good = run_seed(seed, arguments.verbose, hash, &sums);
    ++(good ? passed : failed);
    if (!good && !arguments.verbose && !arguments.is_brief) tell_history(seed);
    std::fflush(stdout);
    if (seconds_since(started) > arguments.seconds) break;
  }
  print_counts(sums.probes);
  std::printf("hash of all traces: %016llx\n", static_cast<unsigned long long>(sums.trace_hashes));
  std::printf("simulator: %d passed, %d failed, 0 skipped\n", passed, failed);
  return failed == 0 ? 0 : 1;
}
