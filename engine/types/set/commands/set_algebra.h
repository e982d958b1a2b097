// SPDX-License-Identifier: Apache-2.0
//
// Bodies of the commands that combine sets. Their table rows are in set_commands.cc.
#pragma once

namespace dyno {

struct Context;

void sinter(Context& context);
void sinterstore(Context& context);
void sintercard(Context& context);
void sunion(Context& context);
void sunionstore(Context& context);
void sunioncard(Context& context);
void sdiff(Context& context);
void sdiffstore(Context& context);
void sdiffcard(Context& context);

}  // namespace dyno
