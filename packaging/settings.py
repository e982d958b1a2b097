# SPDX-License-Identifier: Apache-2.0
"""The table of settings, read from `dyno-server --print-config`, for all that is generated from it:
manual pages, completion and docs/reference/configuration.md."""

import re
from dataclasses import dataclass, field

SECTION = re.compile(r"\[(\w+)\]")
SETTING = re.compile(r"# (\w+) = (.*)")
# The description, and in brackets on lines of their own the valid values and the run-time name.
COMMENT = re.compile(r"(.*)\n\((.*?)(?:;\sCONFIG\sSET\s(\S+))?\)", re.DOTALL)


@dataclass
class Setting:
    name: str
    default: str
    doc: str
    values: str
    live_name: str

    @property
    def flag(self) -> str:
        return "--" + re.sub(r"[._]", "-", self.name)

    @property
    def variable(self) -> str:
        return "DYNO_" + self.name.replace(".", "_").upper()

    @property
    def choices(self) -> list[str]:
        if self.values in ("yes or no", "true or false"):
            return self.values.split(" or ")
        return self.values[7:].split(", ") if self.values.startswith("one of ") else []


@dataclass
class Section:
    name: str
    doc: str
    settings: list[Setting] = field(default_factory=list)


def read_sections(printed: str) -> list[Section]:
    sections: list[Section] = []
    for block in printed.strip().split("\n\n")[1:]:
        *above, last = block.split("\n")
        comment = "\n".join(line.removeprefix("# ") for line in above)
        if heading := SECTION.fullmatch(last):
            sections.append(Section(heading[1], comment.replace("\n", " ")))
            continue
        line, parts = SETTING.fullmatch(last), COMMENT.fullmatch(comment)
        if not line or not parts:
            raise ValueError(f"expected a description, values and a default: {last}")
        texts = (text.replace("\n", " ") for text in parts.groups(""))
        sections[-1].settings.append(Setting(f"{sections[-1].name}.{line[1]}", line[2], *texts))
    return sections
