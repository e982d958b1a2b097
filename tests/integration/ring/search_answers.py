#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Search gives Redis' answers, alike on one node and on a ring.

The expected values follow from the manual and the tests of Redis' modules, or from a scan.
"""

import json
import math
import os
import random
import subprocess
import tempfile
import unittest

import durable_node
import local_ring
from durable_node import Node
from local_ring import Ring
from moved_data import Dyno, await_true
from resp_client import Error
from ring_join import SingleNode
from search import await_ready
from search_model import Model, blob, distance, pairs
from tally import heavy


def text_of(reply):
    if isinstance(reply, list):
        return [text_of(each) for each in reply]
    return reply.decode() if isinstance(reply, bytes) else reply


class Answers:
    """The cases. `client` writes, and `reader` is at another node if there is one."""

    client = reader = None

    def create(self, words, *further):
        self.client.must("FT.CREATE", "i", *further, *words.split())

    def put(self, field, *values):
        for number, value in enumerate(values):
            self.client.must("HSET", "k%d" % number, field, value)

    def put_json(self, *documents):
        for number, document in enumerate(documents):
            self.client.must("JSON.SET", "k%d" % number, "$", json.dumps(document))

    def search(self, query, options="", *further):
        return text_of(self.reader.must("FT.SEARCH", "i", query, *options.split(), *further))

    def found(self, query, options=""):
        return sorted(self.search(query, "NOCONTENT " + options)[1:])

    def scores(self, query, options=""):
        reply = self.search(query, "NOCONTENT WITHSCORES " + options)
        return {key: round(float(score), 6) for key, score in pairs(reply[1:]).items()}

    def rows(self, options, *further):
        reply = self.reader.must("FT.AGGREGATE", "i", "*", *options.split(), *further)
        return [pairs(row) for row in text_of(reply[1:])]

    def column(self, name, options, *further):
        return [row.get(name) for row in self.rows(options, *further)]

    def refused(self, text, *words):
        reply = self.reader.call(*words)
        self.assertIsInstance(reply, Error)
        self.assertIn(text, reply.decode())

    def configure(self, name, value):
        former = self.client.must("CONFIG", "GET", name)[1]
        self.addCleanup(self.client.must, "CONFIG", "SET", name, former)
        self.client.must("CONFIG", "SET", name, value)

    def test_skipinitialscan_never_takes_in_an_old_key(self):
        self.client.must("HSET", "order:old", "state", "paid")
        create = "FT.CREATE recent PREFIX 1 order: SKIPINITIALSCAN SCHEMA state TAG".split()
        self.refused("SKIPINITIALSCAN", *create)
        self.refused("Unknown index", "FT.DROPINDEX", "recent", "DD")
        self.client.pipeline([("MULTI",), create, ("FT.DROPINDEX", "recent", "DD"), ("EXEC",)])
        # An import has to take the index, and then cannot tell its documents from older keys.
        self.client.must("FT._CREATEIFNX", *create[1:])
        self.refused("SKIPINITIALSCAN", "FT.DROPINDEX", "recent", "DD")
        self.refused("SKIPINITIALSCAN", "FT.DROP", "recent")
        self.assertEqual(self.reader.must("EXISTS", "order:old"), 1)

    def test_skipinitialscan_is_accepted_if_there_is_nothing_to_skip(self):
        self.client.must("HSET", "other", "a", "x")
        self.client.must("SET", "k-string", "x")
        self.create("PREFIX 1 k SKIPINITIALSCAN SCHEMA a TAG")
        alter = "FT.ALTER i SKIPINITIALSCAN SCHEMA ADD".split()
        self.client.must(*alter, "b", "TAG")
        self.put("b", "x")
        self.assertEqual(self.found("@b:{x}"), ["k0"])
        self.refused("SKIPINITIALSCAN", *alter, "c", "TAG")
        self.client.must("FT.DROPINDEX", "i", "DD")
        self.assertEqual(sorted(self.reader.must("KEYS", "*")), [b"k-string", b"other"])

    def test_options_that_leave_things_out_of_the_index(self):
        self.create("NOOFFSETS NOFIELDS NOFREQS SCHEMA a TEXT b TEXT WITHSUFFIXTRIE")
        self.put("a", "red red dog", "dog big red")
        self.assertEqual(self.found("@b:red"), ["k0", "k1"])
        self.assertEqual(self.found('"red dog"'), ["k0", "k1"])
        self.assertEqual(self.found("red dog", "SLOP 0"), ["k0", "k1"])
        self.assertEqual(self.scores("red", "SCORER DISMAX"), {"k0": 1, "k1": 1})
        self.refused("NOOFFSETS", "FT.SEARCH", "i", "red", "HIGHLIGHT")
        told = pairs(text_of(self.reader.must("FT.INFO", "i")))
        self.assertEqual(told["index_options"], ["NOFREQS", "NOFIELDS", "NOOFFSETS", "NOHL"])
        self.assertIn("WITHSUFFIXTRIE", told["attributes"][1])

    def test_infields_and_weights_count_everywhere(self):
        self.create("SCHEMA a TEXT b TEXT t TAG")
        self.put("a", "red", "red")
        self.put("t", "low", "high")
        self.assertEqual(self.found("@a:red", "INFIELDS 1 b"), [])
        query = "(@t:{low})=>{$weight: 1} | (@t:{high})=>{$weight: 5}"
        self.assertEqual(self.search(query, "NOCONTENT DIALECT 2"), [2, "k1", "k0"])

    def test_json_values_keep_their_type(self):
        self.create("ON JSON SCHEMA $.price AS price NUMERIC $.name AS name TAG")
        self.put_json(
            {"price": 20, "name": "b", "size": 9, "code": "9", "ok": False, "none": None},
            {"price": 3, "name": "a", "size": 10, "code": "10", "ok": True, "none": None},
            {"price": 100, "name": "a", "size": 0.5, "code": "5", "ok": False, "none": 1},
        )
        for dialect in 1, 3:
            with self.subTest(dialect=dialect):

                def keys(options, *further, dialect=dialect):
                    options = "DIALECT %d LOAD 1 __key %s" % (dialect, options)
                    return self.column("__key", options, *further)

                total = "DIALECT %d GROUPBY 0 REDUCE SUM 1 @price AS s" % dialect
                self.assertEqual(self.column("s", total), ["123"])
                self.assertEqual(keys("SORTBY 1 @price"), ["k1", "k0", "k2"])
                self.assertEqual(keys("FILTER @price>10&&@name=='a'"), ["k2"])
                self.assertEqual(keys("LOAD 3 $.size AS x SORTBY 1 @x"), ["k2", "k0", "k1"])
                self.assertEqual(keys("LOAD 3 $.code AS x SORTBY 1 @x"), ["k1", "k2", "k0"])
                self.assertEqual(keys("LOAD 3 $.ok AS x FILTER @x"), ["k1"])
                self.assertEqual(keys("LOAD 3 $.none AS x FILTER @x==NULL"), ["k0", "k1"])
        self.assertEqual(self.column("price", "LOAD 1 price DIALECT 3"), ["[20]", "[3]", "[100]"])

    def test_sortable_values_are_normalised(self):
        self.create("SCHEMA c TAG SORTABLE c AS raw TAG SORTABLE UNF c AS plain TAG")
        self.put("c", "Peru", "peru", "PERU", "Maße", "MASSE")
        groups = self.rows("GROUPBY 1 @c REDUCE COUNT 0 AS n")
        self.assertEqual(groups, [{"c": "masse", "n": "2"}, {"c": "peru", "n": "3"}])
        self.assertEqual(len(self.rows("FILTER @c=='peru'")), 3)
        self.assertEqual(self.search("*", "NOCONTENT SORTBY c")[1:3], ["k3", "k4"])
        for options in "GROUPBY 1 @raw", "GROUPBY 1 @plain", "LOAD 1 @c GROUPBY 1 @c":
            self.assertEqual(len(self.rows(options)), 5)

    def test_sortable_json_values_are_normalised(self):
        self.create("ON JSON SCHEMA $.c AS c TAG SORTABLE")
        self.put_json({"c": "Peru"}, {"c": ["PERU", "Chile"]})
        for dialect in 1, 3:
            self.assertEqual(self.column("c", "GROUPBY 1 @c DIALECT %d" % dialect), ["peru"])

    def test_a_filter_of_a_path_sees_all_values(self):
        tags = ["gift"], ["late", "gift"], ["late", "big"], []
        self.put_json([{"id": i, "tags": own, "want": ["x", "big"]} for i, own in enumerate(tags)])
        for test, ids in (
            ('@.tags[*]=="gift"', [0, 1]),
            ('"gift"==@.tags[*]', [0, 1]),
            ('@.tags[*]!="gift"', [2, 3]),
            ('@.tags[*]<"c"', [2]),
            ('@.tags[*]=~"^l"', [1, 2]),
            ("@.tags[*]==@.want[*]", [2]),
        ):
            reply = self.reader.must("JSON.GET", "k0", "$[?(%s)].id" % test)
            self.assertEqual(json.loads(reply), ids, test)

    def test_patterns_count_letters(self):
        self.create("SCHEMA a TEXT a AS t TAG")
        self.put("a", "Müller", "Mueller", "東京都", "Muster")
        self.assertEqual(self.found("%muller%"), ["k0", "k1"])
        self.assertEqual(self.found("%東京%"), ["k2"])
        for query in "w'm?ller'", "@t:{w'm?ller'}", 'w"*?üll?r"':
            self.assertEqual(self.found(query, "DIALECT 2"), ["k0"])

    def test_functions_at_their_edges(self):
        self.create("SCHEMA n NUMERIC gone NUMERIC")
        self.put("n", 7)
        for expression, value in (
            ("substr('hello', 1, -1)", "ell"),
            ("substr('hello', -3, -1)", "ll"),
            ("substr('hello', -9, 2)", ""),
            ("substr('hello', -1.5, 9)", "o"),
            ("year(-1)", None),
            ("day(-1)", None),
            ("month(-1)", None),
            ("timefmt(-1)", "1969-12-31T23:59:59Z"),
            ("timefmt(1, '')", None),
            ("lower(@n)", None),
            ("'' + 2", "2"),
            ("' 3' * 2", "6"),
            ("NULL < 1", "1"),
            ("'a' == 1", "0"),
            ("sqrt('a')", "nan"),
            (r"'a\d\'b'", r"a\d'b"),
            ("exists(@gone) && @gone > 1", "0"),
            ("case(exists(@gone), @gone, @n)", "7"),
        ):
            self.assertEqual(self.column("x", "APPLY", expression, "AS", "x"), [value], expression)
        for expression, error in (
            ("'a' + 1", "Could not convert"),
            ("'a' < 1", "Error converting string 'a'"),
            ("@gone + 1", "consider using EXISTS if applicable for gone"),
            ("strlen(@n)", "expected a string in strlen"),
            ("to_number('a')", "cannot convert"),
            ("format('%s %s', 1)", "Not enough arguments"),
        ):
            self.refused(error, "FT.AGGREGATE", "i", "*", "APPLY", expression, "AS", "x")

    def test_punctuation_separates_words(self):
        self.create("SCHEMA a TEXT")
        self.put("a", "equal lity book paper", "equal")
        for dialect in "DIALECT 1", "DIALECT 2":
            for query in "equal=lity book<paper", "book $ paper @ =", "book\x01paper\\", "' book":
                self.assertEqual(self.found(query, dialect), ["k0"], query)
            self.assertEqual(self.found("?!=", dialect), [])
        self.assertEqual(self.found('*"ape"*', "DIALECT 2"), ["k0"])

    def test_settings_take_effect(self):
        self.create("SCHEMA a TEXT")
        self.put("a", "red dog", "green", "green cat")
        self.assertEqual(self.found("green | red dog"), ["k0", "k1", "k2"])
        self.assertEqual(self.found("-red green"), ["k0", "k1", "k2"])
        self.addCleanup(self.client.must, "FT.CONFIG", "SET", "DEFAULT_DIALECT", 1)
        self.client.must("FT.CONFIG", "SET", "default_dialect", 2)
        self.assertEqual(self.found("-red green"), ["k1", "k2"])
        told = self.reader.must("FT.CONFIG", "GET", "DEFAULT_D*")
        self.assertEqual(told, [[b"DEFAULT_DIALECT", b"2"]])
        self.refused("Invalid option", "FT.CONFIG", "SET", "NONE", 1)
        self.refused("complete, or an error", "FT.CONFIG", "SET", "ON_TIMEOUT", "return")
        self.configure("search-default-scorer", "DISMAX")
        self.assertEqual(self.scores("green"), {"k1": 1, "k2": 1})
        self.configure("search-min-prefix", 3)
        self.assertEqual([self.found("gr*"), self.found("gre*")], [[], ["k1", "k2"]])
        self.configure("search-max-prefix-expansions", 1)
        self.put("a", "greet greed")
        self.refused("search-max-prefix-expansions", "FT.SEARCH", "i", "gre*")
        self.configure("search-index-cursor-limit", 0)
        self.refused("cursor", "FT.AGGREGATE", "i", "*", "WITHCURSOR", "COUNT", 1)
        self.configure("search-max-search-results", 2)
        self.refused("from 0 to 2", "FT.SEARCH", "i", "*", "LIMIT", 0, 3)
        self.configure("search-max-aggregate-results", 2)
        self.refused("search-max-aggregate-results", "FT.AGGREGATE", "i", "*")
        self.configure("bf-initial-size", 7)
        self.reader.must("BF.ADD", "filter", "x")
        self.assertEqual(self.reader.must("BF.INFO", "filter", "CAPACITY"), [7])

    def test_random_queries_of_a_filtered_index_equal_a_scan(self):
        for name in "hj":
            model = Model(name, name == "j", random.Random(5), is_filtered=True)
            model.change(self.client, 100)
            self.client.must(*model.create())
            for _ in range(5):
                model.change(self.client, 30)
                model.check(self.reader, 25)
            self.client.must("FT.DROPINDEX", name, "DD")
            left = text_of(self.reader.must("KEYS", name + ":*"))
            self.assertEqual(set(left), set(model.docs) - set(model.indexed()))

    def test_a_filter_reads_the_key_and_other_fields_as_they_expire(self):
        self.create("SCHEMA a TAG", "FILTER", "!exists(@hidden) && !startswith(@__key, 'k1')")
        self.put("a", "x", "x", "x")
        self.client.must("HSET", "k2", "hidden", 1)
        self.assertEqual(self.found("*"), ["k0"])
        self.client.must("HPEXPIRE", "k2", 100, "FIELDS", 1, "hidden")
        await_true("it is back", lambda: self.found("*") == ["k0", "k2"])
        self.refused("offset 5", "FT.CREATE", "j", "FILTER", "@a > ?", "SCHEMA", "a", "TAG")

    def test_each_document_has_its_language(self):
        self.create("LANGUAGE_FIELD lang SCHEMA a TEXT")
        self.put("a", "Kindern spielen", "Kindern cats", "cats")
        self.put("lang", "German", "english", "klingon")
        self.assertEqual(self.found("kinder", "LANGUAGE german"), ["k0"])
        self.assertEqual(self.found("cat"), ["k1", "k2"])
        marked = self.search("kinder spiele", "LANGUAGE german SLOP 0 HIGHLIGHT")
        self.assertEqual(marked, [1, "k0", ["a", "<b>Kindern</b> <b>spielen</b>"]])
        self.put("lang", "english", "german")
        self.assertEqual(self.found("kinder", "LANGUAGE german"), ["k1"])

    def test_slop_and_inorder(self):
        self.create("ON JSON SCHEMA $.a AS a TEXT $.n AS n NUMERIC")
        texts = "foo bar", "bar foo", "foo x the bar", "foo x y bar", ["foo", "bar"]
        self.put_json(*({"a": text, "n": 1} for text in texts))
        for options, keys in (
            ("SLOP 0", "01"),
            ("SLOP 0 INORDER", "0"),
            ("SLOP 1", "012"),
            ("SLOP 98 INORDER", "023"),
            ("INORDER", "0234"),
        ):
            for query in "foo bar", "@n:[1 1] foo bar", "(foo|none) bar":
                for dialect in " DIALECT 1", " DIALECT 2":
                    self.assertEqual(self.found(query, options + dialect), ["k" + n for n in keys])
        self.assertEqual(self.found("(foo bar)=>{$slop: 1}", "SLOP 0"), ["k0", "k1", "k2"])

    def test_highlighted_text_stays_as_it_was_written(self):
        self.create("SCHEMA a TEXT b AS other TEXT t TAG")
        text = "The  RUNNING\tdog\\-food, <i>Müller</i>\0 runs"
        self.client.must("HSET", "k", "a", text, "b", "run", "t", "run")
        marked = "The  [RUNNING]\t[dog\\-food], <i>[Müller]</i>\0 [runs]"
        reply = self.search("run dog* %muller% -cat", "DIALECT 2 HIGHLIGHT TAGS [ ]")
        self.assertEqual(reply[2], ["a", marked, "b", "[run]", "t", "run"])
        reply = self.search("run", "HIGHLIGHT FIELDS 1 other RETURN 4 a other AS x")
        self.assertEqual(reply[2], ["a", text, "x", "<b>run</b>"])
        self.refused("of the schema", "FT.SEARCH", "i", "run", "HIGHLIGHT", "FIELDS", 1, "z")

    def test_json_strings_are_highlighted(self):
        self.create("ON JSON SCHEMA $.a AS a TEXT")
        self.put_json({"a": "a red dog"}, {"a": ["cat"]})
        self.assertEqual(self.search("red", "HIGHLIGHT RETURN 1 a")[2], ["a", "a <b>red</b> dog"])
        self.refused("need RETURN", "FT.SEARCH", "i", "red", "HIGHLIGHT")
        self.refused("is an array", "FT.SEARCH", "i", "cat", "HIGHLIGHT", "RETURN", 1, "a")

    def test_summaries(self):
        self.create("SCHEMA a TEXT b TEXT")
        filler = " w" * 9
        self.put("a", "one two  red\nthree four five%s rare six seven%s end" % (filler, filler))
        self.put("b", "Henry IV")
        self.client.pipeline([("HSET", "more%d" % i, "a", "red") for i in range(8)])

        def summary(query, options):
            return self.search(query + " henry", "RETURN 1 a SUMMARIZE " + options)[2][1]

        both = "two red three four... w w w w w rare six seven w... "
        self.assertEqual(summary("red rare", "LEN 4"), both)
        self.assertEqual(summary("red rare", "LEN 0 FRAGS 1 SEPARATOR | HIGHLIGHT"), "<b>rare</b>|")
        self.assertEqual(summary("red five", "LEN 2"), "red three four five... ")
        self.assertEqual(summary("", "LEN 1 FRAGS 1"), "one two")
        reply = self.search("henry", "RETURN 1 b SUMMARIZE HIGHLIGHT")
        self.assertEqual(reply[2], ["b", "<b>Henry</b> ... "])

    def test_scorers(self):
        self.create("SCHEMA a TEXT")
        self.put("a", "red red dog", "red x y dog", "cat")
        self.assertEqual(self.scores("red dog", "SCORER DISMAX"), {"k0": 3, "k1": 2})
        self.assertEqual(self.scores("red|dog", "SCORER DISMAX"), {"k0": 2, "k1": 1})
        # Both words have the rarity 1. In k1 they lie three positions apart.
        self.assertEqual(self.scores("red dog", "SCORER TFIDF"), {"k0": 1.5, "k1": 0.666667})
        self.assertEqual(self.scores("red", "SCORER BM25"), {"k0": 0.47619, "k1": 0.3125})
        plain = self.scores("red")
        for options, expected in (
            ("SCORER BM25STD.TANH", math.tanh(plain["k1"] / 4)),
            ("SCORER BM25STD.TANH BM25STD_TANH_FACTOR 1", math.tanh(plain["k1"])),
            ("SCORER BM25STD.NORM", plain["k1"] / plain["k0"]),
            ("SCORER BM25STD.NORM SORTBY a DESC LIMIT 0 1", plain["k1"] / plain["k0"]),
        ):
            self.assertAlmostEqual(self.scores("red", options)["k1"], expected, places=4)

    def test_payloads(self):
        self.create("PAYLOAD_FIELD p SCHEMA a TAG")
        self.put("a", "x", "x", "x")
        self.put("p", "ab", "aa")
        self.assertEqual(
            self.search("*", "PAYLOAD aa SCORER HAMMING WITHSCORES WITHPAYLOADS"),
            [3, "k1", "1", "aa", ["a", "x"]]
            + ["k0", "0.3333333333333333", "ab", ["a", "x"]]
            + ["k2", "0", None, ["a", "x"]],
        )

    def test_random_queries_with_synonyms_and_random_spelling_equal_a_scan(self):
        for is_json in (False, True):
            model = Model("m%d" % is_json, is_json, random.Random(5), keys=60)
            self.client.must(*model.create())
            model.add_synonyms(self.client)
            for _ in range(2):
                model.change(self.client, 80)
                model.check(self.reader, 30)
                for _ in range(5):
                    model.check_spelling(self.reader)

    def test_synonyms(self):
        self.create("SCHEMA a TEXT")
        self.client.must("FT.SYNUPDATE", "i", "g1", "SKIPINITIALSCAN", "Boy", "child")
        self.put("a", "a boy", "the child", "offspring")
        self.reader.must("FT.SYNUPDATE", "i", "g2", "offspring", "child")
        dumped = pairs(text_of(self.client.must("FT.SYNDUMP", "i")))
        self.assertEqual(dumped, {"boy": ["g1"], "child": ["g1", "g2"], "offspring": ["g2"]})
        self.assertEqual(self.found("boy"), ["k0", "k1"])
        self.assertEqual(self.found("child"), ["k0", "k1", "k2"])
        self.assertEqual(self.found("child", "VERBATIM"), ["k1"])
        self.assertEqual(self.search("child", "HIGHLIGHT INKEYS 1 k0")[2], ["a", "a <b>boy</b>"])
        self.refused("SKIPINITIALSCAN", "FT.SYNUPDATE", "i", "g1", "SKIPINITIALSCAN", "lad")
        self.refused("1 to 256 bytes at argument 4", "FT.SYNUPDATE", "i", "g1", "lad", "x" * 257)
        self.client.must("FT.ALTER", "i", "SCHEMA", "ADD", "b", "TAG")
        self.assertEqual(self.found("boy"), ["k0", "k1"])
        self.client.must("FT.DROPINDEX", "i")
        self.create("SCHEMA a TEXT")
        self.assertEqual(self.reader.must("FT.SYNDUMP", "i"), [])

    def test_spelling_with_dictionaries(self):
        def checked(*words):
            return text_of(self.reader.must("FT.SPELLCHECK", "i", *words))

        self.create("SCHEMA a TEXT b TEXT")
        self.put("a", "name1", "name2", "name2", "other")
        self.client.must("HSET", "k2", "b", "name2")
        known = [["0.5", "name2"], ["0.25", "name1"]]
        self.assertEqual(checked("Name other"), [["TERM", "name", known]])
        self.assertEqual(checked("@b:name"), [["TERM", "name", known[:1]]])
        self.assertEqual(self.client.must("FT.DICTADD", "d", "name1", "name3", "slang"), 3)
        self.assertEqual(self.reader.must("FT.DICTADD", "d", "name3", "gone"), 1)
        self.assertEqual(self.client.must("FT.DICTDEL", "d", "gone", "absent"), 1)
        both = "TERMS INCLUDE d TERMS EXCLUDE d".split()
        self.assertEqual(checked("name slang", *both), [["TERM", "name", known + [["0", "name3"]]]])
        self.refused("Dict does not exist: e", "FT.SPELLCHECK", "i", "x", "TERMS", "EXCLUDE", "e")
        self.refused("from 1 to 4 at argument 4", "FT.SPELLCHECK", "i", "x", "DISTANCE", 5)
        self.refused("100000 words", "FT.DICTADD", "d", *range(100_001))
        self.client.must("FT.DROPINDEX", "i")
        self.assertEqual(self.reader.must("FT.DICTDUMP", "d"), [b"name1", b"name3", b"slang"])
        self.client.must("FLUSHALL")
        self.assertEqual(self.reader.must("FT.DICTDUMP", "d"), [])

    def test_words_that_sound_alike(self):
        self.create("SCHEMA a TEXT PHONETIC dm:en b TEXT")
        self.put("a", "Morfix 2015", "Jon Smith", "knight")
        self.client.must("HSET", "k3", "b", "morfix")
        self.assertEqual(self.found("morphix"), ["k0"])
        self.assertEqual(self.found("nite|1984"), ["k2"])
        self.assertEqual(self.search("john smyth", "HIGHLIGHT")[2][1], "<b>Jon</b> <b>Smith</b>")
        self.assertEqual(self.found("@a:morphix=>{$phonetic: false}"), [])
        self.assertEqual(self.found("@a:morphix=>{$phonetic: true}", "VERBATIM"), ["k0"])
        self.refused("offset", "FT.SEARCH", "i", "@b:morphix=>{$phonetic: true}")

    def test_chinese(self):
        self.create("LANGUAGE chinese SCHEMA a TEXT")
        self.put("a", "Redis支持主从同步。数据可以复制。", "那時，大地空虛混沌", "那时没有数据")
        self.assertEqual(self.found("redis"), ["k0"])
        self.assertEqual(self.found("数据"), ["k0", "k2"])
        self.assertEqual(self.found("同步数据"), ["k0"])
        self.assertEqual(self.found('"没有数据"'), ["k2"])
        self.assertEqual(self.found("那时"), ["k1", "k2"])
        self.assertEqual(self.found("那時"), ["k1", "k2"])
        self.assertEqual(self.search("同步", "HIGHLIGHT")[2][1], "Redis支持主从<b>同步</b>。数据可以复制。")
        self.assertEqual(self.search("同步", "SUMMARIZE LEN 2")[2][1], "主从同步。数... ")

    def test_shapes_on_the_sphere(self):
        def lying(relation, shape):
            reply = self.search("@g:[%s $s]" % relation, "NOCONTENT PARAMS 2 s", shape)
            return reply[1:]

        self.create("SCHEMA g GEOSHAPE")
        # The northern edge of the first bulges to 63.43 degrees. The second has a hole, and
        # crosses the antimeridian.
        band = "POLYGON((-30 0, 30 0, 30 60, -30 60, -30 0))"
        fiji = "POLYGON((175 -20, -175 -20, -175 -10, 175 -10), (-179 -16, -178 -16, -178 -15))"
        self.put("g", band, fiji, "POINT(-177 -12)", "POLYGON((0 0, 1 1, 1 0, 0 1))", "POINT(0 91)")
        self.assertEqual(lying("CONTAINS", "POINT(0 63.43)"), ["k0"])
        self.assertEqual(lying("CONTAINS", "POINT(0 63.44)"), [])
        self.assertEqual(lying("CONTAINS", "POINT(-177 -15)"), ["k1"])
        self.assertEqual(lying("CONTAINS", "POINT(-178.1 -15.9)"), [])
        self.assertEqual(lying("WITHIN", fiji), ["k1", "k2"])
        self.assertEqual(lying("INTERSECTS", "POLYGON((30 5, 40 5, 40 9, 30 9))"), ["k0"])
        self.assertEqual(lying("DISJOINT", band), ["k1", "k2"])
        self.assertEqual(pairs(self.reader.must("FT.INFO", "i"))[b"hash_indexing_failures"], 2)
        many = ",".join("%f 0" % (n / 1000) for n in range(20_001))
        zigzag = ",".join("%f %f" % (n / 1e6 + n % 2 / 100, n % 2 / 100) for n in range(5001))
        for error, shape in (
            ("side by side", "POLYGON((%s, 0 -0.01))" % zigzag),
            ("offset 0", "GEOMETRYCOLLECTION(" * 10_000),
            ("offset 7", "POINT(1 x)"),
            ("three corners", "POLYGON((0 0, 1 1, 0 0))"),
            ("Self-intersection", "POLYGON((0 0, 1 1, 1 0, 0 1))"),
            ("around a pole", "POLYGON((0 80, 120 80, -120 80))"),
            ("20000 points", "POLYGON((%s))" % many),
        ):
            self.refused(error, "FT.SEARCH", "i", "@g:[WITHIN $s]", "PARAMS", 2, "s", shape)
        self.refused("offset 4", "FT.SEARCH", "i", "@g:[NEAR $s]")

    def test_the_work_on_shapes_has_limits(self):
        def comb(teeth, form):
            corners = ((0, 0), (9000, 0), (9000, 1), (0, 1))
            points = [(x, 2 * n + y) for n in range(teeth) for x, y in corners]
            points += (-1, 2 * teeth), (-1, -1)
            return "POLYGON((%s))" % ",".join(form.format(*point) for point in points)

        self.create("SCHEMA g GEOSHAPE FLAT")
        self.put("g", comb(400, "{0} {1}"))
        query = "FT.SEARCH", "i", "@g:[INTERSECTS $s]", "NOCONTENT", "PARAMS", 2, "s"
        self.assertEqual(self.reader.must(*query, comb(100, "{1} {0}")), [1, b"k0"])
        self.assertEqual(self.reader.must(*query, comb(400, "{0} {1}")), [1, b"k0"])
        self.refused("200000 pairs", *query, comb(400, "{1} {0}"))
        holes = ",(0 0, 1 0, 0 1)" * 2000
        self.refused("holes times", *query, comb(900, "{0} {1}")[:-1] + holes + ")")
        several = "FT.EXPLAIN", "i", "@g:[WITHIN $s] " * 16, "PARAMS", 2, "s", comb(900, "{0} {1}")
        self.refused("Timeout limit", *several, "TIMEOUT", 1)

    def test_the_compression_of_hnsw_is_accepted(self):
        field = "SCHEMA v VECTOR HNSW 12 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 "
        field += "TRAINING_THRESHOLD 0 RERANK TRUE COMPRESSION "
        self.assertIn(b"SQ8", self.client.call("FT.CREATE", "i", *field.split(), "LVQ8"))
        self.create(field + "SQ8")
        self.put("v", blob([5, 5]), blob([1, 1]))
        reply = self.search("*=>[KNN 1 @v $q]", "NOCONTENT PARAMS 2 q", blob([0, 0]))
        self.assertEqual(reply, [1, "k1"])

    def test_a_vamana_schema_is_told_as_it_was_given(self):
        options = "TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 COMPRESSION leanvec4x8 GRAPH_MAX_DEGREE 9"
        self.create("SCHEMA v VECTOR SVS-VAMANA 10 " + options)
        self.put("v", blob([5, 5]), blob([1, 1]))
        query = "*=>[KNN 1 @v $q SEARCH_WINDOW_SIZE 20]"
        self.assertEqual(self.search(query, "NOCONTENT PARAMS 2 q", blob([0, 0])), [1, "k1"])
        told = pairs(pairs(text_of(self.reader.must("FT.INFO", "i")))["attributes"][0])
        self.assertEqual(
            [told[name] for name in ("algorithm", "compression", "graph_max_degree")],
            ["SVS-VAMANA", "LeanVec4x8", 9],
        )

    def test_a_profile_and_an_explained_score(self):
        self.create("INDEXALL ENABLE SCHEMA a TEXT")
        self.put("a", "red dog", "red cat", "blue dog")
        profile = "FT.PROFILE", "i", "SEARCH", "QUERY", "red dog"
        rows, details = text_of(self.reader.must(*profile, "FORMAT", "STRING"))
        self.assertEqual(rows, self.search("red dog"))
        shards = [pairs(shard) for shard in pairs(details)["Shards"]]
        tree = pairs(shards[0]["Iterators profile"])
        terms = [pairs(child)["Term"] for child in tree["Child iterators"]]
        self.assertEqual((tree["Type"], terms), ("INTERSECT", ["red", "dog"]))
        found = [pairs(shard["Result processors profile"][0]) for shard in shards]
        self.assertEqual(sum(each["Results processed"] for each in found), 1)
        self.refused("at argument 5", *profile, "WRONG")
        self.refused("cursor", "FT.PROFILE", "i", "AGGREGATE", "QUERY", "*", "WITHCURSOR")
        self.refused("not loaded", "FT.PROFILE", "i", "SEARCH", "QUERY", "*", "SORTBY", "b")
        score, (_, lines) = self.search("red dog", "NOCONTENT WITHSCORES EXPLAINSCORE")[2]
        self.assertAlmostEqual(float(score), sum(float(line.split()[1]) for line in lines))
        self.assertIn("in 2 of 3 documents", lines[0])

    @heavy
    def test_a_temporary_index_goes_with_its_documents_once_it_is_idle(self):
        self.client.must(*"FT.CREATE used TEMPORARY 6 PREFIX 1 u SCHEMA a TAG".split())
        self.client.must(*"FT.CREATE written TEMPORARY 6 PREFIX 1 w SCHEMA a TAG".split())
        self.create("TEMPORARY 8 PREFIX 1 k SCHEMA a TAG")
        self.put("a", "x", "y")
        self.client.must("HSET", "u1", "a", "x")

        def is_gone():
            self.assertEqual(self.reader.must("FT.SEARCH", "used", "*", "NOCONTENT"), [1, b"u1"])
            self.reader.must("HINCRBY", "w1", "a", 1)
            return b"i" not in self.reader.must("FT._LIST")

        await_true("the index is gone", is_gone)
        self.assertEqual(sorted(self.reader.must("KEYS", "*")), [b"u1", b"w1"])
        self.assertEqual(sorted(self.reader.must("FT._LIST")), [b"used", b"written"])

    def test_an_expiry_that_is_out_of_date_deletes_nothing(self):
        self.create("SCHEMA a TAG")
        self.put("a", "x")
        self.refused("in use again", "FT._DROPINDEXIFX", "i", "DD", "1-0")
        self.assertEqual(self.found("*"), ["k0"])

    def test_a_temporary_index_needs_the_right_to_write(self):
        self.client.must("ACL", "SETUSER", "looker", "on", "nopass", "%R~*", "+@all")
        self.addCleanup(self.client.must, "ACL", "DELUSER", "looker")
        self.reader.must("AUTH", "looker", "any")
        self.refused("NOPERM", *"FT.CREATE i TEMPORARY 1 SCHEMA a TAG".split())
        self.client.must("ACL", "SETUSER", "looker", "~*", "-ft.dropindex")
        self.refused("NOPERM", *"FT.CREATE i TEMPORARY 1 SCHEMA a TAG".split())
        self.reader.must(*"FT.CREATE i SCHEMA a TAG".split())

    def test_the_aliases_of_an_index(self):
        self.create("SCHEMA a TAG")
        self.client.must("FT.CREATE", "j", "SCHEMA", "a", "TAG")
        self.assertEqual(self.reader.must("FT.ALIASLIST", "i"), [])
        for alias, name in ("a", "i"), ("b", "j"), ("c", "i"):
            self.client.must("FT.ALIASADD", alias, name)
        self.assertEqual(self.reader.must("FT.ALIASLIST", "i"), [b"a", b"c"])
        self.refused("Unknown index", "FT.ALIASLIST", "none")

    def hybrid(self, name, text, vector, *options):
        words = "FT.HYBRID", name, "SEARCH", text, *options, "PARAMS", 2, "q", blob(vector)
        reply = pairs(text_of(self.reader.must(*words)))
        self.assertEqual(list(reply), ["total_results", "results", "warnings", "execution_time"])
        return reply["total_results"], [pairs(row) for row in reply["results"]]

    def test_random_hybrid_searches_equal_the_fusion_of_two_searches(self):
        draw = random.Random(4)
        for name in "hj":
            model = Model(name, name == "j", draw)
            self.client.must(*model.create())
            model.change(self.client, 200)
            for _ in range(30):
                self.check_hybrid(model, draw)

    def check_hybrid(self, model, draw):
        text, vector, window = model.text_clause()[0], model.vector(), draw.randint(1, 30)
        scorer = "SCORER", draw.choice(["BM25STD", "BM25STD.NORM", "TFIDF"])
        words = "FT.SEARCH", model.name, text, "DIALECT", 2, *scorer, "WITHSCORES", "NOCONTENT"
        by_text = pairs(text_of(self.reader.must(*words, "LIMIT", 0, window))[1:])
        least, size = draw.randint(-10, 5), draw.randint(1, 25)
        near = sorted(
            (distance(doc, vector), key)
            for key, doc in model.docs.items()
            if "v" in doc and doc.get("n", -99) >= least
        )
        if draw.random() < 0.5:
            how, near = ("KNN", 2, "K", size), near[:size]
        else:
            how, near = ("RANGE", 2, "RADIUS", size), [each for each in near if each[0] <= size]
        by_vector = {key: 1 / (1 + far) for far, key in near[:window]}
        is_linear = draw.random() < 0.5
        fused = dict.fromkeys([*by_text, *by_vector], 0)
        for weight, scores in (0.25, by_text), (2, by_vector):
            for place, (key, score) in enumerate(scores.items()):
                fused[key] += weight * float(score) if is_linear else 1 / (5 + place + 1)
        method = ("LINEAR", 6, "ALPHA", 0.25, "BETA", 2) if is_linear else ("RRF", 4, "CONSTANT", 5)
        options = *scorer, "VSIM", "@v", "$q", *how, "FILTER", "@n:[%d +inf]" % least
        options += "COMBINE", *method, "WINDOW", window
        total, rows = self.hybrid(model.name, text, vector, *options)
        best = sorted(fused, key=lambda key: (-fused[key], key))[:10]
        self.assertEqual((total, [row["__key"] for row in rows]), (len(fused), best), options)
        for row in rows:
            self.assertAlmostEqual(float(row["__score"]), fused[row["__key"]])

    def test_hybrid_rows_have_aliases_and_go_through_a_pipeline(self):
        shape = "VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC COSINE"
        self.create("SCHEMA a TEXT n NUMERIC v " + shape)
        self.put("a", "red", "red red", "blue")
        self.put("n", 5, 20, 100)
        self.put("v", blob([0, 1]), blob([-1, 0]), blob([1, 0]))

        def rows(options):
            return self.hybrid("i", "red", [1, 0], *options.split())[1]

        self.assertEqual(
            rows(
                "SCORER DISMAX YIELD_SCORE_AS t VSIM @v $q KNN 2 K 2 YIELD_SCORE_AS s "
                "COMBINE LINEAR 2 YIELD_SCORE_AS c LOAD 3 @n AS m"
            ),
            [
                {"c": "0.7", "m": "100", "s": "1"},
                {"c": "0.65", "m": "5", "t": "1", "s": "0.5"},
                {"c": "0.6", "m": "20", "t": "2"},
            ],
        )
        self.assertEqual(
            rows("VSIM @v $q LOAD 1 @n LIMIT 0 1 APPLY @n*2 AS d FILTER @d<99 SORTBY 2 @d DESC"),
            [{"n": "20", "d": "40"}],
        )
        self.assertEqual(rows("VSIM @v $q GROUPBY 0 REDUCE SUM 1 @n AS s"), [{"s": "125"}])
        words = "SEARCH red SCORER DISMAX VSIM @v $q WITHCURSOR COUNT 2 PARAMS 2 q".split()
        cursors = pairs(self.reader.must("FT.HYBRID", "i", *words, blob([1, 0])))
        expected = {b"SEARCH": [["k1 2", "k0 1"]], b"VSIM": [["k2 1", "k0 0.5"], ["k1 0"]]}
        for search, pages in expected.items():
            cursor = cursors[search]
            for page in pages:
                reply, cursor = text_of(self.reader.must("FT.CURSOR", "READ", "i", cursor))
                self.assertEqual(["%(__key)s %(__score)s" % pairs(row) for row in reply[1:]], page)
            self.assertEqual(cursor, 0)
        for error, options in (
            ("VECTOR field at argument 5", "VSIM @n $q"),
            ("No such parameter", "VSIM @v $other"),
            ("K among the counted", "VSIM @v $q KNN 0"),
            ("BETA", "VSIM @v $q COMBINE LINEAR 2 ALPHA 1"),
            ("no further steps", "VSIM @v $q WITHCURSOR LIMIT 0 1"),
        ):
            words = "SEARCH", "red", *options.split(), "PARAMS", 2, "q", blob([1, 0])
            self.refused(error, "FT.HYBRID", "i", *words)


class OneNode(Answers, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Dyno())

    def setUp(self):
        self.client = self.reader = self.enterContext(self.node.client())
        self.client.must("FLUSHALL")


class ThreeRacks(Answers, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(Ring(nodes=2, base=[]))
        await_ready(cls.ring)

    def setUp(self):
        self.client = self.enterContext(self.ring.client(self.ring.nodes[0]))
        self.reader = self.enterContext(self.ring.client(self.ring.nodes[3]))
        self.client.must("FLUSHALL")


class Starts(unittest.TestCase):
    def test_a_restart_keeps_the_rules_of_an_index(self):
        create = "FT.CREATE i SKIPINITIALSCAN FILTER @n>1 LANGUAGE_FIELD l SCHEMA a TEXT"
        with Node() as node:
            with node.client() as client:
                client.must("HSET", "k1", "n", 1, "a", "kindern", "l", "german")
                client.must(*create.split())
                client.must("HSET", "k2", "n", 2, "a", "kindern", "l", "german")
            node.kill()
            node.start()
            with node.client() as client:
                reply = client.must("FT.SEARCH", "i", "kinder", "LANGUAGE", "german", "NOCONTENT")
                self.assertEqual(reply, [1, b"k2"])
                client.must("FT.DROPINDEX", "i", "DD")
                self.assertEqual(client.must("KEYS", "*"), [b"k1"])

    def test_a_restart_keeps_synonyms_and_dictionaries(self):
        with Node() as node:
            with node.client() as client:
                client.must(*"FT.CREATE i SCHEMA a TEXT".split())
                client.must(*"FT.SYNUPDATE i g boy child".split())
                client.must(*"FT.DICTADD d slang".split())
                client.must("HSET", "k", "a", "boy")
            node.kill()
            node.start()
            with node.client() as client:
                self.assertEqual(client.must("FT.SEARCH", "i", "child", "NOCONTENT"), [1, b"k"])
                self.assertEqual(client.must("FT.DICTDUMP", "d"), [b"slang"])

    @heavy
    def test_the_founder_of_a_ring_hears_that_a_temporary_index_is_used_elsewhere(self):
        with SingleNode() as ring:
            self.assertEqual(ring.create(), b"OK")
            with ring.client(ring.join()) as client:
                client.must(*"FT.CREATE used TEMPORARY 5 PREFIX 1 u SCHEMA a TAG".split())
                client.must(*"FT.CREATE idle TEMPORARY 7 PREFIX 1 k SCHEMA a TAG".split())

                def is_gone():
                    client.must("FT.EXPLAIN", "used", "*")
                    return b"idle" not in client.must("FT._LIST")

                await_true("the index is gone", is_gone)
                self.assertEqual(client.must("FT._LIST"), [b"used"])

    def test_the_settings_of_redis_modules_are_read(self):
        lines = "search-timeout 500", "search-default-dialect 2", "bf-error-rate 0.001"
        ignored = "search-workers 4", "search-_numeric-compress no"
        with tempfile.TemporaryDirectory() as folder:
            path = os.path.join(folder, "redis.conf")
            with open(path, "w") as file:
                file.write("\n".join([*lines, *ignored, "search-on-timeout fail", ""]))
            words = [*local_ring.SERVER, path, "--dir", folder, "--check-config"]
            done = subprocess.run(words, capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, 0, done.stderr)
        flags = [word for line in lines for word in ("--" + line).split()]
        flags += "--loadmodule", "redisearch.so", "MAXSEARCHRESULTS", "-1", "MINPREFIX", "3"
        with Dyno(*flags) as node, node.client() as client:
            self.assertEqual(client.must("FT.CONFIG", "GET", "MINPREFIX"), [[b"MINPREFIX", b"3"]])
            for name, value in map(str.split, lines):
                self.assertEqual(text_of(client.must("CONFIG", "GET", name)), [name, value])
            client.must("BF.ADD", "a", "x")
            client.must("BF.RESERVE", "b", 0.001, 100)
            self.assertEqual(*(client.must("BF.INFO", key, "SIZE") for key in "ab"))

    def test_a_search_has_the_time_that_is_set(self):
        with Dyno("--search-timeout", "1") as node, node.client() as client:
            words = " ".join("w%d" % i for i in range(1000))
            client.pipeline([("HSET", "k%d" % i, "w", words) for i in range(500)])
            client.must("FT.CREATE", "i", "SCHEMA", "w", "TEXT")
            self.assertEqual(client.must("FT.SEARCH", "i", "*", "NOCONTENT", "TIMEOUT", 0)[0], 500)
            self.assertEqual(client.call("FT.SEARCH", "i", "w*"), b"Timeout limit was reached")


if __name__ == "__main__":
    durable_node.SERVER = local_ring.SERVER
    local_ring.main()
