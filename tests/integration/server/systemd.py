#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What a node tells systemd, for which a socket of this test stands in."""

import contextlib
import http.client
import os
import socket
import subprocess
import tempfile

import resp_client
import tally
from server_process import free_port, pure_cache
from tally import PATIENCE, require, same, until


class Service(contextlib.ExitStack):
    """A node, and the socket that NOTIFY_SOCKET names."""

    def __init__(self, server, *flags, address=None, listens=True):
        super().__init__()
        folder = self.enter_context(tempfile.TemporaryDirectory(prefix="dyno-test-"))
        address = address or folder + "/notify"
        self.socket = self.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        self.socket.settimeout(PATIENCE)
        if listens:
            self.socket.bind(address.replace("@", "\0"))
        self.port, self.admin_port = free_port(), free_port()
        words = [server, f"--client-listen=127.0.0.1:{self.port}", "--server-threads=1", *flags]
        words += [f"--admin-listen=127.0.0.1:{self.admin_port}", f"--storage-path={folder}/data"]
        words += pure_cache(words)
        environment = {**os.environ, "NOTIFY_SOCKET": address}
        self.process = self.enter_context(
            subprocess.Popen(words, env=environment, stderr=subprocess.PIPE, text=True)
        )
        self.callback(self.process.kill)

    def receive(self):
        return dict(line.split("=", 1) for line in self.socket.recv(4096).decode().splitlines())

    def await_field(self, name):
        while name not in (message := self.receive()):
            pass
        return message


def a_single_node_is_ready_and_stops(server):
    flags = "--storage-mode=durable", "--ring-shutdown-wait=1000s"
    for address in None, f"@dyno-test-notify-{os.getpid()}":
        with Service(server, *flags, address=address) as service:
            same(service.await_field("READY"), {"READY": "1", "STATUS": "serving"})
            with resp_client.Client(service.port) as client:
                require(b"process_supervised:systemd" in client.must("INFO"), "INFO says so")
            service.process.terminate()
            # Not STOPPING yet: the wait for replicas can be aborted.
            same(service.receive(), {"EXTEND_TIMEOUT_USEC": str((1000 + 60) * 10**6)})
            same(service.receive()["STOPPING"], "1")
            same(service.process.wait(PATIENCE), 0)


def a_ring_node_is_ready_when_readyz_says_so(server):
    ports = [free_port(), free_port()]
    seeds = ",".join(f"127.0.0.1:{port}:r{port}:dc1:0" for port in ports)

    def node(port, *flags):
        place = [f"--peer-listen=127.0.0.1:{port}", f"--ring-rack=r{port}", f"--ring-seeds={seeds}"]
        return Service(server, "--storage-mode=durable", *place, *flags)

    def readyz(service):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", service.admin_port)) as web:
            web.request("GET", "/readyz")
            return web.getresponse().status

    # A node keeps loading for as long as a replica with data refuses it.
    with node(ports[0], "--ring-cluster=other") as stranger:
        stranger.await_field("READY")
        with node(ports[1]) as service:
            reports = 0
            while reports < 5:
                message = service.receive()
                same(sorted(message), ["EXTEND_TIMEOUT_USEC", "STATUS"])
                reports += message["STATUS"] == "waiting for the ring, in state LOADING"
            same(readyz(service), 503)
            stranger.close()
            with node(ports[0]):
                service.await_field("READY")
                same(readyz(service), 200)


def a_new_ring_starts_node_by_node(server):
    """No leader is elected before the last one runs."""
    ports = [free_port() for _ in range(3)]
    seeds = ",".join(f"127.0.0.1:{port}:r{port}:dc1:0" for port in ports)
    with contextlib.ExitStack() as stack:
        for port in ports:
            place = [f"--peer-listen=127.0.0.1:{port}", f"--ring-rack=r{port}"]
            service = stack.enter_context(Service(server, *place, f"--ring-seeds={seeds}"))
            until(lambda last=service: "READY" in last.receive(), "it has started")
        with resp_client.Client(service.port) as client:
            same(client.call("SET", "k", "v"), b"OK")


def a_node_that_cannot_start_is_never_ready(server):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        address = "%s:%d" % taken.getsockname()
        with Service(server, "--client-listen", address) as service:
            same(service.process.wait(PATIENCE), 1)
            service.socket.setblocking(False)
            with contextlib.suppress(BlockingIOError):
                raise AssertionError(service.await_field("READY"))


def a_missing_socket_is_logged_once(server):
    with Service(server, listens=False) as service:
        lines = iter(service.process.stderr)
        require("No such file" in next(line for line in lines if "systemd" in line), "why")
        service.process.terminate()
        same([line for line in lines if "systemd" in line], [])


def main():
    server = tally.arguments(__doc__).parse_args().server
    count = tally.Tally("systemd")
    for case in (
        a_single_node_is_ready_and_stops,
        a_ring_node_is_ready_when_readyz_says_so,
        a_new_ring_starts_node_by_node,
        a_node_that_cannot_start_is_never_ready,
        a_missing_socket_is_logged_once,
    ):
        count.run(case.__name__, case, server)
    count.finish()


if __name__ == "__main__":
    main()
