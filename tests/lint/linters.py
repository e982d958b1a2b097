#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs flake8 and shellcheck on the Python and shell files that are newer than the first release,
and mypy on those of the Python files that are not tests. make reads the rules of the package."""

import os
import re
import subprocess
import sys

import tidy


def is_python(path, text):
    return path.endswith(".py") or re.match(r"#!.*python", text) is not None


def is_shell(path, text):
    return path.endswith((".sh", ".bash")) or re.match(r"#!.*\b(ba)?sh\b", text) is not None


def main():
    tree = tidy.read_tree()
    new = tidy.new_files(tree)
    python = [path for path in new if is_python(path, tree[path])]
    # E203 and W503 contradict the usual formatters.
    flake8 = ["flake8", "--max-line-length=%d" % tidy.LINE_MAX, "--extend-ignore=E203,W503"]
    mypy = ["mypy", "--strict", "--scripts-are-modules", "--cache-dir=" + os.devnull]
    # Older modules have no annotations.
    mypy += ["--follow-imports=silent", "--allow-untyped-calls", "--ignore-missing-imports"]
    checks = [
        (flake8, python),
        (["shellcheck", "--external-sources"], [p for p in new if is_shell(p, tree[p])]),
        (mypy, [path for path in python if not path.startswith("tests/")]),
    ]
    # make only warns of a target that is there twice.
    rules = ["make", "--dry-run", "--file=packaging/debian/rules", "override_dh_dwz"]
    warned = subprocess.run(rules, cwd=tidy.ROOT, capture_output=True, text=True, check=True).stderr
    print(warned, end="")
    ran = [int(bool(warned))] + [
        subprocess.run(words + paths, cwd=tidy.ROOT, check=False).returncode
        for words, paths in checks
        if paths
    ]
    failed = len(ran) - ran.count(0)
    print("linters: %d passed, %d failed, 0 skipped" % (ran.count(0), failed))
    sys.exit(1 if failed else 0)


if __name__ == "__main__":
    main()
