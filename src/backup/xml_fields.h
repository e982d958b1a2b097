// SPDX-License-Identifier: Apache-2.0
//
// The texts of an XML document, by the paths of their elements. Safe on any bytes.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dyno {

class XmlFields {
 public:
  // Nothing if it is malformed, nested deeply, or declares a type.
  [[nodiscard]] static std::optional<XmlFields> of(std::string_view document);

  // In the order of the document. A path begins at the root, as in "/Error/Code".
  [[nodiscard]] std::vector<std::string> all(std::string_view path) const;
  // Empty if there is none.
  [[nodiscard]] std::string first(std::string_view path) const;

 private:
  std::map<std::string, std::vector<std::string>, std::less<>> texts_;
};

}  // namespace dyno
