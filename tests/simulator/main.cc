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
// --controls plants the mistakes of ring/core/planted_fault.h one at a time. Each passes when one
// of the seeds finds it within --seconds. When the ring has changed, the seed that is tried first
// may miss it: then enter the one that is printed into kControls.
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

// No seed is known that finds the mistake. It is skipped, unless --control names it.
constexpr uint64_t kNoSeed = 0;

struct Control {
  dyno::PlantedFault fault;
  const char* name;
  uint64_t seed;                                // One that has found it, and is tried first.
  Scene scene = Scene::kNone;                   // The scene that shows it.
  bool dyno::PlantedFaults::*engine = nullptr;  // A mistake in the engines.
};
constexpr Control kControls[] = {
    {dyno::PlantedFault::kUnagedFrontier, "unaged frontier", 207, Scene::kLateAnswers},
    {dyno::PlantedFault::kFixedGrace, "fixed grace", 201},
    {dyno::PlantedFault::kPredecessorDropped, "predecessor dropped", kNoSeed,
     Scene::kLostWithMemory},
    {dyno::PlantedFault::kFirstLaneOnly, "first lane only", 205},
    {dyno::PlantedFault::kMarksWhileDirty, "marks while dirty", 223},
    {dyno::PlantedFault::kShelfForgotten, "shelf forgotten", kNoSeed},
    {dyno::PlantedFault::kSkipsAway, "skips away", 202},
    {dyno::PlantedFault::kRefusedCounts, "refused counts", 223},
    {dyno::PlantedFault::kLateAnswers, "late answers", 203, Scene::kLateAnswers},
    {dyno::PlantedFault::kLiveDigestsOnly, "live digests only", 267},
    {dyno::PlantedFault::kServesEmpty, "serves empty", kNoSeed, Scene::kLostWithMemory},
    {dyno::PlantedFault::kOneDonor, "one donor", kNoSeed, Scene::kLostWithMemory},
    {dyno::PlantedFault::kIgnoresCallers, "ignores callers", 201, Scene::kFirewalls},
    {dyno::PlantedFault::kAnyPullFills, "any pull fills", 288, Scene::kDisturbedFills},
    {dyno::PlantedFault::kPartCovers, "part covers", 205, Scene::kDisturbedFills},
    {dyno::PlantedFault::kCompleteAtEnd, "complete at end", 448, Scene::kDisturbedFills},
    {dyno::PlantedFault::kHintCounts, "hint counts", 202},
    {dyno::PlantedFault::kSkippedCounts, "skipped counts", 311},
    {dyno::PlantedFault::kPullsAtOnce, "pulls at once", kNoSeed, Scene::kLostAcks},
    {dyno::PlantedFault::kStaleCompare, "stale compare", 211},
    {dyno::PlantedFault::kNothingAwaited, "nothing awaited", kNoSeed},
    {dyno::PlantedFault::kClaimsAllWrites, "claims all writes", kNoSeed},
    {dyno::PlantedFault::kRefusesLate, "refuses late", 211},
    {dyno::PlantedFault::kRetriesWrites, "retries writes", 202},
    {dyno::PlantedFault::kOutlivesLink, "outlives link", 215},
    {dyno::PlantedFault::kTrustsOldData, "trusts old data", 204, Scene::kOldDisk},
    {dyno::PlantedFault::kTrustsGivenUp, "trusts given up", kNoSeed, Scene::kCutOff},
    {dyno::PlantedFault::kDropsOnlyCopy, "drops only copy", 230, Scene::kSoleSurvivor},
    {dyno::PlantedFault::kKeepsBirth, "keeps birth", 204, Scene::kLeftOutDisks},
    {dyno::PlantedFault::kIgnoresGaps, "ignores gaps", 207, Scene::kNewestDisk},
    {dyno::PlantedFault::kForeignHorizon, "foreign horizon", 205, Scene::kUnevenRacks},
    {dyno::PlantedFault::kSameIncarnation, "same incarnation", 202},
    {dyno::PlantedFault::kLeasesAtOnce, "leases at once", 205, Scene::kAbsentTotals},
    {dyno::PlantedFault::kAnyIncarnation, "any incarnation", 206, Scene::kLateRelays},
    {dyno::PlantedFault::kAcksBeforeSync, "acks before sync", 231, Scene::kBlackout},
    {dyno::PlantedFault::kRepliesBeforeSync, "replies before sync", kNoSeed, Scene::kBlackout},
    {dyno::PlantedFault::kUnloggedCounts, "failed sync counts", kNoSeed, Scene::kBlackout},
    {dyno::PlantedFault::kFlushesAllTokens, "flushes all tokens", 311},
    {dyno::PlantedFault::kRestoresAtOnce, "restores at once", kNoSeed, Scene::kRot},
    {dyno::PlantedFault::kTrustsDamaged, "trusts damaged", 262, Scene::kRot},
    {dyno::PlantedFault::kForgetsDrop, "forgets drop", kNoSeed, Scene::kOldDisk},
    {dyno::PlantedFault::kBelievesGivenUp, "believes given up", 211, Scene::kStaleDonor},
    {dyno::PlantedFault::kHolesComplete, "holes complete", 206, Scene::kHoles},
    {dyno::PlantedFault::kNoParting, "no parting", kNoSeed, Scene::kPartings},
    {dyno::PlantedFault::kDropsBesideEmpty, "drops beside empty", 203, Scene::kOrphans},
    {dyno::PlantedFault::kStaysStale, "stays stale", 201, Scene::kOrphans},
    {dyno::PlantedFault::kEqualsFill, "equals fill", kNoSeed, Scene::kPartings},
    {dyno::PlantedFault::kPrimaryWithoutYield, "primary without yield", 204, Scene::kHandovers},
    {dyno::PlantedFault::kPrimaryLacksStream, "primary lacks stream", 204, Scene::kHandovers},
    {dyno::PlantedFault::kLocksShared, "locks shared", 201, Scene::kTransfers},
    {dyno::PlantedFault::kIgnoresLocks, "ignores locks", 201, Scene::kLostCoordinators},
    {dyno::PlantedFault::kAbortsInDoubt, "aborts in doubt", 201, Scene::kLostCoordinators},
    {dyno::PlantedFault::kCommitsAfterNo, "commits after no", 202, Scene::kLostCoordinators},
    {dyno::PlantedFault::kLocksForEver, "locks for ever", 201, Scene::kLostCoordinators},
    {dyno::PlantedFault::kYieldsLocks, "yields locks", kNoSeed, Scene::kLockedHandovers},
    {dyno::PlantedFault::kIgnoresAccepted, "ignores accepted", 219, Scene::kChanges},
    {dyno::PlantedFault::kPromisesUndrained, "promises undrained", 203, Scene::kChanges},
    {dyno::PlantedFault::kNoBarrier, "no barrier", 205, Scene::kChanges},
    {dyno::PlantedFault::kAwaitsDeparted, "awaits departed", 201, Scene::kCalmChanges},
    {dyno::PlantedFault::kNoHandoff, "no handoff", 201, Scene::kLaggards},
    {dyno::PlantedFault::kHorizonMoves, "horizon moves", kNoSeed, Scene::kChanges},
    {dyno::PlantedFault::kNoCleanup, "no cleanup", 203, Scene::kCalmChanges},
    {dyno::PlantedFault::kFlushesUnclipped, "flushes unclipped", kNoSeed, Scene::kCalmChanges},
    {dyno::PlantedFault::kNoRerouting, "no rerouting", 201, Scene::kCalmChanges},
    {dyno::PlantedFault::kRepliesUncommitted, "replies uncommitted", 202, Scene::kLeaders},
    {dyno::PlantedFault::kReadsWithoutLease, "reads without lease", 208, Scene::kLeaders},
    {dyno::PlantedFault::kExportsUncommitted, "exports uncommitted", 204, Scene::kLeaders},
    {dyno::PlantedFault::kForgetfulVotes, "forgetful votes", 201, Scene::kLeaders},
    {dyno::PlantedFault::kVotesDespiteLease, "votes despite lease", kNoSeed, Scene::kLeaders},
    {dyno::PlantedFault::kMarksPassLog, "marks pass log", 221, Scene::kLeaders},
    {dyno::PlantedFault::kKeepsRejected, "keeps rejected", 202, Scene::kLeaders},
    {dyno::PlantedFault::kRepeatsBlindly, "repeats blindly", 202, Scene::kLeaders},
    {dyno::PlantedFault::kIgnoresSeal, "ignores seal", kNoSeed, Scene::kLaggards},
    {dyno::PlantedFault::kDecidesUnprepared, "decides unprepared", 241, Scene::kAtomic},
    {dyno::PlantedFault::kInheritsNoLocks, "inherits no locks", 208, Scene::kAtomic},
    {dyno::PlantedFault::kForgetsDecisions, "forgets decisions", 205, Scene::kAtomic},
    {dyno::PlantedFault::kAbsentWhileHeld, "absent while held", 210, Scene::kAtomic},
    {dyno::PlantedFault::kKeepsAborted, "keeps aborted", 201, Scene::kAtomic},
    {dyno::PlantedFault::kExportsDrafts, "exports drafts", 202, Scene::kAtomic},
    {dyno::PlantedFault::kTrimsOpen, "trims open", 208, Scene::kAtomic},
    {dyno::PlantedFault::kTrustsOldLocks, "trusts old locks", kNoSeed, Scene::kAtomic},
    {dyno::PlantedFault::kRestartKeepsDrafts, "restart keeps drafts", 217, Scene::kAtomic},
    {dyno::PlantedFault::kCommitsPastReaders, "commits past readers", 205, Scene::kLeaders},
    {dyno::PlantedFault::kReadsUnmerged, "reads unmerged", 201, Scene::kLeaders},
    {dyno::PlantedFault::kReadsUndecided, "reads undecided", 202, Scene::kRouted},
    {dyno::PlantedFault::kNone, "whole key wins", 201, Scene::kNone,
     &dyno::PlantedFaults::whole_key_wins},
    {dyno::PlantedFault::kNone, "no generations", 205, Scene::kNone,
     &dyno::PlantedFaults::no_generations},
    {dyno::PlantedFault::kNone, "observed by winner", 211, Scene::kNone,
     &dyno::PlantedFaults::observed_by_winner},
    {dyno::PlantedFault::kNone, "patches anything", 222, Scene::kNone,
     &dyno::PlantedFaults::patches_anything},
    {dyno::PlantedFault::kNone, "digest without deadlines", 214, Scene::kNone,
     &dyno::PlantedFaults::digest_without_deadlines},
};

double seconds_since(std::chrono::steady_clock::time_point started) {
  return std::chrono::duration<double>(std::chrono::steady_clock::now() - started).count();
}

int run_controls(const Arguments& arguments) {
  int found = 0;
  int missed = 0;
  int skipped = 0;
  for (const Control& control : kControls) {
    if (!arguments.control.empty() && arguments.control != control.name) continue;
    if (arguments.control.empty() && control.seed == kNoSeed) {
      std::printf("%s: skipped, since no seed is known to find it\n", control.name);
      ++skipped;
      continue;
    }
    dyno::plant(control.fault);
    World::plant(control.engine);
    World::stage(control.scene);
    // Logs hide the mistakes of streams and repair.
    const bool needs_logs = control.fault >= dyno::PlantedFault::kRepliesUncommitted;
    World::lead(needs_logs ? World::kUsualLedPercent : 20);
    auto started = std::chrono::steady_clock::now();
    auto finds = [&](uint64_t seed) {
      World world(seed, false);
      if (world.run()) return false;
      std::printf("%s: seed %s: %s\n", control.name, std::to_string(seed).c_str(),
                  world.failures().front().c_str());
      if (arguments.verbose) tell_history(seed);
      return true;
    };
    bool caught =
        control.seed >= arguments.first && control.seed <= arguments.last && finds(control.seed);
    for (uint64_t seed = arguments.first;
         seed <= arguments.last && !caught && seconds_since(started) < arguments.seconds; ++seed) {
      caught = finds(seed);
    }
    std::printf("%s: %s after %.1f s\n", control.name, caught ? "found" : "MISSED",
                seconds_since(started));
    std::fflush(stdout);
    ++(caught ? found : missed);
  }
  std::printf("simulator controls: %d passed, %d failed, %d skipped\n", found, missed, skipped);
  return missed == 0 ? 0 : 1;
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
