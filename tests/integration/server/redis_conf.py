#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""dyno-server in the place of redis-server: with its flags, its files and its init scripts."""

import contextlib
import os
import signal
import socket

import drop_in
import resp_client
from authority import Authority
from server_process import free_port
from tally import PATIENCE, Skip, require, same, until

NO_ADMIN = ["--admin-listen", ""]
DEBIAN_FILE = "/etc/redis/redis.conf"


def call(port, *words, password=None, host="127.0.0.1"):
    with resp_client.Client(port, host) as client:
        if password:
            client.must("AUTH", *password)
        return client.call(*words)


def start(folder, port, *words):
    process = folder.launch(*words, *NO_ADMIN)
    return folder.await_process(process, lambda: b"LOADING" not in call(port, "PING"))


def ping(connection):
    connection.sendall(b"PING\r\n")
    return connection.recv(64) == b"+PONG\r\n"


def ping_path(path):
    with socket.socket(socket.AF_UNIX) as connection:
        connection.connect(path)
        return ping(connection)


def kill_if_there(folder, pid_file):
    with contextlib.suppress(OSError):
        os.kill(int(folder.read(pid_file)), signal.SIGKILL)


def debians_file_starts_a_daemon(folder):
    if not os.access(DEBIAN_FILE, os.R_OK):
        raise Skip(DEBIAN_FILE + " cannot be read")
    port = free_port()
    os.mkdir(folder.path("lib"))
    words = [DEBIAN_FILE, "--port", port, "--dir", "lib", "--logfile", "redis.log", *NO_ADMIN]
    folder.callback(kill_if_there, folder, "lib/redis.pid")
    done = folder.run(*words, "--pidfile", "redis.pid")
    same((done.returncode, done.stdout, done.stderr), (0, "", ""))
    pid = int(folder.read("lib/redis.pid"))
    require(b"process_id:%d\r" % pid in call(port, "INFO", "server"), "the file has its ID")
    same(os.getsid(pid), pid, "its session")
    same(call(port, "CONFIG", "GET", "save")[1], b"3600 1 300 100 60 10000")
    require("ignored: always-show-logo" in folder.read("lib/redis.log"), "what is ignored is told")

    second = folder.run(*words, "--pidfile", "redis.pid")
    same(second.returncode, 1)
    require("see " + folder.path("lib/redis.log") in second.stderr, second.stderr)
    require("another process has it" in folder.read("lib/redis.log"), "the log has the cause")
    same(int(folder.read("lib/redis.pid")), pid)

    os.rename(folder.path("lib/redis.log"), folder.path("lib/redis.log.1"))
    os.kill(pid, signal.SIGTERM)
    until(lambda: not os.path.exists(folder.path("lib/redis.pid")), "the pid file is removed")
    require("bye" in folder.read("lib/redis.log"), "a rotated log is created again")


def appendonly_survives_a_kill(folder):
    port = free_port()
    words = ["redis-server", "--save", "", "--appendonly", "yes", "--loglevel warning"]
    words += ["--port", port, "--bind", "127.0.0.1", "127.0.0.2"]
    process = start(folder, port, *words)
    with resp_client.Client(port, "127.0.0.2") as client:
        for _ in range(300):
            client.must("INCR", "kept")
        process.kill()
    process.wait()
    start(folder, port, *words)
    same(call(port, "GET", "kept"), b"300")
    same(call(port, "CONFIG", "GET", "appendonly")[1], b"yes")
    same(call(port, "CONFIG", "GET", "appendfsync")[1], b"everysec")


def a_file_without_save_keeps_its_data_as_in_redis(folder):
    port = free_port()
    folder.write("redis.conf", "bind 127.0.0.1\nport %d\n" % port)
    process = start(folder, port, "redis.conf")
    same(call(port, "SET", "kept", "1"), b"OK")
    folder.stop(process)
    require(os.path.exists(folder.path("dump.rdb")), "dump.rdb is in the working directory")
    start(folder, port, "--config", "redis.conf")
    same(call(port, "GET", "kept"), b"1")


def port_0_leaves_tls_and_the_socket(folder):
    authority = folder.enter_context(Authority("ca"))
    cert, key = authority.issue("server")
    port = free_port()
    folder.write(
        "redis.conf",
        'port 0\nbind 127.0.0.1\nsave ""\ndir %s\ntls-port %d\ntls-cert-file %s\ntls-key-file %s\n'
        % (authority.folder, port, os.path.basename(cert), key),
    )

    def ping_tls():
        with socket.create_connection(("127.0.0.1", port), PATIENCE) as plain:
            with authority.context().wrap_socket(plain, server_hostname="127.0.0.1") as connection:
                return ping(connection)

    process = folder.await_process(folder.launch("redis.conf", *NO_ADMIN), ping_tls)
    folder.stop(process)
    require('listen="tls://127.0.0.1:%d"' % port in folder.said(process), folder.said(process))
    process = folder.launch("redis.conf", "--unixsocket", "redis.sock", *NO_ADMIN)
    folder.await_process(process, lambda: ping_path(authority.path("redis.sock")) and ping_tls())


def users_includes_and_a_rewrite(folder):
    port = free_port()
    folder.write("conf.d/10.conf", "maxclients 50\ntimeout 7\n")
    folder.write("conf.d/20.conf", "user alice on >secret ~a:* +get +set (+del ~tmp:*)\n")
    mine = '# mine\nbind 127.0.0.1\nport %d\nsave ""\ninclude conf.d/*.conf\n' % port
    folder.write("redis.conf", mine + "maxmemory 1gb\n")
    process = start(folder, port, "redis.conf")
    alice = "alice", "secret"
    same(call(port, "SET", "a:1", "x", password=alice), b"OK")
    same(call(port, "DEL", "tmp:1", password=alice), 0)
    require(call(port, "SET", "b:1", "x", password=alice).startswith(b"NOPERM"), "only a:*")
    password = ['two "words"']
    with resp_client.Client(port) as client:
        client.must("CONFIG", "SET", "maxmemory", "2gb", "maxclients", 60, "requirepass", *password)
        same(client.must("CONFIG", "GET", "appendfsync")[1], b"everysec")
        client.must("CONFIG", "SET", "appendfsync", "always")
        client.must("CONFIG", "REWRITE")
    folder.stop(process)
    require(folder.read("redis.conf").startswith(mine + "# Generated"), folder.read("redis.conf"))
    start(folder, port, "redis.conf")
    same(call(port, "CONFIG", "GET", "appendfsync", password=password)[1], b"always")
    for name, value in ("maxmemory", 2 << 30), ("maxclients", 60), ("timeout", 7):
        same(int(call(port, "CONFIG", "GET", name, password=password)[1]), value, name)


def mistakes_in_other_files_are_named(folder):
    folder.write("loop.conf", "include loop.conf\ninclude loop.conf\n")
    folder.write("lost.conf", "port 1\ninclude nowhere.conf\n")
    folder.write("user.conf", "user bob on +nonsense\n")
    for name, expected in (
        ("loop.conf", "does loop.conf include itself?"),
        ("lost.conf", "lost.conf:2: include: cannot read nowhere.conf: No such file"),
        ("user.conf", "user.conf:1: user: "),
    ):
        done = folder.run(name, "--check-config")
        same((done.returncode, len(done.stderr.splitlines())), (2, 1), done.stderr)
        require(expected in done.stderr, done.stderr)
    done = folder.run("--port", free_port(), "--logfile", "no/such.log", *NO_ADMIN)
    same(done.returncode, 1)
    require("log.file: cannot open " + folder.path("no/such.log") in done.stderr, done.stderr)


def an_append_only_file_of_redis_is_not_passed_over(folder):
    folder.write("logs/appendonly.aof.manifest", "")
    done = folder.run("--appendonly", "yes", "--appenddirname", "logs", "--check-config")
    same(done.returncode, 2)
    require("logs/appendonly.aof.manifest has data of Redis" in done.stderr, done.stderr)


CASES = [
    debians_file_starts_a_daemon,
    appendonly_survives_a_kill,
    a_file_without_save_keeps_its_data_as_in_redis,
    port_0_leaves_tls_and_the_socket,
    users_includes_and_a_rewrite,
    mistakes_in_other_files_are_named,
    an_append_only_file_of_redis_is_not_passed_over,
]

if __name__ == "__main__":
    drop_in.run_cases("redis_conf", __doc__, CASES)
