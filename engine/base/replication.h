// SPDX-License-Identifier: Apache-2.0
//
// Whether this build supports replicas and durable storage. A build without them
// (-Dreplication=false) records nothing and has no checks for a ring. It is the baseline that the
// normal build must match in speed and size on a lone node.
#pragma once

namespace dyno {

#ifdef DYNO_NO_REPLICATION
inline constexpr bool kHasReplication = false;
#else
inline constexpr bool kHasReplication = true;
#endif

}  // namespace dyno
