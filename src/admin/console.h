// SPDX-License-Identifier: Apache-2.0
//
// The admin port's page for browsers: console.html, which console.py embeds in the program.
#pragma once

#include <string_view>

namespace dyno {

extern const std::string_view kConsolePage;
// Its Content-Security-Policy: allows only the page's own script and style, by their hashes.
extern const std::string_view kConsolePolicy;

}  // namespace dyno
