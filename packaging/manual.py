#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Writes the manual pages, and bash's completion for dyno-server, from what the programs print.

Usage: manual.py DYNO_SERVER DYNO_BENCH SYSCONFDIR OUTPUT_DIRECTORY
"""

import re
import subprocess
import sys
from pathlib import Path

from settings import Section, read_sections

EXIT_CODES = {
    0: "The server was told to stop.",
    1: "It could not start, or could not go on. The log says why.",
    2: "The configuration is wrong. There is a line for each mistake.",
    3: "It was told to stop, but its disk lacks writes or has a damaged file.",
}
PAGES = ["dyno-server(1)", "dyno.toml(5)", "dyno-bench(1)"]

COMPLETION = """# Bash completion of dyno-server. Generated from its --help and --print-config.

_dyno_server() {
  local word=${COMP_WORDS[COMP_CWORD]} choices="%(flags)s"
  case ${COMP_WORDS[COMP_CWORD - 1]} in
%(cases)s
    # Any other value may be a path, which bash then completes.
    %(valued)s) choices= ;;
  esac
  mapfile -t COMPREPLY < <(compgen -W "$choices" -- "$word")
}

complete -o default -F _dyno_server dyno-server
"""


def output(*words: str) -> str:
    return subprocess.run(words, check=True, stdout=subprocess.PIPE, encoding="utf-8").stdout


def read_options(server: str) -> list[tuple[str, str, str]]:
    """Flag, argument and description of each option in --help."""
    table = output(server, "--help").split("\n\n")[1]
    rows = re.findall(r"^  (--[\w-]+)(?: ([A-Z]+))?\s+(.*(?:\n {3,}.*)*)", table, re.MULTILINE)
    return [(flag, argument, re.sub(r"\n +", "\n", text)) for flag, argument, text in rows]


def roff(text: str) -> str:
    """Text that is shown as it is."""
    text = text.replace("\\", r"\e").replace("-", r"\-").replace("'", r"\(aq")
    text = re.sub(r"[^\x00-\x7f]", lambda found: f"\\[u{ord(found[0]):04X}]", text)
    return re.sub(r"^\.", r"\\&.", text, flags=re.MULTILINE)


def verbatim(text: str) -> str:
    return f".nf\n{roff(text.strip(chr(10)))}\n.fi\n"


def item(term: str, text: str) -> str:
    lines = re.sub(r"(?<=:)\n(.*)\n", r"\n.br\n\1\n.br\n", roff(text))  # an example has its line
    return f".TP\n\\fB{roff(term)}\\fR\n{lines}\n"


def page(title: str, version: str, summary: str, parts: dict[str, str]) -> str:
    name, number = title.rstrip(")").split("(")
    others = ", ".join(other for other in PAGES if other != title)
    parts = {"NAME": roff(f"{name} - {summary}\n"), **parts, "SEE ALSO": roff(others + "\n")}
    head = f'.TH {name.upper()} {number} "" "Dyno {version}"\n.nh\n.ad l\n'
    return head + "".join(f'.SH "{heading}"\n{body}' for heading, body in parts.items())


def server_page(server: str, version: str, config: str) -> str:
    options = [
        item(f"{flag} {argument}".strip(), text)
        for flag, argument, text in read_options(server)
    ]
    usage, _, environment = output(server, "--help").split("\n\n", 2)
    description = (
        "Serves Redis clients from memory and disk, alone or as a node of a ring. By default it "
        "stays in the foreground and writes its log to standard error. It stops in an orderly way "
        "on SIGTERM. dyno.toml(5) describes every setting, with its flag and variable.\n"
    )
    files = {
        config: "The configuration of dyno.service. The server reads a file only if told to.",
        "/var/lib/dyno": "The data of dyno.service.",
    }
    parts = {
        "SYNOPSIS": verbatim(usage.removeprefix("Usage: ")),
        "DESCRIPTION": roff(description),
        "OPTIONS": "".join(options),
        "ENVIRONMENT": roff(environment),
        "FILES": "".join(item(path, text) for path, text in files.items()),
        "EXIT STATUS": "".join(item(str(code), text) for code, text in EXIT_CODES.items()),
    }
    return page("dyno-server(1)", version, "distributed, Redis-compatible database", parts)


def settings_page(sections: list[Section], version: str, config: str) -> str:
    description = (
        "A TOML file with the sections below; each setting is shown with its default. An "
        "environment variable overrides the file, and a flag overrides both. Sizes are written "
        'as 100, "64mb" or "10GiB", and durations as "250ms", "30s" or "5m". A change needs a '
        "restart, unless the setting has a name for CONFIG SET.\n"
    )
    parts = {"SYNOPSIS": roff(f"dyno-server --config {config}\n"), "DESCRIPTION": roff(description)}
    for section in sections:
        body = roff(section.doc + "\n")
        for setting in section.settings:
            names = [setting.flag, setting.variable]
            names += ["CONFIG SET " + setting.live_name] if setting.live_name else []
            body += item(f"{setting.name.partition('.')[2]} = {setting.default}", setting.doc)
            body += f".br\nValue: {roff(setting.values)}.\n.br\nAlso: {roff(', '.join(names))}.\n"
        parts[f"[{section.name}]"] = body
    return page("dyno.toml(5)", version, "the settings of dyno-server", parts)


def bench_page(bench: str, version: str) -> str:
    title, synopsis, examples, rest = output(bench, "--help").split("\n\n", 3)
    topics, _, exit_codes = rest.partition("Exit code: ")
    parts = {"SYNOPSIS": verbatim(synopsis)}
    # The overview has two columns, each a topic and what it is about.
    rows = [re.split(r" {2,}", line.strip()) for line in topics.splitlines()[1:]]
    for topic in [row[column] for column in (0, 2) for row in rows if len(row) > column]:
        parts[topic.upper()] = verbatim(output(bench, "--help", topic))
    parts |= {"EXIT STATUS": roff(exit_codes), "EXAMPLES": verbatim(examples)}
    return page("dyno-bench(1)", version, title.partition(": ")[2], parts)


def completion(server: str, sections: list[Section]) -> str:
    options = [option for option in read_options(server) if option[0] != "--KEY"]
    settings = [setting for section in sections for setting in section.settings]
    flags = [flag for flag, _, _ in options] + [setting.flag for setting in settings]
    valued = [flag for flag, argument, _ in options if argument]
    valued += [setting.flag for setting in settings if not setting.choices]
    cases = [f'    {s.flag}) choices="{" ".join(s.choices)}" ;;' for s in settings if s.choices]
    return COMPLETION % {
        "flags": " ".join(flags),
        "cases": "\n".join(cases),
        "valued": " | ".join(valued),
    }


def main() -> None:
    if len(sys.argv) != 5:
        sys.exit(__doc__)
    server, bench, sysconfdir, directory = (str(Path(word).absolute()) for word in sys.argv[1:])
    version = output(server, "--version").split()[1]
    config = f"{sysconfdir}/dyno/dyno.toml"
    sections = read_sections(output(server, "--print-config"))
    for name, text in {
        "dyno-server.1": server_page(server, version, config),
        "dyno.toml.5": settings_page(sections, version, config),
        "dyno-bench.1": bench_page(bench, version),
        "dyno-server": completion(server, sections),
    }.items():
        Path(directory, name).write_text(text, encoding="utf-8")


if __name__ == "__main__":
    main()
