// SPDX-License-Identifier: Apache-2.0
// The time series calls of node-redis, with RESP3 and with RESP2. Argument: the port.
import { createRequire } from 'node:module'
import assert from 'node:assert/strict'
import { run, finish } from './cases.mjs'

const require = createRequire(process.env.CLIENT_MODULES + '/')
const { createClient } = require('redis')
// The library's objects have no prototype.
const same = (got, expected) => assert.deepEqual(JSON.parse(JSON.stringify(got)), expected)
const at = (timestamp, value) => ({ timestamp, value })

for (const RESP of [3, 2]) {
  const client = await createClient({ url: 'redis://127.0.0.1:' + process.argv[2], RESP }).connect()
  const { ts } = client
  await client.del(['js', 'js-sum'])
  await run('samples RESP' + RESP, async () => {
    same(await ts.create('js', { RETENTION: 1000, LABELS: { by: 'js' } }), 'OK')
    same(await ts.create('js-sum', { LABELS: { by: 'js' } }), 'OK')
    same(await ts.createRule('js', 'js-sum', 'SUM', 10), 'OK')
    same(await ts.add('js', 1, 0.5), 1)
    same(await ts.mAdd([{ key: 'js', ...at(2, 1) }]), [2])
    same(await ts.incrBy('js', 3, { TIMESTAMP: 11 }), 11)
    same(await ts.get('js'), at(11, 4))
    same(await ts.revRange('js-sum', '-', '+', { LATEST: true }), [at(10, 4), at(0, 1.5)])
    const AGGREGATION = { type: 'MAX', timeBucket: 10 }
    same(await ts.range('js', 0, 9, { AGGREGATION }), [at(0, 1)])
    same((await ts.info('js')).totalSamples, 3)
  })
  await run('labels RESP' + RESP, async () => {
    same(await ts.queryIndex('by=js'), ['js', 'js-sum'])
    same(await ts.mGet('by=js'), { js: { sample: at(11, 4) }, 'js-sum': { sample: at(0, 1.5) } })
    same((await ts.mGetWithLabels('by=js')).js.labels, { by: 'js' })
    same(await ts.mRange(0, 1, 'by=js'), { js: [at(1, 0.5)], 'js-sum': [at(0, 1.5)] })
    const groups = await ts.mRangeWithLabelsGroupBy(0, 1, 'by=js', { label: 'by', REDUCE: 'MAX' })
    same(groups['by=js'].samples, [at(0, 1.5), at(1, 0.5)])
    same(groups['by=js'].sources, ['js', 'js-sum'])
  })
  client.destroy()
}
finish()
