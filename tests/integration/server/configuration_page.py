#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""docs/reference/configuration.md is what `dyno-server --print-config` says."""

import pathlib
import re
import shlex
import subprocess

import tally
from settings import read_sections

PAGE = pathlib.Path(tally.ROOT) / "docs" / "reference" / "configuration.md"
HEAD = """# Configuration reference

This page is generated from `dyno-server --print-config`; do not edit it.
[Configuring](../operating/configure.md) explains files, flags and environment variables.
A setting that has a `CONFIG SET` name can change at run time. All others need a restart.
"""
COLUMNS = "| Setting | Default | `CONFIG SET` | Description |\n|---|---|---|---|"


def cell(text):
    return re.sub(r"([|*<$])", r"\\\1", " ".join(text.split()))


def row(setting):
    live = f"`{setting.live_name}`" if setting.live_name else ""
    text = cell(f"{setting.doc} Value: {setting.values}.")
    return f"| `{setting.name}` | `{setting.default}` | {live} | {text} |"


def page_of(printed):
    sections, lines = read_sections(printed), []
    for section in sections:
        lines += ["", f"## {section.name}", "", cell(section.doc), "", COLUMNS]
        lines += map(row, section.settings)
    contents = ", ".join(f"[{section.name}](#{section.name})" for section in sections)
    return "\n".join([HEAD, f"Sections: {contents}.", *lines, ""])


def page_is_current(options):
    command = [*shlex.split(options.server), "--print-config"]
    made = page_of(subprocess.run(command, check=True, capture_output=True, text=True).stdout)
    if options.rewrite:
        PAGE.write_text(made, encoding="utf-8")
    tally.require(
        PAGE.read_text(encoding="utf-8") == made,
        f"{PAGE.name} is out of date: run tests/run configuration_page --server SERVER --rewrite",
    )


def main():
    parser = tally.arguments(__doc__)
    parser.add_argument("--rewrite", action="store_true", help="write the page")
    results = tally.Tally("configuration_page")
    results.run("page_is_current", page_is_current, parser.parse_args())
    results.finish()


if __name__ == "__main__":
    main()
