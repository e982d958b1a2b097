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


def conda_python(package):
    """An interpreter with conda-forge's package, which is installed once."""
    base = os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache")
    target = os.path.join(base, "dyno-tests", "conda-" + package)
    if not os.path.exists(os.path.join(target, "complete")):
        install = ["micromamba", "create", "-qy", "-p", target, "-c", "conda-forge", package]
        try:
            subprocess.run(install, capture_output=True, timeout=180, check=True)
        except (OSError, subprocess.SubprocessError) as error:
            raise Skip("micromamba could not install %s: %s" % (package, error)) from None
        with open(os.path.join(target, "complete"), "w", encoding="ascii"):
            pass
    return os.path.join(target, "bin", "python")


def own_python(program, module, ports):
    """For a library that Debian lacks. DYNO_TEST_PYTHON may name an interpreter that has it."""
    interpreter = os.environ.get("DYNO_TEST_PYTHON") or conda_python(module)
    return cases_of(words(interpreter, program, ports))


def ruby(program, gem, ports):
    if not shutil.which(gem):
        raise Skip("ruby-%s is not installed" % gem)
    return cases_of(words("ruby", program, ports))
