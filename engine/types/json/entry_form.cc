// SPDX-License-Identifier: Apache-2.0
#include "engine/types/json/entry_form.h"

#include <cstring>
#include <memory>

#include "engine/json/text_reader.h"
#include "engine/types/json/cbor_reader.h"
#include "engine/types/json/edit.h"
#include "engine/types/json/text_writer.h"
#include "engine/types/json/tree_reader.h"
#include "engine/types/rdb_module.h"

namespace dyno::json {
namespace {

constexpr std::string_view kModuleName = "ReJSON-RL";
constexpr uint16_t kTreeVersion = 0;
// The text, and after a number other than 0 the names of an index that is long obsolete.
constexpr uint16_t kIndexedTextVersion = 2;
constexpr uint16_t kTextVersion = 3;
constexpr uint16_t kCborVersion = 4;
// Only for a value that leaves memory for a while:
//   object := base:string (version:unsigned name:string value:string)* 0:unsigned      fact.h
constexpr uint16_t kExactVersion = 1023;

Entry* filled(Entry* entry, Packed root) {
  const std::string_view bytes = root.bytes();
  std::memcpy(entry->value(), bytes.data(), bytes.size());
  return entry;
}

Entry* packed_entry(int db, std::string_view name, bool has_deadline, Packed root) {
  return filled(Entry::make(kJson, Encoding::kPacked, db, name, has_deadline, root.bytes().size()),
                root);
}

size_t length(const Entry* entry) {
  const Value root = value_in(entry);
  return root.is_container() ? root.size() : 1;
}

size_t value_bytes(const Entry* entry) {
  return document_in(entry) != nullptr ? sizeof(void*) : document_bytes(entry);
}

void destroy(Entry* entry) {
  delete document_in(entry);
}

bool destroy_some(Entry* entry, size_t /*budget*/) {
  destroy(entry);
  return true;
}

Entry* copy(const Entry* entry, int db, std::string_view name) {
  Builder whole;
  value_in(entry).pack(&whole);
  Entry* fresh = packed_entry(db, name, entry->has_deadline(), whole.packed());
  if (entry->has_deadline()) fresh->set_deadline(entry->deadline());
  return fresh;
}

std::string_view encoding_name(const Entry* /*entry*/) {
  return "raw";
}

size_t memory_bytes(const Entry* entry, size_t /*samples*/) {
  return memory::usable_bytes(entry) + (document_in(entry) != nullptr ? document_bytes(entry) : 0);
}

void record(Key& key) {
  if (Document* document = document_in(key.entry())) {
    Builder whole;
    document->root().pack(&whole);
    document->reset(whole.packed());
  }
  key.record(effect_of(Edit()));
  if (key.deadline() >= 0) key.record(EffectKind::kDeadline, {}, {}, key.deadline());
}

uint16_t save(const Entry* entry, std::string* out) {
  ByteBuffer text;
  TextWriter(&text).write(value_in(entry));
  ModuleWriter writer(kModuleName, kTextVersion, out);
  writer.put_string(text.view());
  return writer.finish();
}

void save_exactly(const Entry* entry, std::string* out) {
  ModuleWriter writer(kModuleName, kExactVersion, out);
  writer.put_string(base_in(entry).bytes());
  if (const Document* document = document_in(entry)) {
    PartBuffer buffer;
    document->for_each_fact({}, [&](const Fact& fact) {
      const KeyPart part = buffer.part_of(fact, kRootVersion);
      writer.put_unsigned(part.stamp);
      writer.put_string(part.name);
      writer.put_string(part.value);
      return true;
    });
  }
  writer.put_unsigned(0);
  static_cast<void>(writer.finish());
}

OwnedEntry load_exactly(ModuleReader& reader, std::string_view base) {
  if (!is_packed_value(base, kDepthMax)) return nullptr;
  std::unique_ptr<Document> document;
  while (const Stamp stamp = reader.take_unsigned()) {
    const std::string name = reader.take_string();
    const std::string value = reader.take_string();
    const KeyPart part{.name = name, .value = value, .stamp = stamp, .born = kRootVersion};
    if (stamp >= kStampTopBit || is_root(part) || !is_valid_part(part)) return nullptr;
    if (fact_of(part).form == Fact::Form::kEmptying) return nullptr;
    if (document == nullptr) document = std::make_unique<Document>(Packed(base));
    document->merge(fact_of(part));
  }
  if (!reader.finish()) return nullptr;
  if (document == nullptr) return OwnedEntry(packed_entry(0, {}, false, Packed(base)));
  OwnedEntry entry(Entry::make(kJson, Encoding::kLarge, 0, {}, false, sizeof(void*)));
  entry->set_large(document.release());
  return entry;
}

bool read_document_of_redis(ModuleReader& reader, Builder* root) {
  switch (reader.version()) {
    case kTreeVersion:
      return read_tree(reader, root);
    case kIndexedTextVersion: {
      const std::string text = reader.take_string();
      for (int names = reader.take_unsigned() != 0 ? 2 : 0; names > 0; --names) {
        (void)reader.take_string();
      }
      return read_text(text, root).empty();
    }
    case kTextVersion:
      return read_text(reader.take_string(), root).empty();
    case kCborVersion:
      return read_cbor(reader.take_string(), root);
    default:
      return false;
  }
}

OwnedEntry load(std::string_view* bytes, uint64_t string_bytes_max) {
  ModuleReader reader(bytes, string_bytes_max);
  if (reader.version() == kExactVersion) return load_exactly(reader, reader.take_string());
  Builder root;
  const bool is_read = read_document_of_redis(reader, &root);
  if (!is_read || !reader.finish() || root.bytes().size() > kDocumentBytesMax) return nullptr;
  return OwnedEntry(packed_entry(0, {}, false, root.packed()));
}

}  // namespace

const ValueOps kValueOps{length, value_bytes,   destroy,      destroy_some,
                         copy,   encoding_name, memory_bytes, record};
const RdbOps kRdbOps{
    .module = kModuleName, .save = save, .load = load, .save_exactly = save_exactly};

void store_root(Key& key, Packed root) {
  const size_t bytes = root.bytes().size();
  if (!key.exists()) return key.put(packed_entry(key.db(), key.name(), false, root));
  if (key.entry()->encoding() == Encoding::kPacked) {
    return key.moved(filled(Entry::resize_value(key.entry(), bytes, 0), root));
  }
  key.put(filled(Entry::make_like(key.entry(), kJson, Encoding::kPacked, bytes), root));
}

Document& make_editable(Key& key) {
  if (Document* document = document_in(key.entry())) return *document;
  auto* document = new Document(base_in(key.entry()));
  Entry* entry = Entry::make_like(key.entry(), kJson, Encoding::kLarge, sizeof(void*));
  entry->set_large(document);
  key.put(entry);
  return *document;
}

std::unique_ptr<Document> take_document(Key& key) {
  std::unique_ptr<Document> document(&make_editable(key));
  key.entry()->set_large(new Document(Scalar().packed()));
  return document;
}

void put_document(Key& key, std::unique_ptr<Document> document) {
  Entry* entry = Entry::make(kJson, Encoding::kLarge, key.db(), key.name(), false, sizeof(void*));
  entry->set_large(document.release());
  key.put(entry);
}

}  // namespace dyno::json
