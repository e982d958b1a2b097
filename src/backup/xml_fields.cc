// SPDX-License-Identifier: Apache-2.0
#include "src/backup/xml_fields.h"

#include <expat.h>

#include <climits>
#include <memory>
#include <utility>

namespace dyno {

std::optional<XmlFields> XmlFields::of(std::string_view document) {
  static constexpr size_t kPathBytesMax = 256;
  const std::unique_ptr<XML_ParserStruct, void (*)(XML_Parser)> parser(XML_ParserCreate(nullptr),
                                                                       XML_ParserFree);
  if (parser == nullptr || document.size() > INT_MAX) return std::nullopt;
  struct Reading {
    XML_Parser parser;
    XmlFields fields = {};
    std::string path = {};
    std::string text = {};
  } reading{parser.get()};
  XML_SetUserData(parser.get(), &reading);
  XML_SetElementHandler(
      parser.get(),
      [](void* data, const char* name, const char**) {
        auto& at = *static_cast<Reading*>(data);
        at.path.append("/").append(name);
        at.text.clear();
        if (at.path.size() > kPathBytesMax) XML_StopParser(at.parser, XML_FALSE);
      },
      [](void* data, const char*) {
        auto& at = *static_cast<Reading*>(data);
        at.fields.texts_[at.path].push_back(std::exchange(at.text, {}));
        at.path.resize(at.path.rfind('/'));
      });
  XML_SetCharacterDataHandler(parser.get(), [](void* data, const char* text, int size) {
    static_cast<Reading*>(data)->text.append(text, static_cast<size_t>(size));
  });
  XML_SetStartDoctypeDeclHandler(parser.get(),
                                 [](void* data, const char*, const char*, const char*, int) {
                                   XML_StopParser(static_cast<Reading*>(data)->parser, XML_FALSE);
                                 });
  const auto size = static_cast<int>(document.size());
  if (XML_Parse(parser.get(), document.data(), size, XML_TRUE) != XML_STATUS_OK)
    return std::nullopt;
  return std::move(reading.fields);
}

std::vector<std::string> XmlFields::all(std::string_view path) const {
  const auto found = texts_.find(path);
  return found == texts_.end() ? std::vector<std::string>() : found->second;
}

std::string XmlFields::first(std::string_view path) const {
  const auto found = texts_.find(path);
  return found == texts_.end() ? "" : found->second.front();
}

}  // namespace dyno
