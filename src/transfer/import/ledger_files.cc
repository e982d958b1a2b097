// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/import/ledger_files.h"

#include "engine/disk/store/folder.h"
#include "engine/types/crc64.h"

namespace dyno {

LedgerFiles::LedgerFiles(const Config& config)
    : folder_(std::filesystem::path(config.storage.path.get()) / "import"),
      node_(config.storage.mode != StorageMode::kOff
                ? "keys"
                : "keys-" + std::to_string(crc64(config.peer.listen.get()))) {}

bool LedgerFiles::has_active() const {
  std::error_code error;
  return std::filesystem::exists(active(), error);
}

std::filesystem::path LedgerFiles::ended(const SourceAddress& source) const {
  return folder_ / (node_ + "-" + source.host + "-" + std::to_string(source.port));
}

std::string LedgerFiles::begin(const SourceAddress& source) const {
  std::error_code error = make_folder(folder_);
  if (error) {
    return "the names of imported keys are kept in storage.path, but " + folder_.string() +
           " cannot be made: " + error.message();
  }
  if (!has_active()) std::filesystem::rename(ended(source), active(), error);
  return "";
}

void LedgerFiles::end(const SourceAddress* source) const {
  std::error_code error;
  if (source != nullptr && std::filesystem::file_size(active(), error) != 0) {
    std::filesystem::rename(active(), ended(*source), error);
  }
  std::filesystem::remove(active(), error);
  std::filesystem::remove(folder_, error);
}

}  // namespace dyno
