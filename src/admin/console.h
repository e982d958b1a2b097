// SPDX-License-Identifier: Apache-2.0
//
// The admin port's page for browsers: the files of console/, which join_page.py embeds.
#pragma once

#include <string_view>

namespace dyno {

extern const std::string_view kConsolePage;
// Its Content-Security-Policy: allows only the page's own script and style, by their hashes.
extern const std::string_view kConsolePolicy;

}  // namespace dyno
