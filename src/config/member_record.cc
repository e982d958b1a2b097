// SPDX-License-Identifier: Apache-2.0
#include "src/config/member_record.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <algorithm>
#include <filesystem>
#include <string_view>
#include <utility>

#include "engine/disk/store/folder.h"
#include "protocol/peer_message.h"
#include "src/config/config_file.h"

namespace dyno {
namespace {

constexpr std::string_view kRecordHead = "dyno membership 1\n";
constexpr size_t kRecordBytesMax = size_t{64} << 20;

struct StoredAddress : PeerAddress {
  void visit(auto& codec) { codec(host, port); }
};
struct StoredRecord {
  MemberRecord record;
  std::string document;
  std::vector<StoredAddress> addresses;

  void visit(auto& codec) {
    codec(record.self, document, record.settings, record.listen, addresses, record.has_left);
  }
};

std::string record_checksum(std::string_view bytes) {
  const uint64_t sum = XXH3_64bits(bytes.data(), bytes.size());
  std::string digits;
  for (int shift = 0; shift < 64; shift += 8) digits += static_cast<char>(sum >> shift);
  return digits;
}

std::optional<MemberRecord> parse_member_record(std::string_view file) {
  if (file.size() < kRecordHead.size() + sizeof(uint64_t)) return {};
  const std::string_view covered = file.substr(0, file.size() - sizeof(uint64_t));
  StoredRecord stored;
  if (!file.starts_with(kRecordHead) || !file.ends_with(record_checksum(covered)) ||
      !read_body(covered.substr(kRecordHead.size()), &stored)) {
    return {};
  }
  std::optional<RingDocument> document = RingDocument::read(stored.document);
  if (!document || stored.record.self >= document->members.size()) return {};
  stored.record.document = std::move(*document);
  stored.record.addresses.assign(stored.addresses.begin(), stored.addresses.end());
  return std::move(stored.record);
}

}  // namespace

std::string member_record_path(const Config& config) {
  if (config.storage.mode != StorageMode::kDurable) return member_record_path_of_cache(config);
  return config.storage.path.get() + "/" + std::string(kMemberFile);
}

std::string member_record_path_of_cache(const Config& config) {
  const std::string folder = config.storage.path.empty() ? "." : config.storage.path.get();
  std::string name = config.ring.node.get();
  if (name.empty()) {
    // A node that RING CREATE has made a member has no peer address in its configuration.
    const bool is_single = config.ring.seeds.empty() && config.ring.join.empty();
    const std::string clients = config.client.listen.get();
    name = is_single ? clients.substr(0, clients.find(' ')) : config.peer.listen.get();
  }
  std::ranges::replace_if(
      name, [](char c) { return c == '/' || c == ':' || c == '*'; }, '_');
  return folder + "/membership-" + name;
}

std::string read_member_record(const std::string& path, std::optional<MemberRecord>* record) {
  // A single node in memory may run where it cannot even look for files.
  if (std::error_code unknown; !std::filesystem::exists(path, unknown)) return "";
  std::string why;
  const std::optional<std::string> file = read_config_file(path, why, kRecordBytesMax);
  if (!file) return path + ": cannot read the node's membership: " + why;
  *record = parse_member_record(*file);
  if (*record) return "";
  return path +
         ": the node's membership is damaged, or of a newer version. Delete this file, and start "
         "the node with ring.join while its ring runs";
}

std::string write_member_record(const std::string& path, MemberRecord record) {
  StoredRecord stored{std::move(record), {}, {}};
  stored.document = stored.record.document.bytes();
  for (const PeerAddress& address : stored.record.addresses) stored.addresses.push_back({address});
  const std::string covered = std::string(kRecordHead) + body_of(stored);
  const std::error_code error = make_folder(std::filesystem::path(path).parent_path());
  // It has the seed of the hash, which may be a secret.
  const std::optional<std::string> why =
      error ? error.message() : replace_file(path, covered + record_checksum(covered), 0600);
  return why ? path + ": cannot store the node's membership: " + *why : "";
}

}  // namespace dyno
