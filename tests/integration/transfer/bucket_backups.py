#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Backups in a bucket of S3, and backups that are switched on while a node runs."""

import contextlib
import glob
import os
import subprocess
import tempfile
import unittest
from unittest import mock

import changing_ring
import local_ring
from followed_data import (RING, OnSmallDisk, add_ballast, await_backup, must_restore, recorders,
                           restorable, restore, run_program)
from local_ring import Ring
from moved_data import Dyno, RingNode, WritingLoad, all_data, await_true, fill, require_same
from object_stores import BUCKET, KEY_ID, SECRET, MockStore, Refusal, SeaweedStore
from tally import heavy

URL = "s3://%s/ring/one" % BUCKET


def refuse_all(*_):
    raise Refusal(503, "SlowDown")


def await_error(node, part):
    await_true(node.info, lambda: part in node.info().get("backup_error", ""))


def await_health(node):
    await_true(node.info, lambda: node.info().get("backup_is_failing") == "0")


def add_megabytes(node, count):
    with node.client() as client:
        for number in range(4 * count):
            client.must("SET", "large:%d" % number, os.urandom(1 << 18))


def configure(node, flags):
    return node.call("CONFIG", "SET", *(word for flag in flags for word in flag[2:].split("=", 1)))


class BucketTest(unittest.TestCase):
    make_store = MockStore

    def setUp(self):
        self.stack = contextlib.ExitStack()
        self.addCleanup(self.stack.close)
        self.folder = self.stack.enter_context(tempfile.TemporaryDirectory(prefix="dyno-test-"))
        self.store = self.stack.enter_context(self.make_store())
        # Nothing of the user's may lead to a real store.
        harmless = {name: value for name, value in os.environ.items()
                    if not name.startswith("AWS_") and not name.lower().endswith("_proxy")}
        self.stack.enter_context(mock.patch.dict(os.environ, harmless, clear=True))
        self.options = {"endpoint": self.store.endpoint,
                        "credentials-file": self.write_credentials(SECRET)}

    def write(self, name, text):
        path = os.path.join(self.folder, name)
        with open(path + ".new", "w", encoding="ascii") as file:
            file.write(text)
        os.rename(path + ".new", path)
        return path

    def write_credentials(self, secret, more=""):
        return self.write("credentials", "[other]\naws_access_key_id = X\n[default]\n"
                          "aws_access_key_id = %s\naws_secret_access_key=%s\n%s"
                          % (KEY_ID, secret, more))

    def encrypt(self):
        self.options["encryption-key-file"] = self.write("key", os.urandom(32).hex() + "\n")

    def settings(self):
        return ["--backup-path=" + URL, "--backup-s3-upload-interval=1",
                *("--backup-s3-%s=%s" % each for each in self.options.items())]

    def flags(self):
        return [word for name, value in self.options.items() for word in ("--s3-" + name, value)]

    def require_restored(self, second, expected):
        with Dyno() as target:
            must_restore(URL, second, target, *self.flags())
            require_same(all_data(target), expected)

    def require_refused(self, target, error, second="latest"):
        done = restore(URL, second, target, *self.flags())
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, "(?s)%s.*Nothing was restored" % error)
        self.assertEqual(target.must("DBSIZE"), 0)

    def chains(self, file):
        return sorted({key.split("/")[2] for key in self.store.keys("/%s/" % file)})

    def full_backups(self):
        return self.chains("appendonly.aof.1.base.rdb")

    def check_failover(self):
        self.encrypt()
        with Ring(base=[], options=self.settings()) as ring:
            node = RingNode(ring.nodes[-1])
            ring.await_leader(ring.nodes[0], "k")
            add_ballast(node)
            fill(node, 300)
            await_backup(node)
            full = self.full_backups()
            await_true("one node records", lambda: len(recorders(ring)) == 1)
            victim = recorders(ring)[0]
            ring.kill(ring.nodes[victim])
            node = RingNode(ring.nodes[victim - 1])
            fill(node, 300, seed=3)
            self.require_restored(await_backup(node), all_data(node))
            self.assertEqual(self.full_backups(), full)
            self.assertTrue(self.chains("sequel"))

    def check_retention(self):
        with Dyno(*self.settings(), "--backup-interval=1", "--backup-keep=2") as node:
            node.must("SET", "k", 1)
            await_backup(node)
            first = self.chains("index")[0]
            staged = node.path("backup-staging/0/" + first)
            await_true(node.log, lambda: not self.store.keys(first))
            await_true("it frees the disk", lambda: not os.path.exists(staged))
            node.must("CONFIG", "SET", "backup.interval", 1000)
            second, expected = await_backup(node), all_data(node)
            self.assertEqual(node.stop(), 0)
            self.require_restored(second, expected)


class MockTest(BucketTest):
    def test_a_large_backup_is_switched_on_encrypted_and_checked(self):
        self.encrypt()
        with Dyno() as node, Dyno() as target:
            add_megabytes(node, 6)
            node.must("SET", "name", "a plain text")
            self.assertEqual(node.info()["backup_role"], "off")
            self.assertEqual(configure(node, self.settings()), b"OK")
            first, at_first = await_backup(node), all_data(node)
            self.assertEqual(self.store.completed, 1)
            (base,) = glob.glob(node.path("backup-staging/0/*/*.rdb"))
            self.assertLess(os.stat(base).st_blocks * 512, 1 << 20)
            for name in "backup.path", "backup.s3_encryption_key_file":
                self.assertIn(b"protected config", node.call("CONFIG", "SET", name, ""))
            fill(node, 200)
            node.must("SET", "other", "a plain text")
            at_last = all_data(node)
            self.assertEqual(node.stop(), 0)
            self.assertEqual(os.listdir(node.path("backup-staging/0")), [])
            self.require_restored(first, at_first)
            self.require_restored("latest", at_last)
            self.assertRegex(run_program("--list-backups", URL, *self.flags()).stdout, "25 keys at")
            objects = self.store.objects
            self.assertFalse([key for key in objects if b"a plain text" in objects[key]])

            for file in "base.rdb", "incr.aof", "index":
                key = self.store.keys(file + "/")[0]
                whole = objects[key]
                for damaged in (whole[:-1], whole[:-30] + bytes([whole[-30] ^ 1]) + whole[-29:],
                                objects[self.store.keys("/users.")[0]]):
                    objects[key] = damaged
                    self.require_refused(target, "s3://%s/%s: it is damaged" % (BUCKET, key))
                objects[key] = whole
            del objects[self.store.keys("incr.aof/")[0]]
            self.require_refused(target, URL + r"/\S+incr.aof\S*: .*(truncated|missing)")
            self.encrypt()
            self.require_refused(target, "it was encrypted with another key")
            del self.options["encryption-key-file"]
            self.require_refused(target, "it is encrypted, but no key was given")

    def test_a_failing_store_loses_no_second_and_shows_no_secret(self):
        self.store.token = "a-session-token"
        self.write_credentials("wrong-secret", "aws_session_token = a-session-token\n")
        with Dyno(*self.settings()) as node, Dyno() as target:
            await_error(node, "403 SignatureDoesNotMatch")
            shown = str(node.info()) + str(node.must("CONFIG", "GET", "*"))
            self.write_credentials(SECRET, "aws_session_token = a-session-token\n")
            await_backup(node)
            self.store.fault = refuse_all
            await_error(node, "503 SlowDown")
            before = restorable(node)
            add_megabytes(node, 6)
            second, expected = int(node.must("TIME")[0]), all_data(node)
            await_true("the second ends", lambda: int(node.must("TIME")[0]) > second)
            node.must("SET", "later", 1)
            self.assertEqual((restorable(node), node.info()["backup_role"]), (before, "failing"))
            self.require_refused(target, "503 SlowDown")

            def fail_to_complete(method, _, query):
                if method == "POST" and "uploadId" in query:
                    raise Refusal(200, "InternalError")

            self.store.fault = fail_to_complete
            await_error(node, "200 InternalError")
            self.store.fault = lambda *_: None
            await_backup(node)
            await_health(node)
            self.assertEqual(self.store.uploads, {})
            self.require_restored(second, expected)
            for secret in SECRET, "wrong-secret", "a-session-token":
                self.assertNotIn(secret, shown + node.log())

            self.assertEqual(node.stop(), 0)
            key = self.store.keys("incr.aof/")[-1]
            self.store.objects[key] = self.store.objects[key].replace(b"SET", b"GET")
            self.require_refused(target, URL + r"/\S+incr.aof: it is damaged")
            self.encrypt()
            self.require_refused(target, "it is not encrypted, but a key was given")

    def test_another_node_builds_on_what_the_bucket_has(self):
        self.check_failover()

    def test_old_backups_and_abandoned_uploads_go(self):
        old = "ring/one/20200101T000000Z-0123abcd/appendonly.aof.1.base.rdb/" + 20 * "0"
        others = ["ring/one/notes/a", old.replace("one", "one2")]
        self.store.objects.update(dict.fromkeys([old, *others], b"x"))
        self.store.uploads.update({(key, "u"): {} for key in [old, *others]})
        self.check_retention()
        self.assertEqual(self.store.keys("notes") + self.store.keys("2020010"), others)
        self.assertEqual([key for key, _ in self.store.uploads], others)

    def test_what_is_missing_or_malformed_is_named(self):
        def listed(url=URL, **options):
            flags = [word for name, value in options.items()
                     for word in ("--s3-" + name.replace("_", "-"), value)]
            done = run_program("--list-backups", url, *flags)
            self.assertEqual(done.returncode, 1)
            return done.stderr

        endpoint = self.store.endpoint
        self.assertIn("--s3-endpoint or AWS_ENDPOINT_URL: expected", listed())
        self.assertIn("AWS_ACCESS_KEY_ID", listed(endpoint=endpoint))
        self.assertIn("need s3://", listed(self.folder, endpoint=endpoint))
        os.environ.update(AWS_ENDPOINT_URL=endpoint, AWS_ACCESS_KEY_ID=KEY_ID,
                          AWS_SECRET_ACCESS_KEY=SECRET)
        self.assertIn(URL + "/ has no backups", listed())
        self.assertIn("404 NoSuchBucket", listed("s3://other"))
        self.assertIn("expected s3://BUCKET/PREFIX", listed("s3://backups/../a"))
        self.assertIn("64 hexadecimal", listed(encryption_key_file=self.write("key", 64 * "g")))
        for body in "no XML", "<a>" * 100000, '<!DOCTYPE a [<!ENTITY b "c">]><ListBucketResult/>':
            self.store.listing = lambda _, body=body: body
            self.assertIn("expected S3's ListBucketResult", listed())
        with Dyno() as node:
            for name, value in (("path", "s3://"), ("path", "gs://a"), ("s3_region", "a:b"),
                                ("s3_endpoint", "127.0.0.1"),
                                ("s3_endpoint", endpoint.replace("//", "//me:secret@"))):
                self.assertIn(b"expected", node.call("CONFIG", "SET", "backup." + name, value))
            # A mistake can be corrected until a backup has been made.
            node.must("CONFIG", "SET", "backup.path", URL, "backup.s3_encryption_key_file", "/none")
            await_error(node, "/none: No such file")
            node.must("CONFIG", "SET", "backup.path", self.folder)
            await_backup(node)
        self.assertEqual(self.store.keys(), [])

    def test_the_certificate_of_the_store_is_checked(self):
        files = [self.folder + "/cert.pem", self.folder + "/key.pem"]
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=s",
                        "-addext", "subjectAltName=IP:127.0.0.1", "-out", files[0], "-keyout",
                        files[1]], check=True, capture_output=True)
        with MockStore(tls=files) as store:
            self.options["endpoint"] = store.endpoint
            self.assertIn("certificate", run_program("--list-backups", URL, *self.flags()).stderr)
            self.options["ca-file"] = files[0]
            self.assertIn("has no backups",
                          run_program("--list-backups", URL, *self.flags()).stderr)

    def test_one_command_switches_on_a_ring_that_shares_a_directory(self):
        with Ring(base=RING) as ring:
            nodes = [RingNode(node) for node in ring.nodes]
            self.assertEqual(configure(nodes[1], self.settings()), b"OK")
            nodes[0].must("SET", "k", 1)
            for node in nodes:
                await_backup(node)
            self.require_restored("latest", all_data(nodes[0]))
            self.assertEqual(len(glob.glob(ring.directory + "/data/backup-staging/*")), 3)
            for name in "backup.path", "backup.s3_encryption_key_file":
                self.assertIn(b"protected config", nodes[0].call("CONFIG", "UNSET", name))

    def test_the_bucket_is_not_shared_without_its_key(self):
        self.encrypt()
        own = "--backup-s3-encryption-key-file=" + self.options["encryption-key-file"]
        with Ring(base=RING, options=[own]) as ring:
            node = RingNode(ring.nodes[0])
            self.assertIn(b"other nodes would not get it", configure(node, self.settings()))
            self.assertEqual(node.must("CONFIG", "GET", "backup.path")[1], b"")

    def test_the_last_flush_is_undone_although_the_bucket_lags(self):
        with Dyno(*(each for each in self.settings() if "interval" not in each)) as node:
            node.must("MSET", "k", "ancient", "gone", 1)
            await_backup(node)
            node.must("FLUSHALL")
            node.must("SET", "k", "current")
            await_backup(node)
            node.must("FLUSHALL")
            done = restore(URL, "before-flush", node, "--absent", *self.flags())
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertEqual(node.must("MGET", "k", "gone"), [b"current", None])

    def test_a_node_that_joins_takes_the_settings(self):
        options = ["--backup-path=" + self.folder, "--backup-keep=14d"]
        with changing_ring.ChangingRing(options=options, base=RING) as ring:
            node = RingNode(ring.join("rack0")[0])
            self.assertEqual(node.must("CONFIG", "GET", "backup.keep")[1], b"1209600")
            await_backup(node)

    @heavy
    def test_backups_move_and_stop_where_that_is_allowed(self):
        with Dyno("--backup-path=" + self.folder, "--enable-protected-configs=local") as node:
            node.must("SET", "k", 1)
            await_backup(node)
            self.assertEqual(configure(node, self.settings()), b"OK")
            await_true(node.log, lambda: self.chains("index"))
            self.require_restored(await_backup(node), all_data(node))
            node.must("CONFIG", "SET", "backup.path", "")
            await_true(node.info, lambda: node.info()["backup_role"] == "off")

    @heavy
    def test_a_backup_that_has_vanished_begins_anew(self):
        with Dyno(*self.settings()) as node:
            node.must("SET", "k", 1)
            await_backup(node)
            with self.store.lock:
                self.store.objects.clear()
            await_true(node.log, self.full_backups)
            self.assertIn("has vanished", node.log())
            self.require_restored(await_backup(node), all_data(node))

    @heavy
    def test_what_awaits_its_upload_does_not_fill_the_disk(self):
        if not OnSmallDisk.is_possible(self.folder):
            self.skipTest("no mounts of one's own")
        disk = self.folder + "/disk"
        os.mkdir(disk)
        with OnSmallDisk(disk, *self.settings(), folder=disk) as node:
            await_backup(node)
            self.store.fault = refuse_all
            await_error(node, "SlowDown")

            def is_full():
                node.must("SET", "k", os.urandom(10000))
                return "too full" in node.info()["backup_error"]

            await_true(node.info, is_full)
            self.assertGreater(os.statvfs("/proc/%d/root%s" % (node.process.pid, disk)).f_bavail, 0)
            self.store.fault = lambda *_: None
            self.require_restored(await_backup(node), all_data(node))

    @heavy
    def test_a_ring_outlasts_an_outage_without_new_full_backups(self):
        with Ring(base=[], options=self.settings()) as ring:
            nodes = [RingNode(node) for node in ring.nodes]
            add_ballast(nodes[0])
            await_backup(nodes[0])
            full = self.full_backups()
            self.store.fault = refuse_all
            for node in nodes:
                await_error(node, "SlowDown")
            fill(nodes[0], 200)
            second, expected = int(nodes[0].must("TIME")[0]), all_data(nodes[0])
            await_true("the second ends", lambda: int(nodes[0].must("TIME")[0]) > second + 1)
            self.store.fault = lambda *_: None
            await_backup(nodes[0])
            for node in nodes:
                await_health(node)
            self.require_restored(second, expected)
            self.assertEqual(self.full_backups(), full)


class SeaweedTest(BucketTest):
    make_store = SeaweedStore

    def setUp(self):
        """Only heavy cases start the store."""

    @heavy
    def test_a_large_backup_while_the_store_dies_and_hangs(self):
        super().setUp()
        self.encrypt()
        with Dyno(*self.settings()) as node:
            await_backup(node)
            add_megabytes(node, 60)
            states = {await_backup(node): all_data(node)}
            for fail, mend in ((self.store.kill, self.store.start),
                               (self.store.pause, self.store.resume)):
                with WritingLoad(node) as load:
                    load.await_rounds(3)
                    fail()
                    await_error(node, URL)
                second = int(node.must("TIME")[0])
                states[second] = all_data(node)
                mend()
                await_backup(node)
                await_health(node)
            self.assertEqual(node.stop(), 0)
        for second, expected in states.items():
            self.require_restored(second, expected)
        self.write_credentials("wrong")
        self.assertIn("403 SignatureDoesNotMatch",
                      run_program("--list-backups", URL, *self.flags()).stderr)

    @heavy
    def test_failover_and_retention(self):
        super().setUp()
        self.check_failover()
        self.check_retention()


if __name__ == "__main__":
    local_ring.main()
