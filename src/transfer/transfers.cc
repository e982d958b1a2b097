// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/transfers.h"

#include "src/transfer/formats/known_rdb.h"
#include "src/transfer/formats/node_requests.h"

namespace dyno {

Transfers::Transfers(const TransferContext& context, ConfigTable& config_table)
    : context_(context), sources_(context.executor, [this](const ServerLink::GoesOn& goes_on) {
        ServerLink node(goes_on);
        node.adopt(context_.connect());
        return begin_transfer(node) && catch_up_rack(node) ? "" : node.error();
      }) {
  context_.sources = &sources_;
  config_table.after_change("import.source", [this] {
    if (follower_.status().is_partial) saver_.keep_old_file();
    saver_.follow_rules();
    follower_.follow_setting();
  });
  for (const std::string_view name : {"rdb.save", "rdb.stop_writes"}) {
    config_table.after_change(name, [this] { saver_.follow_rules(); });
  }
}

void Transfers::start() {
  saver_.start(/*is_from_file=*/startup_load_.is_needed());
  // Only now, or the saver would take a client's first writes for a part of the file.
  if (startup_load_.is_needed()) context_.mode.set(ReplicaMode::State::kOff);
  follower_.start();
}

void Transfers::stop() {
  follower_.stop();
  saver_.stop();
  downloads_.stop();
  sources_.stop();
  // If the file has been taken away, to put it back is a restore.
  if (context_.ring != nullptr || !context_.is_durable()) return;
  if (const std::string why = KnownRdb(context_.config).note(); !why.empty()) context_.warn(why);
}

std::string Transfers::refusal_to_save() const {
  if (context_.mode.get() != ReplicaMode::State::kLoading && !follower_.status().is_partial) {
    return "";
  }
  return "LOADING Dyno is importing: the file would lack data";
}

// No node of a ring would load the file.
bool Transfers::saves_at_end() const {
  return context_.ring == nullptr && !context_.config.rdb.save.empty() && !saver_.has_ended() &&
         refusal_to_save().empty();
}

}  // namespace dyno
