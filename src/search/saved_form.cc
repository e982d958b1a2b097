// SPDX-License-Identifier: Apache-2.0
#include "src/search/saved_form.h"

#include "protocol/peer_codec.h"

namespace dyno {
namespace {

// Files with another number are dropped. It must grow whenever a record gets another form, or
// read_document() makes something else of a key.
constexpr int kSavedIndexFormat = 1;

// The bindings name all members, so a new one cannot be forgotten.
void visit_saved_values(auto& codec, search::Document::Values& values) {
  auto& [texts, numbers, vector] = values;
  std::string_view bytes(vector.data(), vector.size());
  codec(texts, numbers, bytes);
  if (bytes.data() != vector.data()) vector.assign(bytes.begin(), bytes.end());
}

void visit_saved_document(auto& codec, search::Document& document, size_t field_count) {
  [[maybe_unused]] auto& [key, token, state, problem, due_ms, score, language, payload, fields] =
      document;
  std::string_view language_name = language ? name_of(*language) : "";
  bool has_payload = payload.has_value();
  codec(state, problem, due_ms, score, language_name, has_payload);
  codec.require(state <= search::Document::State::kFit);
  if (!language && !language_name.empty()) {
    language = search::find_language(language_name);
    codec.require(language.has_value());
  }
  if (has_payload) codec(payload ? *payload : payload.emplace());
  if (state != search::Document::State::kFit) return;
  fields.resize(field_count);
  for (search::Document::Values& values : fields) visit_saved_values(codec, values);
}

}  // namespace

std::string saved_index_header(const search::Definition& definition) {
  return "dyno index " + std::to_string(kSavedIndexFormat) + "\n" + definition.bytes;
}

std::string encode_saved_document(Digest version, const search::Document& document) {
  std::string bytes = body_bytes(SavedKey{document.key, version});
  BodyWriter writer(&bytes);
  // A writer changes nothing.
  visit_saved_document(writer, const_cast<search::Document&>(document), document.fields.size());
  return bytes;
}

std::optional<search::SavedDocument> decode_saved_document(std::string_view bytes,
                                                           const search::Definition& definition) {
  BodyReader reader(bytes);
  SavedKey head;
  head.visit(reader);
  search::SavedDocument saved{head.version, {std::string(head.key)}};
  visit_saved_document(reader, saved.document, definition.fields.size());
  if (!reader.is_good() || reader.has_more()) return std::nullopt;
  return saved;
}

}  // namespace dyno
