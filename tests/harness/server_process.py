# SPDX-License-Identifier: Apache-2.0
"""Starts and stops the server that a process-level test talks to.

A server is given as a command line (`build/dyno-server`, `redis-server`, either with further
arguments).  It listens on a free port of 127.0.0.1 only, keeps its files in a directory of its own
under the temporary directory, and is ended, if need be killed, when the `with` block is left.
Its output is kept in `log_path` until then, and shown when it did not start or crashed.
"""

import contextlib
import os
import random
import re
import shlex
import shutil
import signal
import socket
import subprocess
import tempfile
import time

import resp_client
from tally import PATIENCE, same

PORTS_AT_ONCE = 100
PORTS = []  # Those of this program that were not given out yet.


def claim_ports(offsets=(0,)):
    """The first of PORTS_AT_ONCE ports that no other test program gives out, nor those that lie
    `offsets` above them. Some programs run at the same time, and between the choice of a port and
    the start of its server, or while that is down, it looks free to all."""
    while True:
        first = random.randrange(20000, 32000 - max(offsets), PORTS_AT_ONCE)
        with contextlib.ExitStack() as stack:
            claims = [stack.enter_context(socket.socket(socket.AF_UNIX)) for _ in offsets]
            try:
                for claim, offset in zip(claims, offsets):
                    claim.bind("\0dyno-test-ports-%d" % (first + offset))
            except OSError:
                continue
            for claim in claims:
                claim.detach()  # It stays open, and its name taken, until the program ends.
        return first


def free_port():
    """A port that nobody has now, that was not given out before, or a ring of many ports would
    sometimes get one twice, and that the system gives to nobody who dials out meanwhile."""
    while True:
        if not PORTS:
            first = claim_ports()
            PORTS.extend(random.sample(range(first, first + PORTS_AT_ONCE), PORTS_AT_ONCE))
        port = PORTS.pop()
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
        return port


def pure_cache(words):
    """The flag for a server that needs no directory, unless these words say what it keeps."""
    is_chosen = any("storage-mode" in word or "appendonly" in word for word in words)
    return [] if is_chosen else ["--storage-mode=off"]


class Started:
    """A server that said on which port it listens. It is a pure cache, unless it is told more."""

    def __init__(self, words, env=None):
        self.process = subprocess.Popen(
            words + pure_cache(words),
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            env={**os.environ, **(env or {})},
            text=True,
        )
        self.said = ""
        deadline = time.monotonic() + PATIENCE
        while True:
            line = self.process.stdout.readline()
            self.said += line
            match = re.search(r"127\.0\.0\.1:(\d+)", line)
            if match:
                self.port = int(match.group(1))
                break
            if not line or time.monotonic() > deadline:
                self.process.kill()
                raise AssertionError("no port in what it said: %r" % self.said)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.send_signal(signal.SIGTERM)
        try:
            code = self.process.wait(PATIENCE)
        except subprocess.TimeoutExpired:
            self.process.kill()
            raise
        finally:
            self.process.stdout.close()
        same(code, 0, "exit code after SIGTERM")

    def get(self, name):
        with resp_client.Client(self.port) as client:
            return client.call("CONFIG", "GET", name)[1].decode()

    def call(self, *words):
        with resp_client.Client(self.port) as client:
            return client.call(*words)


def status_kb(process, name):
    """A figure of its memory, such as "VmHWM:"; None when it has ended."""
    with open("/proc/%d/status" % process.pid, encoding="ascii") as file:
        return next((int(line.split()[1]) for line in file if line.startswith(name)), None)


class ServerProcess:
    """One running server."""

    def __init__(
        self, command, options=None, redis_options=None, dyno_options=None, password=None
    ):
        self.words = shlex.split(command)
        if "/" in self.words[0]:
            self.words[0] = os.path.abspath(self.words[0])
        self.is_redis = "redis-server" in os.path.basename(self.words[0])
        self.options = dict(options or {})
        self.options.update((redis_options if self.is_redis else dyno_options) or {})
        self.password = password
        self.process = None
        self.directory = None
        self.port = 0

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, kind, *_):
        self.stop(quiet=kind is not None)

    def arguments(self):
        if self.is_redis:
            fixed = ["--port", str(self.port), "--bind", "127.0.0.1", "--save", "", "--dir"]
            fixed.append(self.directory)
        else:
            listen = "127.0.0.1:%d" % self.port
            fixed = ["--client-listen", listen]
            for name in ("--admin-listen", "--peer-listen"):
                if name in self.known_flags():
                    fixed += [name, "127.0.0.1:0"]
            # All of them serve clients, however busy the machine: threads are to meet.
            fixed += ["--server-threads", str(os.cpu_count() or 1)]
        for name, value in self.options.items():
            fixed += ["--" + name, str(value)]
        return self.words + fixed + ([] if self.is_redis else pure_cache(self.words + fixed))

    def known_flags(self):
        """The table names that --print-config shows, as flags."""
        done = subprocess.run(
            self.words + ["--print-config"], capture_output=True, text=True, check=False
        )
        flags, table = set(), ""
        for line in done.stdout.splitlines():
            line = line.strip().lstrip("# ")
            head = re.match(r"\[([a-z_]+)\]", line)
            if head:
                table = head.group(1)
            name = re.match(r"([a-z_]+)\s*=", line)
            if name:
                flags.add("--%s-%s" % (table, name.group(1)))
        return flags

    def start(self):
        self.port = free_port()
        self.directory = tempfile.mkdtemp(prefix="dyno-test-")
        self.log_path = os.path.join(self.directory, "server.log")
        with open(self.log_path, "wb") as log:
            self.process = subprocess.Popen(
                self.arguments(), stdout=log, stderr=subprocess.STDOUT, cwd=self.directory
            )
        deadline = time.monotonic() + PATIENCE
        while True:
            if self.process.poll() is not None:
                text = self.log()
                shutil.rmtree(self.directory, ignore_errors=True)
                raise SystemExit("%s did not start:\n%s" % (self.words[0], text[-4000:]))
            try:
                with resp_client.Client(self.port, timeout=2) as client:
                    if self.password:
                        client.call("AUTH", self.password)
                    if client.call("PING") == b"PONG":
                        return
            except (OSError, resp_client.Closed):
                pass
            if time.monotonic() > deadline:
                self.kill()
                raise SystemExit("%s does not answer:\n%s" % (self.words[0], self.log()[-4000:]))
            time.sleep(0.02)

    def log(self):
        try:
            with open(self.log_path, "r", encoding="utf-8", errors="replace") as file:
                return file.read()
        except OSError:
            return ""

    def alive(self):
        return self.process.poll() is None

    def client(self, resp=2, timeout=PATIENCE):
        return resp_client.Client(self.port, resp=resp, timeout=timeout)

    def version(self):
        """The version of Redis that it is, or stands for: (major, minor)."""
        with self.client() as client:
            found = re.search(rb"redis_version:(\d+)\.(\d+)", client.must("INFO", "server"))
        return int(found[1]), int(found[2])

    def rss(self):
        """Resident bytes of the process."""
        return self._status("VmRSS:") * 1024

    def reset_peak_rss(self):
        """An earlier peak would hide all lower ones. Returns the new peak."""
        with open("/proc/%d/clear_refs" % self.process.pid, "w", encoding="ascii") as file:
            file.write("5")
        return self.peak_rss()

    def peak_rss(self):
        return self._status("VmHWM:") * 1024

    def _status(self, name):
        return status_kb(self.process, name) or 0

    def cpu_seconds(self):
        with open("/proc/%d/stat" % self.process.pid, encoding="ascii") as file:
            fields = file.read().rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def kill(self):
        if self.process and self.process.poll() is None:
            self.process.kill()
            self.process.wait()

    def stop(self, quiet=False):
        """End the server; a server that ended by itself or by a signal is an error."""
        code = self.process.poll()
        crashed = code is not None
        if not crashed:
            self.process.send_signal(signal.SIGTERM)
            try:
                code = self.process.wait(PATIENCE)
            except subprocess.TimeoutExpired:
                self.kill()
                code = "did not end on SIGTERM"
        text = self.log()
        shutil.rmtree(self.directory, ignore_errors=True)
        if code != 0:
            print("%s ended with %s:\n%s" % (self.words[0], code, text[-6000:]))
            if not quiet:
                raise AssertionError("%s ended with %s" % (self.words[0], code))
