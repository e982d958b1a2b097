// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/import/live_import.h"

#include <utility>

#include "protocol/peer_version.h"
#include "src/peers/ring_node.h"
#include "src/peers/serving/request_text.h"

namespace dyno {

LiveImport::LiveImport(const TransferContext& context, SharedImportStatus& status,
                       std::function<SourceSession::Wish()> wish, std::function<bool()> is_stopping)
    : context_(context),
      status_(status),
      wish_(std::move(wish)),
      is_stopping_(std::move(is_stopping)),
      files_(context.config),
      primaries_(context.ring),
      claim_(context, [this] { return !is_stopping_(); }) {}

ImportFailure LiveImport::follow(const SourceAddress& source) {
  if (ImportFailure failure = open(&source); !failure.why.empty()) return failure;
  SourceSession session(session_parts(), source);
  session_ = &session;
  ImportFailure failure = session.run();
  session_ = nullptr;
  return failure;
}

std::string LiveImport::compare_with_copy(const SourceAddress& source) {
  return SourceSession(session_parts(), source).compare_with_copy();
}

SourceSession::Parts LiveImport::session_parts() {
  return {context_,
          *importer_,
          *omissions_,
          claim_,
          status_,
          wish_,
          [this] { return primaries_.look(); }};
}

ImportFailure LiveImport::end(const SourceAddress* source) {
  if (ImportFailure failure = open(source); !failure.why.empty()) return failure;
  if (!importer_->release_deadlines() || !importer_->finish()) return importer_->failure();
  if (ledger_ != nullptr) files_.end(context_.ring != nullptr ? source : nullptr);
  return {};
}

ImportFailure LiveImport::release_abandoned() {
  if (context_.ring == nullptr) return {};
  bool has_others = false;
  if (ImportFailure failure = claim_.leave(&has_others); !failure.why.empty() || has_others) {
    return failure;
  }
  const Warn warn = [this](const std::string& text) { context_.warn(text); };
  Omissions none(/*may_skip=*/false, "", warn);
  ServerLink node([this] { return !is_stopping_(); });
  node.adopt(context_.connect());
  Importer releaser(node, context_.executor.commands(), {}, none, warn);
  const bool can_filter = context_.ring->replica().version_refusal(kPeerVersion3, "").empty();
  const KeyScan::Of keys = can_filter ? KeyScan::Of::kHeld : KeyScan::Of::kDyno;
  return releaser.begin() && releaser.release_by_scan(keys) ? ImportFailure() : releaser.failure();
}

ImportFailure LiveImport::open(const SourceAddress* source) {
  const Warn warn = [this](const std::string& text) { context_.warn(text); };
  const bool is_first = importer_ == nullptr;
  if (!is_first && importer_->failure().why.empty()) {
    omissions_->allow(context_.config.import.skip_unknown);
    return {};
  }
  const bool needs_ledger =
      context_.ring != nullptr || context_.config.storage.mode != StorageMode::kOff;
  bool is_new_source = false;
  if (needs_ledger) {
    if (std::string why = source == nullptr ? "" : files_.begin(*source); !why.empty())
      return {why};
    is_new_source = !files_.has_active();
    ledger_ = std::make_unique<KeyLedger>(files_.active(), [this] { keep_alive(); });
  }
  omissions_ =
      std::make_unique<Omissions>(context_.config.import.skip_unknown, "import.skip_unknown", warn);
  node_ = std::make_unique<ServerLink>([this] { return keep_alive(), !is_stopping_(); });
  node_->adopt(context_.connect());
  importer_ =
      std::make_unique<Importer>(*node_, context_.executor.commands(),
                                 Importer::Options{.holds_deadlines = true,
                                                   .owns_all_data = context_.ring == nullptr,
                                                   .finds_held_deadlines = !is_first,
                                                   .ledger = ledger_.get()},
                                 *omissions_, warn);
  if (importer_->begin() && is_new_source && context_.ring != nullptr) warn_of_other_keys();
  return importer_->failure();
}

void LiveImport::warn_of_other_keys() {
  const std::optional<std::string_view> reply = node_->call({"DBSIZE"});
  if (const int64_t keys = reply ? integer_of_reply(*reply).value_or(0) : 0; keys != 0) {
    context_.log.write(LogLevel::kWarning,
                       "the ring already has keys, which stay unless the source has their names",
                       {{"keys", std::to_string(keys)}});
  }
}

void LiveImport::keep_alive() {
  if (session_ != nullptr) session_->keep_alive();
}

}  // namespace dyno
