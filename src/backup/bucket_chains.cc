// SPDX-License-Identifier: Apache-2.0
#include "src/backup/bucket_chains.h"

#include <algorithm>
#include <charconv>
#include <fstream>

#include "src/backup/chain.h"
#include "src/transfer/formats/plain_file.h"

namespace dyno {
namespace {

constexpr size_t kPieceBlockBytes = size_t{5} << 20;
static_assert(kPieceBlockBytes >= Bucket::kPartBytesMin);
constexpr size_t kPieceOffsetDigits = 20;
constexpr char kEncryptedPieceEnd[] = ".enc";

// CHAIN/FILE/
std::string head_of_pieces(const std::filesystem::path& path) {
  return path.parent_path().filename().string() + "/" + path.filename().string() + "/";
}

std::string place_in_chain(const std::filesystem::path& path, uint64_t offset) {
  const std::string digits = std::to_string(offset);
  return head_of_pieces(path) + std::string(kPieceOffsetDigits - digits.size(), '0') + digits;
}

uint64_t count_blocks(uint64_t bytes, uint64_t block_bytes) {
  return (bytes + block_bytes - 1) / block_bytes;
}

}  // namespace

std::string read_file_range(const std::filesystem::path& path, uint64_t offset, size_t size,
                            std::string* bytes) {
  bytes->reserve(size + BlockCipher::kAddedBytes);
  bytes->resize(size);
  std::ifstream file(path, std::ios::binary);
  file.seekg(static_cast<std::streamoff>(offset));
  file.read(bytes->data(), static_cast<std::streamsize>(size));
  return file ? "" : path.string() + ": it cannot be read at offset " + std::to_string(offset);
}

std::string BucketChains::list(std::vector<std::string>* names) {
  std::string error = bucket_.list_folders(names);
  std::erase_if(*names, [](const std::string& name) { return !Chain::is_name(name); });
  return error;
}

BucketChains::Pieces BucketChains::pieces_of(const std::filesystem::path& path,
                                             const std::vector<Bucket::Object>& objects) {
  const std::string head = head_of_pieces(path);
  Pieces pieces;
  for (const auto& [name, size] : objects) {
    if (!name.starts_with(head)) continue;
    Piece piece{name, 0, size, name.ends_with(kEncryptedPieceEnd)};
    std::from_chars(name.data() + head.size(), name.data() + name.size(), piece.offset);
    if (name != place_in_chain(path, piece.offset) + (piece.is_encrypted ? kEncryptedPieceEnd : ""))
      continue;
    const uint64_t added = piece.is_encrypted ? BlockCipher::kAddedBytes : 0;
    piece.size -= std::min(size, added * count_blocks(size, kPieceBlockBytes + added));
    pieces.push_back(std::move(piece));
  }
  return pieces;
}

std::string BucketChains::refusal_of(const Piece& piece, uint64_t offset) const {
  if (piece.offset != offset) return "the object before it is missing, or has a wrong size";
  if (piece.is_encrypted == bucket_.access().cipher.has_value()) return "";
  // Otherwise whoever can write in the bucket could forge a backup.
  return piece.is_encrypted ? "it is encrypted, but no key was given"
                            : "it is not encrypted, but a key was given";
}

std::string BucketChains::fetch(const std::filesystem::path& path, const Pieces& pieces,
                                uint64_t size, const Progress& progress, std::string* damage) {
  const std::optional<BlockCipher>& cipher = bucket_.access().cipher;
  const size_t stored_bytes = kPieceBlockBytes + (cipher ? BlockCipher::kAddedBytes : 0);
  FileSink file(path, FileSink::Open::kEmptied);
  std::string why;
  std::string block;
  const auto goes_on = [&] { return why.empty() && file.size() < size && file.error().empty(); };
  for (auto piece = pieces.begin(); piece != pieces.end() && goes_on(); ++piece) {
    why = refusal_of(*piece, file.size());
    const uint64_t blocks = count_blocks(piece->size, kPieceBlockBytes);
    for (uint64_t number = 0; number < blocks && goes_on(); ++number) {
      std::string error = bucket_.get(piece->name, number * stored_bytes, stored_bytes, &block);
      if (!error.empty()) return error;
      if (cipher) why = cipher->decrypt(place_in_chain(path, file.size()), &block);
      if (why.empty()) file.append(block);
      if (progress) progress(file.size());
    }
    if (!why.empty()) *damage = bucket_.access().url() + piece->name + ": " + why;
  }
  return file.flush() ? "" : file.error();
}

std::string BucketChains::outline(const std::filesystem::path& folder, Outline kind,
                                  std::string* damage) {
  std::vector<Bucket::Object> objects;
  std::string error = bucket_.list(folder.filename().string() + "/", &objects);
  if (!error.empty()) return error;
  std::error_code failure;
  std::filesystem::create_directory(folder, failure);
  for (const char* name : {Chain::kBaseFile, Chain::kCommandsFile}) {
    uint64_t size = 0;
    for (const Piece& piece : pieces_of(folder / name, objects)) {
      if (piece.offset == size) size += piece.size;
    }
    const FileSink made(folder / name, FileSink::Open::kEmptied);
    if (!failure) std::filesystem::resize_file(folder / name, size, failure);
  }
  if (failure) return "cannot write in " + folder.string() + ": " + failure.message();
  std::vector<const char*> names = {Chain::kIncrementalFile, Chain::kIndexFile};
  if (kind == Outline::kWithTip) names.push_back(ChainTip::kFile);
  for (const char* name : names) {
    const Pieces pieces = pieces_of(folder / name, objects);
    const bool is_cut = kind == Outline::kFirstLines && name == names[1];
    if (pieces.empty() || !error.empty()) continue;
    error = fetch(folder / name, pieces, is_cut ? Chain::kFirstLinesBytes : UINT64_MAX, {}, damage);
  }
  return error;
}

std::string BucketChains::download(const std::filesystem::path& path, uint64_t size,
                                   const Progress& progress) {
  std::vector<Bucket::Object> objects;
  std::string damage;
  std::string error = bucket_.list(head_of_pieces(path), &objects);
  if (error.empty()) error = fetch(path, pieces_of(path, objects), size, progress, &damage);
  return error.empty() ? damage : error;
}

std::string BucketChains::has(const std::filesystem::path& path, bool* is_there) {
  std::vector<Bucket::Object> objects;
  std::string error = bucket_.list(head_of_pieces(path), &objects);
  const Pieces pieces = pieces_of(path, objects);
  *is_there = !pieces.empty() && pieces.front().offset == 0;
  return error;
}

std::string BucketChains::put(const std::filesystem::path& path, uint64_t begin, size_t blocks,
                              const Bucket::ReadPart& read) {
  const std::optional<BlockCipher>& cipher = bucket_.access().cipher;
  const std::string name = place_in_chain(path, begin) + (cipher ? kEncryptedPieceEnd : "");
  return bucket_.put(name, blocks, [&](size_t number, std::string* block) {
    std::string error = read(number, block);
    if (!error.empty() || !cipher) return error;
    return cipher->encrypt(place_in_chain(path, begin + number * kPieceBlockBytes), block);
  });
}

std::string BucketChains::upload(const std::filesystem::path& path, uint64_t begin, uint64_t end) {
  const auto read = [&](size_t number, std::string* block) {
    const uint64_t offset = begin + number * kPieceBlockBytes;
    return read_file_range(path, offset, std::min<uint64_t>(kPieceBlockBytes, end - offset), block);
  };
  return put(path, begin, count_blocks(end - begin, kPieceBlockBytes), read);
}

std::string BucketChains::upload(const std::filesystem::path& path, const std::string& bytes) {
  return put(path, 0, 1, [&](size_t, std::string* block) {
    *block = bytes;
    return std::string();
  });
}

std::string BucketChains::remove(const std::string& name) {
  std::vector<Bucket::Object> objects;
  std::string error = bucket_.list(name + "/", &objects);
  // Without its index it is no backup, also if the rest fails.
  const std::string index = head_of_pieces(std::filesystem::path(name) / Chain::kIndexFile);
  std::stable_partition(objects.begin(), objects.end(), [&](const Bucket::Object& object) {
    return object.name.starts_with(index);
  });
  for (size_t i = 0; i < objects.size() && error.empty(); ++i)
    error = bucket_.remove(objects[i].name);
  return error;
}

}  // namespace dyno
