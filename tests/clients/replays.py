# SPDX-License-Identifier: Apache-2.0
"""What libraries for .NET, Go and Java send and check, according to their sources. Each part names
the function that it stands for. Neither Debian nor conda-forge has these libraries."""

import socket
import threading

import resp_client
from resp_client import Closed, Error
from tally import PATIENCE, require

ADDRESS = "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"
BROKEN = OSError, Closed


def connect(port, *opening, host="127.0.0.1"):
    client = resp_client.Client(port, host=host, timeout=PATIENCE)
    try:
        client.pipeline(opening)
    except BROKEN:
        client.close()
        raise
    return client


def named(library):
    return [("CLIENT", "SETINFO", "LIB-NAME", library), ("CLIENT", "SETINFO", "LIB-VER", "1")]


# --- StackExchange.Redis

DOTNET_CHANNEL = b"__Booksleeve_MasterChanged"


def dotnet_handshake(port, is_for_sentinel=False):
    """ServerEndPoint.HandshakeAsync. CommandMap.Sentinel lacks CLIENT and CONFIG. Returns the
    connection, and what it has learned."""
    first = [("CLIENT", "SETNAME", "app"), *named("SE.Redis"), ("CONFIG", "GET", "timeout")]
    client = connect(port, *([] if is_for_sentinel else first), ("SENTINEL", "MASTERS"))
    return client, resp_client.info(client, "replication") | resp_client.info(client, "server")


def dotnet_primary(ports):
    """ConnectionMultiplexer.ReconfigureAsync: the first master that answers."""
    for port in ports:
        try:
            client, learned = dotnet_handshake(port)
        except BROKEN:
            continue
        client.close()
        if learned["role"] == "master":
            return port
    return None


def await_dotnet_prompt(listener, port):
    """The library subscribes again when its connection is closed."""
    while True:
        try:
            with listener:
                require(listener.read() == [b"message", DOTNET_CHANNEL, b"*"], "a prompt")
            return
        except Closed:
            listener = connect(port, ("SUBSCRIBE", DOTNET_CHANNEL))


# --- go-redis

GO_OPENING = [("HELLO", 3), *named("go-redis(,go1.24)")]
GO_RETRIED = b"LOADING ", b"READONLY ", b"CLUSTERDOWN ", b"TRYAGAIN ", b"NOREPLICAS "


def go_pipeline(client, commands):
    """generalProcessPipeline, with the default MaxRetries."""
    for _ in range(4):
        replies = client.pipeline(commands)
        if not (isinstance(replies[0], Error) and replies[0].startswith(GO_RETRIED)):
            break
    return replies


class GoFailover:
    """NewFailoverClient. When it learns of a new master, by an event or while it dials, it closes
    all other connections. What they had sent is sent again."""

    def __init__(self, sentinel):
        self.sentinel = sentinel
        self.lock = threading.Lock()
        self.pool = {}
        self.switches = 0
        self.listener = connect(sentinel, *GO_OPENING)
        self.listener.send("SUBSCRIBE", "+switch-master")
        self.listener.read()
        self.thread = threading.Thread(target=self.listen)
        self.thread.start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.listener.sock.shutdown(socket.SHUT_RDWR)
        self.thread.join()
        for client in [self.listener, *self.pool]:
            client.close()

    def listen(self):
        try:
            while True:
                event = self.listener.read()
                if event[0] == b"message":
                    self.switch(int(event[2].split()[4]))
                    self.switches += 1
        except BROKEN:
            pass

    def switch(self, master):
        with self.lock:
            for client in [client for client, port in self.pool.items() if port != master]:
                del self.pool[client]
                try:
                    client.sock.shutdown(socket.SHUT_RDWR)
                except OSError:
                    pass

    def dial(self):
        with connect(self.sentinel, *GO_OPENING) as sentinel:
            master = int(sentinel.must(*ADDRESS)[1])
        self.switch(master)
        client = connect(master, *GO_OPENING)
        with self.lock:
            self.pool[client] = master
        return client

    def pipeline(self, client, commands):
        """Returns the connection for the next call, and the replies."""
        for _ in range(4):
            try:
                client = client or self.dial()
                return client, go_pipeline(client, commands)
            except BROKEN:
                if client is not None:
                    client.close()
                client = None
        raise AssertionError("the request has failed four times")


# --- Lettuce and Redisson


def lettuce_master(port, host="127.0.0.1"):
    """RedisClient.lookupRedis: asks only the first Sentinel that takes its connection."""
    with connect(port, ("HELLO", 3), *named("Lettuce"), host=host) as client:
        address = client.must(*ADDRESS)
    require(address is not None, "Cannot provide redisAddress using sentinel")
    return address[0].decode(), int(address[1])


def redisson_master(ports):
    """SentinelConnectionManager.doConnect: goes on after an error, and throws after a null."""
    for port in ports:
        with connect(port, ("PING",)) as client:
            address = client.call(*ADDRESS)
        require(address is not None, "Master node is undefined")
        if not isinstance(address, Error):
            return int(address[1])
    return None


def redisson_lock(client, key):
    """CommandAsyncService.syncedEval. Returns how many replicas it waits for, and how many it gets.
    It fails if that is none."""
    shown = resp_client.info(client, "all")
    count = int(shown["connected_slaves"])
    is_durable = shown["aof_enabled"] == "1"
    lock = "EVAL", "return redis.call('hincrby', KEYS[1], 'owner', 1)", 1, key
    wait = ("WAITAOF", 1) if is_durable else ("WAIT",)
    synced = client.pipeline([lock, (*wait, count, int(PATIENCE * 1000))])[1]
    return count, synced[1] if is_durable else synced
