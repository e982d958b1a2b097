// SPDX-License-Identifier: Apache-2.0
#include "src/config/certificates.h"

#include <sys/stat.h>

#include <utility>
#include <vector>

#include "src/config/certificate_names.h"
#include "src/config/ring_membership.h"

namespace dyno {
namespace {

std::string setting_name(const char* section, TlsFile file) {
  static constexpr const char* kKeys[] = {".tls_cert_file", ".tls_key_file", ".tls_ca_file"};
  return std::string(section) + kKeys[static_cast<size_t>(file)];
}

const std::string& path_of(const TlsFiles& files, TlsFile file) {
  if (file == TlsFile::kCertificate) return files.certificate;
  return file == TlsFile::kKey ? files.key : files.authority;
}

}  // namespace

// The others would refuse it, but only when they dial again, perhaps weeks later.
std::string Certificates::judge_own(std::span<const std::string> uris) const {
  const Config::Ring& ring = config_.ring;
  std::vector<Token> tokens = own_tokens_.value_or(std::vector<Token>());
  if (!own_tokens_) {
    if (!ring.join.empty()) return "";  // It does not know the name of its ring yet.
    if (std::string why = read_tokens(ring, &tokens); !why.empty()) return why;
  }
  return judge_names(uris, {ring.cluster.get(), ring.dc.get(), ring.rack.get(), tokens},
                     /*requires_name=*/false);
}

std::optional<std::string> Certificates::read(const char* section, const TlsFiles& files,
                                              TlsDemand demand, Context* context,
                                              const TlsStream::Vet& vet) {
  for (TlsFile file : {TlsFile::kCertificate, TlsFile::kKey, TlsFile::kAuthority}) {
    if (!path_of(files, file).empty()) continue;
    if (file == TlsFile::kAuthority && demand == TlsDemand::kNone) continue;
    return setting_name(section, file) + ": expected a file, since " +
           (file == TlsFile::kAuthority ? "certificates are asked for" : "TLS is configured");
  }
  TlsContext::Refusal refusal;
  Context made = TlsContext::read(files, demand, &refusal);
  if (made != nullptr && vet) refusal = {TlsFile::kCertificate, vet(made->uris())};
  if (made == nullptr || !refusal.why.empty()) {
    return setting_name(section, refusal.file) + ": " + path_of(files, refusal.file) + ": " +
           refusal.why;
  }
  const std::lock_guard lock(mutex_);
  *context = std::move(made);
  return std::nullopt;
}

std::optional<std::string> Certificates::read_for_clients() {
  const Config::Client& client = config_.client;
  if (client.tls_listen.empty()) return std::nullopt;
  const TlsFiles files = {client.tls_cert_file.get(), client.tls_key_file.get(),
                          client.tls_ca_file.get()};
  TlsDemand demand = files.authority.empty() ? TlsDemand::kNone : TlsDemand::kRequired;
  switch (client.tls_auth_clients.load()) {
    case TlsAuthClients::kAuto:
      break;
    case TlsAuthClients::kYes:
      demand = TlsDemand::kRequired;
      break;
    case TlsAuthClients::kOptional:
      demand = TlsDemand::kOptional;
      break;
    case TlsAuthClients::kNo:
      demand = TlsDemand::kNone;
      break;
  }
  return read("client", files, demand, &for_clients_);
}

std::optional<std::string> Certificates::read_for_peers() {
  const Config::Peer& peer = config_.peer;
  const TlsFiles files = {peer.tls_cert_file.get(), peer.tls_key_file.get(),
                          peer.tls_ca_file.get()};
  // If only files are set, encrypted links are accepted, but none is dialed.
  const bool has_files =
      !files.certificate.empty() || !files.key.empty() || !files.authority.empty();
  if (peer.encrypt.load() == PeerEncrypt::kNone && !has_files) {
    const std::lock_guard lock(mutex_);
    for_peers_ = nullptr;
    return std::nullopt;
  }
  return read("peer", files, TlsDemand::kRequired, &for_peers_,
              [this](auto uris) { return judge_own(uris); });
}

std::optional<std::string> Certificates::follow(ConfigTable& table) {
  for (const char* name : {"client.tls_cert_file", "client.tls_key_file", "client.tls_ca_file",
                           "client.tls_auth_clients"}) {
    table.on_change(name, [this] { return read_for_clients(); });
  }
  for (const char* name : {"peer.tls_cert_file", "peer.tls_key_file", "peer.tls_ca_file"}) {
    table.on_change(name, [this] { return read_for_peers(); });
  }
  auto error = read_for_clients();
  return error ? error : read_for_peers();
}

std::string Certificates::times() const {
  std::string text;
  for (const ConfigText* path :
       {&config_.client.tls_cert_file, &config_.client.tls_key_file, &config_.client.tls_ca_file,
        &config_.peer.tls_cert_file, &config_.peer.tls_key_file, &config_.peer.tls_ca_file}) {
    struct stat file;
    if (path->empty() || ::stat(path->get().c_str(), &file) != 0) continue;
    // Unlike the time of modification, this one also shows a change of the owner or the mode.
    text += std::to_string(file.st_ctim.tv_sec) + "." + std::to_string(file.st_ctim.tv_nsec) + " ";
  }
  return text;
}

std::optional<std::string> Certificates::renew() {
  std::string times = this->times();
  if (times == seen_times_) return std::nullopt;
  const bool is_first = seen_times_.empty();
  seen_times_ = std::move(times);
  if (is_first) return std::nullopt;
  const auto of_clients = read_for_clients();
  const auto of_peers = read_for_peers();
  if (of_clients && of_peers) return *of_clients + "; " + *of_peers;
  return of_clients ? of_clients : of_peers;
}

std::shared_ptr<const TlsContext> Certificates::for_clients() const {
  const std::lock_guard lock(mutex_);
  return for_clients_;
}

std::shared_ptr<const TlsContext> Certificates::for_peers() const {
  const std::lock_guard lock(mutex_);
  return for_peers_;
}

std::vector<Certificates::Expiry> Certificates::expiries() const {
  std::vector<Expiry> expiries;
  for (const auto& [section, context] :
       {std::pair("client", for_clients()), {"peer", for_peers()}}) {
    if (context == nullptr) continue;
    for (const TlsFile file : {TlsFile::kCertificate, TlsFile::kAuthority}) {
      if (const auto at_s = context->expiry_s(file))
        expiries.push_back({setting_name(section, file), *at_s});
    }
  }
  return expiries;
}

}  // namespace dyno
