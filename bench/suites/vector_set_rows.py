# SPDX-License-Identifier: Apache-2.0
"""The rows of bench/compare about vector sets. One connection sends its requests without waiting.

vset DIM KIND, COMMAND   CPU for a request, in a set of a twentieth of --keys clustered vectors. The
                         peer must have vector sets, and searches without a thread of its own.
                         "recall" is the share of the ten nearest that VSIM finds by default.
"""

import array
import random
import re
from typing import Any, Iterator

from contestant import Contestant, start_node, start_redis
from search_rows import command, timed
from stream_rows import exchange

QUERIES = 1000
SETS = (128, "Q8"), (128, "NOQUANT"), (128, "BIN"), (768, "Q8")


def clustered(dimensions: int, count: int) -> list[bytes]:
    """As in embeddings, few directions carry the variance: each component is a sum of two."""
    draw = random.Random(1)
    centres = [[draw.gauss(0, 1) for _ in range(32)] for _ in range(100)]
    mixes = [(draw.sample(range(32), 2), draw.gauss(0, 1)) for _ in range(dimensions)]
    points = ([x + draw.gauss(0, 1) for x in draw.choice(centres)] for _ in range(count))
    return [array.array("f", [p[a] + w * p[b] for (a, b), w in mixes]).tobytes() for p in points]


def measure(server: Contestant, kind: str, vectors: list[bytes]) -> Iterator[tuple[str, float]]:
    def cost(requests: list[bytes]) -> float:
        return timed(server, requests)[1] * 1e6 / len(requests)

    def searches(*options: bytes) -> list[bytes]:
        return [command("VSIM s FP32", query, b"NOTHREAD", *options) for query in queries]

    queries, added = vectors[:QUERIES], vectors[QUERIES:]
    names = [b"k%d" % n for n in random.Random(2).choices(range(len(added)), k=200 * QUERIES)]
    yield "VADD", cost(
        [
            command("VADD s FP32", v, b"k%d" % n, kind.encode(), b"SETATTR", b'{"n":%d}' % (n % 4))
            for n, v in enumerate(added)
        ]
    )
    yield "VSIM", cost(searches() * 5)
    yield "VSIM FILTER", cost(searches(b"FILTER", b".n == 1"))
    found, exact = (timed(server, some[:100])[0] for some in (searches(), searches(b"TRUTH")))
    pages = [slice(at, at + 10) for at in range(0, len(exact), 10)]
    yield "recall", sum(len(set(found[page]) & set(exact[page])) for page in pages) / len(exact)
    yield "VISMEMBER", cost([command("VISMEMBER s", name) for name in names])
    yield "VGETATTR", cost([command("VGETATTR s", name) for name in names])
    yield "VSETATTR", cost([command("VSETATTR s", n, b'{"m":"%s"}' % n) for n in names])
    yield "VREM", cost([command("VREM s k%d" % n) for n in range(0, len(added), 5)])


class VectorSetRows:
    def __init__(self, comparison: Any) -> None:
        self.comparison = comparison

    def run(self) -> None:
        arguments = self.comparison.arguments
        for dimensions, kind in SETS:
            name = f"vset {dimensions} {kind}"
            if not self.comparison.wanted(name):
                continue
            with start_redis(arguments) as server:
                if not re.search(rb"(?i)vadd", exchange(server, command("COMMAND INFO VADD"))):
                    print(f"{name}: left out: --redis has no vector sets")
                    continue
                vectors = clustered(dimensions, QUERIES + arguments.keys // 20)
                peer = dict(measure(server, kind, vectors))
            with start_node(arguments) as server:
                for what, ours in measure(server, kind, vectors):
                    self.report(f"{name}, {what}", peer[what], ours)

    def report(self, name: str, theirs: float, ours: float) -> None:
        ratio = ours / theirs if theirs > 0 else None
        if name.endswith("recall"):
            self.comparison.report(name, "share", f"{theirs:.3f}", f"{ours:.3f}", ratio, 0.99, True)
        else:
            shown = f"{theirs:.2f} us", f"{ours:.2f} us"
            self.comparison.report(name, "CPU/request", *shown, ratio, 0.5, False)
