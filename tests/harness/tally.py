# SPDX-License-Identifier: Apache-2.0
"""Counts what a process-level test found and prints it as one line at the end.

Also owns the arguments that all these tests share: --server, --reference, --long.
"""

import argparse
import functools
import os
import sys
import threading
import time
import traceback
import unittest

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
# What tests allow in memory and waiting is multiplied by this: instrumented builds take more of
# both, so scripts/sanitize sets it.
ALLOWANCE = float(os.environ.get("DYNO_TEST_ALLOWANCE", "1"))
# Seconds to wait for what takes a moment: on a machine that is busy with others it may take long,
# and nothing is lost by waiting when all is well.
PATIENCE = 60 * ALLOWANCE
# A case that takes longer is named in the output.
SLOW_SECONDS = float(os.environ.get("DYNO_TEST_SLOW_SECONDS", 8))
# Set by scripts/test when it has no arguments, which must end within 25 minutes on two cores.
IS_QUICK = os.environ.get("DYNO_TEST_QUICK") == "1"

_thread_errors = []


def _note_thread_error(ended):
    _thread_errors.append(ended.exc_value)
    threading.__excepthook__(ended)


threading.excepthook = _note_thread_error


def forget_thread_errors():
    _thread_errors.clear()


def raise_thread_error():
    """Raises what has ended a thread of this case: one whose load has died shows nothing."""
    if _thread_errors:
        raise _thread_errors[0]


def arguments(description):
    """A parser with the common arguments."""
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument(
        "--server",
        default=os.path.join(ROOT, "build", "dyno-server"),
        help="command line of the server under test (default: build/dyno-server)",
    )
    parser.add_argument(
        "--reference",
        default="redis-server",
        help="command line of the server to compare with (default: redis-server)",
    )
    parser.add_argument("--long", action="store_true", help="run much longer")
    return parser


class Stopwatch:
    """The time of a case, and the processor time of the test and of its servers that have ended."""

    def __init__(self):
        self.started = os.times()

    def tell_if_slow(self, case):
        *cpu, seconds = (now - then for now, then in zip(os.times(), self.started))
        if seconds > SLOW_SECONDS:
            figures = seconds, sum(cpu[:2]), sum(cpu[2:]), case
            print("slow: %.0f s, CPU %.0f s here, %.0f s in servers: %s" % figures, flush=True)


class Tally:
    """Passed, failed and skipped cases of one test program."""

    def __init__(self, name):
        self.name = name
        self.passed = 0
        self.failed = 0
        self.skipped = 0
        self.started = time.monotonic()

    def ok(self):
        self.passed += 1

    def fail(self, case, text):
        self.failed += 1
        print("FAILED %s: %s" % (case, text), flush=True)

    def skip(self, case, why):
        self.skipped += 1
        print("skipped %s: %s" % (case, why), flush=True)

    def run(self, case, function, *args):
        """Run one case; an exception is a failure, with the place it came from."""
        forget_thread_errors()
        stopwatch = Stopwatch()
        try:
            function(*args)
            raise_thread_error()
        except Skip as skip:
            self.skip(case, str(skip))
        except Exception as error:  # pylint: disable=broad-except
            place = traceback.extract_tb(error.__traceback__)[-1]
            text = str(error) or type(error).__name__
            kind = "" if isinstance(error, AssertionError) else type(error).__name__ + ": "
            where = "%s:%d" % (os.path.basename(place.filename), place.lineno)
            self.fail(case, "%s%s [%s]" % (kind, text, where))
        else:
            self.ok()
        stopwatch.tell_if_slow(case)

    def finish(self):
        """Print the summary line and end the process."""
        print(
            "%s: %d passed, %d failed, %d skipped (%.0f s)"
            % (
                self.name,
                self.passed,
                self.failed,
                self.skipped,
                time.monotonic() - self.started,
            )
        )
        sys.exit(1 if self.failed or not self.passed else 0)


class Skip(unittest.SkipTest):
    """The case does not apply here; the text says why."""


def heavy(case):
    """Marks a case that a quick run skips. A cheaper one should cover the same feature."""

    @functools.wraps(case)
    def skipped(*_):
        raise Skip("left to scripts/test --all")

    return skipped if IS_QUICK else case


def same(got, expected, what=""):
    """Assert equality with a message that shows both."""
    if got != expected:
        raise AssertionError("%sgot %r, expected %r" % (what + ": " if what else "", got, expected))


def require(condition, text):
    """Assert with a message."""
    if not condition:
        raise AssertionError(text)


def until(judge, what, seconds=PATIENCE, every=0.01):
    """Wait for a condition; `what` says in a failure what was awaited."""
    deadline = time.monotonic() + seconds
    while not judge():
        require(time.monotonic() < deadline, "not in time: %s" % (what,))
        time.sleep(every)
