#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Serves the console from its source files, with data that was recorded from a real node. A reload
shows each edit of src/admin/console/, without a build.

    console_mock.py record http://127.0.0.1:22222 ring.json
    console_mock.py serve ring.json [--large]
"""

import argparse
import copy
import http.server
import importlib.util
import json
import os
import threading
import urllib.request

from tally import PATIENCE, ROOT

_spec = importlib.util.spec_from_file_location(
    "join_page", os.path.join(ROOT, "src", "admin", "console", "join_page.py")
)
join_page = importlib.util.module_from_spec(_spec)
_spec.loader.exec_module(join_page)


def record(url):
    """All data of a node's console, by its path below /console/."""

    def ask(path):
        with urllib.request.urlopen("%s/console/%s" % (url, path), timeout=PATIENCE) as answer:
            return json.load(answer)

    recording = {path: ask(path) for path in ("diagnosis", "overview", "history")}
    for node in recording["overview"]["nodes"]:
        path = "history/%d" % node["number"]
        recording[path] = ask(path)
    return recording


def enlarged(recording, dcs=2, racks=3, nodes=8):
    """A larger ring, whose nodes are copies of the recorded ones at other places. Each node that is
    not normal is copied once, and the last two normal ones are made a bootstrap and silent."""
    large = copy.deepcopy(recording)
    recorded = recording["overview"]["nodes"]
    ill = [node for node in recorded if node["state"] != "NORMAL"]
    well = [node for node in recorded if node["state"] == "NORMAL"]
    copies = large["overview"]["nodes"] = []
    for number in range(dcs * racks * nodes):
        model = ill.pop() if ill and number % 5 == 4 else well[number % len(well)]
        dc, rack, place = number // nodes // racks, number // nodes % racks, number % nodes
        node = dict(copy.deepcopy(model), number=number, dc="dc%d" % dc, rack="rack%d" % rack)
        node["address"] = "10.%d.%d.%d:8101" % (dc, rack, place + 1)
        node["ranges"] = [[(place << 32) // nodes, ((place + 1) << 32) // nodes - 1]]
        node.update(tasks=[], next_ranges=node["ranges"])
        large["history/%d" % number] = recording["history/%d" % model["number"]]
        copies.append(node)
    task = {"what": "bootstrap", "phase": "copying from replicas", "done": 42, "total": 100}
    task.update(keys_per_second=31000, bytes_per_second=4 << 20, seconds_left=95, waits_for=[])
    copies[-2].update(state="LOADING", tasks=[task])
    copies[-1] = {name: value for name, value in copies[-1].items() if name != "figures"}
    copies[-1].update(missing="silent", version=None)
    return large


class Mock(http.server.ThreadingHTTPServer):
    def __init__(self, recording, port=0):
        super().__init__(("127.0.0.1", port), Handler)
        self.recording = recording
        self.url = "http://127.0.0.1:%d/" % self.server_port

    def __enter__(self):
        threading.Thread(target=self.serve_forever, daemon=True).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        data = self.server.recording.get(self.path.removeprefix("/console/"))
        if data is None and self.path != "/":
            return self.send_error(404)
        text = join_page.page() if data is None else json.dumps(data)
        self.send_response(200)
        if data is None:
            self.send_header("Content-Security-Policy", join_page.policy(text))
        self.send_header("Content-Type", "text/html" if data is None else "application/json")
        self.end_headers()
        return self.wfile.write(text.encode())

    def log_message(self, *_):
        pass


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    commands = parser.add_subparsers(dest="command", required=True)
    recorder, server = commands.add_parser("record"), commands.add_parser("serve")
    recorder.add_argument("url")
    for each in (recorder, server):
        each.add_argument("file")
    server.add_argument("--large", action="store_true", help="make 48 nodes of the recorded ones")
    server.add_argument("--port", type=int, default=0)
    given = parser.parse_args()
    if given.command == "record":
        with open(given.file, "w", encoding="utf-8") as file:
            json.dump(record(given.url.rstrip("/")), file)
        return
    with open(given.file, encoding="utf-8") as file:
        recording = json.load(file)
    mock = Mock(enlarged(recording) if given.large else recording, given.port)
    print("serving on " + mock.url, flush=True)
    mock.serve_forever()


if __name__ == "__main__":
    main()
