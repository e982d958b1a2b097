// SPDX-License-Identifier: Apache-2.0
#include "src/backup/backup_source.h"

#include <algorithm>
#include <cstdlib>
#include <utility>
#include <vector>

namespace dyno {

BackupSource::~BackupSource() {
  std::error_code ignored;
  if (!copy_.empty()) std::filesystem::remove_all(copy_, ignored);
}

std::string BackupSource::open(const BackupTarget& target) {
  if (!names_bucket(target.path)) {
    if (target != BackupTarget{target.path}) return "the options --s3-* need s3://BUCKET/PREFIX";
    return listing_.read(target.path);
  }
  std::string error;
  const std::optional<S3Access> access = S3Access::of(target, "--s3-", &error);
  if (!access) return error;
  std::error_code failure;
  std::string name = std::filesystem::temp_directory_path(failure) / "dyno-restore-XXXXXX";
  if (failure || ::mkdtemp(name.data()) == nullptr) return "cannot make a directory in TMPDIR";
  copy_ = name;
  url_ = access->url();
  chains_.emplace(*access, goes_on_);
  return read_outlines();
}

std::string BackupSource::read_outlines() {
  std::vector<std::string> names;
  std::string error = chains_->list(&names);
  std::string refusal = url_ + " has no backups";
  for (size_t i = 0; i < names.size() && error.empty(); ++i) {
    std::string damage;
    error = chains_->outline(copy_ / names[i], BucketChains::Outline::kIndex, &damage);
    std::optional<Chain> chain = Chain::read(copy_ / names[i]);
    if (!chain) continue;
    if (!damage.empty()) chain->damage = damage;
    if (!refusal.empty()) refusal = chain->base.unix_ms == 0 ? chain->damage : "";
    listing_.add(std::move(*chain));
  }
  return error.empty() ? refusal : error;
}

std::string BackupSource::download(const RestorePoint& point,
                                   const BucketChains::Progress& progress) {
  uint64_t done = 0;
  for (const auto& [path, size] : point.files()) {
    const uint64_t wanted = size;
    std::string error = chains_->download(path, wanted, [&](uint64_t bytes) {
      progress(std::min(done + std::min(bytes, wanted), point.size()));
    });
    if (!error.empty()) return error;
    done += size;
  }
  return "";
}

std::string BackupSource::for_people(std::string text) const {
  const std::string path = copy_.string() + "/";
  for (size_t at = 0; is_bucket() && (at = text.find(path, at)) != text.npos; at += url_.size()) {
    text.replace(at, path.size(), url_);
  }
  return text;
}

}  // namespace dyno
