# SPDX-License-Identifier: Apache-2.0
"""Servers for those rows of bench/compare that need more than one `dyno-bench compare`: processes
that stay up for several measurements, and one such measurement.
"""

import json
import os
import signal
import socket
import subprocess
import tempfile
import time

START_SECONDS = 30
# A server is idle when it uses less than this share of a processor for so long.
IDLE_SHARE, IDLE_SECONDS = 0.1, 0.5
BUSY_SECONDS_MAX = 120


def free_port():
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


class Contestant:
    """A node or a ring: its processes, and the ports that serve clients."""

    def __init__(self, process, pids, ports):
        self.process, self.pids, self.ports = process, pids, ports

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        try:
            self.process.wait(START_SECONDS)
        except subprocess.TimeoutExpired:
            self.kill()

    def kill(self):
        self.process.kill()
        self.process.wait()

    def cpu_seconds(self):
        # The clock of clock_getcpuclockid(3). The ticks of /proc are too coarse for a short load.
        return sum(time.clock_gettime(~pid << 3 | 2) for pid in self.pids)

    def await_idle(self):
        """Waits for work that outlasts a load, such as compaction: it would slow down the next
        server that is measured."""
        deadline = time.monotonic() + BUSY_SECONDS_MAX
        while time.monotonic() < deadline:
            before = self.cpu_seconds()
            time.sleep(IDLE_SECONDS)
            if self.cpu_seconds() - before < IDLE_SHARE * IDLE_SECONDS:
                return
        raise OSError("%s stays busy without clients" % self.process.args[0])


def ask_text(port, command):
    """The reply to a command that gives a bulk string."""
    with socket.create_connection(("127.0.0.1", port), 60) as link, link.makefile("rb") as replies:
        link.sendall(command.encode() + b"\r\n")
        head = replies.readline()
        if not head.startswith(b"$"):
            raise OSError("%s: %r" % (command, head))
        return replies.read(int(head[1:])).decode()


def info(port, command="INFO"):
    """The fields of a server's INFO."""
    lines = ask_text(port, command).splitlines()
    return dict(line.split(":", 1) for line in lines if ":" in line)


def await_infos(server, judge, what, command="INFO"):
    """Waits until `judge` is content with the list of INFO of all processes."""
    deadline = time.monotonic() + BUSY_SECONDS_MAX
    while not judge([info(port, command) for port in server.ports]):
        if time.monotonic() > deadline:
            raise OSError("waited in vain for " + what)
        time.sleep(0.05)


def start_process(words):
    """Starts a server on a free port, which replaces PORT in `words`. It may not serve yet."""
    port = free_port()
    words = [word.replace("PORT", str(port)) for word in words]
    with open(os.devnull, "wb") as nothing:
        process = subprocess.Popen(words, stdout=nothing, stderr=nothing)
    return Contestant(process, [process.pid], [port])


def start_node(arguments, *flags, under=()):
    """Starts a dyno-server, `under` another program if given, and waits until it serves."""
    words = [*under, arguments.server, "--client-listen", "127.0.0.1:PORT", "--admin-listen", ""]
    words += ["--storage-mode", "off"]
    return listening(start_process(words + arguments.dyno_flags.split() + list(flags)))


def start_redis(arguments, *flags):
    """Starts a redis-server without a disk, and waits until it serves."""
    words = [arguments.redis, "--port", "PORT", "--bind", "127.0.0.1", "--save", ""]
    return listening(start_process(words + list(flags)))


def listening(server):
    deadline = time.monotonic() + START_SECONDS
    while server.process.poll() is None and time.monotonic() < deadline:
        try:
            socket.create_connection(("127.0.0.1", server.ports[0]), timeout=1).close()
            return server
        except OSError:
            time.sleep(0.05)
    raise OSError("%s does not serve" % server.process.args[0])


def run_load(arguments, ports, flags):
    """The run in the JSON of dyno-bench with 50 clients, or None."""
    words = [arguments.bench, "-q", "--no-info", "-c", "50"]
    for port in ports:
        words += ["-e", "127.0.0.1:%d" % port]
    with tempfile.NamedTemporaryFile(mode="r", encoding="utf-8") as file:
        done = subprocess.run(
            words + ["--json", file.name] + flags, capture_output=True, text=True, check=False
        )
        if arguments.verbose or done.returncode != 0:
            print(done.stdout + done.stderr, flush=True)
        return json.load(file)["runs"][-1] if done.returncode == 0 else None


def measure(arguments, contestant, flags):
    """Requests per second and microseconds of processor time per request, or None."""
    words = ["--duration", arguments.duration, "--warmup", "0.3s"]
    words += ["--server-pid", ",".join(map(str, contestant.pids))]
    run = run_load(arguments, contestant.ports, words + flags)
    if run is None:
        return None
    if run["failed"]:
        print(f"{'':<34} {run['failed']} requests failed: {run['errors']}", flush=True)
    return run["throughput"], run["server_cpu_us_per_request"]
