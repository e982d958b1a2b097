# SPDX-License-Identifier: Apache-2.0
"""Takes the place of a node of a ring, and sends well-formed messages that no node would send.

protocol/*_messages.h and src/peers/links/link_proof.h have the formats.
"""

import ctypes
import ctypes.util
import socket
import ssl
import struct

import resp_client

HELLO, WELCOME, REFUSAL, FORWARD, REPLY, DIGESTS, LIST, PULL = 1, 2, 3, 10, 11, 16, 18, 20
HEAD = struct.Struct("<IIBBHQ")

xxh3 = ctypes.CDLL(ctypes.util.find_library("xxhash")).XXH3_64bits
xxh3.restype = ctypes.c_uint64
xxh3.argtypes = [ctypes.c_char_p, ctypes.c_size_t]


def sized(data):
    return struct.pack("<I", len(data)) + data


class Impostor:
    """Ends `node`, and dials `victim` as its successor. `shown`: a certificate and its key."""

    def __init__(self, ring, node, victim, shown=None):
        self.node, self.shown = node, shown
        ring.kill(node)
        with self.accept():
            hello = self.receive(HELLO)

        def behind(at, item_bytes=1):
            return at + 4 + item_bytes * struct.unpack_from("<I", hello, at)[0]

        place_at = behind(6) + 9
        rest_at = behind(behind(behind(place_at)), 4)
        incarnation, _, _, topology, flags = struct.unpack_from("<IHHQQ", hello, rest_at)
        own = hello[:place_at] + sized(node.dc.encode()) + sized(node.rack.encode())
        own += struct.pack("<II", 1, node.token)
        own += struct.pack("<IHHQQQ", incarnation + 1000, 0, 1, topology, flags, 0)
        self.hello, self.port = own, victim.peer
        self.dial()

    def take(self, link, accepts):
        link.settimeout(20)
        self.link = link
        if self.shown:
            side = ssl.PROTOCOL_TLS_SERVER if accepts else ssl.PROTOCOL_TLS_CLIENT
            context = ssl.SSLContext(side)
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
            context.load_cert_chain(*self.shown)
            self.link = context.wrap_socket(link, server_side=accepts)
        return self.link

    def accept(self):
        """The next link that any node dials to the one that has ended."""
        with socket.create_server(("127.0.0.1", self.node.peer)) as listener:
            return self.take(listener.accept()[0], accepts=True)

    def connect(self):
        self.link.close()
        self.take(socket.create_connection(("127.0.0.1", self.port)), accepts=False)

    def dial(self, answer=WELCOME):
        self.connect()
        self.send(HELLO, self.hello)
        return self.receive(answer)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.link.close()

    def send(self, kind, body):
        checked = struct.pack("<BBHQ", kind, 0, 0, 0) + body
        check = xxh3(checked, len(checked)) & 0xFFFFFFFF
        self.link.sendall(struct.pack("<II", len(body), check) + checked)

    def read(self, size):
        data = b""
        while len(data) < size and (more := self.link.recv(size - len(data))):
            data += more
        return data

    def receive(self, wanted):
        """The body of the next message of that kind."""
        while True:
            size, _, kind, *_ = HEAD.unpack(self.read(HEAD.size))
            body = self.read(size)
            if kind == wanted:
                return body

    def await_end(self):
        try:
            while self.link.recv(65536):
                pass
        except ConnectionError:
            pass

    def ask(self, key, command, watched=b"", timeout_ms=1000):
        """Has a write run at dc_one."""
        body = struct.pack("<BBBIIB", 1, 0, 1, timeout_ms, 1, 0) + sized(key)
        self.send(FORWARD, body + sized(b"\1\0\2\0" + watched) + sized(resp_client.encode(command)))

    def forward(self, key, command, watched=b""):
        """The same, and returns the reply."""
        self.ask(key, command, watched)
        return self.receive(REPLY)[5:]
