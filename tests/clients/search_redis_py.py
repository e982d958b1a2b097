# SPDX-License-Identifier: Apache-2.0
"""The search calls of redis-py. Argument: the port."""

import struct
import sys

import redis
from cases import run
from redis.commands.search import reducers
from redis.commands.search.aggregation import AggregateRequest
from redis.commands.search.field import (
    GeoShapeField,
    NumericField,
    TagField,
    TextField,
    VectorField,
)
from redis.commands.search.index_definition import IndexDefinition, IndexType
from redis.commands.search.query import Query

client = redis.Redis(port=int(sys.argv[1]), decode_responses=True, protocol=2)
index = client.ft("py")


def create(*fields, temporary=None, **rule):
    if "py" in client.execute_command("FT._LIST"):
        index.dropindex(delete_documents=True)
    definition = IndexDefinition(prefix=["py:"], **rule)
    index.create_index(fields, definition=definition, temporary=temporary)


def found(query, **parameters):
    return [doc.id for doc in index.search(query, parameters or None).docs]


def text_and_aggregations():
    create(TextField("t"), TagField("kind"), NumericField("n", sortable=True), temporary=600)
    for n, text in enumerate(["red shoes", "blue shoes", "red hat"]):
        client.hset("py:%d" % n, mapping={"t": text, "kind": text.split()[1], "n": n})
    assert found(Query("red").sort_by("n", asc=False)) == ["py:2", "py:0"]
    assert index.search(Query("hat").highlight(tags=("[", "]"))).docs[0].t == "red [hat]"
    counted = AggregateRequest("shoes").group_by("@kind", reducers.count().alias("c"))
    assert index.aggregate(counted).rows == [["kind", "shoes", "c", "2"]]
    assert sorted(index.tagvals("kind")) == ["hat", "shoes"]
    assert int(index.info()["num_docs"]) == 3
    result, profile = index.profile(Query("red|blue").no_content())
    assert result.total == 3 and "Shards" in profile.info
    assert index.profile(counted)[0].rows == [["kind", "shoes", "c", "2"]]


def synonyms_and_spelling():
    create(TextField("t"))
    index.synupdate("young", True, "boy", "child")
    client.hset("py:1", "t", "an important boy")
    assert found(Query("child").expander("SYNONYM")) == ["py:1"]
    assert index.syndump() == {"boy": ["young"], "child": ["young"]}
    assert index.spellcheck("impornant") == {
        "impornant": [{"score": "1", "suggestion": "important"}]
    }
    assert index.dict_add("py-words", "lore", "lorem") == 2
    assert sorted(index.dict_dump("py-words")) == ["lore", "lorem"]
    assert len(index.spellcheck("lorm", include="py-words")["lorm"]) == 2
    assert index.dict_del("py-words", "lore", "lorem") == 2


def sounds_and_chinese():
    create(TextField("t", phonetic_matcher="dm:en"), language_field="l")
    client.hset("py:1", "t", "Jon")
    client.hset("py:2", mapping={"t": "数据可以从主服务器同步", "l": "chinese"})
    assert found(Query("John")) == ["py:1"]
    assert found(Query("同步数据").language("chinese")) == ["py:2"]


def shapes():
    create(GeoShapeField("g", GeoShapeField.FLAT))
    client.hset("py:small", "g", "POLYGON((1 1, 1 100, 100 100, 100 1, 1 1))")
    client.hset("py:large", "g", "POLYGON((1 1, 1 200, 200 200, 200 1, 1 1))")
    square = "POLYGON((0 0, 0 150, 150 150, 150 0, 0 0))"
    assert found(Query("@g:[WITHIN $p]").dialect(3), p=square) == ["py:small"]
    assert found(Query("@g:[CONTAINS $p]").dialect(3), p="POINT(150 150)") == ["py:large"]


def several_compressed_vectors():
    options = {"TYPE": "FLOAT32", "DIM": 2, "DISTANCE_METRIC": "L2", "COMPRESSION": "LVQ8"}
    create(VectorField("$.v[*]", "SVS-VAMANA", options, as_name="v"), index_type=IndexType.JSON)
    client.json().set("py:1", "$", {"v": [[3, 3]]})
    client.json().set("py:2", "$", {"v": [[9, 9], [1, 1]]})
    nearest = Query("*=>[KNN 2 @v $q]").no_content().dialect(2)
    assert found(nearest, q=struct.pack("2f", 0, 0)) == ["py:2", "py:1"]
    index.dropindex(delete_documents=True)


run(
    text_and_aggregations,
    synonyms_and_spelling,
    sounds_and_chinese,
    shapes,
    several_compressed_vectors,
)
