// SPDX-License-Identifier: Apache-2.0
//
// The bodies of the stream commands that are not in stream_commands.cc, which has all their rows.
#pragma once

#include "engine/execution/context.h"

namespace dyno {

// stream_read.cc: XREAD and XREADGROUP.
void xread(Context& c);

// stream_groups.cc
void xgroup_create(Context& c);
void xgroup_setid(Context& c);
void xgroup_destroy(Context& c);
void xgroup_createconsumer(Context& c);
void xgroup_delconsumer(Context& c);

// stream_pending.cc
void xack(Context& c);
void xnack(Context& c);
void xpending(Context& c);
void xclaim(Context& c);
void xautoclaim(Context& c);

// stream_producer_commands.cc
void xcfgset(Context& c);
void xidmprecord(Context& c);

// stream_info.cc
void xinfo_stream(Context& c);
void xinfo_groups(Context& c);
void xinfo_consumers(Context& c);

}  // namespace dyno
