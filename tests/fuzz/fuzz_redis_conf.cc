// SPDX-License-Identifier: Apache-2.0
//
// Fuzz target of redis.conf: any bytes are parsed and translated. The directives of a file that is
// accepted must be the same after CONFIG REWRITE has written each anew.
#include <string>

#include "protocol/check.h"
#include "src/config/foreign/config_format.h"
#include "src/config/foreign/redis_conf.h"
#include "src/config/foreign/redis_translator.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size);

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string source(reinterpret_cast<const char*>(data), size);
  (void)dyno::format_of_config("file", source);
  dyno::RedisConf conf = dyno::parse_redis_conf("file", source);
  (void)dyno::RedisTranslator().read_file("file", conf, {});
  if (!conf.errors.empty()) return 0;
  for (dyno::RedisDirective& directive : conf.directives) directive.name = "requirepass";
  const std::string edited =
      dyno::edit_redis_conf(source, conf, conf.directives, [](const auto&) { return true; });
  const dyno::RedisConf again = dyno::parse_redis_conf("file", edited);
  DYNO_CHECK(again.errors.empty() && again.directives.size() == conf.directives.size());
  for (size_t i = 0; i < conf.directives.size(); ++i) {
    DYNO_CHECK(again.directives[i].words == conf.directives[i].words);
  }
  return 0;
}
