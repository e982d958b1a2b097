#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The console: who may load it and see what, and what it shows of a single node and of a ring, as
Chromium draws it. DYNO_SCREENSHOTS names a folder for pictures of the pages.

The ring of 48 nodes is no set of processes: its data is derived from that of the real ring of 4."""

import base64
import itertools
import json
import os
import re
import socket
import time
import unittest
import urllib.error
import urllib.request

import browser
import console_mock
import local_ring
from changing_ring import ChangingRing
from resp_client import info
from server_process import ServerProcess, free_port

# A rack may be called so: names hold no quotes, colons and blanks, but all else.
EVIL = "<img/src=x/onerror=alert(1)>"
EVIL_KEY = b"</code><script>alert(1)</script>\xff\n"
EVIL_KEY_SHOWN = r"</code><script>alert(1)</script>\xff\x0a"
SCREENS = list(itertools.product((browser.PHONE, browser.DESK), ("light", "dark")))
PAGES = {"": "Token ranges", "slow": "Hottest keys", "node/0": "Details", "events": "started"}
# Elements that stick out of the window, or whose text is wider than they are, or is cut.
STICKING_OUT = """[...document.querySelectorAll('main *:not(svg *, .range *, .plot *)')].filter(
  each => each.getBoundingClientRect().right > innerWidth + 1 ||
    ((each.matches('td, .tile, li') || getComputedStyle(each).overflowX === 'hidden') &&
      each.scrollWidth > each.clientWidth + 1)
).map(each => each.outerHTML.slice(0, 200))"""


def url_of(port, path=""):
    return "http://127.0.0.1:%d/%s" % (port, path)


def get(port, path, **headers):
    """Headers and text of an answer."""
    request = urllib.request.Request(url_of(port, path), headers=headers)
    with urllib.request.urlopen(request, timeout=local_ring.PATIENCE) as answer:
        return answer.headers, answer.read().decode()


def data(port, path, **headers):
    return json.loads(get(port, "console/" + path, **headers)[1])


def count_of(node, figure):
    """What a rate comes to in the ring's chart."""
    history = data(node.admin, "history")
    return sum(history[figure]) * history["step_s"]


def is_about(count, wanted):
    """A step is not exactly as long as it should be."""
    return 0.8 * wanted < count < 1.001 * wanted


def signed(user, password):
    return {"Authorization": "Basic " + base64.b64encode(b"%s:%s" % (user, password)).decode()}


def address(node):
    return "127.0.0.1:%d" % node.peer


def name_evil(node, number):
    if number >= 2:
        node.rack = "z" + EVIL


class FiguresTest(unittest.TestCase):
    def test_the_disk_has_what_is_still_in_the_log(self):
        with local_ring.DiskRing(racks=1, options=["--storage-mode=durable"]) as ring:
            node = ring.nodes[0]
            ring.call(node, "SET", "key", os.urandom(3 << 20))

            def figures():
                return data(node.admin, "overview")["nodes"][0].get("figures", {})

            ring.await_true("it is measured", lambda: figures().get("disk", 0) > 3 << 20)
            self.assertGreater(figures()["disk_free"], 0)

    def test_the_load_of_each_user_is_shown(self):
        with local_ring.Ring(racks=1) as ring, ring.client(ring.nodes[0]) as client:
            name = EVIL.encode() + b"\xff"
            client.must("ACL", "SETUSER", name, "on", "nopass", "+ping")
            client.must("AUTH", name, "any")

            def is_shown():
                client.must("PING")
                figures = data(ring.nodes[0].admin, "overview")["nodes"][0].get("figures", {})
                return figures.get("user_requests:%s\\xff" % EVIL, 0) > 0

            ring.await_true("it is shown", is_shown)

    def test_commands_that_cross_owners_are_named(self):
        with local_ring.Ring(racks=1, nodes=2) as ring, ring.client(ring.nodes[0]) as client:
            keys = [ring.keys_of(node, 1)[0] for node in ring.nodes]

            def are_named():
                client.must("MGET", *keys)
                client.pipeline([("SET", keys[0], 1), ("RENAME", *keys)])
                client.pipeline([("MULTI",), *[("INCR", key) for key in keys], ("EXEC",)])
                figures = data(ring.nodes[1].admin, "overview")["nodes"][0].get("figures", {})
                kinds = "split:", "crossing:"
                named = {name for name, rate in figures.items() if name.startswith(kinds) and rate}
                return named == {"split:MGET", "crossing:RENAME", "crossing:EXEC"}

            ring.await_true("they are named", are_named)

    def test_what_names_no_command_is_an_error(self):
        with local_ring.Ring(racks=1) as ring:
            node = ring.nodes[0]

            def figures():
                return data(node.admin, "overview")["nodes"][0].get("figures", {})

            with ring.client(node) as client:
                client.pipeline([("NOSUCH", i) for i in range(500)])
            with socket.create_connection(("127.0.0.1", node.port)) as broken:
                broken.sendall(b"*x\r\n")
                self.assertIn(b"Protocol error", broken.recv(100))
            ring.await_true("they count", lambda: figures().get("errors", 0) > 0)
            self.assertGreaterEqual(figures()["requests"], figures()["errors"])
            ring.await_true("all, once", lambda: is_about(count_of(node, "errors"), 501))


class PastTest(unittest.TestCase):
    def test_a_paused_node_is_down_from_then_until_it_goes_on(self):
        with local_ring.Ring(racks=2) as ring:
            first, paused = ring.nodes

            def seen(observer):
                return data(observer.admin, "overview")["nodes"][1]

            seen(first)
            ring.pause(paused)
            paused_ms = time.time() * 1000
            ring.await_true("it is down", lambda: seen(first)["state"] == "DOWN")
            # It cannot have been heard any later, however long it has taken to notice.
            self.assertLess(seen(first)["since_ms"], paused_ms + 250)
            self.assertGreater(seen(first)["since_ms"], paused_ms - 3000)
            time.sleep(3)
            resumed_ms = int(time.time() * 1000)
            ring.resume(paused)
            for observer in ring.nodes:
                ring.await_true("it is back", lambda each=observer: "figures" in seen(each))
                ring.await_true("since", lambda each=observer: seen(each)["since_ms"] >= resumed_ms)

    def test_new_processes_have_the_whole_past(self):
        """One node restarts, one has left, and one joins, while no console is open."""
        with ChangingRing(racks=2, nodes=2) as ring:
            first, second, restarted, left = ring.founders
            for node in restarted, left:
                with ring.client(node) as client:
                    client.pipeline([("NOSUCH",)] * 1000)
            time.sleep(11.5 - time.time() % 10)  # The step ends.
            ring.leave(left)
            ring.stop(left)
            ring.kill(restarted)
            killed_ms = time.time() * 1000
            for node in first, second:  # Or they may miss an outage of under a second.
                ring.await_nodes_up(node, 2)
                data(node.admin, "overview")
            started_ms = time.time() * 1000
            ring.start(restarted)
            ring.await_normal(ring.nodes)
            serves_ms = time.time() * 1000
            [added] = ring.join("rack1")
            for node in first, restarted, added:

                def has_past(node=node):
                    events = data(node.admin, "overview")["events"]
                    starts = [each["node"] for each in events if each["kind"] == "started"]
                    return is_about(count_of(node, "errors"), 2000) and starts.count(2) == 2

                ring.await_true("it has the past", has_past)
                [outage] = data(node.admin, "history")["outages"]
                self.assertTrue(killed_ms - 3000 < outage["from_ms"] < killed_ms + 250, outage)
                self.assertTrue(started_ms <= outage["to_ms"] <= serves_ms, outage)
                self.assertEqual(data(node.admin, "history/2")["outages"], [outage])
                self.assertEqual(data(node.admin, "history/4")["outages"], [])


class SettingsTest(unittest.TestCase):
    def test_names_and_secrets_are_no_differences(self):
        def place(node, number):
            node.command = ["env", "DYNO_RING_NODE=name%d" % number]

        with local_ring.Ring(racks=2, place=place, options=local_ring.WITH_SECRET) as ring:
            first, last = ring.nodes
            secrets = ("admin.password", "a", "import.password", "b", "requirepass", "c")
            with ring.client(last) as client:
                client.must("CONFIG", "SET", "maxmemory", "200mb", *secrets)
            ring.await_true("both tell", lambda: len(data(first.admin, "diagnosis")["nodes"]) == 2)
            settings = data(first.admin, "diagnosis")["settings"]
            self.assertEqual([each["name"] for each in settings], ["memory.maxmemory"])


class AccessTest(unittest.TestCase):
    def test_who_gets_the_page(self):
        with local_ring.Ring(racks=1) as ring:
            port = ring.nodes[0].admin
            for accept in ({}, {"Accept": "*/*"}, {"Accept": "application/json"}):
                headers, text = get(port, "", **accept)
                self.assertEqual(headers["Content-Type"], "application/json")
                self.assertEqual(json.loads(text)["ring_state"], "NORMAL")
            headers, page = get(port, "", Accept="text/html,application/xhtml+xml,*/*;q=0.8")
            self.assertEqual(headers["Content-Type"], "text/html; charset=utf-8")
            self.assertEqual(headers["Cache-Control"], "no-store")
            self.assertIn("default-src 'none'", headers["Content-Security-Policy"])
            self.assertNotIn("unsafe", headers["Content-Security-Policy"])
            self.assertEqual(re.findall(r"https?://(?!www.w3.org/2000/svg)|@import", page), [])
            self.assertIn("json", get(port, "info", Accept="text/html")[0]["Content-Type"])
            for path in ("", "history/", "history/x", "history/65536"):
                self.assertRaisesRegex(urllib.error.HTTPError, "404", data, port, path)

    def test_who_sees_names_and_arguments(self):
        monitor = free_port()
        options = ["--monitor-listen=127.0.0.1:%d" % monitor, "--slowlog-log-slower-than=0"]
        with local_ring.Ring(racks=1, options=options + local_ring.WITH_SECRET) as ring:
            admin = ring.nodes[0].admin
            with ring.client(ring.nodes[0]) as client:
                client.must("MSET", "open:1", "argument", "closed:1", "argument")
                client.must("CONFIG", "SET", "slowlog-log-slower-than", -1)
                client.must("ACL", "SETUSER", "app", "on", ">pw", "~open:*", "+@read")
                ring.await_true("found", lambda: len(data(admin, "diagnosis")["large"]) == 2)

                def seen(port, **headers):
                    text = get(port, "console/diagnosis", **headers)[1]
                    self.assertIn('"MSET"', text)
                    return [word for word in ("open:1", "closed:1", "argument") if word in text]

                def is_refused(port, **headers):
                    self.assertRaisesRegex(urllib.error.HTTPError, "401", seen, port, **headers)

                everything = ["open:1", "closed:1", "argument"]
                self.assertEqual(seen(admin), everything)
                self.assertEqual(seen(monitor), [])
                self.assertEqual(seen(admin, Host="proxy"), [])
                self.assertEqual(seen(admin, Forwarded="for=192.0.2.1"), [])
                self.assertEqual(seen(monitor, **signed(b"app", b"pw")), ["open:1"])
                is_refused(monitor, **signed(b"app", b"wrong"))
                is_refused(monitor, **signed(b"default", b"any"))
                client.must("CONFIG", "SET", "admin-password", "sesame")
                self.assertEqual(seen(admin), [])
                self.assertEqual(seen(monitor, **signed(b"", b"sesame")), everything)
                client.must("CONFIG", "SET", "admin-password", "", "requirepass", "secret")
                self.assertEqual(seen(admin), [])
                self.assertEqual(seen(admin, **signed(b"", b"secret")), everything)
                client.must("ACL", "SETUSER", "app", "off")
                is_refused(admin, **signed(b"app", b"pw"))


@unittest.skipUnless(browser.PROGRAM, "apt-get install chromium")
class PageTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.page = browser.Browser()
        cls.addClassCleanup(cls.page.close)

    def setUp(self):
        self.page.set_screen()

    def tearDown(self):
        self.page.open("about:blank")
        self.assertEqual(self.page.complaints, [])
        own = r"http://127\.0\.0\.1:\d+/(console/.*)?|data:.*|about:blank"
        self.assertEqual([url for url in self.page.urls if not re.fullmatch(own, url)], [])

    def shoot(self, name):
        if folder := os.environ.get("DYNO_SCREENSHOTS"):
            self.page.screenshot(os.path.join(folder, name + ".png"))

    def check_looks(self, name, url):
        """Each page, light and dark, at a desk and on a phone."""
        page = self.page
        for path, text in PAGES.items():
            page.open(url + "#/" + path)
            page.await_text(text, "main")
            for width, scheme in SCREENS:
                page.set_screen(width, scheme)
                self.assertEqual(page.run(STICKING_OUT), [], (path, width))
                paper = page.run("getComputedStyle(document.body).backgroundColor")
                self.assertEqual(int(re.findall(r"\d+", paper)[0]) > 128, scheme == "light")
                words = (name, path.partition("/")[0] or "overview", width, scheme)
                self.shoot("%s-%s-%d-%s" % words)
            self.assertNotRegex(page.texts("main")[0], "undefined|NaN|null|\\[object|false")
            self.assertEqual(page.texts("main img, main script"), [])

    def row_of(self, node):
        return next(row for row in self.page.texts(".nodes tbody tr") if address(node) in row)

    def test_a_ring(self):
        with local_ring.Ring(racks=2, nodes=2, place=name_evil) as ring:
            self.check_a_whole_ring(ring)
            self.check_a_phone(ring)
            self.check_wrong_addresses(ring)
            self.check_why_it_is_slow(ring)
            self.check_who_ran_a_script(ring)
            self.check_a_node_that_is_down(ring)
            recording = console_mock.record(url_of(ring.nodes[0].admin).rstrip("/"))
            self.check_looks("down", url_of(ring.nodes[0].admin))
            self.check_a_node_that_returns(ring)
        self.check_48_nodes(recording)
        self.check_spares(recording)

    def check_a_whole_ring(self, ring):
        page, first, last = self.page, ring.nodes[0], ring.nodes[-1]
        with ring.client(last) as client:
            client.pipeline([("SET", "key%d" % i, i) for i in range(1500)])
            client.must("CONFIG", "SET", "maxmemory", "200mb")
        page.open(url_of(first.admin))
        page.await_text("All 4 nodes are normal", "h1")
        page.await_text("Keys 1,500 in each of 2 racks", ".tile")
        page.await_text("of 200 MiB", ".nodes")
        self.assertRegex(self.row_of(last), r"Normal for \d+ \w+ 50% \d\.\d.* of 200 MiB")
        self.assertIn(EVIL, self.row_of(last))
        self.assertEqual(len(page.texts(".range")), 4)
        page.await_text("Fewer than three racks", ".review")
        page.await_text("Set memory.maxmemory. At " + address(first), ".review")

        def has_requests_of_last():
            history = data(first.admin, "history")
            return sum(history["requests"]) * history["step_s"] >= 1400

        ring.await_true("a step of the history ends", has_requests_of_last)
        page.open(url_of(first.admin))
        page.await_text("Requests per second", ".chart")
        self.assertRegex(page.run("document.querySelector('.line').getAttribute('d')"), r"^M\d")
        self.assertRegex(page.texts(".plot")[0], r"^0 [\d.]+k? [\d.]+k? \d\d:\d\d \d\d:\d\d")
        page.click("[data-action=span][value='3600']")
        self.assertEqual(page.texts("[aria-pressed=true]"), ["1 hour"])

    def check_a_phone(self, ring):
        page = self.page
        page.set_screen(browser.PHONE)
        page.open(url_of(ring.nodes[0].admin))
        page.await_text("Requests per second", ".chart")
        self.assertEqual(page.texts(".range"), ["50%"] * 4)
        for _ in range(2):
            page.tap(".plot", 0.98)
            page.await_text(":", ".pointer")
            self.assertRegex(page.texts("figcaption")[0], r"^Requests per second \d")
            self.assertEqual(page.run(STICKING_OUT), [])
            self.shoot("tapped")
            page.tap(".plot", 0.5)
            ring.await_true("it is hidden", lambda: page.texts(".pointer") == [])
        page.set_screen()

    def check_wrong_addresses(self, ring):
        nodes = ["node/" + number for number in ("99999", "4", "-1", "1.5", "x", "")]
        for path in (*nodes, "nowhere"):
            self.page.open(url_of(ring.nodes[0].admin, "#/" + path))
            self.page.await_text("No such node" if path in nodes else "No such page", "h1")
            self.assertEqual(self.page.texts(".failure"), [""])

    def check_who_ran_a_script(self, ring):
        page, receiver, owner = self.page, ring.nodes[0], ring.nodes[1]
        [key] = ring.keys_of(owner, 1)
        with ring.client(receiver) as client:
            client.must("CLIENT", "CONSISTENCY", "WRITE", "DC_ONE")
            client.must("CLIENT", "CONSISTENCY", "READ", "DC_ONE")
            client.must("EVAL", "for i = 1, 3e7 do end", 1, key)
            sender = re.search(r" addr=(\S+)", client.must("CLIENT", "INFO").decode())[1]
        told = "%s %s through %s" % (address(owner), sender, address(receiver))
        page.await_text(told, "tr")
        self.assertEqual([told in row for row in page.texts("tr") if "3e7" in row], [True])

    def check_why_it_is_slow(self, ring):
        page, first, last = self.page, ring.nodes[0], ring.nodes[-1]
        with ring.client(last) as client:
            client.must("RPUSH", "long", *range(20_000))
            client.must("EVAL", "for i = 1, 2e7 do end", 0, EVIL)
            page.open(url_of(first.admin, "#/slow"))

            def is_hot():
                client.pipeline([("GET", EVIL_KEY)] * 50 + [("MGET", *range(10))])
                text = " ".join(page.texts("tr"))
                is_split = re.search(r"Split across owners MGET [\d.,]+/s", text)
                return EVIL_KEY_SHOWN in text and is_split

            ring.await_true("the hot key and the split command are shown", is_hot)
        page.await_text('EVAL "for i = 1, 2e7 do end" 0 ' + EVIL, "tr")
        page.await_text("list 20,000 elements", "tr")
        page.await_text("memory.maxmemory 0 on", "tr")
        page.await_text("209715200 on " + address(last), "tr")
        page.await_text("The nodes differ in 1 setting.", ".findings")

        ring.call(first, "CONFIG", "SET", "admin-password", "sésame")
        page.await_text("arguments hidden", "tr")
        self.assertNotIn("alert", page.texts("main")[0])
        for password, text in (("wrong", "Wrong user or password"), ("sésame", "2e7")):
            page.run("document.querySelector('[name=password]').value = '%s'" % password)
            page.click(".solid")
            page.await_text(text, "main")
        ring.call(first, "CONFIG", "SET", "admin-password", "")

    def check_a_node_that_is_down(self, ring):
        page, first, dead = self.page, ring.nodes[0], ring.nodes[-1]
        keys = ring.keys_of(dead, 7)
        ring.call(first, "RING", "CONSISTENCY", "READ", "dc_primary")
        ring.await_settled()
        ring.kill(dead)
        ring.await_nodes_up(ring.nodes[1], 3)
        for key in keys:
            ring.call(ring.nodes[1], "SET", key, "missed")
        page.open(url_of(first.admin))
        page.await_text("Not yet replicated 7 writes", ".tile")
        page.await_text("3 of 4 nodes are normal", "h1")
        self.assertRegex(self.row_of(dead), "Down for .* No figures: the node is down 7 writes")
        self.assertIn("without 1 node", page.texts(".tile")[0])
        self.assertEqual(page.texts(".range.bad"), [address(dead) + " 50% down"])
        marks = page.run("[...document.querySelectorAll('.mark')].map(each => each.title)")
        marks = "\n".join(marks).splitlines()
        self.assertIn(address(dead) + " is down", marks)
        self.assertIn("Levels changed: reads at dc_primary, writes at dc_one", marks)
        page.click(".range.bad")
        page.await_text(address(dead) + " Down", "h1")
        page.await_text("Requests per second", ".chart")
        self.assertRegex(page.run("document.querySelector('.line').getAttribute('d')"), r"^M\d")

    def check_a_node_that_returns(self, ring):
        """Its console has what happened before, from the others."""
        node = ring.nodes[-1]
        past_s = data(ring.nodes[0].admin, "history/3")["at_s"]
        ring.start(node)
        ring.await_true("its past", lambda: data(node.admin, "history/3")["at_s"][:1] == past_s[:1])
        self.page.open(url_of(node.admin, "#/events"))
        self.page.await_text(address(node) + " is down", ".events")
        ring.kill(node)
        self.page.await_text("This node does not answer", ".failure")

    def check_48_nodes(self, recording):
        page = self.page
        with console_mock.Mock(console_mock.enlarged(recording)) as mock:
            self.check_looks("large", mock.url)
            page.open(mock.url)
            page.await_text("46 of 48 nodes are normal", "h1")
            self.assertEqual(len(page.texts(".nodes tbody tr")), 48)
            self.assertEqual(len(page.texts(".range")), 48)
            page.await_text("copying from replicas 42%", ".task")
            page.await_text("No figures: it has not reported", ".nodes")
            page.click("[data-action=order][value=behind]")
            self.assertIn("Down", page.texts(".nodes tbody tr")[0])

    def check_spares(self, recording):
        """One is down in a complete rack, and one is the first node of a new rack."""
        nodes = recording["overview"]["nodes"]
        down = dict(nodes[-1], number=4, rack=nodes[0]["rack"], ranges=[], next_ranges=[])
        new = dict(nodes[0], number=5, rack="new", ranges=[], next_ranges=[])
        new["figures"] = dict(new["figures"], keys=0)
        keys = nodes[0]["figures"]["keys"] + nodes[1]["figures"]["keys"]
        nodes += [down, new]
        with console_mock.Mock(recording) as mock:
            self.page.open(mock.url)
            self.page.await_text("4 of 6 nodes are normal", "h1")
            self.assertIn("Keys {:,} in each of 2 racks".format(keys), self.page.texts(".tile"))

    def test_a_join_and_a_spare(self):
        page = self.page
        with ChangingRing(racks=3, options=["--ring-move-rate=20kb"]) as ring:
            first = ring.nodes[0]
            with ring.client(first) as client:
                client.pipeline([("SET", "key%d" % i, os.urandom(500)) for i in range(6000)])
            joiner, spare = ring.join("rack0", "rack3")
            page.open(url_of(first.admin))

            def shows_progress():
                return re.search(r" 50% [1-9]\d?% copied", " ".join(page.texts(".range.busy")))

            ring.await_true("the joiner has a bar", shows_progress)

            def shown():
                bars = [bar.split()[0] for bar in page.texts(".range.busy")]
                tasks = [task.partition(":")[0] for task in page.texts(".task")]
                return bars, len(page.texts(".range.good")), tasks

            # A round of repair shows as a task too, while it runs.
            expected = [address(joiner)], 3, ["Change of the ring", "Copy of 127.0.0.1"]
            ring.await_true("only the join is shown", lambda: shown() == expected)
            self.assertRegex(self.row_of(joiner), "Joining .*0% → 50%")
            self.check_looks("join", url_of(first.admin))

            ring.call(joiner, "CONFIG", "SET", "ring.move_rate", 0)
            ring.await_changed()
            page.open(url_of(first.admin))
            page.await_text("All 5 nodes are normal", "h1")
            advice = "is a spare, and has no keys. RING PLAN ADD RACK dc0:rack3 makes it a replica."
            findings = set(page.texts(".findings li")) - set(page.texts(".review li"))
            self.assertEqual(list(findings), [address(spare) + " " + advice])
            self.assertNotIn("!", page.run("document.title"))
            self.assertIn("Spare", self.row_of(spare))

    def test_behind_says_why_it_stops_growing(self):
        page = self.page
        with local_ring.Ring(racks=3, options=local_ring.FEW_HINTS) as ring:
            first, second, dead = ring.nodes
            # Of a node that it has never seen up, the console cannot tell since when it is down.
            page.open(url_of(first.admin))
            page.await_text("All 3 nodes are normal", "h1")
            ring.kill(dead)
            ring.await_nodes_up(first, 2)
            ring.call(first, "SET", "key", "missed")
            page.await_text("is 1 write behind.", ".findings")
            self.assertNotIn("counted", page.texts("main")[0])
            ring.kill(second)
            ring.start(second)
            ring.await_normal([first, second])
            page.await_text("have restarted since, is not counted", ".findings")
            with ring.client(first) as client:
                client.pipeline([("SET", "key%d" % i, os.urandom(4000)) for i in range(2000)])
            page.await_text("are no longer kept or counted: it will compare", ".findings")
            page.await_text("writes are no longer counted", ".tile")
            page.await_text(address(dead) + " has missed too many writes to keep", ".events")
            self.shoot("behind")

    def test_documents_and_filters_are_among_the_largest_keys(self):
        with local_ring.Ring(racks=1) as ring:
            with ring.client(ring.nodes[0]) as client:
                client.must("JSON.SET", "doc", "$", json.dumps(["x" * 1000] * 3))
                client.must("BF.RESERVE", "seen", 0.01, 100000)
            self.page.open(url_of(ring.nodes[0].admin, "#/slow"))
            for text in ("ReJSON-RL", "3 elements", "MBbloom--", "1 layer"):
                self.page.await_text(text, "main")

    def test_keys_that_look_alike(self):
        shown = {
            "ab": "ab",
            "a b": '"a b"',
            "a  b": r"a\x20\x20b",
            " ab": r"\x20ab",
            "ab ": r"ab\x20",
            "a\tb": r"a\x09b",
            r"a\x09b": r"a\\x09b",
            "a\u00a0b": r"a\u{a0}b",
            "a\u200bb": r"a\u{200b}b",
            "a\u202eb": r"a\u{202e}b",
            "ab\ufe0f": r"ab\u{fe0f}",
            "\ufeffab": r"\u{feff}ab",
            "\u00e9": "\u00e9",
            "e\u0301": r"e\u{301}",
            '"a b"': r'"\"a b\""',
            "": '""',
        }
        with local_ring.Ring(racks=1) as ring:
            with ring.client(ring.nodes[0]) as client:
                client.pipeline([("SET", key.encode(), "v") for key in shown])
            self.page.open(url_of(ring.nodes[0].admin, "#/slow"))
            self.page.await_text("Show 8 more", ".more")
            self.page.click(".more button")
            names = self.page.texts(".pair:has(.memory) section + section .lead code")
            self.assertCountEqual(names[: len(shown)], shown.values())
            self.shoot("alike")

    def test_leaders_are_shown_and_their_lack_is_an_alarm(self):
        with local_ring.Ring(base=()) as ring:
            leader, second, third = ring.nodes
            ring.await_leader(leader, "k")
            self.page.open(url_of(third.admin))
            self.page.await_text(address(leader), ".groups [data-title=Leader]")
            self.page.await_text("has no lag", ".groups [data-title=Followers]")
            self.shoot("leaders")
            ring.kill(leader)
            self.page.await_text(address(second), ".groups [data-title=Leader]")
            ring.kill(second)
            self.page.await_text("of the keys have no leader", "main")
            self.page.await_text("None", ".groups [data-title=Leader]")

    def test_an_index_that_is_being_built(self):
        with local_ring.Ring(racks=1) as ring, ring.client(ring.nodes[0]) as client:
            client.pipeline([("HSET", "k%d" % i, "t", i) for i in range(30000)])
            # It stops halfway, for lack of memory.
            used = int(info(client, "memory")["used_memory"])
            client.must("CONFIG", "SET", "maxmemory", used + (5 << 20))
            client.must("FT.CREATE", EVIL, "SCHEMA", "t", "TAG")
            self.page.open(url_of(ring.nodes[0].admin))
            row = 'Indexing of %s: building "%s"' % (address(ring.nodes[0]), EVIL)
            self.page.await_text(row, ".task")
            self.shoot("indexing")

    def test_alone(self):
        port = free_port()
        options = {"admin-listen": "127.0.0.1:%d" % port}
        with ServerProcess(local_ring.SERVER[0], dyno_options=options) as server:
            self.page.open(url_of(port))
            self.page.await_text("127.0.0.1:%d Normal" % server.port, "h1")
            self.page.await_text("Requests per second", ".chart")
            self.page.await_text("No memory limit", ".review")
            rest = self.page.texts("body")[0].replace(self.page.texts(".review")[0], "")
            self.assertNotRegex(rest, "replica|ring|rack|undefined")
            self.page.click("[href='#/slow']")
            self.page.await_text("There are no keys in memory", "main")


if __name__ == "__main__":
    local_ring.main()
