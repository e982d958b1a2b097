# SPDX-License-Identifier: Apache-2.0
"""How a durable node ends: after a start that fails late, and while clients wait for the disk."""

import resource
import select
import signal
import socket
import threading
import time

import resp_client
from durable_cold import LIMIT, fill
from durable_node import NOT_SAVED, Node
from durable_snapshot import limit_files
from tally import PATIENCE, require, same


def start_fails(times=4):
    """One that finds its port taken, and has begun to read its data back, says so and ends."""
    with Node(fsync="no", options=list(LIMIT)) as node, socket.socket() as taken:
        with node.client() as client:
            fill(client, 15000)
        node.shut_down()
        taken.bind(("127.0.0.1", 0))
        taken.listen()
        address = "127.0.0.1:%d" % taken.getsockname()[1]
        for _ in range(times):
            node.start_refused(address, options=["--client-listen", address])
        node.start()
        node.await_read()
        with node.client() as client:
            same(client.must("DBSIZE"), 15000)


def many_save_at_once(clients=8, times=20):
    """Of all who ask for a snapshot at once one gets it."""
    failures = []

    def ask(node):
        try:
            with node.client() as client:
                for _ in range(times):
                    for reply in client.pipeline([("BGSAVE",)] * 20):
                        require(reply in (b"Background saving started",
                                          b"ERR Background save already in progress"), reply)
        except Exception as error:  # pylint: disable=broad-except
            failures.append(repr(error))

    with Node(fsync="no", options=["--server-threads", "4"]) as node:
        with node.client() as client:
            client.must("SET", "k", "v")
        askers = [threading.Thread(target=ask, args=(node,)) for _ in range(clients)]
        for each in askers:
            each.start()
        for each in askers:
            each.join()
        same(failures, [])
        node.await_true("all are made", lambda: node.info()["rdb_bgsave_in_progress"] == "0")
        same(node.info()["rdb_last_bgsave_status"], "ok")


def ends_while_others_wait():
    """Whoever waits for a disk that takes nothing keeps neither it nor the node from going on."""
    with Node(fsync="everysec") as node, node.client() as waiting, node.client() as client:
        client.must("SET", "k", "v")
        limit_files(node, 100)
        node.await_true("it fails", lambda: is_refused(client))
        for request in (("MULTI",), ("GET", "k"), ("WAITAOF", 1, 0, 0)):
            client.must(*request)
        same(client.must("EXEC"), [b"v", [0, 0]])
        limit_files(node, resource.RLIM_INFINITY)
        node.await_true("it recovers", lambda: not is_refused(client))
        limit_files(node, 100)
        node.await_true("it fails again", lambda: is_refused(client))
        waiting.send("WAITAOF", 1, 0, 0)
        same(client.must("PING"), b"PONG")
        node.process.send_signal(signal.SIGTERM)
        same(node.process.wait(PATIENCE), NOT_SAVED)


def waiting_blocks_nobody(count=20):
    """However many wait for a disk that takes nothing, the others are served."""
    with Node(fsync="everysec") as node, node.client() as client:
        client.must("SET", "k", "v")
        limit_files(node, 100)
        node.await_true("it fails", lambda: is_refused(client))
        waiting = [node.client() for _ in range(count)]
        for each in waiting:
            each.send("WAITAOF", 1, 0, 0)
        node.await_true("all wait", lambda: resp_client.blocked_clients(client) == count)
        same(client.must("GET", "k"), b"v")
        same(client.must("WAITAOF", 1, 0, 50), [0, 0])
        limit_files(node, resource.RLIM_INFINITY)
        for each in waiting:
            same(each.read_reply(), [1, 0])
            each.close()


def is_refused(client):
    return isinstance(client.call("SET", "more", "x" * 500), resp_client.Error)


def long_script_on_a_full_disk():
    """It ends after the network threads, and gets no reply for a write that the disk lacks."""
    script = """redis.call('SET', KEYS[1], 'v')
                local stop = redis.call('TIME')[1] + 2
                while tonumber(redis.call('TIME')[1]) < stop do end
                return 'committed'"""
    with Node() as node, node.client() as client:
        node.await_read()
        limit_files(node, 1)
        client.send("EVAL", script, 1, "k")
        time.sleep(0.3)
        node.process.terminate()
        same(client.read_until_closed(timeout=PATIENCE), (b"", True))
        node.process.wait(PATIENCE)


def long_commands_on_a_full_disk():
    """Another thread takes over from them.  The write's reply waits for the disk, no read's."""
    wait = """local function now() local t = redis.call('TIME') return t[1] + t[2] / 1e6 end
              local stop = now() + 0.2
              while now() < stop do end
              return 'done'"""
    one_thread = ["--server-threads", "1"]
    with Node(options=one_thread) as node, node.client() as reader, node.client() as writer:
        node.await_read()
        limit_files(node, 1)
        writer.send("EVAL", "redis.call('SET', KEYS[1], 'v') " + wait, 1, "k")
        node.await_true("the disk fails", lambda: node.info()["storage_failing_since"] != "0")
        same(reader.call("EVAL_RO", wait, 1, "k"), b"done")
        require(not select.select([writer.sock], [], [], 0.2)[0], "the write was answered")
        limit_files(node, resource.RLIM_INFINITY)
        same(writer.read(), b"done")


def ends_after_a_snapshot():
    """That it compacts nothing any more is no failure of its disk."""
    with Node(fsync="everysec", options=["--storage-buffer", "1mb"]) as node:
        with node.client() as client:
            client.must("SET", "k", "v")
            client.must("RING", "SNAPSHOT", "one")
            client.pipeline([("SET", "k%d" % i, "v" * 1000) for i in range(3000)])
        node.shut_down()
        require("disk fails" not in node.log(), node.log())
