# SPDX-License-Identifier: Apache-2.0
"""Stores that speak S3 on the loopback address: a small one that is strict and can fail, and
SeaweedFS. Both have the bucket BUCKET, and know only the credentials of this file.
"""

import hashlib
import hmac
import http.server
import json
import os
import re
import shutil
import signal
import ssl
import subprocess
import tempfile
import threading
import unittest
import urllib.parse

from moved_data import await_true
from server_process import free_port
from tally import PATIENCE, ROOT

BUCKET, KEY_ID, SECRET = "backups", "TESTKEYID", "test/secret+key"
PAGE = 3
PART_MIN = 5 << 20


def tags(**texts):
    return "".join("<%s>%s</%s>" % (name, text, name) for name, text in texts.items())


class Refusal(Exception):
    """Its arguments are the status and the code."""


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def check_signature(self, path, query, body):
        """As AWS describes Signature Version 4."""
        found = re.fullmatch(r"AWS4-HMAC-SHA256 Credential=(\w+)/(\S+), ?SignedHeaders=(\S+), ?"
                             r"Signature=(\w+)", self.headers.get("authorization", ""))
        if not found or found[1] != KEY_ID:
            raise Refusal(403, "InvalidAccessKeyId")
        if self.headers.get("x-amz-security-token") != self.server.store.token:
            raise Refusal(403, "InvalidToken")
        names, digest = found[3].split(";"), hashlib.sha256(body).hexdigest()
        needed = {name.lower() for name in self.headers if name.lower().startswith("x-amz-")}
        if not needed | {"host"} <= set(names) or self.headers["x-amz-content-sha256"] != digest:
            raise Refusal(400, "InvalidRequest")
        request = [self.command, urllib.parse.quote(path),
                   urllib.parse.urlencode(sorted(query.items()), quote_via=urllib.parse.quote),
                   *("%s:%s" % (name, self.headers[name]) for name in sorted(names)), "", found[3],
                   digest]
        text = ["AWS4-HMAC-SHA256", self.headers["x-amz-date"], found[2],
                hashlib.sha256("\n".join(request).encode()).hexdigest()]
        key = ("AWS4" + SECRET).encode()
        for part in found[2].split("/") + ["\n".join(text)]:
            key = hmac.digest(key, part.encode(), "sha256")
        if key.hex() != found[4]:
            raise Refusal(403, "SignatureDoesNotMatch")

    def serve(self):
        body = self.rfile.read(int(self.headers.get("content-length", 0)))
        path, _, text = self.path.partition("?")
        path = urllib.parse.unquote(path)
        query = dict(urllib.parse.parse_qsl(text, keep_blank_values=True))
        bucket, _, key = path[1:].partition("/")
        store = self.server.store
        try:
            self.check_signature(path, query, body)
            if bucket != BUCKET:
                raise Refusal(404, "NoSuchBucket")
            with store.lock:
                store.fault(self.command, key, query)
                status, answer = store.answer(self.command, key, query, body, self.headers["range"])
        except Refusal as refusal:
            status, code = refusal.args
            answer = tags(Error=tags(Code=code, Message=self.headers["x-amz-security-token"]))
        answer = answer.encode() if isinstance(answer, str) else answer
        self.send_response(status)
        self.send_header("content-length", len(answer))
        self.send_header("ETag", '"%s"' % query.get("partNumber"))
        self.end_headers()
        self.wfile.write(answer)

    do_GET = do_PUT = do_POST = do_DELETE = serve


class MockStore:
    """`fault` sees each request, and may raise a Refusal. `tls` is a certificate and its key."""

    def __init__(self, tls=None):
        self.objects, self.uploads, self.completed = {}, {}, 0
        self.lock, self.token, self.fault = threading.Lock(), None, lambda *_: None
        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", free_port()), Handler)
        self.server.store = self
        # Nodes are killed in the middle of their requests.
        self.server.handle_error = lambda *_: None
        if tls:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*tls)
            self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        self.endpoint = "%s://127.0.0.1:%d" % ("https" if tls else "http", self.server.server_port)

    def __enter__(self):
        threading.Thread(target=self.server.serve_forever, args=[0.1], daemon=True).start()
        return self

    def __exit__(self, *_):
        self.server.shutdown()
        self.server.server_close()

    def keys(self, part=""):
        with self.lock:
            return sorted(key for key in self.objects if part in key)

    def listing(self, query):
        prefix, entries = query["prefix"], {}
        for key, value in self.objects.items():
            if key.startswith(prefix) and "delimiter" in query and "/" in key[len(prefix):]:
                folder = key[:key.index("/", len(prefix)) + 1]
                entries[folder] = tags(CommonPrefixes=tags(Prefix=folder))
            elif key.startswith(prefix):
                entries[key] = tags(Contents=tags(Key=key, Size=len(value)))
        after = query.get("continuation-token", "+ =")[3:]
        names = sorted(name for name in entries if name > after)
        more = tags(IsTruncated="true", NextContinuationToken="+ =" + names[PAGE - 1]) \
            if len(names) > PAGE else tags(IsTruncated="false")
        return tags(ListBucketResult=more + "".join(entries[name] for name in names[:PAGE]))

    def answer_of_upload(self, method, key, query, body):
        if method == "GET":
            return tags(ListMultipartUploadsResult="".join(
                tags(Upload=tags(Key=name, UploadId=upload)) for name, upload in self.uploads))
        if "uploads" in query:
            upload = "+/" + os.urandom(8).hex()
            self.uploads[key, upload] = {}
            return tags(InitiateMultipartUploadResult=tags(UploadId=upload))
        if (key, query["uploadId"]) not in self.uploads:
            raise Refusal(404, "NoSuchUpload")
        if method == "PUT":
            self.uploads[key, query["uploadId"]][query["partNumber"]] = body
            return ""
        parts = self.uploads.pop((key, query["uploadId"]))
        if method == "DELETE":
            return ""
        listed = [parts[n] for n in re.findall(r'>(\d+)</PartNumber><ETag>"\1"<', body.decode())]
        if any(len(part) < PART_MIN for part in listed[:-1]):
            raise Refusal(400, "EntityTooSmall")
        self.objects[key] = b"".join(listed)
        self.completed += 1
        return tags(CompleteMultipartUploadResult=tags(Key=key))

    def answer(self, method, key, query, body, span):
        if "uploads" in query or "uploadId" in query:
            return 200, self.answer_of_upload(method, key, query, body)
        if not key:
            return 200, self.listing(query)
        if method == "PUT":
            self.objects[key] = body
            return 200, ""
        if method == "DELETE":
            self.objects.pop(key, None)
            return 204, ""
        if key not in self.objects:
            raise Refusal(404, "NoSuchKey")
        first, last = map(int, re.findall(r"\d+", span))
        if first >= len(self.objects[key]):
            raise Refusal(416, "InvalidRange")
        return 206, self.objects[key][first:last + 1]


def find_weed():
    """SeaweedFS' program: that of the PATH, or else conda-forge's."""
    prefix = os.path.join(ROOT, "build", "seaweedfs")
    found = shutil.which("weed") or shutil.which("weed", path=prefix + "/bin")
    if found:
        return found
    if not shutil.which("micromamba"):
        raise unittest.SkipTest("it needs SeaweedFS, or micromamba to install it")
    subprocess.run(["micromamba", "create", "-q", "-y", "-p", prefix, "-c", "conda-forge",
                    "seaweedfs"], check=True)
    return prefix + "/bin/weed"


class SeaweedStore:
    """It can be stopped, and started again on its data."""

    def __init__(self):
        self.program, self.folder = find_weed(), tempfile.mkdtemp(prefix="dyno-test-")
        self.ports = {"%s.port%s" % (part, kind): free_port() for kind in ("", ".grpc")
                      for part in ("master", "volume", "filer", "s3")}
        self.endpoint = "http://127.0.0.1:%d" % self.ports["s3.port"]
        self.process = None
        identity = {"name": "test", "actions": ["Admin", "Read", "Write", "List"],
                    "credentials": [{"accessKey": KEY_ID, "secretKey": SECRET}]}
        with open(self.folder + "/s3.json", "w", encoding="ascii") as file:
            json.dump({"identities": [identity]}, file)

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.kill()
        shutil.rmtree(self.folder)

    def call(self, method, path):
        words = ["curl", "-sf", "--noproxy", "*", "-m", str(PATIENCE), "-X", method, "-u",
                 KEY_ID + ":" + SECRET, "--aws-sigv4", "aws:amz:us-east-1:s3", "-H",
                 "x-amz-content-sha256: UNSIGNED-PAYLOAD", self.endpoint + "/" + BUCKET + path]
        done = subprocess.run(words, capture_output=True, text=True, check=False)
        return done.stdout if done.returncode == 0 else None

    def keys(self, part=""):
        keys = re.findall("<Key>(.*?)</Key>", self.call("GET", "?list-type=2"))
        return sorted(key for key in keys if part in key)

    def log(self):
        with open(self.folder + "/log", encoding="utf-8", errors="replace") as file:
            return file.read()[-3000:]

    def start(self):
        words = [self.program, "server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
                 "-master.telemetry=false", "-master.volumeSizeLimitMB=256", "-volume.max=32",
                 "-volume.minFreeSpace=64MiB", "-s3", "-s3.config=s3.json", "-s3.port.iceberg=0",
                 "-s3.localSocket=s3.sock", "-filer.localSocket=filer.sock"]
        words += ["-%s=%d" % each for each in self.ports.items()]
        with open(self.folder + "/log", "ab") as log:
            self.process = subprocess.Popen(words, cwd=self.folder, stdout=log, stderr=log,
                                            env={"HOME": self.folder})

        def has_bucket():
            assert self.process.poll() is None, self.log()
            return self.call("GET", "?list-type=2") or self.call("PUT", "") is not None

        await_true(self.log, has_bucket)

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def pause(self):
        self.process.send_signal(signal.SIGSTOP)

    def resume(self):
        self.process.send_signal(signal.SIGCONT)
