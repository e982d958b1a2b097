// SPDX-License-Identifier: Apache-2.0
#include "src/backup/chain_writer.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <utility>

#include "engine/base/system_clock.h"
#include "engine/disk/store/folder.h"
#include "engine/script/function_time.h"
#include "engine/types/crc64.h"
#include "src/os/named_thread.h"
#include "src/transfer/export/rdb_writer.h"
#include "src/transfer/formats/rdb_reader.h"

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
                         const Users& users, std::optional<Parent> parent, bool is_gentle)
    : context_(context),
      folder_(directory / Chain::new_name(unix_time_ms())),
      users_(users),
      // The other formats lose data.
      format_(context.config.rdb.format == RdbFormat::kValkey9 ? RdbFormat::kValkey9
                                                               : RdbFormat::kAuto),
      parent_(std::move(parent)),
      sink_([this](int64_t unix_ms, std::string_view changes) { return add(unix_ms, changes); }),
      stream_(format_) {
  for (size_t i = 0; parent_ && i < parent_->line.size(); ++i)
    ancestors_.push_back(parent_->line[i].folder);
  thread_ = try_thread("backup-chain", [this, is_gentle] { run(is_gentle); });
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

void ChainWriter::pass_second(int64_t unix_ms) {
  if (unix_ms / 1000 <= second_) return;
  second_ = unix_ms / 1000;
  mark(ChainMark::Kind::kSecond, second_ * 1000);
  marked_second_ = second_ - 1;
}

void ChainWriter::stamp(int64_t unix_ms) {
  pass_second(unix_ms);
  if (std::exchange(stamped_second_, second_) == second_) return;
  append("#TS:" + std::to_string(second_) + "\r\n");
}

void ChainWriter::note_libraries() {
  if (std::optional<std::string> payload = feed_->changed_libraries()) {
    libraries_.emplace_back(functions_changed_ms(), std::move(*payload));
  }
}

void ChainWriter::pass_time(int64_t unix_ms) {
  note_libraries();
  for (; !libraries_.empty() && libraries_.front().first <= unix_ms; libraries_.pop_front()) {
    stamp(libraries_.front().first);
    stream_.add_libraries(libraries_.front().second, &text_);
    append(std::exchange(text_, {}));
  }
  pass_second(unix_ms);
}

std::string ChainWriter::add(int64_t unix_ms, std::string_view changes) {
  pass_time(unix_ms);
  stamp(unix_ms);
  const auto is_flush = [](const FeedChange& each) {
    return each.kind == FeedChange::Kind::kFlush;
  };
  if (const auto flush = find_change(changes, is_flush)) {
    mark(ChainMark::Kind::kFlush, unix_ms, flush->db);
  }
  return append_changes(changes);
}

std::string ChainWriter::append_changes(std::string_view changes) {
  stream_.add(changes, /*omits_modules=*/false, &text_);
  append(text_);
  text_.capacity() > (size_t{1} << 20) ? std::string().swap(text_) : text_.clear();
  return commands_->error();
}

// Without a time, a change counts from when it is seen, which is never before it has happened.
std::string ChainWriter::note_catalog(int64_t unix_ms) {
  const auto note = [&](ChainMark::Kind kind, const std::string& text, std::string* last) {
    if (std::exchange(*last, text) == text) return std::string();
    const ChainMark noted{kind, unix_ms != 0 ? unix_ms : unix_time_ms(), text.size(), crc64(text),
                          ++catalog_files_};
    marks_ += noted.line();
    return write_chain_file(folder_ / noted.file(), text);
  };
  const std::optional<std::string> indexes = feed_->indexes();
  if (!indexes) return kIndexesUnread;
  const std::string error = note(ChainMark::Kind::kUsers, users_(), &last_users_);
  return error.empty() ? note(ChainMark::Kind::kIndexes, *indexes, &last_indexes_) : error;
}

void ChainWriter::look_around() {
  constexpr int64_t kCatalogLookUs = 100'000;
  note_libraries();
  if (monotonic_us() < next_look_us_ || !catalog_error_.empty()) return;
  next_look_us_ = monotonic_us() + kCatalogLookUs;
  catalog_error_ = note_catalog(/*unix_ms=*/0);
}

// What a feed has told is worth keeping also if a failover or a flush has ended it.
bool ChainWriter::keep_up() {
  if (!feed_->keep_up(sink_)) return feed_->may_try_again() && !is_stopping_.load();
  look_around();
  return true;
}

std::string ChainWriter::write_tip() {
  if (context_.ring == nullptr || std::exchange(tip_size_, commands_->size()) == commands_->size())
    return "";
  const ChainMark end{ChainMark::Kind::kEnd, feed_->feed().latest_ms(), commands_->size(),
                      checksum_, ChainTip::detail_of(context_.executor.keyspace().hash_rule())};
  if (!tip_) tip_.emplace(folder_ / ChainTip::kFile, FileSink::Open::kEmptied);
  tip_->overwrite(0, ChainTip{end, feed_->feed().digests()}.bytes());
  return tip_->sync() ? "" : tip_->error();
}

std::string ChainWriter::write_tail() {
  constexpr int64_t kTailUs = 200'000;
  if (monotonic_us() < next_tail_us_) return "";
  if (!commands_->sync()) return commands_->error();
  next_tail_us_ = monotonic_us() + kTailUs;
  if (!tail_) tail_.emplace(folder_ / Chain::kTailFile, FileSink::Open::kEmptied);
  tail_->overwrite(
      0, ChainMark{ChainMark::Kind::kEnd, feed_->feed().latest_ms(), commands_->size(), checksum_}
             .line());
  return tail_->error();
}

std::string ChainWriter::write_marks() {
  if (marks_.empty() || !catalog_error_.empty()) return catalog_error_;
  // Open files take writes also when they have no name any more.
  for (size_t i = 0; i <= ancestors_.size(); ++i) {
    const std::filesystem::path& folder = i < ancestors_.size() ? ancestors_[i] : folder_;
    if (std::error_code error; !std::filesystem::exists(folder / Chain::kIndexFile, error)) {
      return folder.string() + " has vanished";
    }
  }
  if (!commands_->sync()) return commands_->error();
  index_->append(std::exchange(marks_, {}));
  if (!index_->sync()) return index_->error();
  std::string error = write_tip();
  last_second_.store(marked_second_);
  return error;
}

std::string ChainWriter::write_base(ChainMark* first) {
  FileSink base(folder_ / Chain::kBaseFile, FileSink::Open::kEmptied);
  const auto at_instant = [&](RdbWriter& writer) {
    writer.add_aux("aof-base", "1");
    second_ = feed_->instant_ms() / 1000;
    catalog_error_ = note_catalog(feed_->instant_ms());
  };
  std::string error = feed_->write_instant(base, {.format = format_,
                                                  .spool = folder_,
                                                  .meanwhile = [this] { return keep_up(); },
                                                  .at_instant = at_instant});
  if (!error.empty()) return error;
  if (!base.sync()) return base.error();
  drop_from_cache(folder_ / Chain::kBaseFile);
  constexpr int64_t kKeysPerLook = 64;
  int64_t keys = 0;
  error = read_chain_base(folder_, base.size(), [&](const RdbRecord& record, uint64_t) {
    keys += record.kind == RdbRecord::Kind::kKey ? 1 : 0;
    return keys % kKeysPerLook != 0 || keep_up() ? "" : feed_->feed().error();
  });
  if (!error.empty()) return error;
  if (keys != feed_->key_count()) return "the RDB file lacks keys";
  *first = {ChainMark::Kind::kBase, feed_->instant_ms(), base.size(), 0, keys};
  full_ms_.store(first->unix_ms);
  return write_chain_file(folder_ / Chain::kManifestFile,
                          std::string("file ") + Chain::kBaseFile + " seq 1 type b\nfile " +
                              Chain::kCommandsFile + " seq 1 type i\n");
}

std::string ChainWriter::write_incremental(ChainMark* first) {
  std::string error = feed_->reach_instant(
      [this](int64_t, std::string_view changes) { return append_changes(changes); });
  if (!error.empty()) return error;
  const int64_t instant_ms = feed_->instant_ms();
  second_ = instant_ms / 1000;
  libraries_.emplace_back(instant_ms, feed_->changed_libraries().value_or(""));
  pass_time(instant_ms);
  catalog_error_ = note_catalog(instant_ms);
  const Chain& parent = parent_->line.back();
  const std::string bytes =
      IncrementalBackup{parent.folder.filename(), parent_->tip.mark, feed_->feed().digests().kept(),
                        context_.executor.keyspace().hash_rule()}
          .bytes();
  *first = {ChainMark::Kind::kIncremental, instant_ms, bytes.size(), crc64(bytes),
            parent.full_ms()};
  full_ms_.store(parent.full_ms());
  return write_chain_file(folder_ / first->file(), bytes);
}

std::string ChainWriter::begin() {
  // The directory itself is never made: it may be a mount that is missing.
  if (::mkdir(folder_.c_str(), 0750) != 0) {
    return "cannot write in " + folder_.parent_path().string() + ": " +
           std::generic_category().message(errno);
  }
  commands_.emplace(folder_ / Chain::kCommandsFile, FileSink::Open::kEmptied);
  ChainMark first;
  std::string error = parent_ ? write_incremental(&first) : write_base(&first);
  if (error.empty()) error = catalog_error_;
  if (error.empty() && !commands_->sync()) error = commands_->error();
  if (error.empty()) error = write_tip();
  if (error.empty()) error = write_chain_file(folder_ / Chain::kIndexFile, first.line());
  if (!error.empty()) return error;
  if (const std::error_code failure = sync_name(folder_)) return failure.message();
  index_.emplace(folder_ / Chain::kIndexFile, FileSink::Open::kAppending);
  if (parent_) {
    const size_t copied = kSlotCount - feed_->feed().digests().kept().count();
    context_.log.write(LogLevel::kNotice, "the backup goes on",
                       {{"folder", folder_},
                        {"copied_slots", std::to_string(copied)},
                        {"bytes", std::to_string(commands_->size())}});
  } else {
    context_.log.write(LogLevel::kNotice, "a full backup was written and verified",
                       {{"folder", folder_},
                        {"keys", std::to_string(first.detail)},
                        {"bytes", std::to_string(first.size)}});
  }
  return "";
}

void ChainWriter::run(bool is_gentle) {
  std::optional<SlotDigests> held;
  if (context_.ring != nullptr) held = parent_ ? parent_->tip.digests : SlotDigests();
  feed_.emplace(
      context_, [this] { return !is_stopping_.load(); }, FeedOptions{std::move(held), is_gentle});
  const Feed& feed = feed_->feed();
  std::string why = begin();
  while (why.empty()) {
    why = feed_->follow(sink_);
    if (why.empty()) look_around();
    const int64_t latest_ms = feed.flush() ? feed.flush()->unix_ms : feed.latest_ms();
    pass_time(latest_ms);
    if (feed.flush()) mark(ChainMark::Kind::kFlush, latest_ms, feed.flush()->db);
    if (!why.empty()) mark(ChainMark::Kind::kEnd, latest_ms);
    if (const std::string error = write_marks(); !error.empty()) why = error;
    if (why.empty()) why = write_tail();
  }
  if (commands_) static_cast<void>(commands_->flush());
  if (std::error_code ignored; !index_) std::filesystem::remove_all(folder_, ignored);
  const End end{why, feed_->may_try_again() && why == feed.error(), feed.flush().has_value()};
  feed_.reset();
  const std::lock_guard lock(mutex_);
  end_ = end;
}

}  // namespace dyno
