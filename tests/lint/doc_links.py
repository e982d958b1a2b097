#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The links, anchors, paths and functions that pages name exist, and so do pages named in code."""

import collections
import pathlib
import re

import tally

ROOT = pathlib.Path(tally.ROOT)
SOURCE_FOLDERS = ("protocol", "engine", "ring", "src", "bench", "tests", "scripts", "docs")
PAGES = sorted([*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md")])
FENCED = re.compile(r"^ *```.*?^ *```", re.DOTALL | re.MULTILINE)
CODE = re.compile(r"`[^`]*`")
LINK = re.compile(r"\]\(([^)\s]+)\)")
SOURCE_PATH = re.compile(r"(?<![\w/.:-])(?:%s)/[\w./*-]*" % "|".join(SOURCE_FOLDERS))
PAGE_PATH = re.compile(r"(?<![\w/.-])docs/[\w/-]+\.md(?:#[\w-]+)?")


def anchors(text):
    """The anchors that GitHub gives to the headings of a page."""
    seen = collections.Counter()
    for heading in re.findall(r"^#+ (.*)", FENCED.sub("", text), re.MULTILINE):
        name = re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")
        yield f"{name}-{seen[name]}" if seen[name] else name
        seen[name] += 1


def links(text):
    prose = CODE.sub("", FENCED.sub("", text))
    return [link for link in LINK.findall(prose) if not re.match(r"\w+:", link)]


def file_of(link, page):
    path = link.partition("#")[0]
    return (page.parent / path).resolve() if path else page


def resolves(link, page):
    target, anchor = file_of(link, page), link.partition("#")[2]
    return target.exists() and (not anchor or anchor in anchors(target.read_text("utf-8")))


def missing_paths(text):
    code = " ".join(FENCED.findall(text) + CODE.findall(FENCED.sub("", text)))
    paths = (path.rstrip("./") for path in SOURCE_PATH.findall(code))
    return [path for path in paths if not any(ROOT.glob(path))]


def require_none(faults, what):
    lines = [f"\n  {file.relative_to(ROOT)}: {fault}" for file, fault in faults]
    tally.require(not lines, what + "".join(lines))


def links_resolve():
    found = [(page, link) for page in PAGES for link in links(page.read_text("utf-8"))]
    require_none([(page, link) for page, link in found if not resolves(link, page)], "broken links")
    linked = {file_of(link, page) for page, link in found}
    files = [*ROOT.glob("docs/**/*.md"), *ROOT.glob("docs/images/*")]
    require_none([(file, "no page links to it") for file in files if file not in linked], "orphans")


def source_paths_exist():
    faults = [(page, path) for page in PAGES for path in missing_paths(page.read_text("utf-8"))]
    require_none(faults, "paths that do not exist")


def missing_members(text, sources):
    """Those of the form `Class::member` that no source defines or uses."""
    missing = []
    for owner, member in re.findall(r"`(\w+)::(\w+)`", text):
        declared = re.compile(rf"\b(?:class|struct) {owner}\b.*\b{member}\b", re.DOTALL)
        used = re.compile(rf"\b{owner}::{member}\b")
        candidates = (source for source in sources if owner in source)
        if not any(used.search(source) or declared.search(source) for source in candidates):
            missing.append(f"{owner}::{member}")
    return missing


def functions_exist():
    files = [file for folder in SOURCE_FOLDERS for file in (ROOT / folder).rglob("*")]
    sources = [file.read_text("utf-8") for file in files if file.suffix in (".h", ".cc")]
    texts = {page: page.read_text("utf-8") for page in PAGES}
    faults = [(page, name) for page in PAGES for name in missing_members(texts[page], sources)]
    require_none(faults, "functions that do not exist")


def sources_name_existing_pages():
    faults = []
    for folder in SOURCE_FOLDERS:
        for file in (ROOT / folder).rglob("*"):
            if file.is_file() and file.suffix in (".cc", ".h", ".py", ".yml", ".build", ""):
                named = PAGE_PATH.findall(file.read_text("utf-8", errors="replace"))
                faults += [(file, page) for page in named if not resolves(page, ROOT / "README.md")]
    require_none(faults, "pages that do not exist")


def faults_are_noticed():
    readme = ROOT / "README.md"
    text = "[a](LICENSE) [b](absent.md) [c](#dyno) [d](#absent) `ring/lane.h` `ring/absent.h`"
    broken = [link for link in links(text) if not resolves(link, readme)]
    tally.same(broken, ["absent.md", "#absent"])
    tally.same(missing_paths(text), ["ring/absent.h"])
    tally.same(missing_members("`A::b` `A::c`", ["class A { void b(); };"]), ["A::c"])


def main():
    tally.arguments(__doc__).parse_args()
    results = tally.Tally("doc_links")
    cases = links_resolve, source_paths_exist, functions_exist, sources_name_existing_pages
    for case in (*cases, faults_are_noticed):
        results.run(case.__name__, case)
    results.finish()


if __name__ == "__main__":
    main()
