# SPDX-License-Identifier: Apache-2.0
"""A ring of three racks with durable nodes: one node is killed under load, then all of them.
And a ring that grows around a single node."""

import glob
import os
import random
import resource
import shutil
import threading
import time

import durable_node
import local_ring
import resp_client
from durable_damage import damages_to_files, flipped, records
from durable_snapshot import limit_files
from local_ring import FEW_HINTS, DiskRing
from slow_disk import lose_power, slow_syncs, volatile_logs
from tally import PATIENCE, Skip, heavy, require, same, until

GONE = (OSError, resp_client.Closed)
UNHELD = "--storage-await-write=no"  # The write that meets a full disk is answered.


class DurableRing(DiskRing):
    def __init__(self, fsync, level, more=(), **shape):
        chosen = [] if fsync == "default" else ["--storage-fsync=" + fsync]
        options = ["--storage-mode=durable", *chosen, *more]
        options += ["--ring-read-consistency=" + level, "--ring-write-consistency=" + level]
        super().__init__(options=options, **shape)


def ring(fsync, level, more=(), **shape):
    local_ring.SERVER[:] = durable_node.SERVER
    return DurableRing(fsync, level, more, **shape)


@heavy
def flushed_counters_leave_the_disk():
    """They outlast the rewrite that follows the flush."""
    with ring("no", "dc_one", racks=2) as nodes, nodes.client(nodes.nodes[0]) as client:
        def used():
            return int(resp_client.info(client, "persistence")["storage_disk_bytes"])

        client.pipeline([("INCR", os.urandom(400)) for _ in range(10000)])
        until(lambda: used() > 3 << 20, "files are written")
        client.must("FLUSHALL")
        until(lambda: resp_client.info(client, "persistence")["aof_rewrite_in_progress"] == "0"
              and used() < 1 << 20, "space comes back")


def write(nodes, number, acked, stop):
    """Counts keys of its own up at one node after the other, and notes what was answered."""
    rng = random.Random(number)
    while not stop.is_set():
        try:
            with resp_client.Client(rng.choice(nodes).port, timeout=5) as client:
                while not stop.is_set():
                    key = "n%d:%d" % (number, rng.randrange(200))
                    acked.setdefault(key, [0, 0])[1] += 1
                    if not isinstance(client.call("INCR", key), resp_client.Error):
                        acked[key][0] += 1
        except GONE:
            time.sleep(0.02)


class Load:
    """Writers while the `with` block runs; `acked` has what was answered and what was sent."""

    def __init__(self, nodes, first, acked, writers=4):
        self.stop = threading.Event()
        self.threads = [
            threading.Thread(target=write, args=(nodes, first + i, acked, self.stop))
            for i in range(writers)
        ]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.end()

    def end(self):
        self.stop.set()
        for thread in self.threads:
            thread.join()


def check(nodes, acked, only=None):
    """Every node tells every counter, between what was answered and what was sent."""
    for node in only or nodes.nodes:
        with nodes.client(node) as client:
            for key, (least, most) in acked.items():
                found = int(client.must("GET", key) or 0)
                require(least <= found <= most, "%s at %d: %d answered, %d sent, %d found"
                        % (key, node.port, least, most, found))


def one_is_killed(fsync):
    """It comes back with what it had, and is told only what it missed."""
    acked = {}
    with ring(fsync, "dc_quorum") as three:
        with three.client(three.nodes[0]) as client:
            client.pipeline([("SET", "still%d" % i, "v%d" % i) for i in range(3000)])
        with Load(three.nodes[:2], 0, acked):
            time.sleep(0.5)
            three.kill(three.nodes[2])
            time.sleep(0.5)
            three.start(three.nodes[2])
            three.await_normal(three.nodes)
            time.sleep(0.3)
        three.await_settled()
        with three.client(three.nodes[2]) as client:
            read = int(resp_client.info(client, "persistence")["storage_keys_read"])
            # Of a counter that nobody was answered about it is not known whether it is there.
            least = 3000 + sum(answered > 0 for answered, _ in acked.values())
            size = client.must("DBSIZE")
            require(least <= size <= 3000 + len(acked), "%d keys, not %d" % (size, least))
        require(read >= 3000, "only %d keys were read from disk" % read)
        three.assert_equal(list(acked)[::11] + ["still%d" % i for i in range(0, 3000, 97)])
        check(three, acked)


def one_log_is_damaged():
    """It starts by itself, and waits for the only other node that has what it has lost."""
    with ring("always", "dc_quorum") as three:
        keeper, unaware, node = three.nodes
        folder = three.path(node) + "/db"
        with three.client(node) as client:
            client.pipeline([("SET", "k%d" % i, i) for i in range(100)])
            three.await_settled()
            three.kill(unaware)
            for each in (keeper, node):
                three.await_nodes_up(each, 2)
            log = max(glob.glob(folder + "/*.wal"))
            first = len(records(log))
            for i in range(50):
                client.must("DEL", "k%d" % i)
        three.kill(keeper)
        three.kill(node)
        flipped(log, records(log)[first][1] - 1, 0)
        three.start(unaware)
        three.start(node)
        three.await_true("it says so", lambda: "the log was damaged" in three.log(node))
        three.kill(node)
        three.start(node)
        three.await_true("one serves", lambda: three.ring_info(unaware)["ring_state"] == "NORMAL")
        time.sleep(1.5)
        same(three.ring_info(node)["ring_state"], "LOADING")
        three.start(keeper)
        three.await_normal(three.nodes)
        with three.client(node) as client:
            same(set(client.must("KEYS", "*")), {b"k%d" % i for i in range(50, 100)})
        three.await_true("it is noted", lambda: not os.path.exists(folder + "/salvaged"))


def one_has_damaged_files(every):
    """It salvages them or sets them aside, but does not pile up damaged data."""
    with ring("no", "dc_one", ["--storage-buffer=1mb"]) as three:
        node = three.nodes[2]
        path = three.path(node)
        values = {b"k%d" % i: random.randbytes(500) for i in range(6000)}
        with three.client(node) as client:
            client.pipeline([("SET", *pair) for pair in values.items()])
        three.await_settled()
        node.process.terminate()
        node.process.wait()
        shutil.copytree(path + "/db", path + "/intact")

        def start_damaged(index):
            shutil.rmtree(path + "/db")
            shutil.copytree(path + "/intact", path + "/db")
            what, damage, _ = damages_to_files(path + "/db")[index]
            damage()
            three.start(node)
            return what

        for index in range(0, len(damages_to_files(path + "/db")), every):
            shutil.rmtree(path + "/damaged", ignore_errors=True)
            what = start_damaged(index)
            three.await_normal(three.nodes)
            with three.client(node) as client:
                require(client.must("MGET", *values) == list(values.values()), what)
            kept = "db-*" if what == "a bit in a file" else "db"
            require(glob.glob("%s/damaged/%s/*.sst" % (path, kept)), what + ": nothing was kept")
            three.kill(node)
        start_damaged(1)
        same(node.process.wait(PATIENCE), 1)
        require("cannot be moved to " + path + "/damaged/db" in three.log(node), three.log(node))
        node.process = None


def one_cannot_read_its_files():
    """That is no damage: they stay where they are, and it does not start."""
    with ring("no", "dc_one", racks=2) as two:
        node = two.nodes[1]
        two.kill(node)
        if os.getuid() == 0:
            node.command = ["setpriv", "--bounding-set=-dac_override,-dac_read_search"]
        path = two.path(node)
        for pattern in "CURRENT", "MANIFEST-*", "*.wal":
            file = max(glob.glob(path + "/db/" + pattern))
            os.chmod(file, 0)
            two.start(node)
            same(node.process.wait(PATIENCE), 1)
            require(not os.path.exists(path + "/damaged"), two.log(node))
            os.chmod(file, 0o644)
        two.start(node)
        two.await_normal(two.nodes)


def all_lose_power(cycles):
    """Any two racks have what a quorum has answered: the third does not come back in time."""
    acked = {}
    with volatile_logs(sync_ms=20), ring("default", "dc_quorum") as three:
        for cycle in range(cycles):
            with Load(three.nodes, 10 * cycle, acked, writers=10) as load:
                time.sleep(0.7)
                three.pause(*three.nodes)
                for node in three.nodes:
                    three.kill(node)
                    lose_power(three.path(node))
                load.end()
            *early, late = three.nodes[cycle % 3 :] + three.nodes[: cycle % 3]
            for node in early:
                three.start(node)
            for node in early:
                three.await_true("two serve", lambda each=node: (
                    three.ring_info(each)["ring_nodes_normal"] == "2"))
            check(three, acked, early)
            three.start(late)
            three.await_normal(three.nodes)
        require(sum(least for least, _ in acked.values()) > 10 * cycles, "few writes were answered")


def waitaof_covers_forwarded_writes():
    """They survive a loss of power at everysec, too."""
    names = ["k%d" % i for i in range(20)]
    with volatile_logs(sync_ms=2), ring("everysec", "dc_one", racks=1, nodes=2) as two:
        with two.client(two.nodes[0]) as client:
            for value in "old", "new":
                writes = [("SET", name, value) for name in names]
                same(client.pipeline(writes + [("WAITAOF", 1, 0, 0)])[-1], [1, 0])
        for node in two.nodes:
            two.kill(node)
            lose_power(two.path(node))
            two.start(node)
        two.await_normal(two.nodes)
        with two.client(two.nodes[0]) as client:
            same(client.must("MGET", *names), [b"new"] * len(names))


def one_is_emptied_while_all_are_down():
    """It does not take the others for empty, too, while they compare what they have read."""
    with ring("always", "dc_one") as three:
        with three.client(three.nodes[0]) as client:
            client.pipeline([("SET", "k%d" % i, i) for i in range(3000)])
        three.await_settled()
        for node in three.nodes:
            three.kill(node)
        shutil.rmtree(three.path(three.nodes[2]))
        for node in three.nodes:
            three.start(node)
        three.await_normal(three.nodes)
        with three.client(three.nodes[2]) as client:
            same(client.must("DBSIZE"), 3000)


@heavy
def snapshot_just_after_a_fill():
    """It counts as later than an earlier one of another node, and so brings nothing back."""
    with ring("everysec", "dc_one") as three:
        filled, earlier, _ = three.nodes

        def forget(client, key):
            client.must("DEL", key)
            for node in three.nodes:
                three.await_true("it arrives", lambda at=node: three.figure(at, "ring_tombstones"))
            for node in three.nodes:
                three.await_true("it goes", lambda at=node: not three.figure(at, "ring_tombstones"))

        with three.client(earlier) as client:
            client.must("MSET", "gone", 1, "removed", 1, "kept", 1)
            forget(client, "gone")
            client.must("RING", "SNAPSHOT", "s")
            forget(client, "removed")
        three.kill(filled)
        shutil.rmtree(three.path(filled))
        three.start(filled)
        three.await_true("it listens", lambda: three.ring_info(filled))
        with three.client(filled) as client:
            until(lambda: client.call("RING", "SNAPSHOT", "s") == b"OK", "it is filled")
        for node in three.nodes:
            three.kill(node)
        for node in filled, earlier:
            moved = shutil.move(three.path(node) + "/snapshots/s", three.directory + "/moved")
            shutil.rmtree(three.path(node))
            shutil.move(moved, three.path(node))
            three.start(node)
        three.await_normal([filled, earlier])
        for node in filled, earlier:
            with three.client(node) as client:
                same(client.must("KEYS", "*"), [b"kept"])


def one_is_behind_when_all_start(is_emptied=False, count=3000):
    """It neither serves its old data, nor takes it for a backup, although the others take longer
    to open their disks than it would wait for nodes that are away."""
    names = ["k%d" % i for i in range(count)]
    with ring("always", "dc_one") as three:
        behind, *others = three.nodes
        with three.client(others[0]) as client:
            client.pipeline([("SET", name, "old") for name in names])
            three.await_settled()
            three.kill(behind)
            client.pipeline([("SET", name, "new") for name in names])
            client.must("WAITAOF", 1, 1, 0)
        for node in others:
            three.kill(node)
        if is_emptied:
            three.empty(behind)
        with slow_syncs(0) as switch:
            three.start(behind)
            three.await_true("it listens", lambda: three.ring_info(behind))
            with open(switch, "w", encoding="ascii"):
                for node in others:
                    three.start(node)
            time.sleep(4.5)
            for words in ("GET", "k0"), ("RING", "SNAPSHOT", "early"):
                same((three.call(behind, *words) or b"")[:7], b"LOADING", words[0])
        with three.client(behind) as client:
            three.await_true("it serves", lambda: isinstance(client.call("MGET", "k0"), list))
            same(set(client.must("MGET", *names[::30])), {b"new"})


def all_are_killed(fsync, cycles):
    """Nothing that a quorum has answered is lost."""
    acked = {}
    with ring(fsync, "dc_quorum") as three:
        for cycle in range(cycles):
            with Load(three.nodes, 100 + 10 * cycle, acked) as load:
                time.sleep(0.7)
                for node in three.nodes:
                    node.process.kill()
                load.end()
            for node in three.nodes:
                node.process.wait()
            for node in three.nodes:
                three.start(node)
            three.await_normal(three.nodes)
            three.await_settled()
            three.assert_equal(list(acked)[::29])
            check(three, acked)
        answered = sum(least for least, _ in acked.values())
        print("ring, %s: %d writes answered by a quorum" % (fsync, answered))
        require(answered > 10 * cycles, "few writes were answered")


def waitaof_outlasts_a_look_at_waiting_clients():
    with slow_syncs(250), ring("no", "dc_one") as three, three.client(three.nodes[0]) as client:
        client.must("SET", "key", 1)
        same(client.must("WAITAOF", 1, 0, 0), [1, 0])


def one_disk_is_full():
    """Other racks run the writes of that node, until its disk has space again."""
    with ring("everysec", "dc_quorum") as three:
        full = three.nodes[1]

        def is_fenced():
            return three.status_line(three.nodes[0], full).startswith(b"FENCED ")

        clients = [three.client(node) for node in three.nodes]
        keys = 0
        limit_files(full, 100 << 10)
        while not is_fenced():
            require(keys < 100000, "the disk takes more than it can hold")
            clients[0].pipeline([("SET", "k%d" % i, "x" * 100) for i in range(keys, keys + 500)])
            keys += 500
        for i in range(3000):
            client = clients[i % 3]
            if i % 2 != 0:
                client.must("CLIENT", "CONSISTENCY", "WRITE", "DC_ONE")
            same(client.call("SET", "later%d" % i, i), b"OK", "a write while one disk is full")
            client.must("CLIENT", "CONSISTENCY", "WRITE", "DEFAULT")
        same(clients[1].pipeline([("MULTI",), ("SET", "queued", 1), ("EXEC",)])[-1], [b"OK"])
        limit_files(full, resource.RLIM_INFINITY)
        until(lambda: not is_fenced(), "the node writes again")
        for i in range(300):
            clients[1].must("SET", "last%d" % i, i)
        three.await_settled()
        three.kill(full)
        three.start(full)
        three.await_normal(three.nodes)
        three.assert_equal(["later%d" % i for i in range(0, 3000, 37)] + ["last7"])


def more_is_missed_than_kept():
    """Other racks write on. The rest is written from memory, and a restart needs no repair."""
    with ring("everysec", "dc_one") as three, three.client(three.nodes[0]) as client:
        full = three.nodes[1]
        limit_files(full, 1)
        client.must("SET", "first", 1)
        until(lambda: three.figure(full, "storage_failing_since") != 0, "it fails")
        client.pipeline([("RPUSH", i % 1000, "%1000d" % i) for i in range(5000)])
        client.pipeline([("DEL" if i % 2 else "LPOP", i) for i in range(1000)])
        three.await_settled()
        until(lambda: three.figure(full, "storage_dirty_slots") > 900, "slots are remembered")
        require(three.figure(full, "storage_queue_bytes") < 2 << 20, "too much is kept")
        limit_files(full, resource.RLIM_INFINITY)
        until(lambda: three.figure(full, "storage_failing_since") == 0, "it recovers")
        three.kill(full)
        three.start(full)
        three.await_normal(three.nodes)
        with three.client(full) as reader:
            same(reader.pipeline([("LLEN", i) for i in range(1000)]), [4, 0] * 500)
        same(three.figure(full, "ring_repair_keys"), 0)


def two_disks_are_full(fsync):
    """No quorum can be had then. Those nodes still get all writes, and serve reads."""
    with ring(fsync, "dc_one") as three, three.client(three.nodes[0]) as client:
        for node in three.nodes[1:]:
            limit_files(node, 1)

        def is_refused():
            client.must("CLIENT", "CONSISTENCY", "WRITE", "DC_ONE")
            client.must("INCR", "n")
            client.must("CLIENT", "CONSISTENCY", "WRITE", "DC_QUORUM")
            return client.call("SET", "k", "v").startswith(b"NOREPLICAS")

        until(is_refused, "quorum writes are refused")
        three.await_settled()
        for node in three.nodes[1:]:
            with three.client(node) as reader:
                same(reader.must("GET", "n"), client.must("GET", "n"))
            limit_files(node, resource.RLIM_INFINITY)
        until(lambda: client.call("SET", "k", "v") == b"OK", "quorum writes succeed")


def two_followers_cannot_store():
    """Their leader learns it although it sends them nothing but its log."""
    with ring("everysec", "dc_quorum") as three:
        three.await_leader(three.nodes[0], "k")
        for node in three.nodes[1:]:
            limit_files(node, 1)
        until(lambda: b"NOREPLICAS" in three.call(three.nodes[0], "SET", "k", 1), "it refuses")
        for node in three.nodes:
            same(three.call(node, "SET", "refused", 1)[:10], b"NOREPLICAS")
        for node in three.nodes[1:]:
            limit_files(node, resource.RLIM_INFINITY)
        until(lambda: three.call(three.nodes[0], "SET", "k", 2) == b"OK", "writes succeed")
        same(three.call(three.nodes[1], "MGET", "k", "refused"), [b"2", None])


def the_only_disk_of_a_data_center_is_full():
    """With ring.failover = all, the other data center runs its writes."""
    with ring("everysec", "dc_one", ["--ring-failover=all", UNHELD], racks=1, dcs=2) as two:
        full, other = two.nodes
        limit_files(full, 1)
        with two.client(full) as client:
            client.must("SET", "k", "before")
            until(lambda: two.ring_info(full)["ring_state"] == "FENCED", "it writes nothing")
            same(client.call("SET", "k", "after"), b"OK")
        with two.client(other) as client:
            same(client.must("GET", "k"), b"after")
        two.kill(full)


def hints_do_not_fill_memory():
    """They do not count towards maxmemory, with a disk as without."""
    with ring("everysec", "dc_one", ["--memory-maxmemory=24mb"]) as three:
        three.kill(three.nodes[2])
        with three.client(three.nodes[0]) as client:
            for _ in range(250):
                writes = [("SET", i, "x" * 1000) for i in range(100)]
                three.await_true("writes are taken", lambda words=writes: (
                    client.pipeline(words) == [b"OK"] * 100))


def hint_files(node):
    """They have no names, but can be opened through the process."""
    paths = glob.glob("/proc/%d/fd/*" % node.process.pid)
    return [path for path in paths if "/hints-" in os.path.realpath(path)]


def hints_on_disk(trouble=None, count=6000):
    """A stopped node misses more than memory keeps for it, and gets all of it afterwards."""
    with ring("everysec", "dc_one", ["--ring-hint-limit=1mb", UNHELD]) as three:
        one, _, away = three.nodes
        disk = shutil.disk_usage(three.directory)
        if disk.free < disk.total / 9:
            raise Skip("hints do not take the last tenth of a disk")
        names = ["k%d" % i for i in range(count)]
        three.pause(away)
        with three.client(one) as client:
            client.pipeline([("SET", name, name + "x" * 1000) for name in names])
        three.await_true("hints are on disk", lambda: (
            int(three.ring_info(one)["ring_hint_disk_bytes"]) > 3 << 20
            and sum(os.path.getsize(path) for path in hint_files(one)) > 3 << 20))
        three.await_true("memory keeps its bound",
                         lambda: int(three.ring_info(one)["ring_hint_bytes"]) < 3 << 20)
        same(three.ring_info(one)["ring_hint_slots"], "0")
        if trouble == "full":
            with three.client(one) as client:
                limit_files(one, 1)
                client.must("SET", "last", 1)
            three.await_true("hints give way to data", lambda: not hint_files(one))
            limit_files(one, resource.RLIM_INFINITY)
        for path in hint_files(one) if trouble == "damage" else []:
            with open(path, "r+b") as file:
                for offset in range(0, os.path.getsize(path), 100_000):
                    os.pwrite(file.fileno(), b"damage", offset)
        three.resume(away)
        three.await_settled()
        same("hints on disk are lost" in three.log(one), trouble == "damage")
        with three.client(away) as client:
            for name, value in zip(names, client.pipeline([("GET", name) for name in names])):
                same(value, (name + "x" * 1000).encode())
        three.await_true("the files are gone", lambda: not hint_files(one))


def hints_outlive_a_restart(count=20000):
    """A node that was killed gets what it missed from the streams, and copies next to nothing."""
    with ring("always", "dc_one", ["--ring-hint-limit=1mb"]) as three:
        one, other, away = three.nodes
        names = ["k%d" % i for i in range(count)]
        with three.client(one) as client:
            client.must("HSET", "large", *(word for name in names for word in (name, "x" * 100)))
        three.await_settled()
        with three.client(away) as client:
            client.must("SET", "last", "1")  # Its reply waits for all earlier writes to be on disk.
        three.await_settled()
        three.kill(away)
        for node, part in ((one, names[::2]), (other, names[1::2])):
            three.await_nodes_up(node, 2)
            with three.client(node) as client:
                client.pipeline([("SET", name, name * 10) for name in part[:2000]])
                client.must("HSET", "large", part[0], "changed")
        three.start(away)
        three.await_normal(three.nodes)
        three.await_settled()
        three.assert_equal(names[:4000:97])
        with three.client(away) as client:
            same(client.must("HMGET", "large", *names[:2]), [b"changed"] * 2)
        copied = int(three.ring_info(away)["ring_repair_bytes"])
        same(("bytes copied", copied, copied < 100_000), ("bytes copied", copied, True))


def hints_are_lost(level, count=6000):
    """What a node missed is found again, though more than is kept, and its keepers are killed.

    The writes are in the data of those who have them, and digests tell which slots differ. At a
    quorum, it is the log that a disk keeps too little of.
    """
    with ring("everysec", level, FEW_HINTS) as three:
        one, other, away = three.nodes
        names = ["k%d" % i for i in range(count)]
        with three.client(one) as client:
            client.pipeline([("SET", name, "before") for name in names[: count // 2]])
            three.await_settled()
            three.kill(away)
            three.await_nodes_up(one, 2)
            for begin in range(0, count, 500):
                group = names[begin : begin + 500]
                commands = [
                    ("DEL", name) if name.endswith("3") else ("SET", name, name + "x" * 1000)
                    for name in group
                ]
                three.await_true("writes are taken", lambda words=commands: not any(
                    isinstance(reply, resp_client.Error) for reply in client.pipeline(words)))
            if level == "dc_one":
                three.await_true("hints outgrow their bound",
                                 lambda: int(three.ring_info(one)["ring_hint_slots"]) > 0)
            client.must("WAITAOF", 1, 0, 0)
        with three.client(other) as client:
            client.must("WAITAOF", 1, 0, 0)
        for node in (one, other):
            three.kill(node)
        for node in three.nodes:
            three.start(node)
        three.await_normal(three.nodes)
        three.await_settled()
        three.assert_equal(names[::7])
        for node in three.nodes:
            with three.client(node) as client:
                same(client.must("DBSIZE"), sum(not name.endswith("3") for name in names))
                for name, value in zip(names, client.pipeline([("GET", name) for name in names])):
                    wanted = None if name.endswith("3") else (name + "x" * 1000).encode()
                    same((node.port, name, value), (node.port, name, wanted))


def one_is_old(count=600, others_are_new=False):
    """A node is started on a copy of its data from before something was removed.

    The others have forgotten that meanwhile, so that only the copy's age tells that it is gone.
    They may also have begun again without data, one after the other, and know only what they were
    told how much is forgotten.
    """
    with ring("everysec", "dc_quorum") as three:
        one, other, old = three.nodes
        names = ["k%d" % i for i in range(count)]
        gone = names[::2]
        with three.client(one) as client:
            client.pipeline([("SET", name, "v" + name) for name in names])
            client.must("HSET", "hash", *(word for name in names for word in (name, "v")))
            three.await_settled()
            with three.client(old) as older:
                same(older.must("RING", "SNAPSHOT", "old"), b"OK")
            client.pipeline([("DEL", name) for name in gone])
            client.must("HDEL", "hash", *gone)
            three.await_settled()

            def is_forgotten():
                client.must("INCR", "later")  # What is written tells the disks how far they are.
                return all(int(three.ring_info(node)["ring_tombstones"]) == 0
                           for node in three.nodes)

            three.await_true("what was removed is forgotten", is_forgotten)
            three.kill(old)
            client.must("SET", "while away", "1")
        # A node is filled from keys, and these two lose their logs before either can lead again.
        with three.client(other) as client:
            client.must("CLIENT", "CONSISTENCY", "READ", "DC_ONE")
            three.await_true("it is merged", lambda: client.must("EXISTS", "while away") == 1)
        for node in (one, other) if others_are_new else ():
            three.kill(node)
            shutil.rmtree(three.path(node))
            three.start(node)
            three.await_normal([one, other])
        data = three.path(old)
        shutil.rmtree(data + "/db")
        shutil.copytree(data + "/snapshots/old/db", data + "/db")
        for drops in (1, 0):
            three.start(old)
            three.await_normal(three.nodes)
            same(int(three.ring_info(old)["ring_old_data_dropped"]), drops)
            for node in three.nodes:
                with three.client(node) as client:
                    client.must("RING", "REPAIR")
            three.await_settled()
            three.assert_equal(names[::7] + ["hash", "later", "while away"])
            for node in three.nodes:
                with three.client(node) as client:
                    same(client.must("EXISTS", *gone), 0)
                    same(client.must("HLEN", "hash"), count - len(gone))
                    same(client.must("DBSIZE"), count - len(gone) + 3)
            if not drops:
                break
            # What it holds now is on its disk, and no longer old. The disk is told how much the
            # node knows with the next writes, or after five seconds.
            with three.client(old) as client:
                client.must("WAITAOF", 1, 0, 0)
            time.sleep(8)
            three.kill(old)


class JoiningRing(DurableRing):
    """One of its nodes is alone, until the others begin."""

    is_joined = False

    def __enter__(self):
        self.start(self.nodes[0])
        self.await_true("it serves alone", lambda: self.client(self.nodes[0]).close() is None)
        return self

    def seeds(self, dialer):
        return super().seeds(dialer) if self.is_joined else []

    def join(self):
        self.kill(self.nodes[0])
        self.is_joined = True
        for node in self.nodes:
            self.start(node)
        self.await_normal(self.nodes)
        self.await_settled()


def one_was_alone(count=300):
    """All that it has kept is what its ring begins with, and counters go on from there."""
    local_ring.SERVER[:] = durable_node.SERVER
    reads = []
    with JoiningRing("always", "dc_quorum") as three:
        with three.client(three.nodes[0]) as client:
            for i in range(count):
                reads += [("GET", "s%d" % i), ("HGETALL", "h%d" % i), ("LRANGE", "l%d" % i, 0, -1)]
                reads += [("ZSCORE", "z%d" % i, "m"), ("PEXPIRETIME", "s%d" % i)]
                client.must("SET", "s%d" % i, "v%d" % i, *(["EX", 100000] if i % 3 == 0 else []))
                client.must("INCRBY", "n%d" % i, i)
                client.must("HSET", "h%d" % i, "f", i)
                client.must("ZINCRBY", "z%d" % i, 1.5, "m")
                client.must("RPUSH", "l%d" % i, "a", "b", "c")
                client.must("LPOP", "l%d" % i)
                if i % 5 == 0:
                    client.must("DEL", "s%d" % i, "h%d" % i)
            wanted, size = client.pipeline(reads), client.must("DBSIZE")
        three.join()
        for node in three.nodes:
            with three.client(node) as client:
                # Nodes that start together serve at once, and compare what they have meanwhile.
                three.await_true(
                    "%d has it all" % node.port, lambda ask=client: ask.must("DBSIZE") == size
                )
                for read, found, value in zip(reads, client.pipeline(reads), wanted):
                    same((node.port, read, found), (node.port, read, value))
                for i in range(count):
                    client.must("INCR", "n%d" % i)
        with three.client(three.nodes[1]) as client:
            client.must("DEL", "l7")
        three.await_settled()
        three.assert_equal(["n%d" % i for i in range(0, count, 7)] + ["l7", "h3", "z3", "s5"])
        for node in three.nodes:
            with three.client(node) as client:
                for i in range(count):
                    same(client.must("GET", "n%d" % i), b"%d" % (i + len(three.nodes)))
                same(client.must("EXISTS", "l7"), 0)
