// SPDX-License-Identifier: Apache-2.0
//
// Signatures with the files of TLS, for a connection that has none. Part of tls_stream.cc.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "src/os/tls_stream.h"

namespace dyno {

struct TlsSignature {
  std::string certificates;  // In PEM form, the signer's first.
  std::string bytes;
};

// Nothing if the certificate or the key cannot be used.
[[nodiscard]] std::optional<TlsSignature> tls_sign(const TlsFiles& files, std::string_view text);
// The URIs in the signer's certificate; nothing unless it has signed this text, and is valid for a
// TLS client by the authority in that file.
[[nodiscard]] std::optional<std::vector<std::string>> tls_signer(const TlsSignature& signature,
                                                                 std::string_view text,
                                                                 const std::string& authority);

}  // namespace dyno
