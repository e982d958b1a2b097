// SPDX-License-Identifier: Apache-2.0
// The vector set calls of node-redis, with RESP3 and with RESP2. Argument: the port.
import { createRequire } from 'node:module'
import assert from 'node:assert/strict'
import { run, finish } from './cases.mjs'

const require = createRequire(process.env.CLIENT_MODULES + '/')
const { createClient } = require('redis')
const same = assert.deepEqual

for (const RESP of [3, 2]) {
  const client = await createClient({ url: 'redis://127.0.0.1:' + process.argv[2], RESP }).connect()
  await run('vector sets RESP' + RESP, async () => {
    await client.del('js')
    same(await client.vAdd('js', [1, 0], 'east', { QUANT: 'NOQUANT', SETATTR: { n: 1 } }), true)
    same(await client.vAdd('js', [0, 2], 'north', { QUANT: 'NOQUANT', CAS: true, EF: 50 }), true)
    same([await client.vCard('js'), await client.vDim('js')], [2, 2])
    same(await client.vEmb('js', 'north'), [0, 2])
    same((await client.vEmbRaw('js', 'north')).l2Norm, 2)
    same({ ...(await client.vSimWithScores('js', [0, 1])) }, { north: 1, east: 0.5 })
    same(await client.vSim('js', 'north', { FILTER: '.n == 1' }), ['east'])
    same(await client.vSetAttr('js', 'north', { n: 2 }), true)
    same(await client.vGetAttr('js', 'north'), { n: 2 })
    same((await client.vLinks('js', 'east')).at(-1), ['north'])
    same({ ...(await client.vLinksWithScores('js', 'east')).at(-1) }, { north: 0.5 })
    same((await client.vInfo('js'))['quant-type'], 'f32')
    same((await client.vRandMember('js', 5)).sort(), ['east', 'north'])
    same(await client.vRem('js', 'east'), true)
  })
  client.destroy()
}
finish()
