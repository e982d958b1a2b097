# SPDX-License-Identifier: Apache-2.0
"""The rows of bench/compare about search. One connection sends its requests without waiting.

search, KIND       CPU for a query with about ten matches, among a tenth of --keys and among all.
search DIM, ...    A tenth of --keys clustered vectors: CPU for an insert, and for the ten nearest
                   with the least EF_RUNTIME that reaches a recall. The peer is a vector set, if
                   --redis has them, and hnswlib inside this process, if Python has it and numpy.
"""

import argparse
import contextlib
import functools
import importlib
import random
import re
import time
from typing import Any, Callable, Iterable, Iterator

from contestant import Contestant, start_node, start_redis
from stream_rows import exchange, request

QUERIES = 500
RECALLS = 0.95, 0.99
BREADTHS = 10, 14, 20, 28, 40, 56, 80, 112, 160, 224, 320, 640

# For a breadth: the numbers of the neighbours of all queries, and the seconds of CPU.
Search = Callable[[int], tuple[list[int], float]]


def command(text: str, *more: bytes) -> bytes:
    return request(*text.encode().split(), *more)


def timed(server: Contestant, requests: Iterable[bytes]) -> tuple[list[int], float]:
    joined = b"".join(requests)
    began = server.cpu_seconds()
    replies = exchange(server, joined)
    seconds = server.cpu_seconds() - began
    return [int(each) for each in re.findall(rb"\r\nk(\d+)(?=\r\n)", replies)], seconds


class SearchRows:
    def __init__(self, comparison: Any) -> None:
        self.comparison = comparison
        self.arguments: argparse.Namespace = comparison.arguments

    def run(self) -> None:
        self.selective_rows()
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
                exchange(server, command("FT.SEARCH i * TIMEOUT 0"))
                for kind, query in kinds.items():
                    texts = [query % random.randrange(count // 10) for _ in range(10 * QUERIES)]
                    seconds = timed(server, (command("FT.SEARCH i", t.encode()) for t in texts))[1]
                    figures[kind].append(seconds * 1e6 / len(texts))
        for kind, us in figures.items():
            self.report(f"search, {kind}", us, 1.5, ("a tenth", "all"))

    @contextlib.contextmanager
    def dyno(self, vectors: Any, queries: Any) -> Iterator[tuple[float, Search]]:
        def search(breadth: int) -> tuple[list[int], float]:
            how = f"EF_RUNTIME {breadth}" if breadth else "HYBRID_POLICY ADHOC_BF"
            rest = f"*=>[KNN 10 @v $q {how}]".encode(), b"NOCONTENT", b"PARAMS", b"2", b"q"
            return timed(server, (command("FT.SEARCH i", *rest, q.tobytes()) for q in queries))

        with start_node(self.arguments) as server:
            shape = f"TYPE FLOAT32 DIM {vectors.shape[1]} DISTANCE_METRIC COSINE"
            exchange(server, command("FT.CREATE i SCHEMA v VECTOR HNSW 6 " + shape))
            began = server.cpu_seconds()
            timed(server, (command(f"HSET k{n} v", v.tobytes()) for n, v in enumerate(vectors)))
            exchange(server, command("FT.SEARCH i * TIMEOUT 0"))
            while b"awaiting_graph\r\n:0\r" not in exchange(server, command("FT.INFO i")):
                time.sleep(0.2)
            yield server.cpu_seconds() - began, search

    @contextlib.contextmanager
    def vector_set(self, vectors: Any, queries: Any) -> Iterator[tuple[float, Search]]:
        def search(breadth: int) -> tuple[list[int], float]:
            rest = b"EF", b"%d" % breadth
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

    def curve(self, name: str, search: Search, exact: list[int]) -> list[float | None]:
        """For each recall: microseconds, if a breadth reaches it."""

        @functools.cache
        def point(breadth: int) -> tuple[float, float]:
            found, seconds = min((search(breadth) for _ in range(3)), key=lambda run: run[1])
            pages = (slice(at, at + 10) for at in range(0, len(exact), 10))
            recall = sum(len(set(found[page]) & set(exact[page])) for page in pages) / len(exact)
            if self.arguments.verbose:
                print(f"  {name}, breadth {breadth}: recall {recall:.3f}, {seconds:.4f} s of CPU")
            return recall, seconds * 1e6 / QUERIES

        return [next((us for r, us in map(point, BREADTHS) if r >= goal), None) for goal in RECALLS]

    def vector_rows(self, dimensions: int) -> None:
        name, count = f"search {dimensions}", self.arguments.keys // 10
        try:
            draw = importlib.import_module("numpy").random.default_rng(1)
        except ImportError as error:
            print(f"{name}: left out: {error}")
            return
        # As in embeddings, few directions carry most of the variance.
        centres = draw.normal(size=(100, 32))
        points = draw.choice(centres, count + QUERIES) + draw.normal(size=(count + QUERIES, 32))
        points = (points @ draw.normal(size=(32, dimensions))).astype("float32")
        vectors, queries = points[:count], points[count:]
        with self.dyno(vectors, queries) as (seconds, search):
            exact = search(0)[0]
            own = [seconds * 1e6 / count, *self.curve("dyno", search, exact)]
        names = "insert", *(f"recall {recall}" for recall in RECALLS)
        peers = ("vector set", self.vector_set, 0.5), ("hnswlib", self.hnswlib, 1.2)
        for peer, start, goal in peers:
            try:
                with start(vectors, queries) as (seconds, search):
                    other = [seconds * 1e6 / count, *self.curve(peer, search, exact)]
            except ImportError as error:
                print(f"{name}, {peer}: left out: {error}")
                continue
            for what, theirs, ours in zip(names, other, own):
                if theirs is None or ours is None:
                    print(f"{name}, {what}: not reached by {peer if ours else 'dyno'}")
                else:
                    aim = 1 if what == "insert" else goal
                    self.report(f"{name}, {what}", [theirs, ours], aim, (peer, "dyno"))
