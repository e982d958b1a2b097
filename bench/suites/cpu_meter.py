# SPDX-License-Identifier: Apache-2.0
"""The CPU time that a load costs servers with replicas, including the work that it leaves behind.

After a load, replicas catch up, and a ring goes on with work in the background for some seconds.
What the servers would have spent anyway in that time, such as on heartbeats, is not counted.
"""

import time
from collections.abc import Callable
from typing import TypeVar

from contestant import Contestant, await_infos
from peer_servers import Infos

LOOK_SECONDS = 0.2
# Servers rest when they use no more than so many times their idle share of a core, plus the margin.
REST_FACTOR, REST_MARGIN = 1.3, 0.005
# Data can raise the idle share for good, as keys with a deadline do.
REST_SECONDS_MAX = 5

Result = TypeVar("Result")


def have_all_writes(infos: Infos) -> bool:
    if "ring_hint_writes" in infos[0]:
        return all(each["ring_hint_writes"] == each["ring_hint_slots"] == "0" for each in infos)
    places = {(each["master_replid"], each["master_repl_offset"]) for each in infos}
    return len(places) == sum(each["role"] == "master" for each in infos)


class CpuMeter:
    """The servers must be idle when it is made."""

    def __init__(self, servers: Contestant) -> None:
        self.servers = servers
        self.idle_share = self.share()

    def share(self) -> float:
        began, before = time.monotonic(), self.servers.cpu_seconds()
        time.sleep(LOOK_SECONDS)
        return float(self.servers.cpu_seconds() - before) / (time.monotonic() - began)

    def await_rest(self) -> None:
        await_infos(self.servers, have_all_writes, "the replicas to have all writes")
        deadline = time.monotonic() + REST_SECONDS_MAX
        while time.monotonic() < deadline:
            if self.share() <= self.idle_share * REST_FACTOR + REST_MARGIN:
                return

    def measure(self, load: Callable[[], Result]) -> tuple[float, Result]:
        """Microseconds, and what `load` has returned."""
        before = self.servers.cpu_seconds()
        result = load()
        ended, at_end = time.monotonic(), self.servers.cpu_seconds()
        self.await_rest()
        after = self.servers.cpu_seconds() - at_end - self.idle_share * (time.monotonic() - ended)
        return (at_end - before + max(after, 0)) * 1e6, result
