#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The commands of the README and the quick start print what these pages show.

Every `console` block is run, in order: a line after `$ ` is a command, and the lines below it are
its output, in which `...` stands for any text. Ports are replaced by free ones, process IDs by the
real ones, and the build by --server.
"""

import contextlib
import os
import pathlib
import re
import shlex
import signal
import subprocess
import tempfile

import resp_client
import server_process
import tally

ROOT = pathlib.Path(tally.ROOT)
BLOCK = re.compile(r"^```console\n(.*?)^```", re.DOTALL | re.MULTILINE)
PID = re.compile(r"\(pid (\d+)\)")
RING_BASE_PORT = 7000
RING_PORT = re.compile(r"\b[789]00\d\b")


def steps_of(page):
    """Pairs of a command and its output."""
    for block in BLOCK.findall(page.read_text(encoding="utf-8")):
        before, *steps = re.split(r"^\$ ", block, flags=re.MULTILINE)
        tally.same(before, "", f"{page.name}: text before the first command of a block")
        for step in steps:
            command, _, output = step.partition("\n")
            yield command, output


def matches(shown, printed):
    pattern = ".*".join(map(re.escape, PID.sub("(pid ...)", shown).strip().split("...")))
    return re.fullmatch(pattern, printed.strip()) is not None


def answers(port):
    try:
        with resp_client.Client(port) as client:
            client.call("PING")
        return True
    except OSError:
        return False


class Reader(contextlib.ExitStack):
    """Someone who follows a page, with a terminal for each command that keeps running."""

    def __init__(self, server):
        super().__init__()
        self.server = os.path.abspath(server)
        self.directory = self.enter_context(tempfile.TemporaryDirectory())
        self.node_port = server_process.free_port()
        self.ring_port = server_process.claim_ports((0, 1000, 2000))
        self.node = None
        self.pids = {}
        self.restart_words = []

    def follow(self, command, shown):
        program, *words = shlex.split(self.with_real_ports(command))
        actions = {
            "scripts/run": self.start_node,
            "scripts/ring": self.start_ring,
            "build/dyno-server": self.restart_first_node,
            "kill": self.kill,
            "redis-cli": self.redis_cli,
        }
        tally.require(program in actions, f"{command}: expected one of {', '.join(actions)}")
        shown = self.with_real_ports(shown)
        printed = actions[program](words, shown)
        tally.require(matches(shown, printed), f"{command}\nprinted:\n{printed}\nshown:\n{shown}")

    def with_real_ports(self, text):
        return RING_PORT.sub(lambda port: str(int(port[0]) - RING_BASE_PORT + self.ring_port), text)

    def open_terminal(self, words, output=subprocess.DEVNULL):
        process = subprocess.Popen(
            words,
            cwd=self.directory,
            env={**os.environ, "TMPDIR": self.directory},
            stdout=output,
            stderr=subprocess.STDOUT,
            text=True,
        )
        self.enter_context(process)
        self.callback(process.send_signal, signal.SIGINT)
        return process

    def start_node(self, words, _):
        if self.node:
            tally.same(self.node.wait(tally.PATIENCE), 0, "exit code of the previous node")
        listen = ["--client-listen", f"127.0.0.1:{self.node_port}", "--admin-listen", "127.0.0.1:0"]
        self.node = self.open_terminal([self.server, *words, *listen])
        tally.until(lambda: answers(self.node_port), "the node answers")
        return ""

    def start_ring(self, words, shown):
        options = ["--server", self.server, "--base-port", str(self.ring_port)]
        if words:
            script = [ROOT / "scripts" / "ring", *options, *words]
            return subprocess.check_output(script, text=True, timeout=tally.PATIENCE)
        ring = self.open_terminal([ROOT / "scripts" / "ring", *options], subprocess.PIPE)
        printed = ""
        for line in ring.stdout:
            printed += line
            if "to start the first again: " in line:
                self.restart_words = shlex.split(line.partition("again: ")[2])
            if "nodes serve" in line:
                break
        tally.require(self.restart_words, f"the ring did not start:\n{printed}")
        self.pids = dict(zip(PID.findall(shown), map(int, PID.findall(printed))))
        return printed.replace(f"again: {self.restart_words[0]}", "again: build/dyno-server")

    def restart_first_node(self, words, _):
        tally.same(words, ["..."], "the arguments that stand for those which scripts/ring printed")
        self.open_terminal(self.restart_words)
        tally.until(lambda: answers(self.ring_port), "the restarted node answers")
        return ""

    def kill(self, words, _):
        number, pid = words
        os.kill(self.pids[pid], -int(number))
        return ""

    def redis_cli(self, words, shown):
        port = [] if "-p" in words else ["-p", str(self.node_port)]
        printed = ""

        def shows_it():
            nonlocal printed
            printed = subprocess.run(
                ["redis-cli", "--no-raw", *port, *words],
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                text=True,
                timeout=tally.PATIENCE,
                check=False,
            ).stdout
            return matches(shown, printed)

        # The pages tell the reader to wait for a state of the ring. All else must hold at once.
        if not shows_it() and words[-2:] == ["RING", "STATUS"]:
            tally.until(shows_it, f"RING STATUS shows\n{shown}\nand not\n{printed}")
        return printed


def page_holds(server, name):
    steps = list(steps_of(ROOT / name))
    tally.require(any(shown for _, shown in steps), "expected a console block with output")
    with Reader(server) as reader:
        for command, shown in steps:
            reader.follow(command, shown)


def wrong_output_is_noticed(server):
    with Reader(server) as reader:
        reader.follow("scripts/run", "")
        try:
            reader.follow("redis-cli GET greeting", '"hello"\n')
        except AssertionError as error:
            tally.require("(nil)" in str(error), f"expected the real output in: {error}")
        else:
            raise AssertionError("a wrong output was accepted")


def main():
    server = tally.arguments(__doc__).parse_args().server
    results = tally.Tally("doc_commands")
    for name in ("README.md", "docs/quickstart.md"):
        results.run(name, page_holds, server, name)
    results.run("wrong_output_is_noticed", wrong_output_is_noticed, server)
    results.finish()


if __name__ == "__main__":
    main()
