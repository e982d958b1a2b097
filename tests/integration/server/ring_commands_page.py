#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""docs/reference/ring-commands.md has every subcommand of RING, and nothing names another."""

import pathlib
import re
import shlex
import subprocess

import tally

ROOT = pathlib.Path(tally.ROOT)
PAGE = ROOT / "docs" / "reference" / "ring-commands.md"
SUBCOMMAND = r"RING ([A-Z][A-Z-]+)"
READ_BY_USERS = ("README.md", "docs/**/*.md", "docs/*.yml", "packaging/helm/**/*.*")
WITH_MESSAGES = ("src/**/*.cc", "src/**/*.js", "ring/**/*.cc")


def subcommands_of(server):
    command = [*shlex.split(server), "--print-commands"]
    table = subprocess.run(command, check=True, capture_output=True, text=True).stdout
    return set(re.findall(r"^\| `" + SUBCOMMAND, table, re.MULTILINE))


def each_has_a_section_or_a_row(existing):
    text = PAGE.read_text(encoding="utf-8")
    described = set(re.findall(r"^(?:### |\| `)" + SUBCOMMAND, text, re.MULTILINE))
    tally.same(sorted(described), sorted(existing), f"the subcommands of {PAGE.name}")


def those_that_are_named_exist(existing):
    files = [file for pattern in READ_BY_USERS + WITH_MESSAGES for file in ROOT.glob(pattern)]
    unknown = [
        f"{file.relative_to(ROOT)}: RING {name}"
        for file in files
        for name in re.findall(r"\b" + SUBCOMMAND, file.read_text(encoding="utf-8"))
        if name not in existing
    ]
    tally.same(unknown, [], "subcommands that do not exist")


def main():
    existing = subcommands_of(tally.arguments(__doc__).parse_args().server)
    results = tally.Tally("ring_commands_page")
    for case in (each_has_a_section_or_a_row, those_that_are_named_exist):
        results.run(case.__name__, case, existing)
    results.finish()


if __name__ == "__main__":
    main()
