# SPDX-License-Identifier: Apache-2.0
"""Runs a program of this folder that uses a library at three nodes, and returns its cases.

What is not installed on this machine is skipped.
"""

import os
import shutil
import subprocess

from clients import PROGRAMS, cases_of, npm_modules
from tally import Skip

DEBIAN_PYTHON = "/usr/bin/python3"


def words(interpreter, program, ports):
    return [interpreter, os.path.join(PROGRAMS, program), *map(str, ports)]


def node(program, ports, packages=""):
    modules = npm_modules(os.path.join(PROGRAMS, packages))
    return cases_of(words("node", program, ports), {"CLIENT_MODULES": modules})


def python(program, module, ports):
    if subprocess.run([DEBIAN_PYTHON, "-c", "import " + module], capture_output=True).returncode:
        raise Skip("python3-%s is not installed" % module.replace("_", "-"))
    return cases_of(words(DEBIAN_PYTHON, program, ports))


def own_python(program, module, ports):
    """For a library that Debian lacks: DYNO_TEST_PYTHON names an interpreter that has it."""
    if not os.environ.get("DYNO_TEST_PYTHON"):
        raise Skip("DYNO_TEST_PYTHON names no Python with %s, such as conda-forge's" % module)
    return cases_of(words(os.environ["DYNO_TEST_PYTHON"], program, ports))


def ruby(program, gem, ports):
    if not shutil.which(gem):
        raise Skip("ruby-%s is not installed" % gem)
    return cases_of(words("ruby", program, ports))
