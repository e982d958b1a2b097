#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Definitions of indexes and JSON documents on their way from and to Redis."""

import json
import unittest

import local_ring
from moved_data import Dyno, download, import_file
from rdb_modules import module_data, module_payload
from search import described, models
from search_model import pairs
from tally import heavy

OFFSETS, FIELDS, STOPWORDS, FREQUENCIES, HIGHLIGHTS, SYNONYMS = 1, 2, 8, 16, 64, 256
USUAL = OFFSETS + FIELDS + FREQUENCIES + HIGHLIGHTS


def redis_file(*records):
    return b"REDIS0009" + b"".join(records) + b"\xff" + bytes(8)


def indexes(version, *definitions):
    return module_data("ft_index0", version, 1, len(definitions), *sum(definitions, ()))


def rule(version, language=0):
    return 1, "k", 0, 0, 0, 0, 1.0, language, *((0,) if version >= 24 else ())


def take(node, data, *flags):
    with open(node.path("redis.rdb"), "wb") as file:
        file.write(data)
    done = import_file(node, node.path("redis.rdb"), *flags)
    return done.returncode, done.stdout + done.stderr


class Imports(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Dyno())

    def setUp(self):
        self.client = self.enterContext(self.node.client())
        self.client.must("FLUSHALL")

    def check(self, record, name, same):
        code, text = take(self.node, redis_file(record))
        self.assertEqual(code, 0, text)
        imported = described(self.client, name)
        self.client.must("FLUSHALL")
        self.client.must("FT.CREATE", "i", *same.split())
        self.assertEqual(imported, described(self.client))
        self.client.must("FLUSHALL")

    def test_definitions_come_with_files_of_redis(self):
        # From RediSearch 2.4 to Redis 8.12.
        for version in range(19, 30):
            with self.subTest(version):
                self.check_file_of_redis(version)

    def check_file_of_redis(self, version):
        size, several = (8,) * (version >= 20), (0,) * (version >= 21)
        tag = "t", 1, "$.t", 8, 512 + 1, 0, 1, ""
        text = "$.w", 0, 1, 2, -1, 0, 2.0
        tiers = (1,) if version < 22 else (2, 1, 0)
        links = (1024, 12, 100, 10) if version < 25 else (12, 100, 10, 0.01)
        links += (1, 10240) * (version >= 28) + (1,) * (version >= 27)
        graph = "v", 1, "$.v", 16, 0, -1, *size, *tiers, 3, 3, 2, *several, *links
        flat = "$.f", 0, 16, 0, -1, *size, 0, 0, 2, 0, *several, *(1024, 1024) * (version < 25)
        index = "i", USUAL - FREQUENCIES + STOPWORDS, 4, *tag, *text, *graph, *flat
        index += "JSON", *rule(version, 9), 1, b"der", 0, 1, "other"
        same = "ON JSON PREFIX 1 k LANGUAGE german STOPWORDS 1 der NOFREQS "
        same += "SCHEMA $.t AS t TAG SORTABLE "
        same += "CASESENSITIVE INDEXMISSING $.w TEXT NOSTEM WEIGHT 2 $.v AS v VECTOR HNSW 10 "
        same += "TYPE FLOAT16 DIM 3 DISTANCE_METRIC COSINE M 12 EF_CONSTRUCTION 100 "
        same += "$.f VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2"
        self.check(indexes(version, index), "other", same)

    def test_the_fields_of_a_rule_keep_their_usual_names(self):
        fields = 1, "__language", 1, "__score", 1, "__payload"
        index = "i", USUAL, 1, "n", 2, 0, -1, "HASH", 1, "k", 0, *fields, 1.0, 0, 0, 0
        same = "PREFIX 1 k LANGUAGE_FIELD __language SCORE_FIELD __score PAYLOAD_FIELD __payload "
        self.check(indexes(17, index), "i", same + "SCHEMA n NUMERIC")

    def test_shapes_phonetics_and_vamana(self):
        vamana = "v", 0, 16, 0, -1, 8, 2, 3, 10240, 0, 2, 0, 0, 8, 40, 250, 0, 20, 0.01
        fields = *vamana, "s", 0, 32, 0, -1, 0, "w", 0, 1, 8, -1, 0, 1.0
        index = "i", USUAL + 512, 3, *fields, "HASH", *rule(25), 3_600_000, 0
        same = "PREFIX 1 k TEMPORARY 3600 SCHEMA v VECTOR SVS-VAMANA 16 TYPE FLOAT32 DIM 2 "
        same += "DISTANCE_METRIC L2 COMPRESSION LVQ8 TRAINING_THRESHOLD 10240 GRAPH_MAX_DEGREE 40 "
        same += "CONSTRUCTION_WINDOW_SIZE 250 SEARCH_WINDOW_SIZE 20 "
        same += "s GEOSHAPE FLAT w TEXT PHONETIC dm:en"
        self.check(indexes(25, index), "i", same)

    def test_synonyms_and_dictionaries_of_redisearch_2_0(self):
        synonyms = 2, "car", 1, "g1", "auto", 2, "g1", "g2"
        index = "i", USUAL + SYNONYMS, 1, "w", 1, 0, -1, 0, 1.0, "HASH", *rule(17), *synonyms, 0, 0
        before = module_data("scdtype00", 1, 1)
        after = module_data("scdtype00", 1, 2, 1, "slang", 1, "gonna", 1.0)
        code, text = take(self.node, redis_file(before, indexes(17, index), after))
        self.assertEqual((code, "left out" in text), (0, False), text)
        self.client.must("HSET", "k1", "w", "auto")
        self.assertEqual(self.client.must("FT.SEARCH", "i", "car", "NOCONTENT"), [1, b"k1"])
        groups = pairs(self.client.must("FT.SYNDUMP", "i"))
        self.assertEqual(groups, {b"car": [b"g1"], b"auto": [b"g1", b"g2"]})
        self.assertEqual(self.client.must("FT.DICTDUMP", "slang"), [b"gonna"])

    def test_a_synonym_may_be_spelled_like_the_option(self):
        synonyms = 2, "skipinitialscan", 2, "g1", "g2", "word", 1, "g1"
        index = "i", USUAL + SYNONYMS, 1, "w", 1, 0, -1, 0, 1.0, "HASH", *rule(17), *synonyms, 0, 0
        data = redis_file(indexes(17, index))
        for _ in "from Redis", "from Dyno":
            self.client.must("FLUSHALL")
            self.client.must("HSET", "k1", "w", "word")
            code, text = take(self.node, data)
            self.assertEqual(code, 0, text)
            groups = pairs(self.client.must("FT.SYNDUMP", "i"))
            self.assertEqual(groups, {b"skipinitialscan": [b"g1", b"g2"], b"word": [b"g1"]})
            self.assertEqual(download(self.node, self.node.path("own.rdb")).returncode, 0)
            with open(self.node.path("own.rdb"), "rb") as file:
                data = file.read()

    def test_an_empty_dictionary_of_suggestions_is_passed_over(self):
        def record(key, *items):
            payload = module_payload("trietype0", 1, *items)
            return payload[:1] + b"\x01" + key + payload[1:-10]

        code, text = take(self.node, redis_file(record(b"e", 0), record(b"s", 1, "a", 1.0, "")))
        self.assertEqual((code, self.client.must("KEYS", "*")), (0, [b"s"]), text)

    def test_an_index_that_cannot_be_taken_is_named(self):
        good = "good", USUAL, 1, "n", 0, 2, 0, -1, "HASH", *rule(24), 0, 0
        klingon = "odd", USUAL, 1, "n", 0, 2, 0, -1, "HASH", *rule(24, 99), 0, 0
        cut = "odd", USUAL, 1, "n", 0, 2
        for record in indexes(24, klingon, good), indexes(24, good, cut), indexes(99, klingon):
            code, text = take(self.node, redis_file(record))
            self.assertNotEqual(code, 0)
            self.assertRegex(text, "the index .odd.*--skip-unknown")
        self.client.must("FLUSHALL")
        code, text = take(self.node, redis_file(indexes(24, klingon, good)), "--skip-unknown")
        self.assertEqual((code, self.client.must("FT._LIST")), (0, [b"good"]))
        self.assertRegex(text, "left out: the index .odd")

    def test_documents_of_older_redisjson(self):
        items = 64, 6, 1, 2, "é".encode(), 4, 1.5, 8, -7, 16, b"1", 16, b"0"
        text = json.dumps({"a": [None, "é", 1.5, -7, True, False]}).encode()
        for version, *form in (
            (0, 32, 1, 128, b"a", *items),
            (2, text, 0),
            (2, text, 1, b"key", b"index"),
        ):
            payload = module_payload("ReJSON-RL", version, *form)
            self.client.must("RESTORE", "d", 0, payload, "REPLACE")
            self.assertEqual(json.loads(self.client.must("JSON.GET", "d")), json.loads(text))
        deep = (64, 1) * 200 + (1,)
        for form in deep, (64, 1 << 60), (32, 1, 1), (2, b"\xff"), (4, float("inf")), (3,):
            reply = self.client.call("RESTORE", "e", 0, module_payload("ReJSON-RL", 0, *form))
            self.assertEqual(reply, b"ERR Bad data format")


class Exports(unittest.TestCase):
    @heavy
    def test_definitions_come_with_files_of_dyno(self):
        with Dyno() as source, Dyno() as target, source.client() as client:
            model = models(client)[1]
            client.must("FT.ALIASADD", "other", "j")
            path = source.path("export.rdb")
            self.assertEqual(download(source, path).returncode, 0)
            self.assertEqual(import_file(target, path).returncode, 0)
            with Dyno("--dbfilename=export.rdb", folder=source.folder) as loaded:
                for node in target, loaded:
                    with node.client() as other:
                        model.check(other, 10)
                        self.assertEqual(described(other, "other"), described(client, "j"))

    def test_a_file_for_redis_has_definitions_in_its_form(self):
        rich = "FT.CREATE rich ON JSON PREFIX 2 a b FILTER @n>1 LANGUAGE german LANGUAGE_FIELD $.l "
        rich += "SCORE 0.5 NOFREQS TEMPORARY 3600 STOPWORDS 1 der SCHEMA $.n AS n NUMERIC SORTABLE "
        rich += "$.t[*] AS t TAG CASESENSITIVE $.w AS w TEXT PHONETIC dm:en $.s AS s GEOSHAPE "
        rich += "$.g GEO $.v AS v VECTOR HNSW 10 TYPE BFLOAT16 DIM 3 DISTANCE_METRIC IP "
        rich += "M 5 EPSILON 0.5 $.u[*] AS u VECTOR SVS-VAMANA 10 TYPE FLOAT32 DIM 8 "
        rich += "DISTANCE_METRIC L2 COMPRESSION LeanVec4x8 REDUCE 4"
        with Dyno() as source, source.client() as client:
            path = source.path("export.rdb")

            def exported():
                self.assertEqual(download(source, path).returncode, 0)
                with open(path, "rb") as file:
                    return file.read()

            client.must(*"FT.CREATE i PREFIX 1 k SCHEMA n AS m NUMERIC SORTABLE w TEXT".split())
            client.must("FT.SYNUPDATE", "i", "g", "car")
            client.must("FT.ALIASADD", "other", "i")
            fields = "m", 1, "n", 2, 1, 0, "w", 0, 1, 0, -1, 0, 1.0
            flags = USUAL + SYNONYMS + 0x4000 + 0x80000
            index = "i", flags, 2, *fields, "HASH", *rule(24), 1, "car", 1, "g", 0, 1, "other"
            self.assertNotIn(indexes(24, index)[:10], exported())
            client.must("CONFIG", "SET", "rdb.redis_indexes", "yes")
            self.assertIn(indexes(24, index), exported())

            client.must(*rich.split())
            client.must("FT.DICTADD", "slang", "gonna")
            # Without Dyno's own form, and so without a checksum.
            data = exported().replace(b"dyno-index", b"none-index")[:-8] + bytes(8)
            with Dyno() as target, target.client() as other:
                code, text = take(target, data)
                self.assertEqual(code, 0, text)
                for words in ("FT.INFO", "rich"), ("FT.SYNDUMP", "other"), ("FT.DICTDUMP", "slang"):
                    self.assertEqual(other.must(*words), client.must(*words))


if __name__ == "__main__":
    local_ring.main()
