// SPDX-License-Identifier: Apache-2.0
// The JSON and Bloom calls of node-redis, with RESP3 and with RESP2. Argument: the port.
import { createRequire } from 'node:module'
import assert from 'node:assert/strict'
import { run, finish } from './cases.mjs'

const require = createRequire(process.env.CLIENT_MODULES + '/')
const { createClient } = require('redis')
const same = assert.deepEqual

for (const RESP of [3, 2]) {
  const client = await createClient({ url: 'redis://127.0.0.1:' + process.argv[2], RESP }).connect()
  const { json, bf } = client
  await run('documents RESP' + RESP, async () => {
    same(await json.set('js', '$', { n: 1, s: 'a', on: true, list: [1] }), 'OK')
    same(await json.merge('js', '$', { o: { n: 2 }, on: false }), 'OK')
    same(await json.numIncrBy('js', '$..n', 2), [3, 4])
    same(await json.numMultBy('js', '$.n', 1.5), [4.5])
    same(await json.toggle('js', '$.on'), [1])
    same(await json.strAppend('js', 'b', { path: '$.s' }), [2])
    same(await json.strLen('js', { path: '$.s' }), [2])
    same(await json.type('js', { path: '$.n' }), ['number'])
    same(await json.objKeys('js', { path: '$.o' }), [['n']])
    same(await json.objLen('js'), 5)
    same(await json.arrAppend('js', '$.list', 2, { x: 3 }), [3])
    same(await json.arrInsert('js', '$.list', 0, 0), [4])
    same(await json.arrIndex('js', '$.list', 2), [2])
    same(await json.arrPop('js', { path: '$.list' }), [{ x: 3 }])
    same(await json.arrTrim('js', '$.list', 1, 2), [2])
    same(await json.arrLen('js', { path: '$.list' }), [2])
    same(await json.clear('js', { path: '$.o' }), 1)
    same(await json.del('js', { path: '$.s' }), 1)
    same(await json.get('js'), { n: 4.5, on: true, list: [1, 2], o: {} })
  })
  await run('several documents RESP' + RESP, async () => {
    const keys = [...Array(12).keys()].map((number) => 'js' + number)
    same(await json.mSet(keys.map((key) => ({ key, path: '$', value: { key } }))), 'OK')
    same(await json.mGet(keys, '$.key'), keys.map((key) => [key]))
  })
  await run('filters RESP' + RESP, async () => {
    await client.del('js-filter')
    same(await bf.reserve('js-filter', 0.001, 10, { EXPANSION: 4 }), 'OK')
    same(await bf.add('js-filter', 'a'), true)
    same(await bf.mAdd('js-filter', ['a', 'b']), [false, true])
    same(await bf.insert('js-filter', ['c'], { NOCREATE: true }), [true])
    same(await bf.mExists('js-filter', ['c', 'd']), [true, false])
    same(await bf.exists('js-filter', 'b'), true)
    same(await bf.card('js-filter'), 3)
    same((await bf.info('js-filter')).Capacity, 10)
    same((await bf.scanDump('js-filter', 0)).iterator, 1)
  })
  client.destroy()
}
finish()
