// SPDX-License-Identifier: Apache-2.0
//
// A lane's hints on disk (ring/core/hint_disk.h): segments, one behind the other, in a file without
// a name, which therefore ends with the process. A side thread does all that touches the file.
// Erased segments become holes. Checksums stay in memory.
//
// Hints only save a repair, so they never take the last tenth of the disk from the data.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "ring/core/hint_disk.h"
#include "src/os/side_thread.h"
#include "src/stats/log.h"

namespace dyno {

class HintFile final : public HintDisk {
 public:
  // The file is made in `folder` when it is first needed. The side thread calls `on_read` when
  // read() has a result.
  HintFile(std::string folder, const Log& log, std::function<void()> on_read);
  ~HintFile() override;

  [[nodiscard]] std::optional<SegmentId> write(std::string bytes) override;
  [[nodiscard]] Read read(SegmentId id, std::string* bytes) override;
  void erase(SegmentId id) override;

 private:
  // Segments that wait to be written.
  static constexpr size_t kQueueBytesMax = size_t{16} << 20;
  // After a failure, no segments are taken for this long.
  static constexpr int64_t kPauseUs = 10'000'000;

  struct Segment {
    int64_t offset = 0;
    size_t size = 0;
    bool is_asked = false;
    std::atomic<Read> result{Read::kNotYet};
    // The side thread's, until there is a result.
    std::string bytes;
    uint64_t checksum = 0;
  };

  // The side thread. They return the reason for a failure.
  [[nodiscard]] std::string store(Segment& segment);
  [[nodiscard]] std::string fetch(Segment& segment) const;
  void lose(Segment& segment, const std::string& why);

  const std::string folder_;
  const Log& log_;
  const std::function<void()> on_read_;
  std::map<SegmentId, std::shared_ptr<Segment>> segments_;  // An id is the offset.
  int64_t end_ = 0;
  std::atomic<size_t> queue_bytes_{0};
  std::atomic<int64_t> paused_until_us_{0};
  int fd_ = -1;  // The side thread's.
  std::unique_ptr<SideThread> side_ = std::make_unique<SideThread>("hints");
};

}  // namespace dyno
