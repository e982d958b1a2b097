#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What is installed beside the programs agrees with them: manual pages, completion, configuration
and the commit. scripts/test_packages tries the packages themselves."""

import os
import re
import shutil
import subprocess
import tempfile
from pathlib import Path

import tally
from server_process import ServerProcess
from tally import ROOT, require, same

PACKAGING = Path(ROOT, "packaging")


def output(*words, **options):
    return subprocess.run(words, check=True, stdout=subprocess.PIPE, text=True, **options).stdout


def pages_have_every_option(server, bench, folder):
    def page(name):
        return (folder / name).read_text().replace("\\-", "-")

    flags = {flag.replace("_", "-") for flag in ServerProcess(server).known_flags()}
    require(len(flags) > 50, "the settings are read")
    same(flags - set(re.findall(r"Also: (--[\w-]+)", page("dyno.toml.5"))), set())
    for flag in re.findall(r"^  (--[\w-]+)", output(server, "--help"), re.MULTILINE):
        require(f"\\fB{flag}" in page("dyno-server.1"), f"{flag} is not in dyno-server(1)")
    table = Path(ROOT, "bench/load/option_rows.cc").read_text()
    for flag in re.findall(r'\{"(--[a-z0-9-]+)"', table):
        require(flag in page("dyno-bench.1"), f"{flag} is not in dyno-bench(1)")


def completion_completes(server, bench, folder):
    program = (
        'source "$1"; COMP_WORDS=(dyno-server "$2" "$3"); COMP_CWORD=2; '
        '_dyno_server; echo "${COMPREPLY[@]}"'
    )
    for before, word, wanted in (
        ("--check-config", "--storage-mo", "--storage-mode"),
        ("--check-config", "--conf", "--config"),
        ("--storage-mode", "", "off spill durable"),
        ("--ring-redirect", "", "yes no"),
        ("--config", "", ""),
    ):
        same(output("bash", "-c", program, "", folder / "dyno-server", before, word), wanted + "\n")


def configuration_is_valid_with_and_without_its_examples(server, bench, folder):
    text = (PACKAGING / "dyno.toml.in").read_text()
    uncommented, count = re.subn(r"^# (\w+ = )", r"\1", text, flags=re.MULTILINE)
    require(count > 5, "the examples are found")
    (folder / "dyno").mkdir()
    (folder / "dyno/peer-secret").write_text("s" * 64)
    for each in text, uncommented:
        (folder / "tried.toml").write_text(each.replace("@sysconfdir@", str(folder)))
        said = output(server, "--check-config", "--config", folder / "tried.toml")
        same(said, "configuration ok\n")


def an_edited_configuration_is_kept(server, bench, folder):
    words = [PACKAGING / "install_config", PACKAGING / "dyno.toml.in", "/etc/dyno/dyno.toml"]
    environment = {**os.environ, "DESTDIR": str(folder)}
    installed = folder / "etc/dyno/dyno.toml"
    output(*words, env=environment)
    same(installed.read_text(), words[1].read_text())
    installed.write_text("edited")
    output(*words, env=environment)
    same(installed.read_text(), "edited")


def the_service_waits_for_the_backup_mount_and_survives_it(server, bench, folder):
    if not shutil.which("systemd-analyze"):
        raise tally.Skip("needs systemd")
    unit = (PACKAGING / "systemd/dyno.service.in").read_text()
    unit = unit.replace("@bindir@", str(Path(server).resolve().parent))
    (folder / "dyno.service").write_text(unit.replace("@sysconfdir@", "/etc"))
    mount = "var-backups-dyno.mount"
    (folder / mount).write_text("[Mount]\nWhat=nas:/dyno\nWhere=/var/backups/dyno\nType=nfs\n")
    # At this level, it prints the dependencies that systemd has worked out.
    environment = {**os.environ, "SYSTEMD_LOG_LEVEL": "debug"}
    words = ["systemd-analyze", "verify", "--man=no", folder / "dyno.service"]
    said = output(*words, env=environment, stderr=subprocess.DEVNULL)
    relations = set(re.findall(rf"(\w+): {re.escape(mount)} ", said))
    same(relations - {"References"}, {"Wants", "After"})


def version_and_info_name_the_commit(server, bench, folder):
    said = output(server, "--version")
    found = re.fullmatch(r"dyno-server (\S+) \(commit ([0-9a-f]{8,}(?:-dirty)?|unknown)\)\n", said)
    require(found, said)
    same(output(bench, "--version"), said.replace("server", "bench"))
    with ServerProcess(server) as node, node.client() as client:
        info = client.must("INFO", "server").decode().split()
    require({"dyno_version:" + found[1], "dyno_commit:" + found[2]} <= set(info), info)


def the_chart_has_the_same_version(server, bench, folder):
    chart = (PACKAGING / "helm/dyno/Chart.yaml").read_text()
    versions = re.findall(r"^(?:version|appVersion): (.*)", chart, re.MULTILINE)
    same(versions, [output(server, "--version").split()[1]] * 2)


def the_commit_is_known_in_clones_and_archives(server, bench, folder):
    clone = folder / "clone"
    (clone / "packaging").mkdir(parents=True)
    shutil.copy(Path(ROOT, ".gitattributes"), clone)
    script = Path(shutil.copy(PACKAGING / "commit", clone / "packaging"))
    script.write_text(re.sub(r"archived='.*'", "archived='$Format:%H$'", script.read_text()))
    same(output(script), "unknown\n")
    git = ["git", "-C", clone, "-c", "user.name=test", "-c", "user.email=test@localhost"]
    for words in ("init", "-q"), ("add", "."), ("commit", "-q", "--no-gpg-sign", "-m", "first"):
        output(*git, *words)
    commit = output(*git, "rev-parse", "HEAD")[:8]
    same(output(script), commit + "\n")
    output(*git, "archive", "-o", folder / "source.tar", "HEAD")
    shutil.unpack_archive(folder / "source.tar", folder / "archive")
    same(output(folder / "archive/packaging/commit"), commit + "\n")
    (clone / ".gitattributes").write_text("")
    same(output(script), commit + "-dirty\n")


def main():
    server = tally.arguments(__doc__).parse_args().server
    bench = str(Path(server).with_name("dyno-bench"))
    count = tally.Tally("installed")
    with tempfile.TemporaryDirectory(prefix="dyno-test-") as folder:
        output(PACKAGING / "manual.py", server, bench, "/etc", folder)
        for case in (
            pages_have_every_option,
            completion_completes,
            configuration_is_valid_with_and_without_its_examples,
            an_edited_configuration_is_kept,
            the_service_waits_for_the_backup_mount_and_survives_it,
            version_and_info_name_the_commit,
            the_chart_has_the_same_version,
            the_commit_is_known_in_clones_and_archives,
        ):
            count.run(case.__name__, case, server, bench, Path(folder))
    count.finish()


if __name__ == "__main__":
    main()
