# SPDX-License-Identifier: Apache-2.0
"""The quick start of RedisVL, its hybrid queries and its semantic cache. Argument: the port."""

import struct
import sys

from cases import run
from redisvl.extensions.cache.llm import SemanticCache
from redisvl.index import SearchIndex
from redisvl.query import (
    AggregateHybridQuery,
    CountQuery,
    FilterQuery,
    HybridQuery,
    TextQuery,
    VectorQuery,
    VectorRangeQuery,
)
from redisvl.query.filter import Geo, GeoRadius, Num, Tag, Text
from redisvl.utils.vectorize import CustomTextVectorizer

URL = "redis://127.0.0.1:" + sys.argv[1]
USERS = [
    ("john", 1, "engineer", "high", "-122.4,37.7", [0.1, 0.1, 0.5]),
    ("mary", 2, "eye doctor", "low", "-122.4,37.8", [0.1, 0.2, 0.5]),
    ("joe", 3, "dentist", "medium-low", "-110.0,37.3", [0.9, 0.9, 0.1]),
]


def quick_start(storage, algorithm):
    shape = {"dims": 3, "distance_metric": "cosine", "algorithm": algorithm, "datatype": "float32"}
    kinds = {"user": "tag", "age": "numeric", "job": "text", "credit": "tag", "at": "geo"}
    fields = [{"name": name, "type": kind} for name, kind in kinds.items()]
    fields.append({"name": "v", "type": "vector", "attrs": shape})
    schema = {"index": {"name": "users", "prefix": "u", "storage_type": storage}, "fields": fields}
    index = SearchIndex.from_dict(schema, redis_url=URL)
    index.create(overwrite=True)
    records = [dict(zip([*kinds, "v"], user)) for user in USERS]
    for record in records if storage == "hash" else []:
        record["v"] = struct.pack("3f", *record["v"])
    index.load(records)

    def users(query):
        return [row["user"] for row in index.query(query)]

    near = [0.1, 0.1, 0.5], "v", ["user"]
    assert users(VectorQuery(*near, num_results=3)) == ["john", "mary", "joe"]
    chosen = (Tag("credit") != "high") & (Num("age") >= 2) & (Text("job") % "doct*")
    assert users(VectorQuery(*near, filter_expression=chosen)) == ["mary"]
    assert users(VectorRangeQuery(*near, distance_threshold=0.1)) == ["john", "mary"]
    assert users(FilterQuery(Tag("credit") == "medium-low", ["user"])) == ["joe"]
    assert users(TextQuery("doctors", "job", return_fields=["user"], stopwords=None)) == ["mary"]
    both = "dentist", "job", near[0], "v"
    shown = {"return_fields": ["user"], "stopwords": None}
    scores = {"yield_%s_score_as" % each: each for each in ("text", "vsim", "combined")}
    linear = HybridQuery(*both, combination_method="LINEAR", linear_alpha=0.1, **shown, **scores)
    assert users(linear) == ["john", "mary", "joe"]
    assert set(index.query(linear)[2]) == {"user", "text", "vsim", "combined"}
    ranked = HybridQuery("engineer", *both[1:], filter_expression=Num("age") <= 2, **shown)
    assert users(ranked) == ["john", "mary"]
    assert users(AggregateHybridQuery(*both, alpha=0.9, **shown)) == ["john", "mary", "joe"]
    assert index.query(CountQuery(Geo("at") == GeoRadius(-122.4, 37.7, 20, "km"))) == 2
    assert index.info()["num_docs"] == 3
    found = SearchIndex.from_existing("users", redis_url=URL)
    assert found.schema.field_names == index.schema.field_names
    index.delete(drop=True)
    assert not index.exists() and not index.client.keys("u:*")


def hashes():
    quick_start("hash", "flat")


def documents():
    quick_start("json", "hnsw")


def vamana():
    quick_start("hash", "svs-vamana")


def semantic_cache():
    vectorizer = CustomTextVectorizer(lambda text: [text.count(each) + 0.1 for each in "aeiou"])
    cache = SemanticCache("cache", redis_url=URL, distance_threshold=0.1, vectorizer=vectorizer)
    cache.store("banana", "yellow")
    assert [hit["response"] for hit in cache.check("papaya")] == ["yellow"]
    assert cache.check("zoo") == []
    cache.delete()


run(hashes, documents, vamana, semantic_cache)
