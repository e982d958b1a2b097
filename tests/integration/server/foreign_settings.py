#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Directives, values and flags that Redis 8.8 or Valkey 9.1 take."""

import os
import socket

import drop_in
import resp_client
from redis_conf import call, start
from server_process import free_port
from tally import PATIENCE, require, same

DIRECTIVES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "foreign_directives.txt")
VALKEYS_USER = "user default on nopass sanitize-payload ~* &* alldbs +@all\n"


def serve(folder, text, *words):
    port = free_port()
    path = folder.write("redis.conf", "bind 127.0.0.1\nport %d\n%s" % (port, text))
    return port, start(folder, port, path, *words)


def setting(port, name):
    return call(port, "CONFIG", "GET", name)[1].decode()


def shown(folder, *words):
    """The settings in force, without their origins."""
    done = folder.run("--show-config", *words)
    same(done.returncode, 0, "%r: %s" % (words, done.stderr))
    return [line.partition("  #")[0].rstrip() for line in done.stdout.splitlines()]


def every_directive_is_taken_with_its_default(folder):
    with open(DIRECTIVES, encoding="utf-8") as file:
        lines = file.read().splitlines()[1:]
    shown(folder, folder.write("all.conf", "\n".join(lines)))
    # As a flag, hash-seed is the ring's.
    shown(folder, *("--" + line for line in lines if not line.startswith("hash-seed")))


def other_values_are_taken(folder):
    port, _ = serve(folder, "databases 30\nmaxmemory-policy allkeys-lrm\nhz 0\n"
                    "acllog-max-len 2147483647\nnotify-keyspace-events Kar$\n" + VALKEYS_USER)
    same(call(port, "SELECT", 29), b"OK")
    same([setting(port, name) for name in ("maxmemory-policy", "hz", "notify-keyspace-events")],
         ["allkeys-lrm", "1", "$aK"])


def valkeys_file_of_users_is_read(folder):
    folder.write("users.acl", VALKEYS_USER + "user site on nopass ~* &* db=3 +@all\n")
    port, _ = serve(folder, "aclfile users.acl\n")
    call(port, "ACL", "SAVE")
    same(call(port, "ACL", "LOAD"), b"OK")
    same(call(port, "DBSIZE", password=["site", ""]), b"NOPERM No permissions to access database")


def larger_limits_are_lowered_with_a_warning(folder):
    port, process = serve(folder, "proto-max-bulk-len 1gb\ndatabases 100000\n")
    same(setting(port, "databases"), "16384")
    same(setting(port, "proto-max-bulk-len"), str(512 << 20))
    require("1gb is more than is possible" in folder.said(process), folder.said(process))


def new_users_get_the_default_channels(folder):
    port, _ = serve(folder, "acl-pubsub-default allchannels\nuser a (+get)\nuser b resetchannels\n")
    call(port, "CONFIG", "SET", "acl-pubsub-default", "resetchannels")
    call(port, "ACL", "SETUSER", "c")
    same([line.partition(b"payload ")[2] for line in call(port, "ACL", "LIST")[:3]],
         [b"&* -@all (&* -@all +get)", b"resetchannels -@all", b"resetchannels -@all"])


def the_log_goes_to_syslog_which_cannot_stall_it(folder):
    syslog = folder.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
    syslog.bind(folder.path("syslog"))
    syslog.settimeout(PATIENCE)
    port, process = serve(folder, "syslog-enabled yes\nsyslog-facility local3\n",
                          "--log-syslog-socket", folder.path("syslog"))
    line = syslog.recv(65536).decode()
    head = "<%d>redis[%d]: " % (19 * 8 + (4 if " warning " in line else 5), process.pid)
    require(line.startswith(head) and line[len(head):] in folder.said(process), line)
    with resp_client.Client(port) as client:
        client.must("EVAL", "for i = 1, 5000 do redis.log(redis.LOG_WARNING, i) end", 0)
    same(folder.said(process).count("syslog does not take lines"), 1)


def flags_as_lists_of_containers_have_them(folder):
    for spelled, plain in (
        (['--save ""'], ["--save", ""]),
        (["--save ''"], ["--save", ""]),
        (["--save", '""'], ["--save", ""]),
        (["--save", "''"], ["--save", ""]),
        (["--SAVE", "60", "1"], ["--save", "60 1"]),
        (["--save 60", "1"], ["--save", "60 1"]),
        (['--logfile ""'], ["--logfile", ""]),
        (["--logfile ", "--hz 5"], ["--logfile", "", "--hz", "5"]),
        (['--maxmemory  "10mb" '], ["--maxmemory", "10mb"]),
        (["--maxmemory\t10mb"], ["--maxmemory", "10mb"]),
        (["--maxmemory ", "10mb"], ["--maxmemory", "10mb"]),
        (["--log-format", "legacy"], ["--log-format", "text"]),
        (["/usr/local/bin/redis-server", "--hz", "5"], ["--hz", "5"]),
    ):
        same(shown(folder, *spelled), shown(folder, *plain), spelled)
    for words, password in (
        (['--requirepass "a b"'], "a b"), (["--requirepass it's"], "it's"),
        (["--requirepass", '"a"'], '"a"'),
    ):
        port = free_port()
        process = start(folder, port, "--port", port, *words)
        same(call(port, "PING", password=[password]), b"PONG")
        folder.stop(process)


CASES = [
    every_directive_is_taken_with_its_default,
    other_values_are_taken,
    valkeys_file_of_users_is_read,
    larger_limits_are_lowered_with_a_warning,
    new_users_get_the_default_channels,
    the_log_goes_to_syslog_which_cannot_stall_it,
    flags_as_lists_of_containers_have_them,
]

if __name__ == "__main__":
    drop_in.run_cases("foreign_settings", __doc__, CASES)
