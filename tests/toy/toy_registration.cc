// SPDX-License-Identifier: Apache-2.0
//
// Gives the toy type to any program that is linked with this file.
#include "tests/toy/toy_type.h"

namespace dyno::toy {

[[maybe_unused]] const bool kIsRegistered = (register_type(kToyType), true);

}  // namespace dyno::toy
