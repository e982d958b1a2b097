#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs clang-tidy with the repository's .clang-tidy over the C++ files, one process per core.

Most of the time goes into headers, so files below a top folder are looked at together, as one
file; those that define the same names are kept apart.  What is found is looked for in halves of
them, until it is one file's.  A file that passed is not looked at again until it, a header or the
rules change; what passed is kept in the build folder, so that a clean checkout looks at every file.
--files names some only.  The tests of the first release take as long as all other files, and are
looked at with --tests only.  A quick run (tally.py) skips the files that have not changed
lately.
"""

import argparse
import concurrent.futures
import hashlib
import itertools
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile

from tally import IS_QUICK, ROOT
from tidy import DEFINED, new_files

KEPT = "clang_tidy_passed.json"
TOGETHER_MAX = 70
RECENT_COMMITS = 20
# Of ours, not of the system.
FILES = r"^(\./)?(protocol|engine|ring|src|bench)/.*\.(cc|h)$"


def digest(paths):
    found = hashlib.sha256()
    for path in paths:
        with open(os.path.join(ROOT, path), "rb") as file:
            found.update(file.read() + b"\0")
    return found.hexdigest()


def lua_flags():
    """Where Lua's headers are."""
    words = ["pkg-config", "--cflags", "lua5.1-c++"]
    return subprocess.run(words, capture_output=True, text=True, check=False).stdout.split()


def defined_names(path):
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        found = (DEFINED.match(line) for line in file)
        return {match.group(1) for match in found if match}


def is_constant(name):
    return re.match("k[A-Z]", name) is not None


def top_folder(path):
    return path.partition("/")[0]


class Group:
    """Files below a top folder that can be looked at together."""

    def __init__(self, folder):
        self.folder, self.paths, self.names, self.text = folder, [], set(), ""

    def takes(self, path, names):
        clashes = [name for name in names & self.names if not is_constant(name)]
        has_room = len(self.paths) < TOGETHER_MAX
        return self.folder == top_folder(path) and has_room and not clashes

    def add(self, path, names):
        """Constants with the names of others get a number."""
        renamed = sorted(names & self.names)
        lines = ["#define %s %s%d\n" % (name, name, len(self.paths)) for name in renamed]
        lines.append('#include "%s"\n' % path)
        self.text += "".join(lines + ["#undef %s\n" % name for name in renamed])
        self.names |= names
        self.paths.append(path)


def groups(paths):
    found = []
    for path in sorted(paths):
        names = defined_names(path)
        group = next((group for group in found if group.takes(path, names)), None)
        if group is None:
            group = Group(top_folder(path))
            found.append(group)
        group.add(path, names)
    return sorted(found, key=lambda group: len(group.paths), reverse=True)


def run(tool, text, options):
    """What clang-tidy says of a file with this text, empty when it finds nothing."""
    with tempfile.NamedTemporaryFile("w", suffix=".cc") as file:
        file.write(text)
        file.flush()
        words = [tool, "--quiet", "--config-file=.clang-tidy", file.name] + options
        done = subprocess.run(words, cwd=ROOT, capture_output=True, text=True, check=False)
    if done.returncode == 0:
        return ""
    return done.stdout.replace(ROOT + "/", "") or done.stderr


def look(tool, group, files):
    """[(path, findings)] of a group's files."""
    flags = ["--", "-std=c++20", "-I.", '-DDYNO_VERSION=""'] + lua_flags()
    flags += ["-DDYNO_PLANTED_FAULTS"] if group.folder == "tests" else []
    findings = run(tool, group.text, ["--header-filter=" + files] + flags)
    if not findings:
        return [(path, "") for path in group.paths]
    if len(group.paths) == 1:
        return [(group.paths[0], findings)]
    middle = len(group.paths) // 2
    halves = groups(group.paths[:middle]) + groups(group.paths[middle:])
    return [found for half in halves for found in look(tool, half, files)]


def unchanged(paths):
    """Those that are as before the recent commits, with their own header; none without history."""
    words = ["git", "diff", "--name-only", "HEAD~%d" % RECENT_COMMITS, "--"]
    done = subprocess.run(words, cwd=ROOT, capture_output=True, text=True, check=False)
    changed = {os.path.splitext(path)[0] for path in done.stdout.split()}
    if done.returncode != 0 or ".clang-tidy" in changed:
        return set()
    return {path for path in paths if os.path.splitext(path)[0] not in changed}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", default=os.path.join(ROOT, "build"), help="keeps results")
    parser.add_argument("--files", nargs="*", help="look at these only")
    parser.add_argument("--tests", action="store_true", help="look at the tests' files, too")
    options = parser.parse_args()
    tool = shutil.which("clang-tidy-14") or shutil.which("clang-tidy")
    if not tool:
        print("clang-tidy is not there\nclang_tidy: 0 passed, 0 failed, 1 skipped")
        sys.exit(77)
    listed = subprocess.run(
        ["git", "ls-files", "-co", "--exclude-standard", "*.cc", "*.h", ".clang-tidy"],
        cwd=ROOT,
        capture_output=True,
        text=True,
        check=True,
    ).stdout.split()
    listed = sorted(path for path in set(listed) if os.path.exists(os.path.join(ROOT, path)))
    linted = listed if options.tests else new_files(listed)
    sources = options.files or [path for path in linted if path.endswith(".cc")]
    own = "|".join(re.escape(path) for path in linted if path.startswith("tests/"))
    files = FILES + ("|(%s)$" % own if own else "")
    skipped = unchanged(sources) if IS_QUICK else set()
    sources = [path for path in sources if path not in skipped]
    rules = digest([path for path in listed if not path.endswith(".cc")])

    kept_path = os.path.join(options.build, KEPT)
    kept = {}
    if os.path.exists(kept_path):
        with open(kept_path, encoding="utf-8") as file:
            kept = json.load(file)
    keys = {path: rules + digest([path]) for path in sources}
    todo = [path for path in sources if kept.get(path) != keys[path]]
    failed = 0
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        looks = pool.map(lambda group: look(tool, group, files), groups(todo))
        for path, text in itertools.chain.from_iterable(looks):
            if text:
                failed += 1
                kept.pop(path, None)
                print("%s\n%s" % (path, text), flush=True)
            else:
                kept[path] = keys[path]
    if os.path.isdir(options.build):
        with open(kept_path, "w", encoding="utf-8") as file:
            json.dump(kept, file)
    counts = len(sources) - failed, failed, len(skipped)
    print("clang_tidy: %d passed, %d failed, %d skipped" % counts)
    sys.exit(1 if failed else 0)


if __name__ == "__main__":
    main()
