// SPDX-License-Identifier: Apache-2.0
#include "src/backup/s3_access.h"

#include <algorithm>
#include <cstdlib>
#include <initializer_list>

#include "protocol/words.h"
#include "src/config/config_file.h"
#include "src/config/text_file.h"

namespace dyno {
namespace {

// The first that is not empty.
std::string given_or_variable(const std::string& given, std::initializer_list<const char*> names) {
  if (!given.empty()) return given;
  for (const char* name : names) {
    if (const char* value = std::getenv(name); value != nullptr && *value != '\0') return value;
  }
  return "";
}

S3Credentials credentials_of_profile(std::string_view file, const std::string& profile) {
  S3Credentials found;
  bool is_inside = false;
  for (std::string_view line : plain_words(file, "\n")) {
    line = without_margins(line);
    if (line.starts_with('[')) is_inside = line == "[" + profile + "]";
    const size_t equals = line.find('=');
    if (!is_inside || equals == line.npos) continue;
    const std::string_view name = without_margins(line.substr(0, equals));
    const std::string_view value = without_margins(line.substr(equals + 1));
    if (name == "aws_access_key_id") found.id = value;
    if (name == "aws_secret_access_key") found.secret = value;
    if (name == "aws_session_token") found.token = value;
  }
  return found;
}

}  // namespace

BackupTarget BackupTarget::of(const Config::Backup& settings) {
  return {settings.path.get(),       settings.s3_endpoint.get(),
          settings.s3_region.get(),  settings.s3_credentials_file.get(),
          settings.s3_ca_file.get(), settings.s3_encryption_key_file.get()};
}

std::optional<S3Access> S3Access::of(const BackupTarget& target, const std::string& option_head,
                                     std::string* error) {
  const auto refuse = [&](const std::string& why) {
    *error = why;
    return std::nullopt;
  };
  const std::optional<BucketPlace> place = parse_bucket_url(target.path);
  if (!place) return refuse(std::string("expected ") + kBucketUrlForm);
  S3Access access{
      .place = *place,
      .endpoint = given_or_variable(target.endpoint, {"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"}),
      .region = given_or_variable(target.region, {"AWS_REGION", "AWS_DEFAULT_REGION"}),
      .credentials_file = target.credentials_file,
      .ca_file = given_or_variable(target.ca_file, {"AWS_CA_BUNDLE"})};
  if (!is_s3_endpoint(access.endpoint)) {
    return refuse(option_head + "endpoint or AWS_ENDPOINT_URL: expected " + kS3EndpointForm);
  }
  if (access.endpoint.ends_with('/')) access.endpoint.pop_back();
  if (access.region.empty()) access.region = "us-east-1";
  if (!is_s3_name(access.region)) {
    return refuse(option_head + "region or AWS_REGION: expected " + kS3RegionForm);
  }
  if (given_or_variable("", {"AWS_ACCESS_KEY_ID"}).empty()) {
    access.credentials_file =
        given_or_variable(target.credentials_file, {"AWS_SHARED_CREDENTIALS_FILE"});
  }
  if (!access.credentials(error)) return std::nullopt;
  if (target.encryption_key_file.empty()) return access;
  std::string why = "expected a key of 64 hexadecimal digits, as `openssl rand -hex 32` prints";
  if (const std::optional<std::string> file = read_config_file(target.encryption_key_file, why)) {
    access.cipher = BlockCipher::of(without_margins(*file));
  }
  if (!access.cipher) return refuse(target.encryption_key_file + ": " + why);
  return access;
}

std::optional<S3Credentials> S3Access::credentials(std::string* error) const {
  S3Credentials found;
  std::string why;
  if (credentials_file.empty()) {
    found = {given_or_variable("", {"AWS_ACCESS_KEY_ID"}),
             given_or_variable("", {"AWS_SECRET_ACCESS_KEY"}),
             given_or_variable("", {"AWS_SESSION_TOKEN"})};
    why = "expected a credentials file for S3, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY";
  } else if (const std::optional<std::string> file = read_config_file(credentials_file, why)) {
    std::string profile = given_or_variable("", {"AWS_PROFILE"});
    if (profile.empty()) profile = "default";
    found = credentials_of_profile(*file, profile);
    why = "expected aws_access_key_id and aws_secret_access_key under [" + profile + "]";
  }
  // These two go into headers.
  const bool is_plain =
      std::ranges::all_of(found.id + found.token, [](char ch) { return ch > ' ' && ch < '\x7f'; });
  if (!is_plain) why = "expected credentials for S3 without blanks and control characters";
  if (is_plain && !found.id.empty() && !found.secret.empty()) return found;
  *error = credentials_file.empty() ? why : credentials_file + ": " + why;
  return std::nullopt;
}

}  // namespace dyno
