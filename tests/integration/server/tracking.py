#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""CLIENT TRACKING: clients that keep copies of values hear when keys change.

Scenes run against redis-server, too, and the messages must be the same. They may come a moment
later, since other threads send them.
"""

import os
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

# pylint: disable=wrong-import-position
import tally
from cached_copies import Cache, stay_current
from resp_client import Push, info
from server_process import ServerProcess
from tally import require, same, until

# Lines are "client command"; T1 and T2 speak RESP3, S and W speak RESP2.
SCENES = {
    "by_default": """
        T1 CLIENT TRACKING ON
        W MSET a 1 b 2 c 3
        T1 MGET a b none
        W SET a 2
        W SET a 3
        T1 GET a
        T1 GET a
        W INCR a
        W SET none 1
        T1 SET b 4
        T1 GET b
        T1 DEL b c
        T1 LRANGE list 0 -1
        W RPUSH list x
        W RPUSH list y
        T1 LLEN list
        W EXPIRE list 100
        T1 CLIENT TRACKING OFF
        W RPUSH list z
        T1 GET a
        W SET a 4""",
    "several_readers": """
        W SET a 1
        T1 CLIENT TRACKING ON
        T2 CLIENT TRACKING ON
        T1 GET a
        T2 GET a
        W RENAME a b
        T1 GET b
        T1 SELECT 3
        W SELECT 3
        W SET b other
        T2 GET b
        W SELECT 0
        T1 SELECT 0
        T1 GET b
        W FLUSHALL""",
    "transactions_and_scripts": """
        W MSET a 1 b 2 c 3
        T1 CLIENT TRACKING ON
        T1 MULTI
        T1 GET a
        T1 SET b 3
        W SET a 2
        T1 EXEC
        W SET a 3
        T1 EVAL return(redis.call('GET',KEYS[1])) 1 c
        W SET c 4
        W SET b 5""",
    "opt_in": """
        W MSET a 1 b 2 c 3
        T1 CLIENT TRACKING ON OPTIN
        T1 GET a
        T1 CLIENT CACHING YES
        T1 GET b
        T1 GET c
        W MSET a 2 b 3 c 4
        T1 CLIENT CACHING YES
        T1 MULTI
        T1 GET a
        T1 GET b
        T1 EXEC
        T1 GET c
        W MSET a 2 b 3 c 4""",
    "opt_out": """
        W MSET a 1 b 2 c 3
        T1 CLIENT TRACKING ON OPTOUT
        T1 GET a
        T1 CLIENT CACHING NO
        T1 GET b
        T1 GET c
        W MSET a 2 b 3 c 4""",
    "opt_in_within_a_transaction": """
        T1 CLIENT TRACKING ON OPTIN
        T1 MULTI
        T1 GET a
        T1 CLIENT CACHING YES
        T1 GET b
        T1 EXEC
        T1 GET c
        W MSET a 2 b 3 c 4""",
    "opt_out_of_what_reads_nothing": """
        T1 CLIENT TRACKING ON OPTOUT
        T1 CLIENT CACHING NO
        T1 WATCH x
        T1 GET a
        T1 CLIENT CACHING NO
        T1 MULTI
        T1 DISCARD
        T1 GET b
        T1 CLIENT CACHING NO
        T1 GET
        T1 GET c
        W MSET a 2 b 3 c 4""",
    "own_changes": """
        T1 CLIENT TRACKING ON NOLOOP
        T1 SET a 1
        T1 GET a
        T1 SET a 2
        T1 GET a
        W SET a 3""",
    "broadcasts": """
        T1 CLIENT TRACKING ON BCAST PREFIX user: PREFIX item
        T2 CLIENT TRACKING ON BCAST NOLOOP
        W SET user:1 a
        W SET other a
        W SET item a
        T2 SET user:2 a
        T1 SET items a
        W DEL user:1
        W SET use a
        T1 CLIENT TRACKING OFF
        W SET item b""",
    "broadcasts_of_several_keys": """
        T1 CLIENT TRACKING ON BCAST PREFIX a PREFIX b
        T2 CLIENT TRACKING ON BCAST NOLOOP
        W MSET a2 1 b1 1 a1 1 c 1 a2 2
        T2 DEL a1 a2 missing
        W MULTI
        W SET b2 1
        W INCR c
        W SET b1 2
        W INCR c
        W EXEC
        W EVAL redis.call('DEL',KEYS[1]);redis.call('DEL',KEYS[2]) 2 b2 b1""",
    "other_clients_hear_it": """
        S SUBSCRIBE __redis__:invalidate
        T1 CLIENT TRACKING ON REDIRECT S
        T1 GET a
        W SET a 1
        T1 GET a
        W FLUSHALL
        T1 CLIENT TRACKING ON REDIRECT T2
        T1 GET a
        W SET a 2""",
    "expiry": """
        W SET a 1 PX 30
        T1 CLIENT TRACKING ON
        T1 GET a
        !sleep
        W PING""",
}


class Player:
    """Runs scenes, and gathers what the clients hear after each line."""

    def __init__(self, server):
        self.clients = {name: server.client(resp=3 if name[0] == "T" else 2) for name in NAMES}
        self.ids = {name: str(each.must("CLIENT", "ID")) for name, each in self.clients.items()}
        self.clients["W"].must("FLUSHALL")
        self.in_multi = set()  # Names of clients.
        self.caching = None  # Who has sent CLIENT CACHING, of which a PING would take the place.

    def call(self, line):
        name, *words = line.split()
        client = self.clients[name]
        if words[0] == "MULTI":
            self.in_multi.add(name)
        if words[0] in ("EXEC", "DISCARD"):
            self.in_multi.remove(name)
        self.caching = name if "CACHING" in words or self.caching == name else None
        return client.call(*[self.ids.get(word, word) for word in words])

    def heard(self):
        """What all clients have heard since the last call."""
        heard = []
        for name, client in self.clients.items():
            if name in self.in_multi or name == self.caching:
                continue
            client.send("PING")
            while True:
                value = client.read()
                if value in (b"PONG", [b"pong", b""]):
                    break
                heard.append((name, "push" if isinstance(value, Push) else "reply", list(value)))
        return heard

    def close(self):
        for client in self.clients.values():
            client.close()


NAMES = ("W", "T1", "T2", "S")


def play(scene, reference, server):
    """Each line has the reply and the messages that it has with redis-server."""
    theirs, ours = Player(reference), Player(server)
    for line in scene.strip().splitlines():
        if line.strip() == "!sleep":
            time.sleep(0.3)
            continue
        same(ours.call(line), theirs.call(line), line)
        expected = sorted(theirs.heard())
        heard = []

        def is_complete():
            heard.extend(ours.heard())
            return len(heard) >= len(expected)

        until(is_complete, "%s: all of %r is heard" % (line, expected))
        same(sorted(heard), expected, line)
    time.sleep(0.05)
    same(ours.heard(), [], "in the end")
    theirs.close()
    ours.close()


def copies_are_current(server):
    caches = [Cache(server.client(resp=3)) for _ in range(3)]
    share = stay_current(caches, [server.client] * 3, server.client)
    require(share < 0.95, "caches are of no use: %.2f of reads ask the server" % share)


def a_full_table_forgets(server):
    with server.client(resp=3) as client, server.client() as other:
        other.must("CONFIG", "SET", "tracking-table-max-keys", 100)
        cache = Cache(client)
        keys = ["full%d" % i for i in range(1000)]
        cache.read(keys)
        stats = info(other, "stats")
        # Every part of the table may keep one key.
        require(int(stats["tracking_total_keys"]) <= 200, stats["tracking_total_keys"])

        def is_told():
            client.must("PING")
            cache.hear()
            return len(cache.copies) <= 200

        until(is_told, "the other copies are invalid")
        require(len(cache.copies) > 0, "no copies are left")
        other.must("CONFIG", "SET", "tracking-table-max-keys", 1000000)


def who_does_not_listen_forgets_all(server):
    """Messages for a client that does not read are not kept without end."""
    with server.client(resp=3) as client, server.client() as other:
        client.must("CLIENT", "TRACKING", "ON", "BCAST")
        for i in range(0, 200000, 1000):
            other.pipeline([["SET", "key%d" % (j % 100), j] for j in range(i, i + 1000)])
        client.must("PING")


def scripts_read_undeclared_keys(server):
    with server.client(resp=3) as client, server.client() as other:
        client.must("CLIENT", "TRACKING", "ON")
        client.must("EVAL", "return redis.call('GET', 'undeclared')", 0)
        other.must("SET", "undeclared", 1)
        until(lambda: client.must("PING") and client.pushes != [], "a message")


def it_ends_with_the_client(server):
    with server.client() as other:
        until(lambda: info(other, "clients")["tracking_clients"] == "0", "earlier ones are gone")
        with server.client(resp=3) as client:
            client.must("CLIENT", "TRACKING", "ON")
            client.must("GET", "a")
            same(info(other, "clients")["tracking_clients"], "1")
            same(info(other, "stats")["tracking_total_items"], "1")
        until(lambda: info(other, "clients")["tracking_clients"] == "0", "the client is gone")
        same(info(other, "stats")["tracking_total_items"], "0")


def a_lost_listener_is_told(server):
    with server.client(resp=3) as client, server.client() as other:
        listener = server.client()
        target = listener.must("CLIENT", "ID")
        client.must("CLIENT", "TRACKING", "ON", "REDIRECT", target)
        listener.close()
        client.must("GET", "a")

        def is_told():
            other.must("SET", "a", 1)
            client.must("GET", "a")
            return client.pushes != []

        until(is_told, "the redirection is broken")
        same(list(client.pushes[0]), [b"tracking-redir-broken", target])
        require(b"broken_redirect" in dict(client.must("CLIENT", "TRACKINGINFO"))[b"flags"], "flag")


def a_listener_that_misses_a_flush_can_be_replaced(server):
    with server.client(resp=3) as client:
        # One on the client's own thread is still there when the flush runs.
        for listener in [server.client(resp=3) for _ in range(10)]:
            with listener:
                target = listener.must("CLIENT", "ID")
                client.must("CLIENT", "TRACKING", "ON", "REDIRECT", target)
                client.pipeline([("GET", "a"), ("SET", "a", 1)])
                until(lambda c=listener: c.must("PING") and c.pushes, "the new one hears")
                client.pipeline([("CLIENT", "KILL", "ID", target), ("FLUSHALL",)])


def main():
    options = tally.arguments(__doc__).parse_args()
    result = tally.Tally("tracking")
    with ServerProcess(options.reference) as reference:
        with ServerProcess(options.server, dyno_options={"server-threads": "3"}) as server:
            for name, scene in SCENES.items():
                result.run(name, play, scene, reference, server)
            for case in (
                copies_are_current,
                a_full_table_forgets,
                who_does_not_listen_forgets_all,
                scripts_read_undeclared_keys,
                it_ends_with_the_client,
                a_lost_listener_is_told,
                a_listener_that_misses_a_flush_can_be_replaced,
            ):
                result.run(case.__name__, case, server)
    result.finish()


if __name__ == "__main__":
    main()
