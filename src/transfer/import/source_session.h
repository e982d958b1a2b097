// SPDX-License-Identifier: Apache-2.0
//
// One connection to a source, as its replica: the handshake, PSYNC, a snapshot unless the source
// can continue where the last connection ended, and then its stream of writes. A source that
// refuses PSYNC is copied once (source_scan.h). Used by one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "src/transfer/formats/transfer_context.h"
#include "src/transfer/import/import_status.h"
#include "src/transfer/import/importer.h"
#include "src/transfer/import/replication_stream.h"
#include "src/transfer/import/source_claim.h"
#include "src/transfer/import/source_survey.h"

namespace dyno {

class SourceSession {
 public:
  enum class Wish : uint8_t {
    kGoOn,
    kCatchUp,  // With what the source has by now, unless that needs a snapshot; then end.
    kEnd,
  };
  struct Parts {
    const TransferContext& context;
    Importer& importer;
    const Omissions& omissions;
    SourceClaim& claim;
    SharedImportStatus& status;
    std::function<Wish()> wish;
    // Why writes that the importer has made may be lost, if so.
    std::function<std::string()> loss;
  };

  SourceSession(Parts parts, SourceAddress source);

  // Until the wish is met, or something fails. After a failure of the link alone, the status has
  // the place from which to continue.
  [[nodiscard]] ImportFailure run();
  // For an import in kCopied: what it may lack of the source's present data; empty if nothing.
  [[nodiscard]] std::string compare_with_copy();
  // Call often while the importer waits, so that the source does not drop the link.
  void keep_alive();

 private:
  [[nodiscard]] bool greet(ServerLink& link) const;
  [[nodiscard]] bool ask_for_data();
  // False, with a failure, if data of that history would replace the last copy of other data.
  [[nodiscard]] bool may_replace_copy(std::string_view history);
  [[nodiscard]] bool copy_by_scan();
  // The node drops its old data; it has all of the new.
  [[nodiscard]] bool begin_copy();
  void end_copy();
  // Stores what the node now has: a whole copy of that history, or with an empty one a part.
  void note_copy(const std::string& history);
  [[nodiscard]] bool load_snapshot();
  [[nodiscard]] bool load_records();
  [[nodiscard]] bool follow_stream();
  [[nodiscard]] bool apply_received(ReplicationStream& stream);
  [[nodiscard]] bool has_caught_up();
  [[nodiscard]] std::optional<int64_t> ask_for_offset();
  [[nodiscard]] bool acknowledge();
  // The data cannot be continued from here. Returns false.
  bool give_up(ImportFailure failure);

  const Parts parts_;
  const SourceAddress source_;
  ServerLink link_;
  ImportFailure failure_;
  SourceSurvey survey_;
  std::string psync_refusal_;  // Not empty: the source accepts no replicas.
  std::string history_;
  int64_t offset_ = 0;       // Up to which all is applied, between two transactions.
  bool is_replica_ = false;  // The source has accepted PSYNC.
  int64_t next_sign_us_ = 0;
  int64_t catching_up_since_us_ = 0;
  int64_t busy_until_us_ = 0;           // Before this, the silence of the source does not count.
  std::optional<int64_t> last_offset_;  // To catch up with, if the source has told it.
  std::string why_unanswered_;          // The question for that offset got no reply at all.
};

}  // namespace dyno
