// SPDX-License-Identifier: Apache-2.0
//
// A feed (src/feed/feed.h) as this node takes it: first its instant as an RDB file, and then what
// has changed since. Used by one thread.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "src/feed/feed.h"
#include "src/os/gentle_pace.h"
#include "src/transfer/export/rdb_writer.h"
#include "src/transfer/formats/plain_file.h"
#include "src/transfer/formats/server_link.h"
#include "src/transfer/formats/transfer_context.h"

namespace dyno {

inline constexpr char kIndexesUnread[] = "the definitions of indexes cannot be read";

// Asks the nodes of the ring, by way of this one. Used by one thread.
class FeedLink {
 public:
  FeedLink(const TransferContext& context, ServerLink::GoesOn goes_on);

  // See Feed::Host::ask. A node that hangs is waited for only while it is up, and `is_needed`.
  [[nodiscard]] std::string_view ask(NodeIndex node, Words words,
                                     const std::function<bool()>& is_needed = {});

  // This node's reply to FT._DUMP; nothing after a failure.
  [[nodiscard]] std::optional<std::string> indexes();

 private:
  [[nodiscard]] std::string_view call(Words request);

  const TransferContext& context_;
  const ServerLink::GoesOn goes_on_;
  std::function<bool()> is_awaited_;  // While another node is asked.
  std::optional<ServerLink> link_;
  ByteBuffer own_reply_;
  std::string failure_;
};

class NodeFeed {
 public:
  struct Instant {
    RdbFormat format = RdbFormat::kAuto;
    StreamForm streams = StreamForm::kByFormat;
    std::filesystem::path spool;  // A folder with room for about the file's size.
    // Returns an error if such a key must not be there; unset: all may be.
    std::function<std::string(const FeedChange&)> judge_module = {};
    bool omits_modules = false;
    // Is called often while the file is written, to keep_up(). False: the file is not wanted any
    // more. Unset: the feed ends at the instant.
    std::function<bool()> meanwhile = {};
    std::function<void(RdbWriter&)> at_instant = {};
  };

  // An RDB file needs a feed that keeps no slot.
  NodeFeed(const TransferContext& context, ServerLink::GoesOn goes_on, FeedOptions options = {});

  // The sink gets all changes up to the instant. Returns the error.
  [[nodiscard]] std::string reach_instant(const Feed::Sink& sink);
  // Instead of that. REQUIRES: the file is empty. It is written only once the instant is there.
  [[nodiscard]] std::string write_instant(FileSink& file, const Instant& instant);
  // After either. Waits a moment unless there is much to fetch. Returns why the feed has ended.
  [[nodiscard]] std::string follow(const Feed::Sink& sink);
  // The same between other work, however often it is called. False: the feed has ended.
  [[nodiscard]] bool keep_up(const Feed::Sink& sink);
  [[nodiscard]] std::optional<std::string> indexes() { return link_.indexes(); }
  // The payload of FUNCTION DUMP, if the libraries have changed since the last call or the instant.
  [[nodiscard]] std::optional<std::string> changed_libraries();

  // The feed has ended for a reason of the ring: another may succeed.
  [[nodiscard]] bool may_try_again() const;
  [[nodiscard]] int64_t instant_ms() const { return instant_ms_; }
  [[nodiscard]] int64_t key_count() const { return key_count_; }
  // REQUIRES: the feed has not ended at the instant.
  [[nodiscard]] const Feed& feed() const { return *feed_; }

 private:
  const TransferContext& context_;
  const ServerLink::GoesOn goes_on_;
  FeedLink link_;
  std::optional<Feed> feed_;
  std::optional<GentlePace> pace_;
  std::optional<uint64_t> edition_;  // Of the libraries.
  int64_t next_step_us_ = 0;
  int64_t instant_ms_ = 0;
  int64_t key_count_ = 0;
};

// For temporary files. A node that keeps nothing on disk may have no data directory.
[[nodiscard]] std::filesystem::path spool_folder(const Config& config);

}  // namespace dyno
