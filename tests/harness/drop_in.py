# SPDX-License-Identifier: Apache-2.0
"""A folder in which servers are started with exactly the arguments and files that a test gives."""

import contextlib
import os
import signal
import subprocess
import tempfile

import tally
from tally import PATIENCE, require, same, until


class Folder(contextlib.ExitStack):
    """It is the working directory of its servers, which end with it."""

    def __init__(self, server):
        super().__init__()
        self.server = os.path.abspath(server)
        self.root = os.path.realpath(self.enter_context(tempfile.TemporaryDirectory()))
        self.logs = {}

    def path(self, name):
        return os.path.join(self.root, name)

    def write(self, name, text):
        os.makedirs(os.path.dirname(self.path(name)), exist_ok=True)
        with open(self.path(name), "w", encoding="utf-8") as file:
            file.write(text)
        return name

    def read(self, name):
        with open(self.path(name), encoding="utf-8") as file:
            return file.read()

    def run(self, *words, env=None):
        """For a command that ends by itself."""
        return subprocess.run(
            [self.server, *map(str, words)], cwd=self.root, env={**os.environ, **(env or {})},
            capture_output=True, text=True, timeout=PATIENCE, check=False,
        )

    def launch(self, *words, env=None):
        name = "output-%d" % len(self.logs)
        with open(self.path(name), "wb") as output:
            process = subprocess.Popen(
                [self.server, *map(str, words)], cwd=self.root, env={**os.environ, **(env or {})},
                stdout=output, stderr=output,
            )
        self.callback(process.wait)
        self.callback(process.kill)
        self.logs[process] = name
        return process

    def said(self, process):
        return self.read(self.logs[process])

    def await_process(self, process, is_ready):
        def judge():
            require(process.poll() is None, "it has ended: " + self.said(process))
            try:
                return is_ready()
            except OSError:
                return False

        until(judge, "the server is ready")
        return process

    def stop(self, process):
        process.send_signal(signal.SIGTERM)
        same(process.wait(PATIENCE), 0, self.said(process))


def run_cases(name, description, cases):
    """Each case gets a new folder."""
    parser = tally.arguments(description)
    parser.add_argument("--only", default="", help="run the cases whose names have this word")
    options = parser.parse_args()
    count = tally.Tally(name)
    for case in cases:
        if options.only in case.__name__:
            with Folder(options.server) as folder:
                count.run(case.__name__, case, folder)
    count.finish()
