// SPDX-License-Identifier: Apache-2.0
#include "src/backup/chain_writer.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <utility>

#include "engine/base/system_clock.h"
#include "engine/disk/folder.h"
#include "engine/types/crc64.h"
#include "src/os/named_thread.h"
#include "src/transfer/rdb_reader.h"
#include "src/transfer/rdb_writer.h"

namespace dyno {
namespace {

std::string write_chain_file(const std::filesystem::path& path, std::string_view bytes) {
  FileSink file(path.string() + ".new", FileSink::Open::kEmptied);
  file.append(bytes);
  return file.replace(path) ? "" : file.error();
}

// So that it is read from the disk.
void drop_from_cache(const std::filesystem::path& path) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return;
  ::posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
  ::close(fd);
}

}  // namespace

ChainWriter::ChainWriter(const TransferContext& context, const std::filesystem::path& directory,
                         const Users& users)
    : context_(context),
      folder_(directory / Chain::new_name(unix_time_ms())),
      users_(users),
      // The other formats lose data.
      format_(context.config.rdb.format == RdbFormat::kValkey9 ? RdbFormat::kValkey9
                                                               : RdbFormat::kAuto),
      stream_(format_) {
  thread_ = try_thread("backup-chain", [this] { run(); });
  if (!thread_.joinable()) end_ = End{"the system refuses a thread"};
}

ChainWriter::~ChainWriter() {
  is_stopping_.store(true);
  if (thread_.joinable()) thread_.join();
}

std::optional<ChainWriter::End> ChainWriter::end() const {
  const std::lock_guard lock(mutex_);
  return end_;
}

void ChainWriter::append(std::string_view bytes) {
  checksum_ = crc64(bytes, checksum_);
  commands_->append(bytes);
}

void ChainWriter::mark(ChainMark::Kind kind, int64_t unix_ms, int64_t detail) {
  marks_ += ChainMark{kind, unix_ms, commands_->size(), checksum_, detail}.line();
}

void ChainWriter::pass_time(int64_t unix_ms) {
  if (unix_ms / 1000 <= second_) return;
  second_ = unix_ms / 1000;
  mark(ChainMark::Kind::kSecond, second_ * 1000);
  marked_second_ = second_ - 1;
}

void ChainWriter::stamp(int64_t unix_ms) {
  pass_time(unix_ms);
  if (std::exchange(stamped_second_, second_) == second_) return;
  append("#TS:" + std::to_string(second_) + "\r\n");
}

std::string ChainWriter::add(int64_t unix_ms, std::string_view changes) {
  stamp(unix_ms);
  const auto is_flush = [](const FeedChange& each) {
    return each.kind == FeedChange::Kind::kFlush;
  };
  if (const auto flush = find_change(changes, is_flush)) {
    mark(ChainMark::Kind::kFlush, unix_ms, flush->db);
  }
  stream_.add(changes, /*omits_modules=*/false, &text_);
  append(text_);
  text_.capacity() > (size_t{1} << 20) ? std::string().swap(text_) : text_.clear();
  return commands_->error();
}

// Without a time, a change counts from when it is seen, which is never before it has happened.
std::string ChainWriter::note_catalog(NodeFeed& feed, int64_t unix_ms) {
  const auto note = [&](ChainMark::Kind kind, const std::string& text, std::string* last) {
    if (std::exchange(*last, text) == text) return std::string();
    const ChainMark noted{kind, unix_ms != 0 ? unix_ms : unix_time_ms(), text.size(), crc64(text),
                          ++catalog_files_};
    marks_ += noted.line();
    return write_chain_file(folder_ / noted.file(), text);
  };
  const std::optional<std::string> indexes = feed.indexes();
  if (!indexes) return kIndexesUnread;
  const std::string error = note(ChainMark::Kind::kUsers, users_(), &last_users_);
  return error.empty() ? note(ChainMark::Kind::kIndexes, *indexes, &last_indexes_) : error;
}

std::string ChainWriter::write_marks() {
  if (marks_.empty()) return "";
  // Open files take writes also when they have no name any more.
  if (std::error_code error; !std::filesystem::exists(folder_ / Chain::kIndexFile, error)) {
    return folder_.string() + " has vanished";
  }
  if (!commands_->sync()) return commands_->error();
  index_->append(std::exchange(marks_, {}));
  if (!index_->sync()) return index_->error();
  last_second_.store(marked_second_);
  return "";
}

std::string ChainWriter::write_base(NodeFeed& feed, const Feed::Sink& sink) {
  // The directory itself is never made: it may be a mount that is missing.
  if (::mkdir(folder_.c_str(), 0750) != 0) {
    return "cannot write in " + folder_.parent_path().string() + ": " +
           std::generic_category().message(errno);
  }
  commands_.emplace(folder_ / Chain::kCommandsFile, FileSink::Open::kEmptied);
  FileSink base(folder_ / Chain::kBaseFile, FileSink::Open::kEmptied);
  const auto at_instant = [&](RdbWriter& writer) {
    writer.add_aux("aof-base", "1");
    second_ = feed.instant_ms() / 1000;
  };
  std::string error = feed.write_instant(
      base, {.format = format_, .spool = folder_, .later = sink, .at_instant = at_instant});
  if (error.empty()) error = note_catalog(feed, feed.instant_ms());
  if (!error.empty()) return error;
  if (!base.sync()) return base.error();
  drop_from_cache(folder_ / Chain::kBaseFile);
  int64_t keys = 0;
  error = read_chain_base(folder_, base.size(), [&](const RdbRecord& record, uint64_t) {
    keys += record.kind == RdbRecord::Kind::kKey ? 1 : 0;
    return feed.keep_up(sink) ? "" : feed.feed().error();
  });
  if (error.empty() && keys != feed.key_count()) error = "the RDB file lacks keys";
  if (error.empty()) {
    error = write_chain_file(folder_ / Chain::kManifestFile,
                             std::string("file ") + Chain::kBaseFile + " seq 1 type b\nfile " +
                                 Chain::kCommandsFile + " seq 1 type i\n");
  }
  const ChainMark first{ChainMark::Kind::kBase, feed.instant_ms(), base.size(), 0, keys};
  if (error.empty()) error = write_chain_file(folder_ / Chain::kIndexFile, first.line());
  if (!error.empty()) return error;
  if (const std::error_code failure = sync_name(folder_)) return failure.message();
  index_.emplace(folder_ / Chain::kIndexFile, FileSink::Open::kAppending);
  context_.log.write(LogLevel::kNotice, "a full backup was written and verified",
                     {{"folder", folder_},
                      {"keys", std::to_string(keys)},
                      {"bytes", std::to_string(base.size())}});
  return "";
}

void ChainWriter::run() {
  NodeFeed feed(context_, [this] { return !is_stopping_.load(); });
  const Feed::Sink sink = [this](int64_t unix_ms, std::string_view changes) {
    return add(unix_ms, changes);
  };
  std::string why = write_base(feed, sink);
  constexpr int64_t kCatalogLookUs = 100'000;
  for (int64_t next_look_us = 0; why.empty();) {
    why = feed.follow(sink);
    const std::optional<Feed::Flush>& flush = feed.feed().flush();
    const int64_t latest_ms = flush ? flush->unix_ms : feed.feed().latest_ms();
    pass_time(latest_ms);
    if (flush) mark(ChainMark::Kind::kFlush, latest_ms, flush->db);
    if (const std::optional<std::string> libraries = feed.changed_libraries()) {
      stamp(latest_ms);
      stream_.add_libraries(*libraries, &text_);
      append(std::exchange(text_, {}));
    }
    std::string error;
    if (monotonic_us() >= next_look_us) {
      next_look_us = monotonic_us() + kCatalogLookUs;
      error = note_catalog(feed, /*unix_ms=*/0);
    }
    if (error.empty()) error = write_marks();
    if (!error.empty()) why = error;
  }
  if (commands_) static_cast<void>(commands_->flush());
  if (std::error_code ignored; !index_) std::filesystem::remove_all(folder_, ignored);
  const std::lock_guard lock(mutex_);
  end_ = End{why, feed.may_try_again() && why == feed.feed().error()};
}

}  // namespace dyno
