// SPDX-License-Identifier: Apache-2.0
//
// The conditions of CLIENT LIST and CLIENT KILL, as Valkey has them. A client must meet all. Of a
// condition that is given twice, the second counts.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "engine/execution/context.h"
#include "src/clients/client.h"

namespace dyno {

class Acl;

// Refers to the command's arguments.
class ClientFilter {
 public:
  // `skips_own`: without SKIPME, the client that asks meets no conditions.
  ClientFilter(Context& context, Acl& acl, bool skips_own)
      : c_(context), acl_(acl), skips_own_(skips_own) {}

  // Returns the error, if there is one.
  [[nodiscard]] std::string read(Args words);
  [[nodiscard]] bool matches(const ClientFacts& facts) const;

 private:
  using Test = std::function<bool(const ClientFacts&)>;

  // These return the error. `name` is in upper case, and without its "NOT-".
  [[nodiscard]] static std::string read_ids(Args* rest, Test* test);
  [[nodiscard]] std::string read_test(std::string_view name, std::string_view value,
                                      Test* test) const;
  [[nodiscard]] std::string read_number(std::string_view name, std::string_view value,
                                        Test* test) const;

  Context& c_;
  Acl& acl_;
  bool skips_own_;
  std::map<std::string, Test> tests_;  // By their words.
};

}  // namespace dyno
