// SPDX-License-Identifier: Apache-2.0
//
// Where a bucket of S3 is, and the secrets for it. They come from settings, from files and from
// the environment variables of AWS' tools, and from nowhere else: there is no default endpoint, and
// no service is asked for credentials. No error shows a secret.
#pragma once

#include <optional>
#include <string>

#include "src/backup/block_cipher.h"
#include "src/config/config.h"
#include "src/config/transfer_values.h"

namespace dyno {

// backup.path and the settings backup.s3_*, or the options of a restore.
struct BackupTarget {
  [[nodiscard]] static BackupTarget of(const Config::Backup& settings);
  bool operator==(const BackupTarget&) const = default;

  std::string path = {};
  std::string endpoint = {};
  std::string region = {};
  std::string credentials_file = {};
  std::string ca_file = {};
  std::string encryption_key_file = {};
};

struct S3Credentials {
  std::string id;
  std::string secret;
  std::string token;  // Empty: none.
};

struct S3Access {
  // Nothing, with `error` set, if something is missing or malformed. Its names of options begin
  // with `option_head`.
  [[nodiscard]] static std::optional<S3Access> of(const BackupTarget& target,
                                                  const std::string& option_head,
                                                  std::string* error);

  // Reads them anew, since temporary ones are replaced. Nothing, with `error` set, without any.
  [[nodiscard]] std::optional<S3Credentials> credentials(std::string* error) const;
  // Ends with a slash.
  [[nodiscard]] std::string url() const { return "s3://" + place.bucket + "/" + place.prefix; }

  BucketPlace place = {};
  std::string endpoint = {};  // Without a slash at its end.
  std::string region = {};
  std::string credentials_file = {};  // Empty: the environment has them.
  std::string ca_file = {};           // Empty: those of the system.
  std::optional<BlockCipher> cipher = {};
};

}  // namespace dyno
