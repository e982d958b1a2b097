// SPDX-License-Identifier: Apache-2.0
//
// The TLS certificates that this process shows to clients and other nodes, and what it demands of
// theirs, as configured. They can be renewed while it serves: a connection uses the certificates
// that are current when it begins.
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "protocol/token.h"
#include "src/config/config.h"
#include "src/os/tls_stream.h"

namespace dyno {

class Certificates {
 public:
  explicit Certificates(const Config& config) : config_(config) {}

  // Says which tokens the node was founded with; otherwise ring.tokens does. Before follow().
  void name_own(std::vector<Token> tokens) { own_tokens_ = std::move(tokens); }
  // Read the files again. On failure the answer names the wrong setting and the reason, and the
  // previous certificates stay in use.
  [[nodiscard]] std::optional<std::string> read_for_clients();
  [[nodiscard]] std::optional<std::string> read_for_peers();
  // Reads all files, and again whenever CONFIG SET names a file, even the same one. REQUIRES:
  // called before other threads start.
  [[nodiscard]] std::optional<std::string> follow(ConfigTable& table);

  // Reads all files again if any of them has changed since the last call, and says what is wrong
  // with them. Always called by the same thread.
  [[nodiscard]] std::optional<std::string> renew();

  // Any thread. Null if TLS is not configured.
  [[nodiscard]] std::shared_ptr<const TlsContext> for_clients() const;
  [[nodiscard]] std::shared_ptr<const TlsContext> for_peers() const;
  // Any thread. Of the files that are in use: see TlsContext::expiry_s().
  struct Expiry {
    std::string setting;
    int64_t at_s = 0;
  };
  [[nodiscard]] std::vector<Expiry> expiries() const;

 private:
  using Context = std::shared_ptr<const TlsContext>;
  [[nodiscard]] std::optional<std::string> read(const char* section, const TlsFiles& files,
                                                TlsDemand demand, Context* context,
                                                const TlsStream::Vet& vet = {});

  // When each file was last written, as a text that is only good for comparing.
  [[nodiscard]] std::string times() const;

  [[nodiscard]] std::string judge_own(std::span<const std::string> uris) const;

  const Config& config_;
  std::optional<std::vector<Token>> own_tokens_;
  std::string seen_times_;  // times(), as of the last renew().
  mutable std::mutex mutex_;
  Context for_clients_;  // Guarded by mutex_, as is what follows.
  Context for_peers_;
};

}  // namespace dyno
