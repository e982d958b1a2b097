# SPDX-License-Identifier: Apache-2.0
"""For the Python programs that use a library: runs cases and prints how each one ended."""

import concurrent.futures


def run(*cases):
    for case in cases:
        try:
            case()
            print("ok", case.__name__, flush=True)
        except Exception as error:  # pylint: disable=broad-except
            print("failed %s: %r" % (case.__name__, error), flush=True)


def at_once(work, connections):
    """The results of work(connection), each in a thread of its own."""
    with concurrent.futures.ThreadPoolExecutor(len(connections)) as pool:
        return list(pool.map(work, connections))


def each_once(ran, count):
    """The jobs are the numbers below `count`."""
    lost, repeated = count - len(set(ran)), len(ran) - len(set(ran))
    assert sorted(ran) == list(range(count)), "%d lost, %d repeated" % (lost, repeated)
