// SPDX-License-Identifier: Apache-2.0
#include "src/server/resume_watch.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "src/os/named_thread.h"
#include "src/peers/ring_node.h"

namespace dyno {
namespace {

constexpr std::chrono::milliseconds kResumeLook{50};
// Until the figures of the lanes show the links that were closed.
constexpr int kLooksToSettle = 6;
constexpr int kLooksToDial = 40;

}  // namespace

ResumeWatch::ResumeWatch(ResumeFence& fence, const RingNode& ring,
                         std::function<void()> resume_clients)
    : fence_(fence),
      ring_(ring),
      resume_clients_(std::move(resume_clients)),
      thread_(start_thread("resume", [this] { run(); })) {}

ResumeWatch::~ResumeWatch() {
  is_stopping_.store(true);
  thread_.join();
}

void ResumeWatch::run() {
  fence_.open();
  for (int looks = 0; !is_stopping_.load(); std::this_thread::sleep_for(kResumeLook)) {
    if (!fence_.keep_open()) {
      if (!is_member(looks++)) continue;
      fence_.open();
    }
    looks = 0;
    if (fence_.take_held()) resume_clients_();
  }
}

bool ResumeWatch::is_member(int looks) const {
  const SharedTopology topology = ring_.topology();
  if (topology->is_gone(ring_.self())) return false;
  if (topology->nodes().size() == 1 || looks >= kLooksToDial) return true;
  return looks >= kLooksToSettle &&
         std::ranges::any_of(ring_.figures().peers, &LaneFigures::Peer::linked);
}

}  // namespace dyno
