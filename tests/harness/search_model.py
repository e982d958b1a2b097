# SPDX-License-Identifier: Apache-2.0
"""Random documents and queries for FT.SEARCH, and what a scan of the documents says to them."""

import fnmatch
import itertools
import json
import math
import struct

# Each word with its stem. "the" is a stop word.
STEMS = {"run": "run", "runs": "run", "running": "run", "cat": "cat", "cats": "cat", "dog": "dog"}
STEMS.update({word: word for word in ("catalog", "red", "green", "über", "x1")})
WORDS = [*STEMS, "the"]
SYNONYMS = {"pets": ["cat", "dog", "beast"], "colours": ["red", "green"], "rivals": ["dog", "x1"]}
# Misspellings, each with the words that sound like it.
SOUNDS = {"kat": ["cat"], "wren": ["run"], "duck": ["dog"], "kotolok": ["catalog"], "zzz": []}
TEXTS = "title", "body", "name"
TAGS = ["a", "b", "ab", "new york", "x-1@y.z", "é"]
FIELDS = {
    "tags": ["TAG", "INDEXMISSING"],
    "kind": ["TAG", "SORTABLE"],
    "n": ["NUMERIC", "INDEXMISSING"],
    "title": ["TEXT", "WEIGHT", 2, "NOSTEM"],
    "body": ["TEXT"],
    "name": ["TEXT", "NOSTEM", "PHONETIC", "dm:en"],
    "at": ["GEO"],
    "area": ["GEOSHAPE", "FLAT"],
    "v": ["VECTOR", "FLAT", 6, "TYPE", "FLOAT32", "DIM", 3, "DISTANCE_METRIC", "L2"],
}


def blob(vector):
    return struct.pack("%df" % len(vector), *vector)


def pairs(flat):
    return dict(zip(flat[::2], flat[1::2]))


def words_of(doc, field):
    return [word for word in doc.get(field, "").lower().split() if word != "the"]


def all_words_of(doc):
    return {word for field in TEXTS for word in words_of(doc, field)}


def kilometres(a, b):
    lon_a, lat_a, lon_b, lat_b = map(math.radians, (*a, *b))
    along, across = math.sin((lat_b - lat_a) / 2), math.sin((lon_b - lon_a) / 2)
    share = along**2 + math.cos(lat_a) * math.cos(lat_b) * across**2
    return 2 * 6372.797560856 * math.asin(math.sqrt(share))


def distance(doc, vector):
    return min(sum((a - b) ** 2 for a, b in zip(each, vector)) for each in doc["v"])


def wkt(box):
    """A box is its west, south, east and north. That of a point has no extent."""
    west, south, east, north = box
    if west == east:
        return "POINT(%s %s)" % (west, south)
    corners = (west, south), (east, south), (east, north), (west, north), (west, south)
    return "POLYGON((%s))" % ", ".join("%s %s" % corner for corner in corners)


def is_within(inner, outer):
    """A point on the border of a polygon is not within it."""
    gaps = inner[0] - outer[0], inner[1] - outer[1], outer[2] - inner[2], outer[3] - inner[3]
    return min(gaps) > 0 if inner[0] == inner[2] and outer[0] != outer[2] else min(gaps) >= 0


def intersect(a, b):
    return a[0] <= b[2] and b[0] <= a[2] and a[1] <= b[3] and b[1] <= a[3]


RELATIONS = {
    "WITHIN": is_within,
    "CONTAINS": lambda a, b: is_within(b, a),
    "INTERSECTS": intersect,
    "DISJOINT": lambda a, b: not intersect(a, b),
}


def escaped(tag):
    return "".join(each if each.isalnum() else "\\" + each for each in tag)


def edits(a, b):
    row = list(range(len(b) + 1))
    for i, left in enumerate(a):
        above, row = row, [i + 1]
        for j, right in enumerate(b):
            row.append(min(above[j] + (left != right), above[j + 1] + 1, row[j] + 1))
    return row[-1]


def are_near(doc, fields, wanted, slop, in_order, is_kin):
    """Tries every choice of one position for each word."""
    text = [(word, field) for field in TEXTS for word in words_of(doc, field)]
    places = [
        [i for i, (word, f) in enumerate(text) if f in fields and is_kin(word, each, f)]
        for each in wanted
    ]
    return any(
        max(choice) - min(choice) - (len(choice) - 1) <= slop
        and (list(choice) == sorted(choice) if in_order else len(set(choice)) > 1)
        for choice in itertools.product(*places)
    )


class Model:
    """One index, on hashes or on JSON, whose name is the prefix of its keys."""

    def __init__(self, name, is_json, random, keys=150, is_filtered=False):
        self.name, self.is_json, self.random = name, is_json, random
        self.is_filtered = is_filtered
        self.keys = ["%s:%d" % (name, number) for number in range(keys)]
        self.docs = {}
        self.synonyms = []

    def create(self):
        words = ["FT.CREATE", self.name, "ON", "JSON" if self.is_json else "HASH"]
        words += ["PREFIX", 1, self.name + ":"]
        words += ["FILTER", "@n > -4 || @kind == 'b'", "SCHEMA"] if self.is_filtered else ["SCHEMA"]
        for name, options in FIELDS.items():
            path = "$.v[*]" if name == "v" else "$." + name
            words += [path, "AS", name, *options] if self.is_json else [name, *options]
        return words

    def add_synonyms(self, client):
        for group, words in SYNONYMS.items():
            client.must("FT.SYNUPDATE", self.name, group, *words)
            self.synonyms.append(words)

    def is_kin(self, word, wanted, field):
        if word == wanted or any(word in group and wanted in group for group in self.synonyms):
            return True
        return field == "body" and STEMS[word] == STEMS[wanted]

    def box(self):
        west, south = self.random.randint(0, 5), self.random.randint(0, 5)
        if self.random.random() < 0.3:
            return west, south, west, south
        return west, south, west + self.random.randint(1, 5), south + self.random.randint(1, 5)

    def indexed(self):
        return {
            key: doc
            for key, doc in self.docs.items()
            if not self.is_filtered or doc.get("n", -4) > -4 or doc["kind"] == "b"
        }

    def vector(self):
        return [self.random.randint(-4, 4) for _ in range(3)]

    def value(self, field):
        draw = self.random
        if field in TEXTS:
            return " ".join(draw.choices(WORDS, k=draw.randint(1, 6))).capitalize()
        return {
            "tags": draw.sample(TAGS, draw.randint(1, 3)),
            "kind": draw.choice(TAGS),
            "n": draw.randint(-20, 20) / 2,
            "at": (draw.randint(-3, 3), draw.randint(47, 53)),
            "area": self.box(),
            "v": [self.vector() for _ in range(draw.randint(1, 3) if self.is_json else 1)],
        }[field]

    def stored(self, field, value):
        if field == "at":
            return "%d,%d" % value
        if field == "area":
            return wkt(value)
        if self.is_json or field not in ("tags", "v"):
            return value
        return blob(value[0]) if field == "v" else " , ".join(value).upper()

    def write(self):
        """Changes a document, and returns the commands that do so."""
        key, dice = self.random.choice(self.keys), self.random.random()
        field = self.random.choice([name for name in FIELDS if name != "kind"])
        if dice < 0.15:
            self.docs.pop(key, None)
            return [self.random.choice([("DEL", key), ("PEXPIREAT", key, 1)])]
        if key in self.docs and dice < 0.3:
            self.docs[key].pop(field, None)
            return [("JSON.DEL", key, "$." + field) if self.is_json else ("HDEL", key, field)]
        if key in self.docs and dice < 0.6:
            self.docs[key][field] = self.value(field)
            value = self.stored(field, self.docs[key][field])
            if self.is_json:
                return [("JSON.SET", key, "$." + field, json.dumps(value))]
            return [("HSET", key, field, value)]
        names = [name for name in FIELDS if name == "kind" or self.random.random() < 0.85]
        self.docs[key] = {name: self.value(name) for name in names}
        values = {name: self.stored(name, value) for name, value in self.docs[key].items()}
        if self.is_json:
            return [("JSON.SET", key, "$", json.dumps(values))]
        return [("DEL", key), ("HSET", key, *(each for pair in values.items() for each in pair))]

    def change(self, client, count):
        replies = client.pipeline([words for _ in range(count) for words in self.write()])
        assert all(reply == b"OK" or isinstance(reply, int) for reply in replies), replies

    def text_clause(self):
        draw = self.random
        start, fields = draw.choice([("", TEXTS), ("@title:", ("title",))])
        word, other = draw.choices(list(STEMS), k=2)

        def has(test):
            return lambda doc: any(test(each, f) for f in fields for each in words_of(doc, f))

        def in_a_row(doc):
            lists = [words_of(doc, field) for field in fields]
            return any((word, other) in zip(words, words[1:]) for words in lists)

        near = draw.choices(list(STEMS), k=draw.randint(2, 3))
        slop, in_order = draw.randint(0, 3), draw.random() < 0.5
        typo, glob = "u" + word[1:], "?" + word[1:2] + "*"
        text, holds = draw.choice(
            [
                (word.upper(), has(lambda each, field: self.is_kin(each, word, field))),
                ("%" + typo + "%", has(lambda each, _: edits(each, typo) <= 1)),
                ("w'%s'" % glob, has(lambda each, _: fnmatch.fnmatchcase(each, glob))),
                (
                    "(%s)=>{$slop: %d; $inorder: %s}" % ("=".join(near), slop, in_order),
                    lambda doc: are_near(doc, fields, near, slop, in_order, self.is_kin),
                ),
                (word[:2] + "*", has(lambda each, _: each.startswith(word[:2]))),
                ("*" + word[-1:], has(lambda each, _: each.endswith(word[-1:]))),
                ('"%s the %s"' % (word, other), in_a_row),
            ]
        )
        return start + text, holds

    def leaf(self, parameters):
        draw = self.random
        tags, low, high = draw.sample(TAGS, 2), draw.randint(-10, 5), draw.randint(-5, 10)
        place, radius = self.value("at"), draw.choice([1, 150, 400])
        vector, name = self.vector(), "p%d" % len(parameters)
        parameters[name], parameters[name + "t"] = blob(vector), tags[0]
        box, relation, typo = self.box(), draw.choice(list(RELATIONS)), draw.choice(list(SOUNDS))
        parameters[name + "s"] = wkt(box)
        return draw.choice(
            [
                (
                    "@area:[%s $%ss]" % (relation, name),
                    lambda doc: "area" in doc and RELATIONS[relation](doc["area"], box),
                ),
                (typo, lambda doc: set(SOUNDS[typo]) & set(words_of(doc, "name"))),
                self.text_clause(),
                self.text_clause(),
                self.text_clause(),
                (
                    "@tags:{%s | %s}" % tuple(map(escaped, tags)),
                    lambda doc: set(tags) & set(doc.get("tags", ())),
                ),
                ("@kind:{$%st}" % name, lambda doc: doc["kind"] == tags[0]),
                ("@kind:{a*}", lambda doc: doc["kind"].startswith("a")),
                ("@n:[(%d %d]" % (low, high), lambda doc: low < doc.get("n", math.nan) <= high),
                ("@n:[-inf (%d]" % high, lambda doc: doc.get("n", math.nan) < high),
                ("ismissing(@n)", lambda doc: "n" not in doc),
                (
                    "@at:[%d %d %d km]" % (*place, radius),
                    lambda doc: "at" in doc and kilometres(doc["at"], place) <= radius,
                ),
                (
                    "@v:[VECTOR_RANGE 20 $%s]" % name,
                    lambda doc: "v" in doc and distance(doc, vector) <= 20,
                ),
            ]
        )

    def clause(self, depth, parameters):
        dice = self.random.random()
        if depth == 0 or dice < 0.3:
            return self.leaf(parameters)
        left, first = self.clause(depth - 1, parameters)
        right, second = self.clause(depth - 1, parameters)
        if dice < 0.55:
            return "(%s) (%s)" % (left, right), lambda doc: first(doc) and second(doc)
        if dice < 0.8:
            return "(%s)|(%s)" % (left, right), lambda doc: first(doc) or second(doc)
        if dice < 0.9:
            return "(%s) ~(%s)" % (left, right), first
        return "-(%s)" % left, lambda doc: not first(doc)

    def query(self):
        """The command, the total, and the keys of its page. They are None if scores order them."""
        draw, parameters = self.random, {}
        text, holds = self.clause(2, parameters)
        keys = sorted(key for key, doc in self.indexed().items() if holds(doc))
        order = draw.choice(["n", "kind", "body", None])
        if draw.random() < 0.25:
            vector, count = self.vector(), draw.randint(0, 12)
            parameters["q"] = blob(vector)
            text = "(%s)=>[KNN %d @v $q AS d]" % (text, count)
            keys = [key for key in keys if "v" in self.docs[key]]
            keys = sorted(keys, key=lambda key: distance(self.docs[key], vector))[:count]
        words = ["FT.SEARCH", self.name, text, "DIALECT", draw.randint(1, 2), "RETURN", 1, "kind"]
        words += ["PARAMS", 2 * len(parameters), *(x for pair in parameters.items() for x in pair)]
        if order:
            descends = draw.random() < 0.5
            words += ["SORTBY", order, "DESC" if descends else "ASC"]
            having = sorted(key for key in keys if order in self.docs[key])
            having.sort(key=lambda key: self.docs[key][order], reverse=descends)
            keys = having + sorted(set(keys) - set(having))
        elif "q" not in parameters:
            return words + ["LIMIT", 0, 1000], keys, None
        offset, count = draw.choice([(0, 10), (3, 5), (0, 0), (0, 1000)])
        return words + ["LIMIT", offset, count], keys, keys[offset : offset + count]

    def judge(self, query, reply):
        words, keys, page = query
        assert isinstance(reply, list), (words, reply)
        found = [key.decode() for key in reply[1::2]]
        assert reply[0] == len(keys), (words, reply[0], len(keys))
        assert sorted(found) == keys if page is None else found == page, (words, found, page)
        kinds = [[b"kind", self.docs[key]["kind"].encode()] for key in found]
        assert reply[2::2] == kinds, (words, reply)

    def check_spelling(self, client):
        typo, reach = self.random.choice(list(STEMS))[1:] + "q", self.random.randint(1, 4)
        texts = [all_words_of(doc) for doc in self.indexed().values()]
        shares = {word: sum(word in text for text in texts) / len(texts) for word in STEMS}
        near = [word for word in STEMS if shares[word] and edits(word, typo) <= reach]
        near.sort(key=lambda word: (-shares[word], word))
        [(_, _, proposals)] = client.must("FT.SPELLCHECK", self.name, typo, "DISTANCE", reach)
        found = [(word.decode(), float(score)) for score, word in proposals]
        assert found == [(word, shares[word]) for word in near], (typo, reach, found)

    def check(self, client, count):
        for _ in range(count):
            query = self.query()
            self.judge(query, client.call(*query[0]))
