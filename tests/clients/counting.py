# SPDX-License-Identifier: Apache-2.0
"""redis-py counts until it is killed, and prints each count that was acknowledged.

Arguments: sentinel or cluster, the key, and the ports of the nodes. A cluster client is told one.
"""

import logging
import sys
import time

from redis import VERSION
from redis.backoff import NoBackoff
from redis.cluster import RedisCluster
from redis.retry import Retry
from redis.sentinel import Sentinel


def connect(mode, ports):
    # Debian's 4.3.4 fails to copy its own options when it asks a node that it has lost for the map.
    if mode == "cluster" and VERSION <= (4, 3, 4):
        return RedisCluster("127.0.0.1", ports[-1], socket_timeout=1, dynamic_startup_nodes=False)
    if mode == "cluster":
        return RedisCluster("127.0.0.1", ports[0], socket_timeout=1)
    # Newer versions try a dead Sentinel for seconds before they ask the next.
    options = {"socket_timeout": 1, "retry": Retry(NoBackoff(), 0)}
    sentinel = Sentinel([("127.0.0.1", port) for port in ports], sentinel_kwargs=options)
    return sentinel.master_for("mymaster", **options)


def main():
    logging.disable()
    client = None
    while True:
        try:
            client = client or connect(sys.argv[1], [int(port) for port in sys.argv[3:]])
            print(client.incr(sys.argv[2]), flush=True)
        except Exception as error:  # 4.3.4 raises an IndexError when a replica has taken over.
            print(repr(error), file=sys.stderr, flush=True)
        time.sleep(0.01)


main()
