#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Joins the console's files into one page, and makes C++ of it for the build:
join_page.py console.cc"""

import base64
import hashlib
import pathlib
import re
import sys

FOLDER = pathlib.Path(__file__).parent


def page() -> str:
    """page.html, in which each line `@include NAME` stands for that file."""
    return re.sub(
        r"(?m)^@include (\S+)\n",
        lambda found: (FOLDER / found[1]).read_text(encoding="utf-8"),
        (FOLDER / "page.html").read_text(encoding="utf-8"),
    )


def source(tag: str, html: str) -> str:
    """What the policy allows: the page's one element of that name, by the hash of its text."""
    (text,) = re.findall("<%s>(.*?)</%s>" % (tag, tag), html, re.DOTALL)
    digest = hashlib.sha256(text.encode()).digest()
    return "%s-src 'sha256-%s'" % (tag, base64.b64encode(digest).decode())


def policy(html: str) -> str:
    return "; ".join(
        [
            "default-src 'none'",
            "connect-src 'self'",
            "img-src data:",
            source("script", html),
            source("style", html),
            "base-uri 'none'",
            "form-action 'none'",
            "frame-ancestors 'none'",
        ]
    )


def main() -> None:
    html = page()
    with open(sys.argv[1], "w", encoding="utf-8") as file:
        file.write('#include "src/admin/console.h"\n\nnamespace dyno {\n')
        file.write('const std::string_view kConsolePage = R"html(%s)html";\n' % html)
        file.write('const std::string_view kConsolePolicy = "%s";\n}\n' % policy(html))


if __name__ == "__main__":
    main()
