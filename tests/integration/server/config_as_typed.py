#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Settings as people type them, the settings in force, and what the process shows of them."""

import glob
import os
import re
import stat
import subprocess
import tempfile
import tomllib
import unittest

import local_ring
from authority import Authority
from server_process import Started
from tally import PATIENCE, ROOT

LISTEN = ["--client-listen", "127.0.0.1:0", "--admin-listen", ""]
SIZES = {"4 gb": 4 << 30, "1.5gb": 3 << 29, "512Mi": 512 << 20, "0.5 GiB": 1 << 29}
# Section, the line as it was typed, and as it should be written.
MISTYPED = [
    ("client", "protected_mode = no", "protected_mode = false"),
    ("client", "protected_mode = True", "protected_mode = true"),
    ("client", "protected_mode = off # for now", "protected_mode = false"),
    ("storage", "mode = durable", 'mode = "durable"'),
    ("storage", "mode: durable", 'mode = "durable"'),
    ("storage", "mode = \u201cdurable\u201d", 'mode = "durable"'),
    ("storage", 'mode = "durable', 'mode = "durable"'),
    ("storage", "path = /var/lib/dyno", 'path = "/var/lib/dyno"'),
    ("memory", "maxmemory = 4gb", 'maxmemory = "4gb"'),
    ("memory", "maxmemory = 1.5 gb\r", 'maxmemory = "1.5 gb"'),
    ("memory", "maxmemory 4gb", 'maxmemory = "4gb"'),
    ("client", "timeout = 5m", 'timeout = "5m"'),
    ("client", "maxclients = 500;", "maxclients = 500"),
    ("client", "unixsocketperm = 0660", 'unixsocketperm = "660"'),
    ("client", "listen = [::1]:7000", 'listen = ["[::1]:7000"]'),
    ("client", "listen = [\n  a:1, # near\n  b:2,\n]", 'listen = ["a:1", "b:2"]'),
    ("ring", "rack = 1", 'rack = "1"'),
    ("ring", "tokens = 0", 'tokens = ["0"]'),
]


def run(*words, env=None):
    return subprocess.run(
        local_ring.SERVER + list(words),
        capture_output=True,
        text=True,
        env={**os.environ, **(env or {})},
        timeout=PATIENCE,
        check=False,
    )


class ConfigAsTypedTest(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix="dyno-typed-"))

    def file(self, text, name="dyno.toml", encoding="utf-8"):
        path = os.path.join(self.folder, name)
        with open(path, "w", encoding=encoding, newline="") as file:
            file.write(text)
        return path

    def in_force(self, *words, env=None):
        done = run("--show-config", *words, env=env)
        self.assertEqual(done.returncode, 0, done.stderr)
        return tomllib.loads(done.stdout)

    def refusal(self, text, encoding="utf-8"):
        path = self.file(text, encoding=encoding)
        done = run("--check-config", "--config", path)
        self.assertEqual(done.returncode, 2, text)
        return done.stderr.replace(path, "")

    def test_sizes_from_every_source(self):
        for text, count in SIZES.items():
            path = self.file('[memory]\nmaxmemory = "%s"\n' % text)
            for words, env in (
                (["--config", path], {}),
                (["--maxmemory", text], {}),
                ([], {"DYNO_MEMORY_MAXMEMORY": text + "\r"}),
            ):
                with Started(local_ring.SERVER + LISTEN + words, env) as server:
                    self.assertEqual(server.get("maxmemory"), str(count))
        with Started(local_ring.SERVER + LISTEN) as server:
            for text, count in SIZES.items():
                self.assertEqual(server.call("CONFIG", "SET", "maxmemory", text), b"OK")
                self.assertEqual(server.get("maxmemory"), str(count))
            name = "client-output-buffer-limit"
            self.assertEqual(server.call("CONFIG", "SET", name, "pubsub 2 kb 1.5Ki 9 s"), b"OK")
            self.assertIn("pubsub 2048 1536 9", server.get(name))
        self.assertIn("needs quotes", run("--check-config", "--maxmemory", "4", "gb").stderr)

    def test_a_mistyped_line_is_shown_as_it_should_be(self):
        for section, typed, right in MISTYPED:
            with self.subTest(typed):
                key = right.split()[0]
                self.assertRegex(
                    self.refusal("[%s]\n%s\n" % (section, typed)),
                    r"\A:2:\d+: %s\.%s: expected .+; write: %s\n\Z"
                    % (section, key, re.escape(right)),
                )
                self.in_force("--config", self.file("[%s]\n%s\n" % (section, right)))

    def test_every_mistyped_line_is_named_and_no_secret(self):
        said = self.refusal(
            "storage.mode = durable\n[client]\ntimeout = 5\nrequirepass = open sesame\n"
            "protected_mode = maybe\nmaxclient = many\n; a remark\n"
        ).splitlines()
        endings = [
            'write: storage.mode = "durable"',
            'write: requirepass = "..."',
            "got maybe; the default is written: protected_mode = true",
            "did you mean client.maxclients?",
            "key = value, [section] or # comment",
        ]
        self.assertEqual([line.split(":")[1] for line in said], ["1", "4", "5", "6", "7"])
        for line, ending in zip(said, endings):
            self.assertTrue(line.endswith(ending), line)
            self.assertNotIn("sesame", line)

    def test_a_list_that_is_not_closed(self):
        said = self.refusal('[ring]\ntokens = [\n  "0",\n[log]\n')
        self.assertIn(":2:10: ring.tokens: expected a list that ends with ]\n", said)

    def test_what_editors_leave_unseen(self):
        text = '\ufeff[ring]\r\n\u00a0cluster\u00a0=\u00a0 "a\u00a0b"\u200b\r\n'
        self.assertEqual(self.in_force("--config", self.file(text))["ring"]["cluster"], "a\u00a0b")
        self.assertIn("save the file as UTF-8", self.refusal("[ring]\n", "utf-16"))
        self.assertIn("CR alone", self.refusal('# Ours\r[ring]\rcluster = "a"\r'))

    def test_acl_files_from_other_editors(self):
        path = self.file("\ufeffuser x on >a ~* +@all\r\n", "users.acl")
        with Started(local_ring.SERVER + LISTEN + ["--aclfile", path]) as server:
            self.assertEqual(server.call("AUTH", "x", "a"), b"OK")
            self.assertEqual(server.call("ACL", "LOAD"), b"OK")
        for text, encoding, cause in (
            ("user x on\n", "utf-16", "save the file as UTF-8"),
            ("user x on\u00a0+get\n", "utf-8", "no-break space"),
            ("user x on\ruser y on\r", "utf-8", "CR alone"),
        ):
            path = self.file(text, "users.acl", encoding)
            self.assertIn(cause, run("--check-config", "--aclfile", path).stderr)

    def test_the_settings_in_force_with_their_origins(self):
        path = self.file('[client]\nmaxclients = 11\ntimeout = 11\nrequirepass = "sesame"\n')
        words = ["--config", path, "--hz=13", "--admin-password", "sesame"]
        env = {"DYNO_SERVER_HZ": "12", "DYNO_CLIENT_TIMEOUT": "12s"}
        shown = run("--show-config", *words, env=env).stdout
        for line in (
            "maxclients = 11  # %s:2:14" % path,
            'timeout = "12s"  # environment DYNO_CLIENT_TIMEOUT',
            "hz = 13  # flag --hz",
            "databases = 16  # default",
            "# requirepass = (hidden)  # %s:4:15" % path,
            "# password = (hidden)  # flag --admin-password",
        ):
            self.assertIn(line, shown.splitlines())
        self.assertNotIn("sesame", shown)
        again = self.in_force("--config", self.file(shown, "copy.toml"))
        self.assertEqual((again["client"].pop("requirepass"), again["admin"].pop("password")),
                         ("", ""))
        self.assertEqual(again, tomllib.loads(shown))
        self.assertEqual(run("--print-config", *words).stdout, run("--print-config").stdout)
        wrong = run("--show-config", "--hz=often")
        self.assertEqual((wrong.returncode, wrong.stdout), (2, ""))

    def test_secrets_leave_the_process_list(self):
        words = ["--requirepass", "sesame1", "--admin-password=sesame2", "--masterauth", "sesame3"]
        env = {"DYNO_CLIENT_REQUIREPASS": "sesame4"}
        with Started(local_ring.SERVER + words + LISTEN, env) as server:
            seen = ""
            for name in ("cmdline", "environ"):
                with open("/proc/%d/%s" % (server.process.pid, name), encoding="latin-1") as file:
                    seen += file.read()
            self.assertEqual(re.findall(r"sesame\d", seen), [])
            self.assertEqual(seen.count("\0".join(LISTEN)), 1)
            self.assertEqual(server.call("AUTH", "sesame1"), b"OK")

    def test_permissions_of_the_unix_socket(self):
        path = os.path.join(self.folder, "dyno.sock")
        self.addCleanup(os.umask, os.umask(0o022))
        for given, mode in ((None, 0o770), ("700", 0o700), ("0666", 0o666), ("0", 0o755)):
            words = ["--client-listen", "127.0.0.1:0," + path, "--admin-listen", ""]
            words += ["--unixsocketperm", given] if given else []
            with Started(local_ring.SERVER + words) as server:
                self.assertEqual(stat.S_IMODE(os.stat(path).st_mode), mode)
                self.assertEqual(int(server.get("unixsocketperm"), 8), int(given or "770", 8))

    def verify_strictly(self, authority, certificate):
        words = ["openssl", "verify", "-x509_strict", "-CAfile", authority, certificate]
        done = subprocess.run(words, cwd=self.folder, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_certificates_of_the_tests_pass_strict_verification(self):
        with Authority("tests") as authority:
            self.verify_strictly(authority.cert, authority.issue("node")[0])

    def test_certificates_of_the_docs_pass_strict_verification(self):
        commands = []
        for page in glob.glob(os.path.join(ROOT, "docs", "**", "*.md"), recursive=True):
            with open(page, encoding="utf-8") as file:
                text = file.read().replace("\\\n", "")
            commands += re.findall(r"^ *(?:\$ )?(openssl (?:req|x509 -req) .*)", text, re.MULTILINE)
        self.assertEqual(len(commands), 3)
        for command in commands:
            subprocess.run(command, shell=True, cwd=self.folder, capture_output=True, check=True)
        self.verify_strictly("ca.pem", "node.pem")


if __name__ == "__main__":
    local_ring.main()
