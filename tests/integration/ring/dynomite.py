#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Rings that are started from dynomite.yml, as Dynomite's token-aware clients see them."""

import bisect
import http.server
import json
import threading
import urllib.request

import drop_in
import resp_client
from server_process import ServerProcess, free_port
from tally import PATIENCE, heavy, require, same, until

SEEDS_PATH = "/REST/v1/admin/get_seeds"


def murmur(data):
    """MurmurHash2, seeded as Dynomite's Java client does."""
    factor, mask = 0x5BD1E995, 0xFFFFFFFF
    value = (0xDEADBEEF * len(data) ^ len(data)) & mask
    whole = len(data) // 4 * 4
    for at in range(0, whole, 4):
        word = int.from_bytes(data[at : at + 4], "little") * factor & mask
        value = (value * factor ^ (word ^ word >> 24) * factor) & mask
    if data[whole:]:
        value = (value ^ int.from_bytes(data[whole:], "little")) * factor & mask
    value = (value ^ value >> 13) * factor & mask
    return value ^ value >> 15


def owner(by_token, key, hash_tag):
    """The first token that is not below the key's, or else the first of all."""
    if hash_tag:
        inside, closed, _ = key.partition(hash_tag[0])[2].partition(hash_tag[1])
        key = inside if closed else key
    tokens = sorted(by_token)
    return by_token[tokens[bisect.bisect_left(tokens, murmur(key.encode())) % len(tokens)]]


class Node:
    def __init__(self, rack, *tokens):
        self.rack, self.tokens = rack, tokens
        self.port, self.peer, self.stats = free_port(), free_port(), free_port()
        self.peer_host = "127.0.0.1"
        self.process = None

    def seed(self):
        return "127.0.0.1:%d:%s:dc:%s" % (self.peer, self.rack, ",".join(map(str, self.tokens)))

    def write(self, folder, more):
        addresses = self.port, self.peer_host, self.peer, self.stats
        return folder.write(
            "%d.yml" % self.port,
            "dyn_o_mite:\n  datacenter: dc\n  rack: %s\n  tokens: '%s'\n"
            "  listen: 127.0.0.1:%d\n  dyn_listen: %s:%d\n  stats_listen: 127.0.0.1:%d\n"
            "  secure_server_option: datacenter\n  pem_key_file: conf/dynomite.pem\n%s"
            % (self.rack, ",".join(map(str, self.tokens)), *addresses, more),
        )

    def launch(self, folder, more, *words, env=None):
        name = self.write(folder, more)
        words += ("--storage-path", self.port)
        self.process = folder.launch("--config", name, "--server-threads", 1, *words, env=env)

    def page(self, path):
        url = "http://127.0.0.1:%d%s" % (self.stats, path)
        with urllib.request.urlopen(url, timeout=PATIENCE) as it:
            return json.load(it)


def await_ring(folder, nodes):
    for node in nodes:
        folder.await_process(
            node.process, lambda it=node: it.page("/info")["ring_nodes_normal"] == len(nodes)
        )


def require_clients_find_owners(nodes, hash_tag):
    keys = [form % i for i in range(250) for form in ("%d", "user:{%d}:x", "é{}%d", "{open%d")]
    by_peer = {node.peer: node for node in nodes}
    (datacenter,) = nodes[0].page("/cluster_describe")["dcs"]
    for rack in datacenter["racks"]:
        shown = {server["token"]: by_peer[server["port"]] for server in rack["servers"]}
        same(shown, {t: node for node in nodes if node.rack == rack["name"] for t in node.tokens})
        for node in set(shown.values()):
            own = [key for key in keys if owner(shown, key, hash_tag) is node]
            require(own, "each node has some keys")
            with resp_client.Client(node.port) as client:
                client.must("DYNO_CONFIG:CONN_CONSISTENCY", "dc_one")
                same(client.pipeline([("SET", key, "v") for key in own]), [b"OK"] * len(own))
                same(client.pipeline([("GET", key) for key in own]), [b"v"] * len(own))
    same([node.page("/info")["ring_requests_forwarded"] for node in nodes], [0] * len(nodes))

    # The counter does move for a key of another node.
    first = nodes[0]
    rack = {token: node for node in nodes if node.rack == first.rack for token in node.tokens}
    with resp_client.Client(first.port) as client:
        client.must("DYNO_CONFIG:CONN_CONSISTENCY", "dc_one")
        same(client.call("GET", next(k for k in keys if owner(rack, k, hash_tag) != first)), b"v")
    until(lambda: first.page("/info")["ring_requests_forwarded"] == 1, "it is forwarded")


def listed_seeds_with_several_tokens(folder):
    same([murmur(b"foo"), murmur(b"user:1000")], [3303027599, 2384768711])
    # The keys "0" and "1" are the last of their ranges.
    nodes = [Node("r1", murmur(b"0"), 4294967295), Node("r1", murmur(b"1"), 7)]
    nodes += [Node("r2", 1383429731), Node("r2", 3530913378)]
    for node in nodes:
        seeds = "".join("  - %s\n" % other.seed() for other in nodes if other is not node)
        node.launch(folder, "  dyn_seeds:\n" + seeds)
    await_ring(folder, nodes)
    require_clients_find_owners(nodes, "")

    flat = nodes[0].page("/REST/v1/admin/cluster_describe")
    expected = [(str(token), str(node.port), node.rack) for node in nodes for token in node.tokens]
    same(sorted((it["token"], it["port"], it["zone"]) for it in flat), sorted(expected))

    with resp_client.Client(nodes[0].port) as client:
        same(client.call("dyno_config:conn_consistency", "DC_SAFE_QUORUM"), b"OK")
        same([client.call("SET", "0", "w"), client.call("GET", "0")], [b"OK", b"w"])
        require(client.call("DYNO_CONFIG:CONN_CONSISTENCY", "x").startswith(b"ERR expected"), "x")
        for node in nodes[2:]:
            node.process.kill()
        until(lambda: nodes[0].page("/info")["ring_nodes_up"] == 2, "the other rack is down")
        for words in ("GET", "0"), ("SET", "0", "x"):
            require(isinstance(client.call(*words), resp_client.Error), "there is no quorum")
        same(client.call("DYNO_CONFIG:CONN_CONSISTENCY", "dc_one"), b"OK")
        same(client.call("SET", "0", "x"), b"OK")


class Florida(http.server.BaseHTTPRequestHandler):
    """It is not ready at first, and then knows no nodes for a while."""

    def do_GET(self):
        self.server.asked += 1
        body = self.server.seeds.encode() if self.server.asked > 5 else b""
        self.send_response(200 if self.path == SEEDS_PATH and self.server.asked > 1 else 503)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


def start_florida(folder, nodes):
    florida = folder.enter_context(http.server.HTTPServer(("127.0.0.1", 0), Florida))
    florida.asked, florida.seeds = 0, "|".join(node.seed() for node in nodes)
    threading.Thread(target=florida.serve_forever, daemon=True).start()
    folder.callback(florida.shutdown)
    return florida, "http://127.0.0.1:%d" % florida.server_port


def seeds_from_florida_and_a_hash_tag(folder):
    nodes = [Node("r1", 1000000000), Node("r1", 2000000000, 3000000000)]
    florida, url = start_florida(folder, nodes)
    more = "  dyn_seed_provider: florida_provider\n  hash_tag: '{}'\n"
    env = {"DYNOMITE_FLORIDA_IP": "127.0.0.1", "DYNOMITE_FLORIDA_PORT": str(florida.server_port)}
    nodes[0].launch(folder, more, env=env)
    nodes[1].launch(folder, more, "--florida-url", url + SEEDS_PATH)
    await_ring(folder, nodes)
    require_clients_find_owners(nodes, "{}")
    same(nodes[0].page("/REST/v1/admin/cluster_describe")[0]["hashtag"], "{}")

    name = nodes[0].write(folder, more)
    florida.asked = 0
    for flag in "--check-config", "--show-config":
        done = folder.run(flag, "-c", name, "--florida-url", url + SEEDS_PATH)
        require(done.returncode == 0 and "only a start asks Florida" in done.stderr, done.stderr)
        require("three racks" not in done.stderr, done.stderr)
    same(florida.asked, 0)


@heavy
def a_florida_without_seeds_stops_the_start(folder):
    _, url = start_florida(folder, [])
    reasons = {url + SEEDS_PATH: "the list is empty", url + "/x": "503"}
    reasons["http://127.0.0.1:%d" % free_port()] = "refused"
    nodes = {wrong: Node("r1", 0) for wrong in reasons}
    for wrong, node in nodes.items():
        node.launch(folder, "", "--florida-url", wrong)
    for wrong, node in nodes.items():
        same(node.process.wait(30 + PATIENCE), 1)
        said = folder.said(node.process)
        require(wrong in said and reasons[wrong] in said, said)


def a_single_node_has_a_map_and_figures(folder):
    node = Node("r1", 101134286)
    node.peer_host = "0.0.0.0"  # Clients need a real address.
    flags = "--storage-mode", "durable", "--peer-secret", "s" * 16
    node.launch(folder, "", *flags)
    await_ring(folder, [node])
    server = {"name": "127.0.0.1", "host": "127.0.0.1", "port": node.peer, "token": 101134286}
    rack = {"name": "r1", "servers": [server]}
    same(node.page("/cluster_describe"), {"dcs": [{"name": "dc", "racks": [rack]}]})
    with resp_client.Client(node.port) as client:
        client.must("MSET", "{a}1", "v", "{a}2", "v", "{a}3", "v")
        # Without hash tags, they lie in different slots.
        same(len(client.must("KEYS", "{a}*")), 3)
        same(len(client.must("SCAN", 0, "MATCH", "{a}*", "COUNT", 100000)[1]), 3)
        require(b"only read" in client.call("CONFIG", "REWRITE"), "the file is left alone")
        info = node.page("/info")
    same([info[name] for name in ("service", "rack", "dc")], ["dynomite", "r1", "dc"])
    require(info["latency_max"] >= info["latency_95th"] > 0 and info["timestamp"] > 0, info)
    same([info["dyn_o_mite"]["client_" + it] for it in ("connections", "write_requests")], [1, 1])
    folder.stop(node.process)
    done = folder.run(node.write(folder, "  hash_tag: '{}'\n"), *flags, "--storage-path", node.port)
    require(done.returncode == 1 and "it is of another node" in done.stderr, done.stderr)


def the_servers_of_a_rack_are_imported(folder):
    nodes = [Node("r1", 2147483647), Node("r1", 4294967295), Node("r2", 0)]
    for node in nodes:
        node.launch(folder, "  dyn_seeds: %s\n" % json.dumps([other.seed() for other in nodes]))
    await_ring(folder, nodes)
    rack = {node.tokens[0]: node for node in nodes[:2]}
    keys = ["key:{%d}" % i for i in range(1000)]
    for node in rack.values():
        server = folder.enter_context(ServerProcess("redis-server --repl-diskless-sync-delay 0"))
        own = [key for key in keys if owner(rack, key, "") is node]
        with server.client() as old, resp_client.Client(node.port) as new:
            old.pipeline([("SET", key, key) for key in own[::2]])
            new.must("REPLICAOF", "127.0.0.1", server.port)
            until(lambda it=node: it.page("/info").get("master_link_status") == "up", "it follows")
            old.pipeline([("SET", key, key) for key in own[1::2]])
    for node in rack.values():
        with resp_client.Client(node.port) as new:
            new.must("REPLICAOF", "NO", "ONE")
    with resp_client.Client(nodes[2].port) as client:
        expected = [key.encode() for key in keys]
        until(lambda: client.must("MGET", *keys) == expected, "the other rack has all keys")


CASES = [
    listed_seeds_with_several_tokens,
    seeds_from_florida_and_a_hash_tag,
    a_florida_without_seeds_stops_the_start,
    a_single_node_has_a_map_and_figures,
    the_servers_of_a_rack_are_imported,
]

if __name__ == "__main__":
    drop_in.run_cases("dynomite", __doc__, CASES)
