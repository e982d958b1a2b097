# SPDX-License-Identifier: Apache-2.0
"""Sound commands on keys that were filled for them: in the families these hardly find anything.

A scene has three paragraphs of templates: all of the first are run, some of the second, and all of
the third, which read what has become of the keys and remove them.
"""

SCENES = {}

SCENES["sort"] = r"""
RPUSH l {<few> <few>}
SADD s {<few> <few>}
ZADD z {<si> <few> <si> <few>}
MSET w0 30 w1 -1.5 w2 4 w3 1e2
HSET h0 f 9
HSET h1 f 10
HSET h2 f -2
HSET h3 f 0.5

4* (SORT | SORT_RO) (l | s | z) [BY (w* | h*->f)] [LIMIT <few> <si>] [ASC | DESC] [ALPHA] \
    [{GET (# | w* | h*->f | h*->g | h*)}]
2* SORT (l | s | z) [BY (w* | h*->f)] [LIMIT <few> <si>] [DESC] [ALPHA] [GET (w* | h*->f)] STORE to
SORT (l | z) BY nosort [DESC] [LIMIT <few> <si>] [GET w*] [STORE to]
LRANGE to 0 -1

LRANGE to 0 -1
DEL l s z to w0 w1 w2 w3 h0 h1 h2 h3
"""

SCENES["stream"] = r"""
XGROUP CREATE x g 0 MKSTREAM
XADD x 1-1 f 1
XADD x 1-2 f 2 g 3
XADD x 1-3 f <v>
XADD x 1-5 f <v>

2* XREADGROUP GROUP g <consumer> COUNT <few> [BLOCK 1] STREAMS x (> | > | 0)
XREAD [BLOCK 1] STREAMS x none ($ | 1-2) $
XADD x [MAXLEN 3] 1-* f <v>
XDEL x (1-1 | 1-2 | 1-5)
XACK x g 1-1 1-3
XAUTOCLAIM x g <consumer> 0 - [COUNT 1] [JUSTID]
XCLAIM x g <consumer> 0 1-2 1-3 1-4 [FORCE]
XINFO GROUPS x ~ xinfo

XINFO STREAM x FULL ~ xinfo
DEL x
"""

SCENES["list"] = r"""
RPUSH l {<few> <few> <few>} [<elements>] {<few> <few> <few>}

4* LPOS l <few> [RANK (1 | 2 | 3 | -1 | -2)] [COUNT <few>] [MAXLEN (0 | 3 | 10 | 130)]
LREM l (0 | 1 | 2 | -1 | -2) <few>
2* LINSERT l (BEFORE | AFTER) (<few> | e99) (<few> | <e>)

LRANGE l 0 -1
DEL l
"""

SCENES["sets"] = r"""
SADD s {<few>} [a | <members>]
SADD t {<few>} [a | <members>]
ZADD z {<si> <few> <si> <m>} [<scored>]

SMOVE (s | t) (s | t) (<few> | a)
SINTERCARD 2 s t [LIMIT <few>]
ZINTERCARD (2 s z | 3 z s t) [LIMIT <few>]
(ZINTER | ZUNION) 3 s z t [WEIGHTS <few> <few> <few>] [AGGREGATE (MIN | MAX)] WITHSCORES
ZDIFF 2 (s z | z s) WITHSCORES
2* ZADD z [XX] [GT | LT] [CH] [INCR] <si> <few>

SMEMBERS s ~ unordered
SMEMBERS t ~ unordered
ZRANGE z 0 -1 WITHSCORES
DEL s t z
"""

SCENES["geo"] = r"""
GEOADD g <places>

GEOADD g [NX | XX] [CH] (<place> 0 | 13.4 52.5 new)
GEODIST g <few> <few> [km | mi | ft]
(GEOPOS | GEOHASH) g {<few>}
4* GEOSEARCH g (FROMMEMBER <few> | FROMLONLAT <place>) (BYRADIUS <far> | BYBOX <far> <far>) \
    (km | mi) [ASC | DESC] [COUNT (1 | 3) [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]
(GEORADIUS g <place> | GEORADIUSBYMEMBER g <few>) <far> km [DESC] [COUNT 3 [ANY]] [STORE to]
GEOSEARCHSTORE to g FROMMEMBER <few> BYBOX <far> <far> km [DESC] [COUNT 3 [ANY]] [STOREDIST]

ZRANGE to 0 -1 WITHSCORES
DEL g to
"""

SCENES["databases"] = r"""
SELECT 2
SET a <v> EXAT 2000001000
RPUSH b <v>
WATCH (a | b | c)

2* (EXPIREAT (a | b) <at> | PEXPIREAT (a | b) <pat>) [XX] [GT | LT]
PERSIST (a | b)
PEXPIRETIME (a | b)
SELECT (2 | 3)
SWAPDB (2 3 | 3 2)
MOVE (a | b) (2 | 3)
COPY (a | b) (a | b | c) DB (2 | 3) [REPLACE]

MULTI
EXEC
SELECT 2
MGET a b c
PEXPIRETIME (a | b | c)
DEL a b c
SELECT 3
MGET a b c
PEXPIRETIME (a | b | c)
DEL a b c
SELECT 0
"""

# These are for a ring only, where the keys have two owners.
RING_SCENES = {}

RING_SCENES["scattered"] = r"""
MSET {<near> <v> (a | b | c) <v>}
RPUSH (d | <near>) <v>

2* MSET {(<near> | a | b | c | d) <v>}
3* MGET {(<near> | a | b | c | d)} {(<near> | a | b | c | d)}
2* (DEL | UNLINK) {(<near> | a | b | c | d)}
2* (EXISTS | TOUCH) {(<near> | a | b | c | d)} {(<near> | a | b | c | d)}
MSET <near> <v> a
APPEND (<near> | a | b) <v>

MGET <allnear> a b c d
DEL <allnear> a b c d
"""

RING_SCENES["gathered"] = r"""
SADD <near> {<few>} [a | <members>]
SADD s {<few>} [a | <members>]
ZADD <near> {<si> <few> <si> <m>}
ZADD z {<si> <few> <si> <m>} [<scored>]
MSET a <v> <near> <v>

(SUNION | SINTER | SDIFF) (s <near> | <near> s) ~ unordered
(SUNIONSTORE | SINTERSTORE | SDIFFSTORE) to (s <near> | <near> s)
(SINTERCARD | ZINTERCARD) 2 s <near> [LIMIT <few>]
(ZINTER | ZUNION) 3 s <near> z [WEIGHTS <few> <few> <few>] [AGGREGATE (MIN | MAX)] WITHSCORES
ZDIFF 2 (<near> z | z <near>) WITHSCORES
(ZUNIONSTORE | ZINTERSTORE | ZDIFFSTORE) to 2 (<near> z | z <near>)
ZRANGESTORE (to <near> | <near> z) <si> <si>
BITOP (AND | OR | XOR) to a <near>
SORT <near> ALPHA STORE to
TYPE to

DEL <allnear> a s z to
"""
