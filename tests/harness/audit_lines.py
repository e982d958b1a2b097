# SPDX-License-Identifier: Apache-2.0
"""The lines of the audit log."""

import json


def audit_lines(log):
    return [json.loads(line) for line in log.splitlines() if line.startswith("{")]


def audited(log):
    """As (topic, user, action, names, outcome)."""
    fields = "audit", "user", "action", "names", "outcome"
    return [tuple(line[name] for name in fields) for line in audit_lines(log)]
