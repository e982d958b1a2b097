# SPDX-License-Identifier: Apache-2.0
"""Templates of random commands, one text per family (the syntax is in command_grammar.py)."""

FAMILIES = {}

FAMILIES["string"] = r"""
6* SET <k> <v>
3* SET <k> <v> [EX <ttl> | PX <pttl> | EXAT <at> | PXAT <pat> | KEEPTTL] [NX | XX] [GET]
SET <k> <v> [NX] [XX] [EX <ttl>] [PX <pttl>] [KEEPTTL]
4* GET <k>
GETSET <k> <v>
GETDEL <k>
GETEX <k> [EX <ttl> | PX <pttl> | EXAT <at> | PXAT <pat> | PERSIST]
SETNX <k> <v>
SETEX <k> <ttl> <v>
PSETEX <k> <pttl> <v>
MSET {<k> <v>}
MSETNX {<k> <v>}
MSET {<k> <v>} <k>
MGET {<k>}
3* APPEND <k> <v>
STRLEN <k>
2* SETRANGE <k> <off> <v>
2* GETRANGE <k> <i> <i>
SUBSTR <k> <i> <i>
3* INCR <k>
2* DECR <k>
3* INCRBY <k> <incr>
2* DECRBY <k> <incr>
3* INCRBYFLOAT <k> <f>
LCS <k> <k> [LEN] [IDX] [MINMATCHLEN <i>] [WITHMATCHLEN]
SET <k> (ohmytext | mynewtext | abcdefabc | xaybzc)
SET <k> (0.1 | 1.5 | 10 | 3.0e3 | 1e17 | inf)
"""

FAMILIES["bitmap"] = r"""
4* SETBIT <k> <bitoff> <bit>
2* GETBIT <k> <bitoff>
2* BITCOUNT <k>
3* BITCOUNT <k> <i> <i> [BYTE | BIT]
BITCOUNT <k> <i>
3* BITPOS <k> <bit> [<i> [<i> [BYTE | BIT]]]
2* BITOP (AND | OR | XOR) <k> {<k>}
BITOP NOT <k> <k>
BITOP (NOT | FOO) <k> <k> [<k>]
2* BITFIELD <k> {GET <bftype> <bfoff>}
3* BITFIELD <k> {SET <bftype> <bfoff> <bfval>}
3* BITFIELD <k> {[OVERFLOW (WRAP | SAT | FAIL | foo)] INCRBY <bftype> <bfoff> <bfval>}
BITFIELD <k> GET <bftype> <bfoff> SET <bftype> <bfoff> <bfval> INCRBY <bftype> <bfoff> <bfval>
BITFIELD_RO <k> {GET <bftype> <bfoff>}
BITFIELD_RO <k> SET u8 0 1
BITFIELD <k>
SET <k> (foobar | <v>)
GET <k>
STRLEN <k>
"""

FAMILIES["hash"] = r"""
6* HSET <k> {<field> <v>}
2* HSET <k> <m> <v>
HSET <k> <field>
HMSET <k> {<field> <v>}
HSETNX <k> <field> <v>
3* HGET <k> <field>
2* HMGET <k> {<field>}
HGETALL <k> ~ pairs
HKEYS <k> ~ unordered
HVALS <k> ~ unordered
HLEN <k>
HSTRLEN <k> <field>
HEXISTS <k> <field>
3* HDEL <k> {<field>}
3* HINCRBY <k> <field> <incr>
3* HINCRBYFLOAT <k> <field> <f>
HRANDFIELD <k> <rndcnt> ~ random:HGETALL
HRANDFIELD <k> <rndcnt> WITHVALUES ~ random:HGETALL
HRANDFIELD <k> ~ random:HGETALL
HRANDFIELD <k> <rndcnt> foo
HSCAN <k> 0 COUNT <all> ~ scanpairs
HSCAN <k> 0 MATCH (f1* | * | [fm]?) COUNT <all> ~ scanpairs
HSCAN <k> <scancur> [COUNT <cnt>]
HSCAN <k> 0 COUNT (0 | -1 | abc)
HSET <k> <pairs>
2* HSET <k> <longpair>
DEL <k>
"""

# GT and LT go with absolute times only: between relative ones, the clock would decide.
FAMILIES["field_expiry"] = r"""
8* HSET <k> {<field> <v>}
HSET <k> (<pairs> | <longpair>)
HSETNX <k> <field> <v>
HINCRBY <k> <field> <incr>
HINCRBYFLOAT <k> <field> <f>
HDEL <k> {<field>}
HGETALL <k> ~ pairs
HSCAN <k> 0 COUNT <all> ~ scanpairs
HRANDFIELD <k> <rndcnt> [WITHVALUES] ~ random:HGETALL
3* HEXPIRE <k> <ttl> [NX | XX] FIELDS <fields>
3* HPEXPIRE <k> <pttl> [NX | XX] FIELDS <fields>
3* HEXPIREAT <k> (<at> | <at> | <last>) [NX | XX | GT | LT] FIELDS <fields>
3* HPEXPIREAT <k> (<pat> | <pat> | <last>) [NX | XX | GT | LT] FIELDS <fields>
HPEXPIREAT <k> <pat> [NX] [GT] [FIELDS] <nkeys> {<field>}
3* (HTTL | HEXPIRETIME) <k> FIELDS (<fields> | <nkeys> {<field>}) ~ ttl
3* (HPTTL | HPEXPIRETIME) <k> FIELDS <fields> ~ pttl
3* HPERSIST <k> FIELDS (<fields> | <nkeys> {<field>})
COPY <k> <k> REPLACE
RENAME <k> <k>
EXPIRE <k> <ttl>
OBJECT ENCODING <k> ~ encoding
SET <k> <v> NX
DEL <k>
"""

FAMILIES["list"] = r"""
5* LPUSH <k> {<e>}
5* RPUSH <k> {<e>}
LPUSHX <k> {<e>}
RPUSHX <k> {<e>}
2* RPUSH <k> <elements>
LPUSH <k> <elements>
3* LPOP <k> [<cnt>]
3* RPOP <k> [<cnt>]
LLEN <k>
3* LINDEX <k> <i>
# Redis 7.2 cuts a wider index to 32 bits.
2* LSET <k> <i32> <e>
3* LRANGE <k> <i> <i>
LRANGE <k> 0 -1
2* LTRIM <k> <i> <i>
2* LREM <k> <i> <e>
2* LINSERT <k> (BEFORE | AFTER | FOO) <e> <e>
2* LPOS <k> <e> [RANK <i>] [COUNT <limcnt>] [MAXLEN <limcnt>]
2* LMOVE <k> <k> (LEFT | RIGHT | up) (LEFT | RIGHT)
RPOPLPUSH <k> <k>
LMPOP <nkeys> <k> (LEFT | RIGHT) [COUNT <cnt>]
LMPOP 2 <k> <k> (LEFT | RIGHT) [COUNT <cnt>]
BLPOP <k> <bltime>
BRPOP <k> <k> <bltime>
BLMOVE <k> <k> LEFT RIGHT <bltime>
BRPOPLPUSH <k> <k> <bltime>
BLMPOP <bltime> 2 <k> <k> LEFT [COUNT <cnt>]
DEL <k>
"""

FAMILIES["set"] = r"""
5* SADD <k> {<m>}
2* SADD <k> {<num>}
SADD <k> <ints>
SADD <k> <members>
4* SREM <k> {<m>}
SREM <k> {<num>}
SREM <k> <ints>
SMEMBERS <k> ~ unordered
SISMEMBER <k> <m>
SMISMEMBER <k> {<m>}
SCARD <k>
SMOVE <k> <k> <m>
SINTER {<k>} ~ unordered
SUNION {<k>} ~ unordered
SDIFF {<k>} ~ unordered
SINTERSTORE <k> {<k>}
SUNIONSTORE <k> {<k>}
SDIFFSTORE <k> {<k>}
2* SINTERCARD <nkeys> {<k>} [LIMIT <limcnt>]
SINTERCARD 2 <k> <k> [LIMIT <limcnt>]
SRANDMEMBER <k> <rndcnt> ~ random:SMEMBERS
SRANDMEMBER <k> ~ random:SMEMBERS
SPOP <k> <cnt> ~ spop
SPOP <k> ~ spop
SSCAN <k> 0 COUNT <all> ~ scan
SSCAN <k> 0 MATCH <pattern> COUNT <all> ~ scan
SSCAN <k> <scancur> [COUNT <cnt>]
DEL <k>
"""

FAMILIES["zset"] = r"""
6* ZADD <k> {<score> <m>}
3* ZADD <k> [NX | XX] [GT | LT] [CH] [INCR] {<score> <m>}
ZADD <k> [XX] [CH] INCR <score> <m>
ZADD <k> <scored>
3* ZINCRBY <k> <score> <m>
2* ZREM <k> {<m>}
ZSCORE <k> <m>
ZMSCORE <k> {<m>}
ZCARD <k>
2* ZCOUNT <k> <zmin> <zmin>
2* ZLEXCOUNT <k> <lex> <lex> ~ lex:1
ZRANK <k> <m> [WITHSCORE]
ZREVRANK <k> <m> [WITHSCORE]
2* ZRANGE <k> <i> <i> [REV] [WITHSCORES]
ZRANGE <k> 0 -1 WITHSCORES
2* ZRANGE <k> <zmin> <zmin> BYSCORE [REV] [LIMIT <limoff> <limcnt>] [WITHSCORES]
2* ZRANGE <k> <lex> <lex> BYLEX [REV] [LIMIT <limoff> <limcnt>] ~ lex:1
ZRANGE <k> <i> <i> [BYSCORE] [LIMIT <limoff> <limcnt>] [WITHSCORES]
ZRANGE <k> <lex> <lex> BYLEX BYSCORE WITHSCORES
ZREVRANGE <k> <i> <i> [WITHSCORES]
2* ZRANGEBYSCORE <k> <zmin> <zmin> [WITHSCORES] [LIMIT <limoff> <limcnt>]
ZREVRANGEBYSCORE <k> <zmin> <zmin> [WITHSCORES] [LIMIT <limoff> <limcnt>]
ZRANGEBYLEX <k> <lex> <lex> [LIMIT <limoff> <limcnt>] ~ lex:1
ZREVRANGEBYLEX <k> <lex> <lex> [LIMIT <limoff> <limcnt>] ~ lex:1
ZRANGESTORE <k> <k> <si> <si> [REV]
ZRANGESTORE <k> <k> <zmin> <zmin> BYSCORE [REV] [LIMIT <limoff> <limcnt>]
ZRANGESTORE <k> <k> <lex> <lex> BYLEX [LIMIT <limoff> <limcnt>] ~ lex:2
ZREMRANGEBYRANK <k> <i> <i>
ZREMRANGEBYSCORE <k> <zmin> <zmin>
ZREMRANGEBYLEX <k> <lex> <lex> ~ lex:1
2* ZPOPMIN <k> [<cnt>]
2* ZPOPMAX <k> [<cnt>]
ZMPOP 2 <k> <k> (MIN | MAX | mid) [COUNT <cnt>]
ZMPOP <nkeys> <k> MIN [COUNT <cnt>]
BZPOPMIN <k> <bltime>
BZPOPMAX <k> <k> <bltime>
BZMPOP <bltime> 1 <k> MIN [COUNT <cnt>]
2* ZUNION 2 <k> <k> [WEIGHTS <w> <w>] [AGGREGATE (SUM | MIN | MAX | avg)] [WITHSCORES]
2* ZINTER 2 <k> <k> [WEIGHTS <w> <w>] [AGGREGATE (SUM | MIN | MAX)] [WITHSCORES]
ZDIFF 2 <k> <k> [WITHSCORES]
ZUNIONSTORE <k> 2 <k> <k> [WEIGHTS <w> <w>] [AGGREGATE (SUM | MIN | MAX)]
ZINTERSTORE <k> 2 <k> <k> [WEIGHTS <w> <w>] [AGGREGATE (SUM | MIN | MAX)]
ZDIFFSTORE <k> 2 <k> <k>
ZUNIONSTORE <k> <nkeys> <k> <k> [WEIGHTS {<w>}]
ZINTERCARD <nkeys> {<k>} [LIMIT <limcnt>]
ZINTERCARD 2 <k> <k> [LIMIT <limcnt>]
ZRANDMEMBER <k> <rndcnt> ~ random:ZRANGE
ZRANDMEMBER <k> <rndcnt> WITHSCORES ~ random:ZRANGE
ZRANDMEMBER <k> ~ random:ZRANGE
ZSCAN <k> 0 COUNT <all> ~ scanpairs
ZSCAN <k> 0 MATCH <pattern> COUNT <all> ~ scanpairs
ZSCAN <k> <scancur> [COUNT <cnt>]
DEL <k>
"""

FAMILIES["hyperloglog"] = r"""
6* PFADD <k> {<hll>}
PFADD <k>
2* PFADD <k> <hlls>
4* PFCOUNT <k>
2* PFCOUNT {<k>}
2* PFMERGE <k> {<k>}
PFMERGE <k>
GET <k>
STRLEN <k>
SET <k> (HYLL | foo | <v>)
SETRANGE <k> (4 | 5 | 8) <si>
DEL <k>
EXPIRE <k> <ttl>
PERSIST <k>
TYPE <k>
OBJECT ENCODING <k> ~ encoding
"""

FAMILIES["geo"] = r"""
6* GEOADD <k> {<lon> <lat> <member>}
2* GEOADD <k> [NX | XX] [CH] <lon> <lat> <member>
2* GEOPOS <k> {<member>}
GEOPOS <k>
3* GEODIST <k> <member> <member> [<unit>]
2* GEOHASH <k> {<member>}
3* GEOSEARCH <k> FROMMEMBER <member> BYRADIUS <radius> <unit> (ASC | DESC) [COUNT <cnt>] \
    [WITHCOORD] [WITHDIST] [WITHHASH] ~ geo
3* GEOSEARCH <k> FROMLONLAT <lon> <lat> BYBOX <radius> <radius> <unit> [ASC | DESC] [WITHCOORD] \
    [WITHDIST] [WITHHASH] ~ geo
GEOSEARCH <k> [FROMLONLAT <lon> <lat>] [FROMMEMBER <member>] [BYBOX <radius> <radius> <unit>] \
    [BYRADIUS <radius> <unit>] ~ geo
GEOSEARCHSTORE <k> <k> FROMMEMBER <member> BYRADIUS <radius> <unit> [ASC | DESC] \
    [STOREDIST]
GEORADIUS <k> <lon> <lat> <radius> <unit> [WITHDIST] [WITHCOORD] [WITHHASH] [COUNT <cnt>] [ASC \
    | DESC] ~ geo
GEORADIUS_RO <k> <lon> <lat> <radius> <unit> [WITHDIST] [ASC | DESC] ~ geo
GEORADIUSBYMEMBER <k> <member> <radius> <unit> [WITHDIST] [ASC | DESC] ~ geo
GEORADIUSBYMEMBER_RO <k> <member> <radius> <unit> [COUNT <cnt>] ~ geo
GEORADIUS <k> <lon> <lat> <radius> <unit> (STORE | STOREDIST) <k>
GEORADIUSBYMEMBER <k> <member> <radius> <unit> [WITHDIST] STORE <k>
ZRANGE <k> 0 -1
ZREM <k> <member>
DEL <k>
"""

FAMILIES["generic"] = r"""
3* DEL {<K>}
UNLINK {<K>}
2* EXISTS {<K>}
TOUCH {<K>}
2* TYPE <K>
4* EXPIRE <K> <ttl> [NX | XX]
EXPIRE <K> <ttl> NX (XX | GT | LT)
EXPIRE <K> (0 | -1 | abc) (GT | LT)
2* PEXPIRE <K> <pttl> [NX | XX]
EXPIREAT <K> <at> [NX | XX | GT | LT]
PEXPIREAT <K> <pat> [NX | XX | GT | LT]
2* PERSIST <K>
TTL <K> ~ ttl
PTTL <K> ~ pttl
EXPIRETIME <K> ~ ttl
PEXPIRETIME <K> ~ pttl
2* RENAME <K> <K>
2* RENAMENX <K> <K>
2* COPY <K> <K> [REPLACE]
COPY <K> <K> DB <db> [REPLACE]
MOVE <K> <db>
KEYS <pattern> ~ unordered
SCAN 0 COUNT <all> ~ scan
SCAN 0 MATCH <pattern> COUNT <all> ~ scan
SCAN 0 COUNT <all> TYPE <type> ~ scan
SCAN <scancur> [COUNT <cnt>]
SCAN 0 (COUNT | MATCH | TYPE | FOO)
SCAN 0 COUNT (0 | -1 | abc)
RANDOMKEY ~ random:KEYS
2* OBJECT ENCODING <K> ~ encoding
OBJECT (FREQ | FOO) <K>
OBJECT ENCODING
2* SORT <K> [DESC | ASC] [LIMIT <limoff> <limcnt>]
SORT <K> [ASC] [ALPHA] ~ sort
SORT <K> BY <sortby> [ALPHA] [GET <sortget>] ~ sort
SORT <K> BY nosort [DESC] LIMIT <limoff> <limcnt> ~ shape
SORT <K> [ALPHA] {GET <sortget>} ~ sort
SORT <K> [DESC] STORE <K>
SORT_RO <K> [DESC] [LIMIT <limoff> <limcnt>]
SORT_RO <K> ALPHA ~ sort
SORT_RO <K> STORE x
ECHO <v>
PING [<v>]
SELECT (16 | -1 | abc | 2147483648)
WAIT 0 0
FOOBAR <v> <v>
<odd> <v>
SWAPDB (0 | 17 | a) (0 | -1 | b)
DUMP nokey
RESTORE <K> 0 garbage
"""

FAMILIES["redis_8"] = r"""
4* SET <k> (a | b | 10)
4* SET <k> <v> (IFEQ | IFNE) (a | b | 10 | <v>) [GET] [EX <ttl> | KEEPTTL]
2* SET <k> <v> (IFDEQ | IFDNE) (e6c632b61e964e1f | 575A0B1C44D8843F | short)
SET <k> <v> [NX] [IFEQ a] [IFNE b] [XX]
2* DIGEST <k>
3* DELEX <k> (IFEQ | IFNE | IFDEQ | IFDNE | FOO) (a | b | 10 | e6c632b61e964e1f)
DELEX <k> [IFEQ]
2* MSETEX 2 <k> <v> <k> <v> [NX | XX] [EX <ttl> | PX <pttl> | KEEPTTL]
MSETEX <nkeys> {<k> <v>} [NX] [XX] [GET]
3* BITOP (DIFF | DIFF1 | ANDOR | ONE) <k> {<k>}
4* HSETEX <k> [FNX | FXX] [EX <ttl> | PXAT <pat> | KEEPTTL] FIELDS 2 <field> <v> <field> <v>
HSETEX <k> [FNX] [EXAT <last>] FIELDS <nkeys> {<field> <v>} [FXX] [KEEPTTL]
HSETEX <k> [FNX] [KEEPTTL] FNX PX <pttl> [FIELDS]
4* HGETEX <k> [EX <ttl> | PX <pttl> | EXAT <at> | PXAT <pat> | PERSIST] FIELDS <fields>
HGETEX <k> [PERSIST] [FIELDS] <nkeys> {<field>} [EX <ttl>]
2* HGETDEL <k> FIELDS (<fields> | <nkeys> {<field>})
2* HPEXPIRETIME <k> FIELDS <fields> ~ pttl
HGETALL <k> ~ pairs
DEL <k>
"""

FAMILIES["array"] = r"""
6* ARSET <k> <index> {<element>}
3* ARMSET <k> {<index> <element>}
ARMSET <k> {<index>}
4* ARINSERT <k> {<element>}
4* ARRING <k> (3 | 8 | 8 | 8 | 70 | <few> | 0 | x) {<element>}
ARSEEK <k> <index>
ARNEXT <k>
3* ARLASTITEMS <k> (<few> | 100 | 0 | -1 | x) [REV | REV | FOO | REV REV]
3* ARDEL <k> {<index>}
2* ARDELRANGE <k> {<index> <index>}
ARDELRANGE <k> <index> <index> <index>
2* ARGET <k> <index>
2* ARMGET <k> {<index>}
3* ARGETRANGE <k> <index> <index>
3* ARSCAN <k> <index> <index> [LIMIT (<few> | 0 | x)]
ARSCAN <k> 0 <index> (LIMIT | FOO 1)
ARLEN <k>
ARCOUNT <k>
8* AROP <k> <index> <index> (SUM | min | MAX | AND | OR | XOR | USED | MATCH <element>)
AROP <k> <index> <index> (FOO | MATCH | SUM 1)
6* ARGREP <k> (- | + | <index>) (+ | + | - | <index>) \
  {((EXACT | MATCH | GLOB) <needle> | RE <regex>)} [AND | OR] [LIMIT <few>] [WITHVALUES] [NOCASE]
6* ARGREP <k> - + RE <regex> [NOCASE]
ARGREP <k> - + (NOCASE AND | MATCH a LIMIT 0 | MATCH a LIMIT | FOO a | MATCH a RE)
ARINFO nokey [FULL | FOO]
COPY <k> <k> REPLACE
SET <k> text
2* DEL <k>
"""

# No ID is left to the clock, and no trim is approximate unless it is too small to remove anything.
FAMILIES["stream"] = r"""
14* XADD <k> 1-* {<field> <v>}
2* XADD <k> [NOMKSTREAM] <newid> <field> <v>
2* XADD <k> [NOMKSTREAM] (MAXLEN [=] <xlen> | MINID [=] <xid>) [LIMIT <cnt>] 1-* f <v>
XADD <k> MAXLEN <xlen> MINID <xid> 1-* f v
XTRIM <k> (MAXLEN [=] <xlen> | MINID [=] <xid>) [LIMIT <cnt>]
XTRIM <k> (MAXLEN | LIMIT | FOO) <xlen>
XTRIM <k> MAXLEN <about> 100000 [LIMIT <cnt>]
XLEN <k>
2* XRANGE <k> <xbound> <xbound> [COUNT <cnt>]
2* XREVRANGE <k> <xbound> <xbound> [COUNT <cnt>]
2* XDEL <k> {<xid>}
XSETID <k> 0-1 [ENTRIESADDED <xlen>] MAXDELETEDID 1-1
2* XREAD [COUNT <cnt>] STREAMS <k> (<xid> | $)
XREAD [COUNT <cnt>] STREAMS <k> <k> <xid> (<xid> | >)
XREAD (NOACK | GROUP g c | BLOCK -1 | BLOCK x) STREAMS <k> 0
5* XREADGROUP GROUP <group> <consumer> [COUNT <few>] STREAMS <k> >
XREADGROUP GROUP <group> <consumer> COUNT <cnt> NOACK STREAMS <k> >
2* XREADGROUP GROUP <group> <consumer> [COUNT <cnt>] STREAMS <k> (<xid> | 0 | $)
XREADGROUP GROUP <group> <consumer> COUNT <few> STREAMS <k> <k> > (> | 0)
3* XACK <k> <group> {<xid>}
XPENDING <k> <group>
2* XPENDING <k> <group> [IDLE <idle>] <xbound> <xbound> <cnt> [<consumer>] ~ pending
3* XCLAIM <k> <group> <consumer> <idle> {<xid>} [IDLE 2000000] [RETRYCOUNT <xlen>] [FORCE] [JUSTID]
XCLAIM <k> <group> <consumer> 0 <xid> (TIME 5 | LASTID <xid> | IDLE x | FOO)
2* XAUTOCLAIM <k> <group> <consumer> <idle> <xbound> [COUNT <cnt>] [JUSTID]
4* XGROUP CREATE <k> <group> (0 | $ | <xid>) [MKSTREAM] [ENTRIESREAD <cnt>]
XGROUP SETID <k> <group> (0 | $ | <xbound>) [ENTRIESREAD <cnt>]
XGROUP (DESTROY | FOO) <k> <group>
XGROUP CREATECONSUMER <k> <group> <consumer> ~ consumer
XGROUP DELCONSUMER <k> <group> <consumer>
XINFO STREAM <k> [FULL [COUNT <cnt>]] ~ xinfo
2* XINFO GROUPS <k> ~ xinfo
XINFO CONSUMERS <k> <group> ~ xinfo
"""

# Redis 7.0 also lets XSETID go below a deleted ID.
FAMILIES["stream_deletes"] = (
    FAMILIES["stream"]
    + r"""
3* XDELEX <k> [KEEPREF | DELREF | ACKED] IDS 2 <xid> <xid>
3* XACKDEL <k> <group> [KEEPREF | DELREF | ACKED] IDS 3 <xid> <xid> <xid>
XDELEX <k> IDS <cnt> {<xid>} [ACKED] [DELREF]
XACKDEL <k> <group> [ACKED] (IDS | KEEPREF) <cnt> {<xid>}
XREAD STREAMS <k> +
XSETID <k> <xid> [ENTRIESADDED <xlen>] [MAXDELETEDID <xid>]
"""
)

FAMILIES["stream_releases"] = (
    FAMILIES["stream"]
    + r"""
6* XNACK <k> <group> (SILENT | FAIL | FATAL) IDS 2 <xid> <xid> [RETRYCOUNT <cnt>] [FORCE]
3* XAUTOCLAIM <k> <group> <consumer> 99999999 - JUSTID
"""
)
