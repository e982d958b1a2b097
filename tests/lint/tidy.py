#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The project's style, as a test: the rules that clang-format and clang-tidy cannot check.

Every rule is a function from the tree (path -> text of each file that git knows) to findings, and
is named in RULES; tidy_self.py shows each of them a bad sample.  A finding fails the test, a
warning is only printed.  Nothing outside the repository is read.
"""

import functools
import os
import re
import subprocess
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

GUIDE = "CONTRIBUTING.md"
RELEASED = "tests/lint/released_files.txt"

LINE_MAX = 100
FUNCTION_LINES_SOFT, FUNCTION_LINES_MAX = 70, 100
SPDX = "SPDX-License-Identifier: Apache-2.0"
CODE = (".cc", ".h")
TEXT = CODE + (".py", ".build", ".md", ".toml", ".txt", ".sh", ".js", ".yml", "")
# What a line that is not indented defines: namespaces do not indent.
DEFINED = re.compile(
    r"(?!return|namespace|extern|friend|template|static_assert)"
    r"\w[\w:<>,&* ]*?(?<![:\w])(\w+)\s*(?:[(={;[]|: |final )"
)
# Folders whose files are compiled one by one.
APART = ("engine/commands/", "engine/json/", "engine/types/", "engine/vectors/")
APART += ("tests/unit/", "tests/support/", "tests/fuzz/")

# Which folders a folder may include. Tests may include all, and nothing includes them.
INCLUDES = {
    "protocol": {"protocol"},
    "engine": {"protocol", "engine"},
    "ring": {"protocol", "ring"},
    "src": {"protocol", "engine", "ring", "src"},
    "bench": {"protocol", "bench"},
    "tests": {"protocol", "engine", "ring", "src", "bench", "tests"},
}
# The headers of the engine that the ring knows.
INCLUDES_EXTRA = {
    "ring": {"engine/replica/delta/" + name for name in ("delta.h", "log_entry.h", "stamp.h")}
}
# Every folder with code, from the bottom up: each includes only itself and those before it. The
# star stands for the folder of any type that plugs in; those do not include each other.
ORDER = """
    protocol
    engine/base engine/memory engine/keyspace engine/execution engine/types/shared engine/types
    engine/json engine/vectors
    engine/types/string engine/types/list engine/types/set engine/types/zset engine/types/hash
    engine/paging engine/script engine/replica/delta engine/replica/record engine/replica
    engine/disk/log engine/disk/checkpoint engine/disk/store engine/disk
    engine/types/sparse engine/types/bitmap
    engine/types/string/commands engine/types/list/commands engine/types/set/commands
    engine/types/zset/commands engine/types/hash/commands engine/commands
    engine/types/sketches engine/types/*
    engine/search/schema engine/search/index engine/search/query engine/search/aggregate
    engine/search/suggest engine/search engine/maintenance
    ring/core ring/replication ring/membership
    ring/repair/completeness ring/repair/pull ring/repair
    ring/consensus/log ring/consensus/raft ring/consensus/proposals ring/consensus/apply
    ring/consensus ring/change ring/transactions ring/coordinator ring/links ring
    src/os src/config src/config/foreign src/config/load src/stats src/clients src/acl
    src/storage/host src/storage/log src/storage/cold src/storage/scrub src/storage
    src/peers/host src/peers/store src/peers/links src/peers/members src/peers/serving
    src/peers/news src/peers
    src/routing/requests src/routing/scatter src/routing/transactions src/routing
    src/network/loop src/network
    src/feed src/transfer/formats src/transfer/import src/transfer/export src/transfer
    src/search src/backup src/server src/commands src/admin
    src
    bench/load bench/report bench
""".split()
PLUG_IN = "engine/types/*"
# Inside the engine, these parts know even less of each other.
PARTS = {
    "engine/types": {"engine/types"},
    "engine/paging": {"engine/types", "engine/paging"},
    "engine/commands": {"engine/types", "engine/paging", "engine/commands", "engine/script"},
    "engine/script": {"engine/script"},
    "engine/replica": {"engine/types", "engine/paging", "engine/replica"},
    "engine/disk": {"engine/types", "engine/replica", "engine/disk"},
}
# Libraries that only the files of these names may see.
LIBRARIES = {
    r"<(boost/asio|asio)": r"src/(main|network/(listener|network)\w*)\.(cc|h)"
    r"|bench/load/(connection|endpoint|network|tls_stream|worker\w*|control)\.(cc|h)",
    r"<toml": r"src/config/config_file\.cc",
    r"<yaml": r"src/config/foreign/yaml_pool\.cc",
    r"<rocksdb/": r"(engine/disk/store|tests)/\w*rocks\w*\.(cc|h)",
    r"<(libstemmer|utf8proc)": r"engine/search/schema/language\.cc",
    r"<geos": r"engine/search/schema/geoshape\.cc",
    r"<unicode/": r"engine/search/schema/chinese\.cc",
    r"<(lz4|zstd)": r"protocol/(compression|decompressor)\.cc",
    r"<openssl/": r"(src/os|bench/load)/tls_stream\.cc|(src/acl/secrets|engine/script/sha1)\.cc"
    r"|src/backup/block_cipher\.cc",
    r"<curl/": r"src/backup/bucket\.cc",
    r"<expat": r"src/backup/xml_fields\.cc",
    r"<(lua|lualib|lauxlib)\.h": r"engine/script/lua_\w+\.cc",
}

BANNED_CALLS = {
    r"(?<![\w.:>])assert\(": "DYNO_CHECK, which stays on in release",
    r"\b(strcpy|strcat|sprintf|vsprintf|gets|strtok)\(": "a bounded text",
    r"\b(atoi|atol|atoll|atof)\(": "protocol/number.h, which refuses what is not a number",
    r"(?<![\w.:>])(rand|srand)\(": "a seeded generator",
    r"\busing namespace\b(?! std::\w*literals)": "the names themselves",
    r"\bstd::regex\b": "a parser",
}
BANNED_NAME = re.compile(r"(?i)^(manager|helpers?|utils?)$")
BANNED_TYPE_WORD = re.compile(r"^(Manager|Helper|Helpers|Util|Utils|Common)$")

# Spelt in pieces, so that this file does not find itself.
MARKS = re.compile(r"\b(%s)\b" % "|".join(["TO" + "DO", "FIX" + "ME", "XX" + "X", "HA" + "CK"]))
PLACES = re.compile(
    "|".join(
        [
            r"(?<![\w.])/(wor" + r"k|hom" + r"e|roo" + r"t)/",
            r"\bshare" + r"d/[A-Z]",
            r"\.libra" + r"ry\b",
            r"\bregistry\.[a-z]+js\.org|\bpypi\.o" + r"rg|\bproxy\.golang\.o" + r"rg",
        ]
    )
)
TICKET = re.compile(r"\b(?:issue|ticket|bug|PR)\s*#?\d+\b", re.IGNORECASE)
BANNER = re.compile(r"^\s*(//|#)\s*[-=*#~/]{4,}\s*$")


def is_code(path):
    return path.endswith(CODE)


def stem(path):
    return os.path.splitext(os.path.basename(path))[0]


def folder(path):
    return path.split("/", 1)[0]


@functools.cache
def code_only(text):
    """C++ with comments and literals blanked, line for line."""
    pattern = re.compile(
        r'R"(\w*)\(.*?\)\1"|//[^\n]*|/\*.*?\*/|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])*\'',
        re.DOTALL,
    )

    def blank(match):
        piece = match.group(0)
        if piece[0] in "/R":
            return re.sub(r"[^\n]", " ", piece)
        return '""' + " " * (len(piece) - 2)

    # Digit separators would open a character literal.
    return pattern.sub(blank, re.sub(r"(?<=[0-9a-fA-F])'(?=[0-9a-fA-F])", "0", text))


def rule_spdx(tree):
    """The licence tag opens every source file."""
    for path, text in tree.items():
        if is_code(path) and not text.startswith("// " + SPDX + "\n"):
            yield path, 1, "first line must be // " + SPDX
        elif path.endswith(".py") or text.startswith("#!"):
            lines = text.splitlines()[:2]
            if "# " + SPDX not in lines:
                yield path, 1, "one of the first two lines must be # " + SPDX


def rule_head_comment(tree):
    """Every source file says what it is first; for a .cc with a header, the header says it."""
    for path, text in tree.items():
        lines = text.splitlines()
        if path.endswith(".cc") and path[:-3] + ".h" in tree:
            continue
        if is_code(path):
            head = []
            for line in lines[1:]:
                if not line.startswith("//"):
                    break
                head.append(line[2:].strip())
            if len(" ".join(head).strip()) < 30:
                yield path, 2, "must open with a comment: what it is, what always holds"
        elif path.endswith(".py"):
            rest = [line for line in lines if not line.startswith("#")]
            if not rest or not rest[0].startswith('"""'):
                yield path, 2, "must open with a docstring: what it is"


def rule_lengths(tree):
    """Lines and functions stay short enough to read."""
    for path, text in tree.items():
        if not path.endswith(CODE + (".py",)):
            continue
        lines = text.splitlines()
        for number, line in enumerate(lines, 1):
            if len(line) > LINE_MAX:
                yield path, number, "%d columns; at most %d" % (len(line), LINE_MAX)
        if not is_code(path):
            continue
        for name, start, length in functions(code_only(text)):
            if length > FUNCTION_LINES_MAX:
                what = "%s has %d lines; at most %d" % (name, length, FUNCTION_LINES_MAX)
                yield path, start, what
            elif length > FUNCTION_LINES_SOFT:
                what = "line %d: %s has %d lines; better at most %d"
                yield path, 0, what % (start, name, length, FUNCTION_LINES_SOFT)


def functions(code):
    """(name, first line, number of lines) of each function in clang-formatted code."""
    lines = code.splitlines()
    at = 0
    while at < len(lines):
        line = lines[at]
        indent = len(line) - len(line.lstrip())
        pattern = r"\s*([\w:~&*<>,\[\] ]+?[ &*])?([\w:~]+(?:operator[^\s(]+)?)\("
        head = indent <= 2 and "(" in line and re.match(pattern, line)
        words = r"\s*(if|for|while|switch|return|else|do|case|TEST_CASE|static_assert)\b"
        skip = re.match(words, line)
        macro = head and head.group(2).isupper()
        if not head or skip or macro:
            at += 1
            continue
        # The body opens on the first line that ends with a brace; a declaration ends before.
        body = at
        while body < len(lines) and not lines[body].rstrip().endswith(("{", ";", "}")):
            body += 1
        if body >= len(lines) or not lines[body].rstrip().endswith("{"):
            at = body + 1
            continue
        close = body + 1
        while close < len(lines) and not re.match(r" {%d}}" % indent, lines[close]):
            close += 1
        yield head.group(2), at + 1, close - at + 1
        at = close + 1


def rule_names(tree):
    """No manager, helper, util or common: the noun is missing."""
    for path, text in tree.items():
        words = re.split(r"[_\-.]", os.path.basename(path))
        if any(BANNED_NAME.match(w) or w.lower() == "common" for w in words):
            yield path, 1, "a file is called by the one noun that it is about"
        if not is_code(path):
            continue
        for number, line in enumerate(code_only(text).splitlines(), 1):
            for name in re.findall(r"(?<![\w:])(?!std::)\w+", line):
                if re.search(r"[a-z][A-Z]|^[A-Z][a-z]", name):
                    bad = any(BANNED_TYPE_WORD.match(w) for w in re.findall(r"[A-Z][a-z]+", name))
                else:
                    bad = any(BANNED_NAME.match(w) for w in name.split("_"))
                if bad:
                    yield path, number, "%s: the noun is missing" % name


def rule_calls(tree):
    """Calls that have a better replacement here."""
    for path, text in tree.items():
        if not is_code(path):
            continue
        code = code_only(text)
        for pattern, better in BANNED_CALLS.items():
            for found in re.finditer(pattern, code):
                yield path, code.count("\n", 0, found.start()) + 1, "use %s" % better


def room_of(path):
    """The place of a file's folder in ORDER."""
    room = os.path.dirname(path)
    return PLUG_IN if room not in ORDER and os.path.dirname(room) == "engine/types" else room


def part_of(path):
    """The key of a file in PARTS. The commands of a type may include what other commands may."""
    if path.startswith("engine/types/") and "/commands/" in path:
        return "engine/commands"
    # These are above the replicas, as the types that plug in are, but commands of strings use them.
    if path.startswith(("engine/types/sparse/", "engine/types/bitmap/")):
        return os.path.dirname(path)
    return "/".join(path.split("/")[:2])


def rule_includes(tree):
    """Includes point one way, name files from the root, and keep heavy libraries in their place."""
    for path, text in tree.items():
        if not is_code(path) or folder(path) not in INCLUDES:
            continue
        own, room = folder(path), room_of(path)
        if own != "tests" and room not in ORDER:
            yield path, 1, "%s has no place in the order of folders" % room
        quoted = []
        for number, line in enumerate(text.splitlines(), 1):
            match = re.match(r'\s*#\s*include\s+(["<][^">]+[">])', line)
            if not match:
                continue
            name = match.group(1)
            for library, allowed in LIBRARIES.items():
                if re.match(library, name) and own != "tests" and not re.fullmatch(allowed, path):
                    yield path, number, "%s is seen only by %s" % (name, allowed)
            if name[0] == "<":
                continue
            name = name[1:-1]
            quoted.append(name)
            if name not in tree:
                yield path, number, "no such file from the root: %s" % name
            elif folder(name) not in INCLUDES[own] and name not in INCLUDES_EXTRA.get(own, ()):
                yield path, number, "%s must not include %s" % (own, name)
            elif room in ORDER and room_of(name) in ORDER[ORDER.index(room) + 1 :]:
                yield path, number, "%s must not include %s, which is above it" % (room, name)
            if room in (PLUG_IN, "engine/types/sketches"):
                if room_of(name) == PLUG_IN and os.path.dirname(name) != os.path.dirname(path):
                    yield path, number, "a type must not include another: %s" % name
                continue
            part, other = part_of(path), part_of(name)
            if part in PARTS and other in PARTS and other not in PARTS[part]:
                yield path, number, "%s must not include %s" % (part, name)
        header = path[:-3] + ".h"
        if path.endswith(".cc") and header in tree and quoted and quoted[0] != header:
            yield path, 1, "must include its own header first, which shows that it stands alone"
        if path.endswith(".h") and "#pragma once" not in text.splitlines():
            yield path, 1, "#pragma once is missing"


def rule_marks(tree):
    """Nothing unfinished, no places of one machine, no tickets, no banners, no loose whitespace."""
    for path, text in tree.items():
        if os.path.splitext(path)[1] not in TEXT:
            continue
        for number, line in enumerate(text.splitlines(), 1):
            if MARKS.search(line):
                yield path, number, "unfinished work belongs into the tracker"
            if PLACES.search(line):
                yield path, number, "names a place that exists on one machine only"
            if TICKET.search(line) and path.endswith(CODE + (".py",)):
                yield path, number, "say why in words; a ticket's number says nothing later"
            if BANNER.match(line) and path.endswith(CODE + (".py", ".build")):
                yield path, number, "no banners; a file has one subject"
            if line != line.rstrip() and not path.startswith(("tests/golden/", "tests/fuzz/")):
                yield path, number, "white space at the end of the line"
        if text and not text.endswith("\n"):
            yield path, text.count("\n") + 1, "the last line must end"


def definitions(text):
    """Line, namespace and name of what a file defines outside of classes and functions."""
    scope = None
    lines = text.split("\n")
    for number, line in enumerate(lines, 1):
        if opened := re.match(r"namespace ([\w:]+) \{", line):
            scope = opened.group(1)
        elif (defined := DEFINED.match(line)) and defined.group(1) != "main":
            yield number, scope, defined.group(1)
        if re.match(r"enum (?!class)", line):
            body = "\n".join(lines[number - 1 :]).partition("{")[2].partition("}")[0]
            for enumerator in re.sub(r"//.*", "", body).split(","):
                if name := re.match(r"\s*(\w+)", enumerator):
                    yield number, scope, name.group(1)


def rule_twins(tree):
    """Files that may be compiled as one define different names: else a call in one of them may
    choose the other's overload, without any warning."""
    first = {}
    for path, text in sorted(tree.items()):
        if not path.endswith(".cc") or path.startswith(APART):
            continue
        for number, scope, name in definitions(text):
            other = first.setdefault((path.split("/")[0], scope, name), path)
            if other != path:
                yield path, number, "%s defines %s, too" % (other, name)


def rule_listed(tree):
    """Every source is built: it stands in its folder's meson.build; every Python file is used."""
    python = {path: text for path, text in tree.items() if path.endswith(".py") or "/" in path}
    for path, text in tree.items():
        if path.endswith(".cc"):
            is_unit = path.startswith(("tests/unit/", "tests/support/"))
            home = "tests/unit" if is_unit else os.path.dirname(path)
            own = os.path.relpath(path, home)
            names = {own, re.sub(r"^fuzz_|(_test)?\.cc$", "", own)}
            if not any("'%s'" % name in tree.get(home + "/meson.build", "") for name in names):
                yield path, 1, "is not listed in %s/meson.build" % home
        elif path.endswith(".py") and path.startswith("tests/"):
            word = re.compile(r"\b%s\b" % re.escape(stem(path)))
            named = ((p, t) for p, t in python.items() if stem(path) in t)
            if not any(p not in (path, RELEASED) and word.search(t) for p, t in named):
                yield path, 1, "is neither listed in a meson.build nor used by another file"
        elif path.endswith(".h") and folder(path) in INCLUDES:
            if not any('"%s"' % path in t for p, t in tree.items() if p != path and is_code(p)):
                yield path, 1, "is included nowhere"


def rule_readme(tree):
    """The guide's table names every folder, and the guide says what every script is for."""
    readme = tree.get(GUIDE, "")
    rows = set(re.findall(r"^\| `([a-z]+)/` \|", readme, re.MULTILINE))
    folders = {folder(path) for path in tree if "/" in path and not path.startswith(".")}
    for name in sorted(folders - rows):
        yield GUIDE, 1, "the table of folders lacks %s/" % name
    for name in sorted(rows - folders):
        yield GUIDE, 1, "the table of folders names %s/, which is not there" % name
    parts = ("scripts/packages", "scripts/count_tests")
    for path in sorted(tree):
        script = path.startswith("scripts/") and path.count("/") == 1 and path not in parts
        if script and path not in readme:
            yield GUIDE, 1, "does not say what %s is for" % path


def rule_settings(tree):
    """Every member that a row of the configuration table fills is read by something."""
    rows = tree.get("src/config/config_rows.cc", "")
    members = re.findall(r"(?:bind\(|&)(?:client|server|latency|log|limits)\.(\w+)", rows)
    members += re.findall(r'"encoding\.\w+"[^&]*?limits\.(\w+)', rows)
    readers = [
        text
        for path, text in tree.items()
        if is_code(path) and folder(path) != "tests" and not path.startswith("src/config")
    ]
    for member in sorted(set(members)):
        found = sum(len(re.findall(r"\b%s\b" % member, text)) for text in readers if member in text)
        declared = re.search(r"\bSetting %s\b" % member, tree.get("engine/base/limits.h", ""))
        if found <= (1 if declared else 0):
            yield "src/config/config_rows.cc", 1, "%s is set and read by nothing" % member


def rule_planted(tree):
    """Every planted mistake is found by a control of the simulator, or by a unit test."""
    header = "ring/core/planted_fault.h"
    finders = [t for p, t in tree.items() if p.startswith("tests/unit/")]
    found = set(re.findall(r"(?:Finds\{|plant\()PlantedFault::(\w+)", "".join(finders)))
    found.update(re.findall(r"PlantedFault::(\w+),", tree.get("tests/simulator/main.cc", "")))
    for name in re.findall(r"^  (k\w+),", tree.get(header, ""), re.MULTILINE):
        if name not in found:
            yield header, 1, "%s is found by no test" % name


RULES = [
    rule_spdx,
    rule_head_comment,
    rule_lengths,
    rule_names,
    rule_calls,
    rule_includes,
    rule_marks,
    rule_twins,
    rule_listed,
    rule_readme,
    rule_settings,
    rule_planted,
]


def check(tree, rules=None):
    """All findings, as (path, line, text); line 0 is a warning."""
    return [finding for rule in rules or RULES for finding in rule(tree)]


def read_tree():
    """Every text file that git knows or would take."""
    listed = subprocess.run(
        ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"],
        cwd=ROOT,
        capture_output=True,
        check=True,
    ).stdout.decode()
    tree = {}
    for path in sorted(set(filter(None, listed.split("\0")))):
        try:
            with open(os.path.join(ROOT, path), encoding="utf-8") as file:
                tree[path] = file.read()
        except (UnicodeDecodeError, FileNotFoundError, IsADirectoryError):
            continue
    return tree


def new_files(paths):
    """Those of the scripts and tests among `paths` that the first release did not have."""
    with open(os.path.join(ROOT, RELEASED), encoding="utf-8") as file:
        released = set(file.read().splitlines())
    return [path for path in paths if path not in released]


def check_format(tree):
    """clang-format of Debian 12 has nothing to change; no value when it is not there."""
    paths = [path for path in tree if is_code(path)]
    for name in ("clang-format-14", "clang-format"):
        try:
            done = subprocess.run(
                [name, "--dry-run", "-Werror", "--ferror-limit=1"] + paths,
                cwd=ROOT,
                capture_output=True,
                text=True,
                check=False,
            )
        except FileNotFoundError:
            continue
        found = re.findall(r"^([^:\n]+):(\d+):\d+: error: (.*)$", done.stderr, re.MULTILINE)
        return [(path, int(line), text) for path, line, text in found]
    return None


def main():
    tree = read_tree()
    findings = check(tree)
    skipped = 0
    formatted = check_format(tree)
    if formatted is None:
        print("skipped: clang-format is not there")
        skipped = 1
    failures = [f for f in findings if f[1]] + (formatted or [])
    for path, line, text in sorted(findings + (formatted or [])):
        print("%s%s: %s" % (path, ":%d" % line if line else ": warning", text))
    failed = len({path for path, _, _ in failures})
    print("tidy: %d passed, %d failed, %d skipped" % (len(tree) - failed, failed, skipped))
    sys.exit(1 if failed else 0)


if __name__ == "__main__":
    main()
