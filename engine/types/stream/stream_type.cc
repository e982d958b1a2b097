// SPDX-License-Identifier: Apache-2.0
//
// Streams as a data type: the tables by which the rest of Dyno knows them.
#include "engine/types/data_type.h"
#include "engine/types/paging_ops.h"
#include "engine/types/rdb_ops.h"
#include "engine/types/stream/rdb_stream.h"
#include "engine/types/stream/stream.h"
#include "engine/types/stream/stream_pages.h"
#include "engine/types/stream/stream_part.h"
#include "engine/types/stream/stream_reach.h"
#include "engine/types/stream/stream_replica.h"

namespace dyno {

namespace {

// Redis 7.0 reads no later form than kRdbStreamCounted, which lacks when consumers were last
// active.
uint16_t save(const Entry* entry, std::string* out) {
  const bool is_later = stream_of(entry).has_later_parts();
  save_rdb_stream(stream_of(entry), is_later ? kRdbStreamReleased : kRdbStreamCounted, out);
  return is_later ? kRdbVersionStreamReleased : kRdbVersionStream;
}

void save_exactly(const Entry* entry, std::string* out) {
  const bool is_later = stream_of(entry).has_later_parts();
  save_rdb_stream(stream_of(entry), is_later ? kRdbStreamReleased : kRdbStreamActive, out);
}

OwnedEntry load(std::string_view* bytes, uint64_t string_bytes_max) {
  const auto code = static_cast<uint8_t>(bytes->front());
  bytes->remove_prefix(1);
  std::unique_ptr<StreamData> data = take_rdb_stream(code, bytes, string_bytes_max);
  return OwnedEntry(data == nullptr ? nullptr : make_stream_entry(0, {}, false, data.release()));
}

constexpr RdbOps kRdb = {
    .save = save, .load = load, .has_code = is_rdb_stream, .save_exactly = save_exactly};

// Only entries are paged.
std::optional<Boundary> place_of_part(std::string_view name) {
  const std::optional<StreamPart> part = StreamPart::read(name);
  if (!part || part->kind != StreamPart::Kind::kEntry) return std::nullopt;
  return StreamData::boundary_at(part->id);
}

constexpr PagingOps kPaging = {
    .pages = [](const Entry* entry) -> Pages*& { return stream_of(entry).pages; },
    .pageable_bytes = [](const Entry* entry) { return stream_of(entry).entries().memory_bytes(); },
    .can_leave_whole = [](const Entry* entry) { return stream_of(entry).is_plain(); },
    .cut_page = [](Entry* entry, const Boundary& from, const Boundary& to,
                   PageSize size) { return cut_stream_page(stream_of(entry), from, to, size); },
    .send_away = [](Entry* entry,
                    PageDirectory::Place place) { send_entries_away(stream_of(entry), place); },
    .bring_back =
        [](Entry* entry, PageDirectory::Place place, std::string_view record) {
          return bring_entries_back(stream_of(entry), place, record);
        },
    .place_of_part = place_of_part,
    .place_of_cursor = place_of_stream_cursor,
    .add_command = add_stream_command,
};

}  // namespace

extern const DataType kStreamType = {
    .type = Type::kStream,
    .name = "stream",
    .title = "streams",
    .group = "stream",
    .values = &kStreamOps,
    .add_commands = [](CommandTable& table) { table.add(kStreamCommands); },
    .rdb = &kRdb,
    .format = &kStreamFormat,
    .parts = &kStreamPartOps,
    .paging = &kPaging,
};

}  // namespace dyno
