#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Makes C++ of the console's page for the build: console.py console.html console.cc"""

import base64
import hashlib
import re
import sys


def source(tag, page):
    """What the policy allows: the page's one element of that name, by the hash of its text."""
    (text,) = re.findall("<%s>(.*?)</%s>" % (tag, tag), page, re.DOTALL)
    digest = hashlib.sha256(text.encode()).digest()
    return "%s-src 'sha256-%s'" % (tag, base64.b64encode(digest).decode())


def main():
    with open(sys.argv[1], encoding="utf-8") as file:
        page = file.read()
    policy = [
        "default-src 'none'",
        "connect-src 'self'",
        "img-src data:",
        source("script", page),
        source("style", page),
        "base-uri 'none'",
        "form-action 'none'",
        "frame-ancestors 'none'",
    ]
    with open(sys.argv[2], "w", encoding="utf-8") as file:
        file.write('#include "src/admin/console.h"\n\nnamespace dyno {\n')
        file.write('const std::string_view kConsolePage = R"html(%s)html";\n' % page)
        file.write('const std::string_view kConsolePolicy = "%s";\n}\n' % "; ".join(policy))


main()
