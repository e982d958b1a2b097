// SPDX-License-Identifier: Apache-2.0
//
// Writes a range of a list as a reply, straight from its packed items.
#include <array>
#include <cstring>

#include "engine/types/list/list.h"

namespace dyno {
namespace {

// "$5\r\n" for every size of a short text.
struct BulkHead {
  char bytes[7];
  uint8_t size;
};

constexpr std::array<BulkHead, 128> make_bulk_heads() {
  std::array<BulkHead, 128> heads{};
  for (uint32_t i = 0; i < 128; ++i) {
    BulkHead& head = heads[i];
    head.bytes[head.size++] = '$';
    if (i >= 100) head.bytes[head.size++] = static_cast<char>('0' + i / 100);
    if (i >= 10) head.bytes[head.size++] = static_cast<char>('0' + i / 10 % 10);
    head.bytes[head.size++] = static_cast<char>('0' + i % 10);
    head.bytes[head.size++] = '\r';
    head.bytes[head.size++] = '\n';
  }
  return heads;
}

constexpr std::array<BulkHead, 128> kBulkHeads = make_bulk_heads();

// The most bytes that a bulk reply has beyond those of its item; copies may overshoot into them.
constexpr size_t kBulkBytesMax = 48;

char* write_long_bulk(char* to, const uint8_t* at) {
  packed::Item::Buffer buffer;
  std::string_view text = packed::read(at).view(&buffer);
  *to++ = '$';
  to += format_int64(static_cast<int64_t>(text.size()), to);
  *to++ = '\r';
  *to++ = '\n';
  std::memcpy(to, text.data(), text.size());
  to += text.size();
  *to++ = '\r';
  *to++ = '\n';
  return to;
}

// Writes `count` items as bulk strings; `end` is where the memory that may be read ends.
void write_bulks(ByteBuffer& out, const uint8_t* at, uint32_t count, const uint8_t* end) {
  char* start = out.reserve(count * kBulkBytesMax + static_cast<size_t>(end - at));
  char* to = start;
  for (; count > 0; --count) {
    uint32_t size = *at;
    if (size >= 0x80) {
      to = write_long_bulk(to, at);
      at = packed::next(at);
      continue;
    }
    const BulkHead& head = kBulkHeads[size];
    std::memcpy(to, head.bytes, sizeof(head.bytes));
    to += head.size;
    ++at;
    if (at + ((size + 15) & ~15u) <= end) [[likely]] {
      for (uint32_t i = 0; i < size; i += 16) std::memcpy(to + i, at + i, 16);
    } else {
      std::memcpy(to, at, size);
    }
    to += size;
    at += size;
    *to++ = '\r';
    *to++ = '\n';
  }
  out.commit(static_cast<size_t>(to - start));
}

}  // namespace

void List::reply_range(Reply& reply, size_t first, size_t count, bool reverse) const {
  reply.array(count);
  if (count == 0) return;
  ByteBuffer& out = reply.buffer();
  if (reverse) {
    for_each_item_backwards(first + count - 1, count, [&](size_t, const uint8_t* item) {
      write_bulks(out, item, 1, next_item(item));
      return true;
    });
  } else if (is_packed()) {
    write_bulks(out, packed_at(first), static_cast<uint32_t>(count), packed::end(value()));
  } else {
    nodes()->for_each_run(in_nodes(first, count), count,
                          [&](const uint8_t* at, uint32_t run, const uint8_t* end) {
                            write_bulks(out, at, run, end);
                            return true;
                          });
  }
}

}  // namespace dyno
