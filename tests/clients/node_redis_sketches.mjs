// SPDX-License-Identifier: Apache-2.0
// The calls of node-redis for cuckoo filters and sketches, with RESP3 and RESP2. Argument: the port.
import { createRequire } from 'node:module'
import assert from 'node:assert/strict'
import { run, finish } from './cases.mjs'

const require = createRequire(process.env.CLIENT_MODULES + '/')
const { createClient } = require('redis')
const same = assert.deepEqual
// They have several owners.
const [key, ...sources] = [...Array(8).keys()].map((number) => 'js-sketch' + number)

for (const RESP of [3, 2]) {
  const client = await createClient({ url: 'redis://127.0.0.1:' + process.argv[2], RESP }).connect()
  const { cf, cms, topK, tDigest } = client
  const check = (name, body) =>
    run(name + ' RESP' + RESP, () => client.del([key, ...sources]).then(body))
  await check('cuckoo filters', async () => {
    same(await cf.reserve(key, 100, { BUCKETSIZE: 4, MAXITERATIONS: 10, EXPANSION: 2 }), 'OK')
    same(await cf.add(key, 'a'), true)
    same(await cf.addNX(key, 'a'), false)
    same(await cf.insert(key, ['b', 'c'], { NOCREATE: true }), [true, true])
    same(await cf.insertNX(key, ['c', 'd']), [0, 1])
    same(await cf.del(key, 'd'), true)
    same(await cf.exists(key, 'c'), true)
    same(await cf.count(key, 'd'), 0)
    same((await cf.info(key))['Number of items inserted'], 3)
    same((await cf.scanDump(key, 0)).iterator, 1)
  })
  await check('count-min sketches', async () => {
    same(await cms.initByProb(key, 0.001, 0.01), 'OK')
    for (const source of sources) {
      same(await cms.initByDim(source, 2000, 7), 'OK')
      same(await cms.incrBy(source, { item: 'a', incrementBy: 3 }), [3])
    }
    same(await cms.merge(key, sources.map((name) => ({ name, weight: 2 }))), 'OK')
    same(await cms.query(key, ['a', 'b']), [42, 0])
    same((await cms.info(key)).count, 42)
  })
  await check('top-k', async () => {
    same(await topK.reserve(key, 2, { width: 50, depth: 4, decay: 0.9 }), 'OK')
    same(await topK.add(key, ['a', 'b', 'a']), [null, null, null])
    same(await topK.incrBy(key, { item: 'c', incrementBy: 5 }), ['b'])
    same(await topK.query(key, ['a', 'b']), [true, false])
    same(await topK.count(key, 'c'), [5])
    same(await topK.list(key), ['c', 'a'])
    same(await topK.listWithCount(key), [{ item: 'c', count: 5 }, { item: 'a', count: 2 }])
    same((await topK.info(key)).decay, 0.9)
  })
  await check('t-digests', async () => {
    for (const [number, source] of sources.entries()) {
      same(await tDigest.create(source, { COMPRESSION: 50 }), 'OK')
      same(await tDigest.add(source, [number + 1, number + 8]), 'OK')
    }
    same(await tDigest.merge(key, sources, { COMPRESSION: 200, OVERRIDE: true }), 'OK')
    same([await tDigest.min(key), await tDigest.max(key)], [1, 14])
    same(await tDigest.quantile(key, [0.5, 1]), [8, 14])
    same(await tDigest.cdf(key, [7.5]), [0.5])
    same(await tDigest.rank(key, [0, 3]), [-1, 2])
    same(await tDigest.revRank(key, [14]), [0])
    same(await tDigest.byRank(key, [2, 14]), [3, Infinity])
    same(await tDigest.byRevRank(key, [0]), [14])
    same(await tDigest.trimmedMean(key, 0, 0.5), 4)
    same((await tDigest.info(key)).Observations, 14)
    same(await tDigest.reset(key), 'OK')
    same(await tDigest.min(key), NaN)
  })
  client.destroy()
}
finish()
