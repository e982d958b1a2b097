# SPDX-License-Identifier: Apache-2.0
"""A ring of real processes whose members change, by the commands that an operator would use."""

import re
import subprocess

import local_ring
import resp_client
from local_ring import DiskRing, Node
from server_process import pure_cache


class ChangingRing(DiskRing):
    """The founders get `options`; they and the nodes that join get `own_options`."""

    def __init__(self, own_options=(), options=(), **shape):
        self.own_options = ["--server-threads=2", *own_options]
        super().__init__(options=[*options, *self.own_options], **shape)
        self.founders = list(self.nodes)

    def seeds(self, dialer):
        return [node.seed(node.peer) for node in self.founders]

    def start(self, node):
        if node in self.founders:
            return super().start(node)
        words = local_ring.SERVER + [
            "--client-listen=127.0.0.1:%d" % node.port,
            "--peer-listen=" + address(node),
            "--admin-listen=127.0.0.1:%d" % node.admin,
            "--ring-join=" + address(self.nodes[0]),
            "--ring-dc=" + node.dc,
            "--ring-rack=" + node.rack,
            "--storage-path=" + self.path(node),
            *self.own_options,
        ]
        with open(self.log_path(node), "ab") as log:
            node.process = subprocess.Popen(
                words + pure_cache(words), stdout=log, stderr=log, cwd=self.directory
            )
        return None

    def join(self, *racks, dc="dc0"):
        """Starts a node for each, and returns them when they serve, perhaps as spares."""
        added = [Node(dc, rack, 0) for rack in racks]
        for node in added:
            self.nodes.append(node)
            self.start(node)
        self.await_normal(self.nodes)
        return added

    def text(self, node, *words):
        with self.client(node) as client:
            return client.must("RING", *words).decode()

    def commit(self, *actions):
        """Returns the text of the plan."""
        plan = self.text(self.nodes[0], "PLAN", *actions)
        self.text(self.nodes[-1], "COMMIT", *plan.rpartition("RING COMMIT ")[2].split())
        return plan

    def await_allowed(self, *actions):
        """Until all nodes know enough of the others to accept the plan."""

        def allows(node):
            return not self.call(node, "RING", "PLAN", *actions).startswith(b"ERR")

        self.await_true(actions, lambda: all(map(allows, self.nodes)))

    def shares(self, observer):
        """By address, in percent."""
        found = re.findall(r" (\S+) token .* owns ([\d.]+)%", self.text(observer, "STATUS"))
        return {place: float(share) for place, share in found}

    def await_task(self, words, observer=None):
        observer = observer or self.nodes[0]
        self.await_true(words, lambda: words in self.text(observer, "TASKS"))

    def await_changed(self):
        """Until all have the same epoch, nothing more is to move, and all that has is erased."""

        def judge():
            epochs = set()
            for node in self.nodes:
                status = self.text(node, "STATUS")
                if re.search("will own|in phase|leaving|removed", status):
                    return False
                if re.search("change|cleanup", self.text(node, "TASKS")):
                    return False
                epochs.add(re.search(r"epoch \d+|$", status)[0])
            return len(epochs) == 1

        self.await_true("the change has ended", judge)

    def leave(self, *nodes):
        for node in nodes:
            self.text(node, "LEAVE")
        self.await_left(nodes)

    def await_left(self, nodes):
        self.await_true(
            "they have left", lambda: all("may be stopped" in self.own_line(node) for node in nodes)
        )
        self.await_changed()

    def own_line(self, node):
        return next(line for line in self.text(node, "STATUS").splitlines() if "this node" in line)

    def stop(self, *nodes):
        for node in nodes:
            node.process.terminate()
        for node in nodes:
            code = local_ring.ended(node.process)
            assert code == 0, "%r: %s" % (code, self.log(node)[-2000:])
            self.nodes.remove(node)

    def set_everywhere(self, name, value):
        for node in self.nodes:
            with self.client(node) as client:
                client.must("CONFIG", "SET", name, value)

    def stored_keys(self, node):
        """All that it has, whether or not it owns them."""
        with self.client(node) as client:
            stats = resp_client.Map(client.must("MEMORY", "STATS"))
        return stats[stats.index(b"keys.count") + 1]


def address(node):
    return "127.0.0.1:%d" % node.peer
