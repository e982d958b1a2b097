// SPDX-License-Identifier: Apache-2.0
#include "src/server/ring_start.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <filesystem>
#include <memory>
#include <optional>
#include <tuple>
#include <utility>

#include "engine/disk/store/folder.h"
#include "ring/change/change_text.h"
#include "src/config/certificate_names.h"
#include "src/config/certificates.h"
#include "src/config/listen_address.h"
#include "src/config/member_record.h"
#include "src/config/ring_settings.h"
#include "src/network/listener.h"
#include "src/os/systemd.h"
#include "src/peers/members/join_request.h"
#include "src/server/data_directory.h"
#include "src/server/founder_recall.h"
#include "src/stats/log.h"
#include "src/storage/host/memory_budget.h"

namespace dyno {
namespace {

class RingFinder {
 public:
  RingFinder(Config& config, ConfigTable& table, const Limits& limits)
      : config_(config), table_(table), limits_(limits), log_(config.log), certificates_(config) {}

  [[nodiscard]] RingStart find(const OpenProbes& open_probes) {
    if (std::string why = take_data_directory(config_); !why.empty()) return {{}, why, 1};
    path_ = member_record_path(config_);
    std::optional<MemberRecord> record;
    std::string why = read_membership(config_, &membership_);
    if (why.empty() && membership_.alone) why = recall_in_directory(config_);
    if (why.empty() && is_durable()) why = take_file(member_record_path_of_cache(config_));
    if (why.empty() && is_durable() && !membership_.alone) {
      why = take_file(std::filesystem::path(path_).replace_filename(kMemberFileOfSnapshot));
    }
    if (why.empty()) why = read_member_record(path_, &record);
    if (why.empty() && record) why = drop_if_outdated(&record);
    if (why.empty() && record) {
      log_.write(LogLevel::kNotice, "the members of the ring are as this node has stored them",
                 {{"path", path_}, {"epoch", std::to_string(record->document.epoch)}});
      why = resume(std::move(*record));
    } else if (why.empty() && joins()) {
      JoinOutcome outcome;
      why = apply(open_probes, &outcome);
      if (!why.empty()) return {{}, std::move(why), 1};
      why = join(std::move(outcome));
    }
    if (!why.empty()) return {{}, std::move(why), kExitBadConfig};
    membership_.settings = ring_settings(table_);
    membership_.record_path = path_;
    return {std::move(membership_)};
  }

 private:
  [[nodiscard]] bool joins() const { return !membership_.contacts.empty(); }
  [[nodiscard]] std::string data_path() const { return config_.storage.path.get() + "/db"; }
  [[nodiscard]] bool is_durable() const { return config_.storage.mode == StorageMode::kDurable; }

  // A membership under another name becomes the node's own, unless it has one.
  [[nodiscard]] std::string take_file(const std::filesystem::path& copy) const {
    std::error_code error;
    if (!std::filesystem::exists(copy, error) || std::filesystem::exists(path_, error)) return "";
    std::filesystem::rename(copy, path_, error);
    return error ? copy.string() + ": " + error.message() : "";
  }

  // ring.seeds still says where founders are.
  [[nodiscard]] std::vector<PeerAddress> addresses_of(const MemberRecord& record) const {
    const RingDocument& document = record.document;
    std::vector<PeerAddress> addresses = record.addresses;
    addresses.resize(document.members.size());
    for (const Topology::Node& seed : membership_.topology.nodes()) {
      const RackNumber rack = document.find_rack(seed.dc, seed.rack);
      for (NodeIndex node = 0; node < addresses.size(); ++node) {
        const RingDocument::Member& member = document.members[node];
        const bool is_it = member.rack == rack && member.founded_with == seed.tokens;
        if (is_it && seed.address != member.address) addresses[node] = seed.address;
      }
    }
    return addresses;
  }

  [[nodiscard]] bool is_spare_of_other_place(const MemberRecord& record) const {
    const RingDocument& document = record.document;
    const RingDocument::Member& own = document.members[record.self];
    const RingDocument::Rack& rack = document.racks[own.rack - 1];
    return own.role == Role::kSpare && !document.votes(record.self) &&
           ((table_.is_given("ring.dc") && config_.ring.dc.get() != document.dcs[rack.dc]) ||
            (table_.is_given("ring.rack") && config_.ring.rack.get() != rack.name));
  }

  [[nodiscard]] std::string drop_if_outdated(std::optional<MemberRecord>* stored) {
    const MemberRecord& record = **stored;
    if (record.has_left) {
      if (!joins()) {
        return "this node has left its ring. Start it with ring.join to let it join anew, or "
               "delete " +
               path_;
      }
      stored->reset();
      return empty_directory("this node has left its ring: it drops its data, and joins anew");
    }
    if (joins() && is_spare_of_other_place(record)) {
      stored->reset();
      return empty_directory("this spare has got another place: it joins anew");
    }
    if (record.document.members[record.self].is_gone()) {
      return std::string(kWasRemoved) + "; its membership is in " + path_;
    }
    // Epoch 0 follows from ring.seeds.
    if (record.document.epoch == 0 && !joins() && !membership_.alone) stored->reset();
    return "";
  }

  // What it has not erased yet is with the others, who may have deleted it since.
  [[nodiscard]] std::string empty_directory(std::string_view why) {
    log_.write(LogLevel::kNotice, why);
    std::error_code error;
    if (is_durable()) {
      std::filesystem::remove_all(data_path(), error);
      if (!error) error = sync_name(data_path());
    }
    if (!error) std::filesystem::remove(path_, error);
    return error ? "storage.path: cannot empty it: " + error.message() : "";
  }

  // A node that the ring has admitted, and that then fails to start, would hold up its changes.
  [[nodiscard]] std::string prepare() {
    const auto is_remote = [](const PeerAddress& each) { return !is_loopback_host(each.host); };
    if (!table_.is_given("peer.listen") && std::ranges::any_of(membership_.contacts, is_remote)) {
      return "peer.listen: expected an address of this machine that the other nodes reach, since "
             "ring.join names another machine; the default is " +
             config_.peer.listen.get();
    }
    const std::string folder = std::filesystem::path(path_).parent_path();
    std::error_code error = make_folder(folder);
    if (!error && ::access(folder.c_str(), W_OK) != 0) error.assign(errno, std::generic_category());
    if (error)
      return "storage.path: cannot store the node's membership in " + folder + ": " +
             error.message();
    std::optional<std::string> why = certificates_.read_for_peers();
    Listener trial(config_, log_, certificates_, {});
    if (!why) why = trial.listen_to_peers(config_.peer.listen.get());
    if (!why) why = trial.listen(config_.client.listen.get());
    return why.value_or("");
  }

  [[nodiscard]] JoinOutcome ask() {
    const PlaceClaim& claim = membership_.claim;
    const PeerAddress& address = claim.listed.port != 0 ? claim.listed : claim.listens;
    Join join;
    join.applicant = {.name = config_.ring.node.get(),
                      .dc = config_.ring.dc.get(),
                      .rack = config_.ring.rack.get(),
                      .host = address.host,
                      .port = address.port,
                      .wants_ranges = config_.ring.tokens.get() == "auto",
                      .limit_bytes = data_limit_bytes(config_, limits_)};
    join.settings = demanded_settings(table_);
    std::error_code unknown;
    join.has_data = is_durable() && std::filesystem::exists(data_path() + "/CURRENT", unknown);
    log_.write(LogLevel::kNotice, "asking to join the ring",
               {{"contacts", config_.ring.join.get()}});
    Systemd systemd([](const std::string&) {});  // The server will tell of such a failure.
    systemd.await([] { return "asking to join the ring"; });
    // The first process of a container gets no signal that it does not handle.
    for (const int signal : {SIGTERM, SIGINT}) std::signal(signal, [](int) { ::_exit(0); });
    return ask_to_join(std::move(join), membership_.contacts, config_.peer,
                       certificates_.for_peers().get(), log_);
  }

  // Returns why the node cannot ask.
  [[nodiscard]] std::string apply(const OpenProbes& open_probes, JoinOutcome* outcome) {
    std::string why = prepare();
    if (why.empty()) why = open_probes().value_or("");
    if (why.empty()) *outcome = ask();
    return why;
  }

  void warn_of_own_levels(const std::vector<RingSetting>& of_ring) const {
    constexpr std::string_view kLevels[] = {"ring.read_consistency", "ring.write_consistency"};
    for (const auto& [name, own] : table_.get(kLevels)) {
      const std::string value = chosen_level(of_ring, name).value_or("dc_quorum");
      if (own == value) continue;
      log_.write(LogLevel::kWarning,
                 "this node is configured with another level than its contact, and keeps it",
                 {{"name", name}, {"value", own}, {"contact", value}});
    }
  }

  [[nodiscard]] std::string join(JoinOutcome outcome) {
    JoinAnswer& answer = outcome.answer;
    if (answer.result == JoinAnswer::Result::kRefused) {
      return "cannot join the ring at " + outcome.contact + ": " + answer.reason;
    }
    std::optional<RingDocument> document = RingDocument::read(answer.document);
    if (!document || answer.node >= document->members.size()) {
      return outcome.contact + " has sent a broken list of members";
    }
    MemberRecord record{answer.node, std::move(*document), std::move(answer.settings),
                        config_.peer.listen.get()};
    if (std::string why = resume(record); !why.empty()) return why;
    if (outcome.certified && !names_member(*outcome.certified)) {
      return outcome.contact + " has a certificate that names no member of its ring";
    }
    warn_of_own_levels(record.settings);
    const RingDocument::Member& own = record.document.members[record.self];
    log_.write(LogLevel::kNotice,
               own.role == Role::kSpare
                   ? "this node has joined the ring as a spare, without keys: " +
                         command_to_add(membership_.topology, record.self, own.address) +
                         " makes it a replica"
               : own.tokens.empty() ? "this node has joined the ring"
                                    : "this node takes the place of a member",
               {{"contact", outcome.contact}, {"name", own.name}});
    record.settings = ring_settings(table_);
    return write_member_record(path_, std::move(record));
  }

  [[nodiscard]] bool names_member(const std::vector<std::string>& uris) const {
    const Topology& topology = membership_.topology;
    const std::string cluster = config_.ring.cluster.get();
    for (NodeIndex index = 0; index < topology.nodes().size(); ++index) {
      const Topology::Node& node = topology.node(index);
      const NodeName name{cluster, node.dc, node.rack, topology.member(index).founded_with};
      if (judge_names(uris, name, config_.peer.tls_require_name).empty()) return true;
    }
    return false;
  }

  [[nodiscard]] std::string take_place(const Topology::Node& own) {
    for (const auto& [name, stored, configured] :
         {std::tuple("ring.dc", own.dc, config_.ring.dc.get()),
          std::tuple("ring.rack", own.rack, config_.ring.rack.get())}) {
      if (table_.is_given(name) && stored != configured) {
        return std::string(name) + ": expected '" + stored + "', as " + path_ + " has it; got '" +
               configured + "'";
      }
      if (!table_.adopt(name, stored)) return path_ + ": " + name + " is broken";
    }
    return "";
  }

  [[nodiscard]] std::string resume(MemberRecord record) {
    // Whoever keeps a founder's configuration can return a setting to its default there.
    const bool has_seeds = !membership_.alone && !joins();
    // The configuration of a node that RING CREATE has made a member may be that of a single one.
    if (membership_.alone && !table_.is_given("peer.listen"))
      config_.peer.listen.set(record.listen);
    membership_.alone = false;
    membership_.self = record.self;
    membership_.addresses = addresses_of(record);
    membership_.topology =
        Topology(std::make_shared<const RingDocument>(std::move(record.document)));
    std::string why = take_place(membership_.topology.node(record.self));
    if (why.empty()) why = adopt_settings(record.settings, /*only_fixed=*/has_seeds, table_);
    return why.empty() ? read_claim(config_, &membership_.claim) : why;
  }

  Config& config_;
  ConfigTable& table_;
  const Limits& limits_;
  const Log log_;
  Certificates certificates_;
  std::string path_;
  RingMembership membership_;
};

}  // namespace

RingStart find_ring(Config& config, ConfigTable& table, const Limits& limits,
                    const OpenProbes& open_probes) {
  return RingFinder(config, table, limits).find(open_probes);
}

}  // namespace dyno
