// SPDX-License-Identifier: Apache-2.0
// The calls of node-redis for arrays and bitmaps, with RESP3 and with RESP2. Argument: the port of
// a server with bitmap-default-roaring.
import { createRequire } from 'node:module'
import assert from 'node:assert/strict'
import { run, finish } from './cases.mjs'

const require = createRequire(process.env.CLIENT_MODULES + '/')
const { createClient } = require('redis')
const same = assert.deepEqual

for (const RESP of [3, 2]) {
  const client = await createClient({ url: 'redis://127.0.0.1:' + process.argv[2], RESP }).connect()
  await client.del(['js', 'js-ring', 'js-bits'])
  await run('arrays RESP' + RESP, async () => {
    same(await client.arSet('js', 1, ['a', 'B']), 2)
    same(await client.arMSet('js', { 5: '7', 1000: '1.5' }), 2)
    same(await client.arGet('js', 2), 'B')
    same(await client.arMGet('js', [0, 1]), [null, 'a'])
    same(await client.arGetRange('js', 3, 1), [null, 'B', 'a'])
    same(await client.arScan('js', 3, 2000, { LIMIT: 1 }), [{ index: 5, value: '7' }])
    same(await client.arGrep('js', '-', '+', [['RE', '^[ab]$']], { NOCASE: true }), [1, 2])
    same(await client.arOp('js', 0, 1000, 'SUM'), '8.5')
    same([await client.arLen('js'), await client.arCount('js')], [1001, 4])
    same((await client.arInfo('js', { FULL: true })).count, 4)
    same([await client.arDel('js', 1), await client.arDelRange('js', [[0, 9]])], [1, 2])
  })
  await run('rings RESP' + RESP, async () => {
    same(await client.arInsert('js-ring', ['a', 'b']), 1)
    same(await client.arRing('js-ring', 3, ['c', 'd']), 0)
    same(await client.arLastItems('js-ring', 2, { REV: true }), ['d', 'c'])
    same([await client.arSeek('js-ring', 2), await client.arNext('js-ring')], [1, 2])
  })
  await run('bitmaps RESP' + RESP, async () => {
    same(await client.setBit('js-bits', 4e9, 1), 0)
    same([await client.type('js-bits'), await client.getBit('js-bits', 4e9)], ['bitmap', 1])
    same(await client.bitOp('OR', 'js-union', ['js-bits', 'js-none']), 5e8 + 1)
    same([await client.bitCount('js-union'), await client.bitPos('js-union', 1)], [1, 4e9])
  })
  client.destroy()
}
finish()
