# SPDX-License-Identifier: Apache-2.0
"""The rows of bench/compare about search. One connection sends its requests without waiting.

search, KIND       CPU for a query with about ten matches, among a tenth of --keys and among all.
search ring, KIND  The same queries and the ten nearest vectors, among a fiftieth of --keys, from 16
                   connections: CPU of all nodes of a ring, beside that of one node.
search DIM, ...    A tenth of --keys clustered vectors: CPU for an insert, and for the ten nearest
                   at a recall, interpolated between the breadths (EF_RUNTIME) on either side; and a
                   plot of all breadths. The peer is a vector set, if --redis has them, and hnswlib
                   inside this process, if Python has it. They need numpy.
"""

import argparse
import contextlib
import importlib
import math
import random
import re
import struct
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Callable, Iterable, Iterator

from contestant import Contestant, start_node, start_redis
from ring_cost import await_leases
from ring_rows import primary_of, start_ring
from stream_rows import exchange, request

QUERIES, ROUNDS = 500, 5
CONNECTIONS = 16
RECALLS = 0.95, 0.99
RECALL_MAX = 0.998
BREADTHS = 10, 14, 20, 28, 40, 56, 80, 112, 160, 224, 320

# For a breadth: the numbers of the neighbours of all queries, and the seconds of CPU.
Search = Callable[[int], tuple[list[int], float]]
# For each breadth: the recall, and the microseconds of CPU for a query.
Curve = list[tuple[float, float]]


def time_at(curve: Curve, goal: float) -> float | None:
    for (before, less), (recall, us) in zip(curve[:1] + curve, curve):
        if recall >= goal:
            share = 1 if before >= goal else (goal - before) / (recall - before)
            return less + share * (us - less)
    return None


def plot(name: str, curves: dict[str, Curve]) -> str:
    """Each side's points are its first letter. Both axes are logarithmic."""
    height, per_nine = 16, 28
    rates = [1e6 / us for curve in curves.values() for _, us in curve]
    most, step = max(rates), math.log(1.01 * max(rates) / min(rates)) / (height - 1)

    def column(recall: float) -> int:
        return round(per_nine * math.log10(0.5 / min(max(1 - recall, 0.001), 0.5)))

    rows = [[" "] * (column(1) + 1) for _ in range(height)]
    for side, curve in reversed(curves.items()):
        for recall, us in curve:
            rows[round(math.log(most * us / 1e6) / step)][column(recall)] = side[0]
    axis = ""
    for recall in 0.5, 0.8, 0.9, 0.95, 0.99, 0.999:
        axis = axis.ljust(10 + column(recall)) + str(recall)
    lines = [f"{most / math.exp(n * step):8.0f} |{''.join(row)}" for n, row in enumerate(rows)]
    legend = ", ".join(f"{side[0]}: {side}" for side in curves)
    return "\n".join([f"{name}: queries a second of CPU against recall ({legend})", *lines, axis])


def command(text: str, *more: bytes) -> bytes:
    return request(*text.encode().split(), *more)


def timed(server: Contestant, requests: Iterable[bytes]) -> tuple[list[int], float]:
    joined = b"".join(requests)
    began = server.cpu_seconds()
    replies = exchange(server, joined)
    seconds = server.cpu_seconds() - began
    return [int(each) for each in re.findall(rb"\r\nk(\d+)(?=\r\n)", replies)], seconds


def await_graph(server: Contestant) -> None:
    exchange(server, command("FT.SEARCH i * NOCONTENT TIMEOUT 0"))
    while b"awaiting_graph\r\n:0\r" not in exchange(server, command("FT.INFO i")):
        time.sleep(0.2)


def at_port(ring: Contestant, port: int) -> Contestant:
    return Contestant(ring.process, ring.pids, [port])


def shared_us(server: Contestant, requests: list[bytes]) -> float:
    """CPU for one of the requests, which several connections share."""
    shares = [b"".join(requests[first::CONNECTIONS]) for first in range(CONNECTIONS)]
    began = server.cpu_seconds()
    with ThreadPoolExecutor(CONNECTIONS) as threads:
        list(threads.map(lambda share: exchange(server, share), shares))
    return float(server.cpu_seconds() - began) * 1e6 / len(requests)


class SearchRows:
    def __init__(self, comparison: Any, root: str) -> None:
        self.comparison, self.root = comparison, root
        self.arguments: argparse.Namespace = comparison.arguments

    def run(self) -> None:
        self.selective_rows()
        if self.comparison.wanted("search ring"):
            self.ring_rows()
        for dimensions in 128, 768:
            if self.comparison.wanted(f"search {dimensions}"):
                self.vector_rows(dimensions)

    def report(
        self, name: str, us: list[float], goal: float | None, sides: tuple[str, str]
    ) -> None:
        shown = [f"{each:.1f} us" for each in us]
        ratio = us[1] / us[0] if us[0] > 0 else None
        self.comparison.report(name, "CPU/request", *shown, ratio, goal, False, sides)

    def selective_rows(self) -> None:
        kinds = {"tag": "@t:{%d} @all:{a}", "range": "@n:[%d] @all:{a}", "text": "w%d common"}
        kinds = {k: query for k, query in kinds.items() if self.comparison.wanted(f"search, {k}")}
        figures: dict[str, list[float]] = {kind: [] for kind in kinds}
        for count in (self.arguments.keys // 10, self.arguments.keys) if kinds else ():
            with start_node(self.arguments) as server:
                exchange(server, command("FT.CREATE i SCHEMA t TAG all TAG n NUMERIC w TEXT"))
                numbers = ((key, key // 10) for key in range(count))
                form = "HSET k%d t %d all a n %d w common,w%d"
                timed(server, (command(form % (key, n, n, n)) for key, n in numbers))
                exchange(server, command("FT.SEARCH i * NOCONTENT TIMEOUT 0"))
                for kind, query in kinds.items():
                    texts = [query % random.randrange(count // 10) for _ in range(10 * QUERIES)]
                    seconds = timed(server, (command("FT.SEARCH i", t.encode()) for t in texts))[1]
                    figures[kind].append(seconds * 1e6 / len(texts))
        for kind, us in figures.items():
            self.report(f"search, {kind}", us, 1.5, ("a tenth", "all"))

    def ring_rows(self) -> None:
        count, draw = self.arguments.keys // 50, random.Random(1)

        def vector() -> bytes:
            return struct.pack("16f", *(draw.random() for _ in range(16)))

        def by(query: str) -> list[bytes]:
            numbers = draw.choices(range(count // 10), k=10 * QUERIES)
            return [command(f"FT.SEARCH i {query % n} RETURN 2 t w") for n in numbers]

        nearest = b"*=>[KNN 10 @v $q]", b"NOCONTENT", b"PARAMS", b"2", b"q"
        kinds = {"tag": by("@t:{%d}"), "text": by("w%d")}
        kinds["vector"] = [command("FT.SEARCH i", *nearest, vector()) for _ in range(4 * QUERIES)]
        create = "FT.CREATE i SCHEMA t TAG w TEXT v VECTOR HNSW 6 TYPE FLOAT32 DIM 16"
        form = "HSET k%d t %d w w%d v"
        writes = [command(form % (n, n // 10, n // 10), vector()) for n in range(count)]
        with contextlib.ExitStack() as running:
            node = running.enter_context(start_node(self.arguments))
            whole = running.enter_context(start_ring(self.arguments, self.root))
            divided = running.enter_context(start_ring(self.arguments, self.root, nodes=2))
            for ring in whole, divided:
                await_leases(ring)
            for server in node, whole, divided:
                timed(server, [command(create + " DISTANCE_METRIC L2"), *writes])
                await_graph(server)
            leader = primary_of(whole)
            sides = {
                "one node": node,
                "leader": at_port(whole, leader),
                "follower": at_port(whole, next(port for port in whole.ports if port != leader)),
                "racks of two": divided,
            }
            for kind, requests in kinds.items():
                rounds = [[shared_us(s, requests) for s in sides.values()] for _ in range(ROUNDS)]
                alone, *others = (min(each) for each in zip(*rounds))
                for side, us in zip(list(sides)[1:], others):
                    self.report(f"search ring, {kind}", [alone, us], 1.5, ("one node", side))

    @contextlib.contextmanager
    def dyno(self, vectors: Any, queries: Any) -> Iterator[tuple[float, Search]]:
        def search(breadth: int) -> tuple[list[int], float]:
            query = b"*=>[KNN 10 @v $q EF_RUNTIME %d]" % breadth
            rest = query, b"NOCONTENT", b"PARAMS", b"2", b"q"
            return timed(server, (command("FT.SEARCH i", *rest, q.tobytes()) for q in queries))

        with start_node(self.arguments) as server:
            shape = f"TYPE FLOAT32 DIM {vectors.shape[1]} DISTANCE_METRIC COSINE"
            exchange(server, command("FT.CREATE i SCHEMA v VECTOR HNSW 6 " + shape))
            began = server.cpu_seconds()
            timed(server, (command(f"HSET k{n} v", v.tobytes()) for n, v in enumerate(vectors)))
            await_graph(server)
            yield server.cpu_seconds() - began, search

    @contextlib.contextmanager
    def vector_set(self, vectors: Any, queries: Any) -> Iterator[tuple[float, Search]]:
        def search(breadth: int) -> tuple[list[int], float]:
            rest = b"EF", b"%d" % breadth, b"NOTHREAD"  # Else each query starts a thread.
            return timed(server, (command("VSIM s FP32", q.tobytes(), *rest) for q in queries))

        with start_redis(self.arguments) as server:
            if b"vadd" not in exchange(server, command("COMMAND INFO VADD")).lower():
                raise ImportError("--redis has no vector sets")
            adds = (command("VADD s FP32", v.tobytes(), b"k%d" % n) for n, v in enumerate(vectors))
            yield timed(server, adds)[1], search

    @contextlib.contextmanager
    def hnswlib(self, vectors: Any, queries: Any) -> Iterator[tuple[float, Search]]:
        def search(breadth: int) -> tuple[list[int], float]:
            index.set_ef(breadth)
            start = time.process_time()
            found = index.knn_query(queries, k=10, num_threads=1)[0]
            return found.flatten().tolist(), time.process_time() - start

        index = importlib.import_module("hnswlib").Index("cosine", vectors.shape[1])
        index.init_index(len(vectors), M=16, ef_construction=200)
        began = time.process_time()
        index.add_items(vectors, num_threads=1)
        yield time.process_time() - began, search

    def curves(self, searches: dict[str, Search], exact: list[int]) -> dict[str, Curve]:
        """The sides take turns, since the machine drifts. The fastest round counts."""
        pages = [slice(at, at + 10) for at in range(0, len(exact), 10)]
        curves: dict[str, Curve] = {side: [] for side in searches}
        for breadth in BREADTHS:
            sides = [side for side in curves if time_at(curves[side], RECALL_MAX) is None]
            rounds = [[searches[side](breadth) for side in sides] for _ in range(ROUNDS)]
            for side, runs in zip(sides, zip(*rounds)):
                hits = sum(len(set(runs[0][0][page]) & set(exact[page])) for page in pages)
                recall, us = hits / len(exact), min(run[1] for run in runs) * 1e6 / QUERIES
                curves[side].append((recall, us))
                if self.arguments.verbose:
                    print(f"  {side}, breadth {breadth}: recall {recall:.3f}, {us:.1f} us")
        return curves

    def vector_rows(self, dimensions: int) -> None:
        name, count = f"search {dimensions}", self.arguments.keys // 10
        try:
            numpy = importlib.import_module("numpy")
        except ImportError as error:
            print(f"{name}: left out: {error}")
            return
        # As in embeddings, few directions carry most of the variance.
        draw = numpy.random.default_rng(1)
        centres = draw.normal(size=(100, 32))
        points = draw.choice(centres, count + QUERIES) + draw.normal(size=(count + QUERIES, 32))
        points = (points @ draw.normal(size=(32, dimensions))).astype("float32")
        vectors, queries = points[:count], points[count:]
        units = vectors / numpy.linalg.norm(vectors, axis=1, keepdims=True)
        exact = [int(n) for query in queries for n in numpy.argpartition(units @ -query, 10)[:10]]
        inserts, searches = {}, {}
        starts = {"dyno": self.dyno, "vector set": self.vector_set, "hnswlib": self.hnswlib}
        with contextlib.ExitStack() as running:
            for side, start in starts.items():
                try:
                    inserts[side], searches[side] = running.enter_context(start(vectors, queries))
                except ImportError as error:
                    print(f"{name}, {side}: left out: {error}")
            curves = self.curves(searches, exact)
        figures = {
            side: [inserts[side] * 1e6 / count, *(time_at(curve, goal) for goal in RECALLS)]
            for side, curve in curves.items()
        }
        print(plot(name, curves))
        names = "insert", *(f"recall {recall}" for recall in RECALLS)
        for peer, goals in ("vector set", (1, 0.5, 0.5)), ("hnswlib", (0.5, 1.2, 1.2)):
            rows = zip(names, goals, figures.get(peer, []), figures["dyno"])
            for what, goal, theirs, ours in rows:
                if theirs is None or ours is None:
                    print(f"{name}, {what}: not reached by {peer if ours else 'dyno'}")
                else:
                    self.report(f"{name}, {what}", [theirs, ours], goal, (peer, "dyno"))
