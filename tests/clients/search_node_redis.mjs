// SPDX-License-Identifier: Apache-2.0
// The search calls of node-redis, with RESP3 and with RESP2. Argument: the port.
import { createRequire } from 'node:module'
import assert from 'node:assert/strict'
import { run, finish } from './cases.mjs'

const require = createRequire(process.env.CLIENT_MODULES + '/')
const { createClient } = require('redis')
const same = assert.deepEqual

for (const RESP of [3, 2]) {
  const client = await createClient({ url: 'redis://127.0.0.1:' + process.argv[2], RESP }).connect()
  const { ft } = client
  const ids = reply => reply.documents.map(each => each.id)
  const found = async (query, options) => ids(await ft.search('js', query, options))
  const vector = { type: 'VECTOR', ALGORITHM: 'SVS-VAMANA', TYPE: 'FLOAT32', DIM: 1, DISTANCE_METRIC: 'L2' }
  const schema = {
    t: { type: 'TEXT', PHONETIC: 'dm:en' },
    kind: 'TAG',
    g: { type: 'GEOSHAPE', COORD_SYSTEM: 'SPHERICAL' },
    v: { ...vector, COMPRESSION: 'LVQ4x8', GRAPH_MAX_DEGREE: 16 },
  }
  const blob = number => Buffer.from(new Float32Array([number]).buffer)
  await run('queries RESP' + RESP, async () => {
    await ft.create('js', schema, { PREFIX: 'js:', TEMPORARY: 600 })
    await client.hSet('js:1', { t: 'Smith boy', kind: 'a', g: 'POINT(13 52)', v: blob(1) })
    await client.hSet('js:2', { t: 'Jones', kind: 'a', g: 'POINT(2 48)', v: blob(5) })
    same(await found('smyth'), ['js:1'])
    same(await found('@g:[WITHIN $p]', { PARAMS: { p: 'POLYGON((0 45, 5 45, 5 50, 0 50, 0 45))' } }), ['js:2'])
    same(await found('*=>[KNN 1 @v $q]', { PARAMS: { q: blob(4) } }), ['js:2'])
    same([...(await ft.tagVals('js', 'kind'))], ['a'])
    same(Number((await ft.info('js')).num_docs), 2)
    const counted = { STEPS: [{ type: 'GROUPBY', properties: '@kind', REDUCE: { type: 'COUNT', AS: 'c' } }] }
    same({ ...(await ft.aggregate('js', '*', counted)).results[0] }, { kind: 'a', c: '2' })
    same({ ...(await ft.profileAggregate('js', '*', counted)).results.results[0] }, { kind: 'a', c: '2' })
    same(ids((await ft.profileSearch('js', 'boy')).results), ['js:1'])
    assert.match(JSON.stringify(await ft.search('js', 'boy', { EXPLAINSCORE: true })), /Final BM25STD/)
  })
  await run('synonyms and spelling RESP' + RESP, async () => {
    same(await ft.synUpdate('js', 'young', ['boy', 'child']), 'OK')
    same({ ...(await ft.synDump('js')) }, { boy: ['young'], child: ['young'] })
    same(await found('child'), ['js:1'])
    same(await ft.dictAdd('js-words', ['bay']), 1)
    same([...(await ft.dictDump('js-words'))], ['bay'])
    const suggestions = [{ score: 0.5, suggestion: 'boy' }, { score: 0, suggestion: 'bay' }]
    const TERMS = { mode: 'INCLUDE', dictionary: 'js-words' }
    same(await ft.spellCheck('js', 'bey', { TERMS }), [{ term: 'bey', suggestions }])
    same(await ft.dictDel('js-words', ['bay']), 1)
    same(await ft.dropIndex('js', { DD: true }), 'OK')
  })
  client.destroy()
}
finish()
