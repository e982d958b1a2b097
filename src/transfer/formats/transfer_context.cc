// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/formats/transfer_context.h"

#include <sys/socket.h>

#include "src/network/network_threads.h"

namespace dyno {

int TransferContext::connect() const {
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends) != 0) return -1;
  threads.placement().thread_with_room().adopt({.fd = ends[1],
                                                .address = "transfer:0",
                                                .local_address = "transfer:0",
                                                .unix_socket = true,
                                                .is_internal = true});
  return ends[0];
}

}  // namespace dyno
