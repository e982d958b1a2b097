#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Clients over TLS: what they get is what others get, in any size and however slowly they read;
whoever lacks a certificate, or speaks something else, is told so or closed, and the rest go on.
"""

import os
import shutil
import socket
import ssl
import subprocess
import sys
import threading
import time

import placement
import resp_client
import tally
from authority import Authority
from server_process import ServerProcess, free_port
from tally import PATIENCE, Skip, require, same, until

BIG = 40 << 20


class TlsServer(ServerProcess):
    """A server that listens for both kinds of clients."""

    def __init__(self, command, authority, **options):
        self.authority = authority
        self.cert, self.key = authority.issue("server")
        self.tls_port = free_port()
        given = {"client-tls-listen": "127.0.0.1:%d" % self.tls_port}
        given |= {"client-tls-cert-file": self.cert, "client-tls-key-file": self.key}
        given |= {name.replace("_", "-"): value for name, value in options.items()}
        super().__init__(command, dyno_options={"log-level": "verbose"} | given)

    def tls_client(self, context=None, resp=2):
        context = context or self.authority.context()
        client = resp_client.Client(self.tls_port)
        client.sock = context.wrap_socket(client.sock, server_hostname="127.0.0.1")
        if resp == 3:
            client.must("HELLO", "3")
        return client

    def await_log(self, text):
        until(lambda: text in self.log(), text + " is in the log")


def refused(server, context):
    """What a client is told, at the latest when it asks for something."""
    try:
        with server.tls_client(context) as client:
            return "answered %r" % client.call("PING")
    except (OSError, resp_client.Closed) as error:
        return str(error)


def large_values(server):
    value = os.urandom(BIG)
    with server.tls_client() as client, server.client() as plain:
        client.must("SET", "big", value)
        require(client.must("GET", "big") == value, "what was written is read")
        require(plain.must("GET", "big") == value, "others read it too")
        client.must("DEL", "big")


def long_pipelines(server):
    """Sizes around those of a record."""
    sizes = [0, 1, 100, 16000, 16383, 16384, 16385, 40000]
    with server.tls_client(resp=3) as client:
        commands = []
        for i in range(4000):
            value = b"%d" % i * (sizes[i % len(sizes)] // len(b"%d" % i))
            commands += [("SET", "p%d" % (i % 50), value), ("GET", "p%d" % (i % 50))]
        replies = client.pipeline(commands, chunk=100)
        same(len(replies), len(commands))
        for command, reply in zip(commands[::2], replies[1::2]):
            require(reply == command[2], "the reply to %s" % command[1])


def slow_readers(server):
    """Replies pile up while their client does not read, and it gets them all."""
    with server.tls_client() as client, server.tls_client() as other:
        client.must("SET", "v", b"x" * 100_000)
        client.send_raw(resp_client.encode(("GET", "v")) * 300)
        for _ in range(50):
            same(other.must("PING"), b"PONG")
            time.sleep(0.005)
        replies = client.read_all(300)
        require(all(len(reply) == 100_000 for reply in replies), "each of them")


def waiting_and_listening(server):
    """Clients that others write to."""
    with server.tls_client() as waits, server.tls_client() as hears, server.tls_client() as sees:
        hears.must("SUBSCRIBE", "news")
        sees.must("MONITOR")
        waits.send("BLPOP", "queue", "0")
        with server.client() as plain:
            while resp_client.blocked_clients(plain) == 0:
                time.sleep(0.01)
            plain.must("RPUSH", "queue", "job")
            plain.must("PUBLISH", "news", b"n" * 50_000)
        same(waits.read(), [b"queue", b"job"])
        same(hears.read(), [b"message", b"news", b"n" * 50_000])
        while b"BLPOP" not in sees.read():  # Others may have come before it.
            pass


def many_at_once(server):
    errors = []

    def count(name):
        with server.tls_client() as client:
            for i in range(1, 300):
                if client.call("INCR", name) != i:
                    errors.append(name)

    threads = [threading.Thread(target=count, args=("many%d" % i,)) for i in range(20)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    same(errors, [])


def a_clean_end(server):
    """QUIT ends the connection as TLS wants it, without an error at the other end."""
    with server.tls_client() as client:
        client.sock.suppress_ragged_eofs = False
        same(client.call("QUIT"), b"OK")
        same(client.sock.recv(1), b"")


def moving(command):
    """From thread to thread, while other processes take the processors."""
    with Authority("ours") as ours, TlsServer(command, ours, server_threads=0) as server:
        server.client = server.tls_client
        placement.clients_gather(server)


def redis_cli(server):
    if shutil.which("redis-cli") is None:
        raise Skip("redis-cli is not installed")
    words = ["redis-cli", "--tls", "--cacert", server.authority.cert, "-p", str(server.tls_port)]
    done = subprocess.run(words + ["ECHO", "hello"], capture_output=True, text=True, check=False)
    same((done.stdout, done.stderr), ("hello\n", ""))
    words += ["--sni", "localhost", "CONFIG", "GET", "tls-port"]
    done = subprocess.run(words, capture_output=True, text=True, check=False)
    same(done.stdout.split(), ["tls-port", str(server.tls_port)])


def redis_py(server):
    script = """
import sys
import redis
client = redis.Redis(port=int(sys.argv[1]), ssl=True, ssl_ca_certs=sys.argv[2])
client.set("py", "thon")
print(client.get("py"))
"""
    words = [script, str(server.tls_port), server.authority.cert]
    # Debian's module belongs to Debian's Python.
    for python in ("/usr/bin/python3", sys.executable):
        probe = subprocess.run([python, "-c", "import redis"], capture_output=True, check=False)
        if probe.returncode != 0:
            continue
        done = subprocess.run([python, "-c", *words], capture_output=True, text=True, check=False)
        return same((done.stdout, done.stderr), ("b'thon'\n", ""))
    raise Skip("redis-py is not installed")


def load_tool(server, bench):
    if not os.path.exists(bench):
        raise Skip("dyno-bench is not built")
    words = [bench, "-p", str(server.tls_port), "--cacert", server.authority.cert, "--verify"]
    words += ["-n", "20000", "-P", "16", "-c", "8", "-d", "3000"]
    done = subprocess.run(words, capture_output=True, text=True, check=False)
    same(done.returncode, 0, done.stdout[-2000:] + done.stderr[-2000:])


def other_protocols(server):
    """Whatever is not TLS ends its own connection alone."""
    with server.tls_client() as witness:
        hello = b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03" + os.urandom(600)
        for words in (b"PING\r\n", b"GET / HTTP/1.1\r\n\r\n", b"\0" * 5000, hello):
            with socket.create_connection(("127.0.0.1", server.tls_port), timeout=PATIENCE) as link:
                link.sendall(words)
                try:
                    while link.recv(4096):
                        pass
                except ConnectionError:
                    pass
        same(witness.must("PING"), b"PONG")
        until(lambda: int(resp_client.info(witness)["protocol_errors"]) >= 4, "they are counted")
    server.await_log("the other end does not speak TLS")


def old_versions(server):
    words = ["openssl", "s_client", "-tls1_1", "-cipher", "ALL:@SECLEVEL=0", "-connect"]
    words.append("127.0.0.1:%d" % server.tls_port)
    done = subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, check=False)
    require(b"alert protocol version" in done.stderr, done.stderr)
    context = server.authority.context()
    context.maximum_version = ssl.TLSVersion.TLSv1_2
    same(refused(server, context), "answered b'PONG'")


def renegotiation(server):
    words = ["openssl", "s_client", "-tls1_2", "-connect", "127.0.0.1:%d" % server.tls_port]
    with subprocess.Popen(
        words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT
    ) as client:
        client.stdin.write(b"R\n")  # The program's own command: a new handshake.
        client.stdin.flush()
        timer = threading.Timer(PATIENCE, client.kill)
        timer.start()
        text = b""
        while b"no renegotiation" not in text and (part := client.stdout.read1()):
            text += part
        timer.cancel()
        client.kill()
    require(b"RENEGOTIATING" in text and b"no renegotiation" in text, text[-300:])


def half_a_handshake(server):
    """Counts as a client, and has some seconds."""
    with server.client() as client:

        def await_clients(count):
            until(
                lambda: resp_client.info(client)["connected_clients"] == str(count),
                "%d clients are connected" % count,
            )

        await_clients(1)
        links = [socket.create_connection(("127.0.0.1", server.tls_port)) for _ in range(3)]
        links[0].sendall(b"\x16")
        links[1].sendall(b"\x16\x03\x01\x02\x00\x01\x00")
        await_clients(4)
        client.must("CONFIG", "SET", "maxclients", 4)
        require("answered" not in refused(server, None), "there is no room for more")
        client.must("CONFIG", "SET", "maxclients", 1000)
        for link in links:
            link.settimeout(PATIENCE)
            same(link.recv(1), b"", "closed by the server")
            link.close()
    server.await_log("no handshake of TLS in time")


def any_port(command):
    """The start line and CONFIG name the one that was free."""
    with Authority("ours") as ours:
        server = TlsServer(command, ours)
        server.options["client-tls-listen"] = "127.0.0.1:0"
        with server:
            with server.client() as plain:
                server.tls_port = int(plain.must("CONFIG", "GET", "tls-port")[1])
            require("tls://127.0.0.1:%d" % server.tls_port in server.log(), server.log())
            with server.tls_client() as client:
                same(client.must("PING"), b"PONG")


def demanded_certificates(command):
    with Authority("ours") as ours, Authority("theirs") as theirs:
        mine, foreign = ours.issue("client"), theirs.issue("stranger")
        with TlsServer(command, ours, client_tls_ca_file=ours.cert) as server:
            same(refused(server, ours.context(mine)), "answered b'PONG'")
            without, strange = ours.context(), ours.context(foreign)
            require("certificate required" in refused(server, without), "none is shown")
            require("unknown ca" in refused(server, strange), "one of somebody else is shown")
            told = refused(server, theirs.context())
            require("CERTIFICATE_VERIFY_FAILED" in told, "clients check the server's")
            with server.client() as plain:
                plain.must("CONFIG", "SET", "tls-auth-clients", "optional")
                same(refused(server, without), "answered b'PONG'")
                require("unknown ca" in refused(server, strange), "what is shown must be right")
                plain.must("CONFIG", "SET", "tls-auth-clients", "no")
                same(refused(server, strange), "answered b'PONG'")


def serial_of(client):
    return client.sock.getpeercert()["serialNumber"]


def renewed_certificates(command):
    """CONFIG SET to the same name reads the file again; connections go on."""
    with Authority("ours") as ours, TlsServer(command, ours) as server:
        with server.tls_client() as old, server.client() as plain:
            first = serial_of(old)
            ours.issue("server")  # Into the same files.
            with server.tls_client() as still:
                same(serial_of(still), first)
            names = ("tls-cert-file", server.cert, "tls-key-file", server.key)
            plain.must("CONFIG", "SET", *names)
            with server.tls_client() as new:
                second = serial_of(new)
                require(second != first, "the new certificate is shown")
            with open(server.cert, "w", encoding="ascii") as file:
                file.write("nothing")
            error = plain.call("CONFIG", "SET", *names)
            require(isinstance(error, resp_client.Error) and b"PEM" in error, error)
            with server.tls_client() as new:
                same(serial_of(new), second, "what cannot be read changes nothing")
            same(old.must("PING"), b"PONG")
            ours.issue("server")

            def is_read():
                with server.tls_client() as new:
                    return serial_of(new) not in (first, second)

            deadline = time.monotonic() + PATIENCE
            while not is_read():
                require(time.monotonic() < deadline, "the files are read by themselves")
                time.sleep(0.5)


def bad_files(command):
    """The start fails, and names the setting, the file and the reason."""
    with Authority("ours") as ours:
        cert, key = ours.issue("server")
        _, other = ours.issue("other")
        base = {"cert": cert, "key": key}
        for change, words in (
            ({"cert": "/nowhere.pem"}, ["client.tls_cert_file", "/nowhere.pem", "No such file"]),
            ({"cert": key}, ["client.tls_cert_file", key, "PEM"]),
            ({"cert": ""}, ["client.tls_cert_file", "expected a file"]),
            ({"key": other}, ["client.tls_key_file", other, "key values mismatch"]),
            ({"ca": "/nowhere.pem"}, ["client.tls_ca_file", "/nowhere.pem", "No such file"]),
        ):
            given = ["--client-tls-%s-file=%s" % each for each in (base | change).items()]
            for mode in ([], ["--check-config"]):
                done = subprocess.run(
                    [command, "--client-listen=127.0.0.1:0", "--client-tls-listen=127.0.0.1:0"]
                    + ["--storage-mode=off"]
                    + given
                    + mode,
                    capture_output=True,
                    text=True,
                    timeout=PATIENCE,
                    check=False,
                )
                same(done.returncode, 2, change)
                for word in words:
                    require(word in done.stderr, "%s: %s" % (word, done.stderr))


def main():
    parser = tally.arguments(__doc__)
    parser.add_argument("--bench", default=os.path.join(tally.ROOT, "build", "dyno-bench"))
    options = parser.parse_args()
    result = tally.Tally("tls")
    with Authority("ours") as authority, TlsServer(options.server, authority) as server:
        for case in (
            *(large_values, long_pipelines, slow_readers, waiting_and_listening, many_at_once),
            *(a_clean_end, redis_cli, redis_py, other_protocols, old_versions, renegotiation),
            half_a_handshake,
        ):
            result.run(case.__name__, case, server)
        result.run("load_tool", load_tool, server, options.bench)
    for case in (moving, any_port, demanded_certificates, renewed_certificates, bad_files):
        result.run(case.__name__, case, options.server)
    result.finish()


if __name__ == "__main__":
    main()
