#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""docs/reference/configuration.md is what `dyno-server --print-config` says."""

import pathlib
import re
import shlex
import subprocess

import tally

PAGE = pathlib.Path(tally.ROOT) / "docs" / "reference" / "configuration.md"
HEAD = """# Configuration reference

This page is generated from `dyno-server --print-config`; do not edit it.
[Configuring](../operating/configure.md) explains files, flags and environment variables.
A setting that has a `CONFIG SET` name can change at run time. All others need a restart.
"""
COLUMNS = "| Setting | Default | `CONFIG SET` | Description |\n|---|---|---|---|"
SECTION = re.compile(r"\[(\w+)\]")
SETTING = re.compile(r"# (\w+) = (.*)")
# The description, and in brackets on lines of their own the valid values and the run-time name.
COMMENT = re.compile(r"(.*)\n\((.*?)(?:;\sCONFIG\sSET\s(\S+))?\)", re.DOTALL)


def cell(text):
    return re.sub(r"([|*<$])", r"\\\1", " ".join(text.split()))


def row(section, comment, line):
    setting, parts = SETTING.fullmatch(line), COMMENT.fullmatch(comment)
    tally.require(setting and parts, f"expected a description, values and a default: {line}")
    description, values, live_name = parts.groups()
    live = f"`{live_name}`" if live_name else ""
    text = cell(f"{description} Value: {values}.")
    return f"| `{section}.{setting[1]}` | `{setting[2]}` | {live} | {text} |"


def page_of(printed):
    sections, lines = [], []
    for block in printed.strip().split("\n\n")[1:]:
        *above, last = block.split("\n")
        comment = "\n".join(line.removeprefix("# ") for line in above)
        if heading := SECTION.fullmatch(last):
            sections.append(heading[1])
            lines += ["", f"## {heading[1]}", "", cell(comment), "", COLUMNS]
        else:
            lines.append(row(sections[-1], comment, last))
    contents = ", ".join(f"[{name}](#{name})" for name in sections)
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
