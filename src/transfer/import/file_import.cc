// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/import/file_import.h"

#include <algorithm>
#include <numeric>
#include <optional>
#include <utility>

#include "engine/disk/store/folder.h"
#include "protocol/number.h"
#include "protocol/words.h"
#include "src/transfer/import/command_reader.h"

namespace dyno {
namespace {

std::string at_offset(uint64_t offset, const std::string& error) {
  return "at offset " + std::to_string(offset) + ": " + error;
}

// An array of a few words, or the annotation of a time.
bool begins_with_command(FileSource& file) {
  constexpr size_t kHeadBytes = 16;
  static_cast<void>(file.fill_to(kHeadBytes));
  const std::string_view head = file.unread().substr(0, kHeadBytes);
  const size_t end = head.find("\r\n$");
  return head.starts_with("#TS:") ||
         (head.starts_with('*') && end != head.npos && parse_uint64(head.substr(1, end - 1)));
}

std::string list_manifest(const std::filesystem::path& path, std::vector<std::string>* files) {
  constexpr uint64_t kManifestBytesMax = 1 << 20;
  FileSource manifest(path, kManifestBytesMax);
  static_cast<void>(manifest.fill_to(manifest.size()));
  return manifest.error().empty() ? parse_aof_manifest(manifest.unread(), files) : manifest.error();
}

}  // namespace

std::string FileImport::open(const std::filesystem::path& path) {
  std::vector<std::filesystem::path> paths = {path};
  if (std::error_code error; std::filesystem::is_directory(path, error)) {
    paths = files_in(path).files;
    std::erase_if(paths, [](const std::filesystem::path& each) {
      return each.extension() != ".manifest" || each.filename().string().starts_with("temp-");
    });
    if (paths.size() != 1) {
      return path.string() + ": expected an append-only directory, with one file *.manifest";
    }
  }
  if (const std::filesystem::path manifest = paths.front(); manifest.extension() == ".manifest") {
    std::vector<std::string> names;
    const std::string error = list_manifest(manifest, &names);
    if (!error.empty()) return manifest.string() + ": " + error;
    paths.clear();
    for (const std::string& name : names) paths.push_back(manifest.parent_path() / name);
  }
  for (const std::filesystem::path& each : paths) {
    const FileSource file(each);
    if (!file.error().empty()) return each.string() + ": " + file.error();
    if (file.size() == 0 && each.extension() != ".aof") return each.string() + ": it is empty";
    parts_.push_back({each, file.size()});
  }
  return "";
}

uint64_t FileImport::size() const {
  return std::accumulate(parts_.begin(), parts_.end(), uint64_t{0},
                         [](uint64_t sum, const Part& part) { return sum + part.size; });
}

std::string FileImport::check(Omissions& omissions, const Progress& progress) {
  const auto record = [&](const RdbRecord& each) {
    if (each.kind == RdbRecord::Kind::kCommand) ++command_count_;
    return each.kind == RdbRecord::Kind::kForeignKey ? omissions.leave_out(each) : "";
  };
  const auto command = [this](Words) { return ++command_count_, std::string(); };
  return read_all({record, command, progress});
}

uint64_t FileImport::drop_torn_end() {
  if (torn_bytes_ != 0) parts_.back().size -= torn_bytes_;
  return std::exchange(torn_bytes_, 0);
}

std::string FileImport::run(Importer& importer, const Progress& progress) {
  const auto record = [&](const RdbRecord& each) {
    return importer.add(each) ? "" : importer.failure().why;
  };
  const auto command = [&](Words words) {
    return importer.apply(words) ? "" : importer.failure().why;
  };
  std::string error = read_all({record, command, progress});
  if (!importer.settle() && error.empty()) error = importer.failure().why;
  return error;
}

std::string FileImport::read_all(const Visitor& visitor) {
  uint64_t before = 0;
  for (const Part& part : parts_) {
    FileSource file(part.path, part.size);
    std::string error = read_part(file, before, visitor);
    if (!file.error().empty()) error = file.error();
    if (!error.empty()) return part.path.string() + ": " + error;
    before += part.size;
  }
  return "";
}

// An append-only file may begin with an RDB file.
std::string FileImport::read_part(FileSource& file, uint64_t before, const Visitor& visitor) {
  if (!file.fill()) return "";
  if (file.unread().front() == '*' || file.unread().front() == '#') {
    return read_commands(file, before, visitor);
  }
  RdbReader reader(file);
  bool is_preamble = false;
  for (RdbRecord record; reader.next(&record);) {
    is_preamble |= record.kind == RdbRecord::Kind::kAux && record.body == "1" &&
                   (record.name == "aof-preamble" || record.name == "aof-base");
    if (std::string error = visitor.record(record); !error.empty()) return error;
    if (!visitor.progress(before + reader.stored_offset())) return kInterrupted;
  }
  if (!reader.error().empty()) return reader.error();
  // redis-cli leaves an end mark in a pipe, and the end of a longer file that it has overwritten.
  return is_preamble || begins_with_command(file) ? read_commands(file, before, visitor) : "";
}

std::string FileImport::read_commands(FileSource& file, uint64_t before, const Visitor& visitor) {
  CommandReader reader(file);
  uint64_t complete = file.offset();
  bool is_in_transaction = false;
  do {
    for (Words words = reader.next(); !words.empty(); words = reader.next()) {
      if (std::string error = visitor.command(words); !error.empty()) return error;
      is_in_transaction =
          is_word(words[0], "MULTI") || (is_in_transaction && !is_word(words[0], "EXEC"));
      if (!is_in_transaction) complete = file.offset();
      if (!visitor.progress(before + file.offset())) return kInterrupted;
    }
    if (!reader.error().empty()) return at_offset(file.offset(), reader.error());
  } while (file.fill());
  if (file.unread().empty() && !is_in_transaction) return "";
  if (before + file.size() == size() && file.error().empty()) torn_bytes_ = file.size() - complete;
  return at_offset(complete,
                   "the last command or transaction is truncated; redis-check-aof --fix drops it");
}

}  // namespace dyno
