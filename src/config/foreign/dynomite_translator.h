// SPDX-License-Identifier: Apache-2.0
//
// The node that is equivalent to the one that a dynomite.yml describes: the same addresses, place,
// consistency levels and hash, and the same keys.
#pragma once

#include <functional>
#include <string>

#include "src/config/foreign/florida.h"
#include "src/config/foreign/translation.h"
#include "src/config/foreign/yaml_pool.h"

namespace dyno {

struct FloridaService {
  std::string url;
  bool is_demanded = false;            // It is asked whatever provider the file names.
  std::function<FloridaAnswer()> ask;  // Null: no connection may be opened.
};

[[nodiscard]] Translation translate_dynomite(const std::string& path, const YamlPool& pool,
                                             const FloridaService& florida);

}  // namespace dyno
