// SPDX-License-Identifier: Apache-2.0
// The quick starts of Redis OM, LangChain's vector store and LangGraph's checkpointer.
// Argument: the port.
import { createRequire } from 'node:module'
import assert from 'node:assert/strict'
import { run, finish } from './cases.mjs'

const require = createRequire(process.env.CLIENT_MODULES + '/')
const clientOf = library =>
  createRequire(require.resolve(library))('redis').createClient({ url }).connect()
const url = 'redis://127.0.0.1:' + process.argv[2]
const same = assert.deepEqual

for (const dataStructure of ['JSON', 'HASH']) {
  await run('Redis OM on ' + dataStructure, async () => {
    const { Repository, Schema } = require('redis-om')
    const fields = {
      artist: { type: 'string' },
      title: { type: 'text' },
      year: { type: 'number', sortable: true },
      genres: { type: 'string[]' },
      sold: { type: 'boolean' },
      at: { type: 'point' },
    }
    const client = await clientOf('redis-om')
    const albums = new Repository(new Schema(dataStructure, fields, { dataStructure }), client)
    await albums.createIndex()
    for (let year = 1990; year < 2015; year++) {
      const at = { longitude: year - 1990, latitude: 41 }
      const title = year % 5 ? 'The Righteous Butterflies' : 'Beautiful Stories'
      const artist = year % 2 ? 'Mushroom-head' : 'The Band'
      await albums.save({ artist, title, year, genres: ['metal', 'g' + year], sold: year < 1993, at })
    }
    const years = async search => (await search.sortAscending('year').return.all()).map(a => a.year)
    same(await albums.search().return.count(), 25)
    same((await albums.search().return.all()).length, 25)
    same(await years(albums.search().where('artist').eq('Mushroom-head').and('sold').true()), [1991])
    same(await years(albums.search().where('title').match('story').and('year').gt(2000)), [2005, 2010])
    same(await albums.search().where('title').matchExact('beautiful stories').return.count(), 5)
    same(await years(albums.search().where('genres').contain('g1999').or('year').lt(1991)), [1990, 1999])
    same(await albums.search().where('year').not.between(1991, 2014).and('sold').true().return.count(), 1)
    same(await years(albums.search().where('at').inRadius(c => c.origin(3, 41).radius(9).miles)), [1993])
    await albums.remove(await albums.search().return.maxId('year'))
    same((await albums.search().return.max('year')).year, 2013)
    await albums.dropIndex()
    await client.quit()
  })
}

await run("LangChain's vector store", async () => {
  const { RedisVectorStore } = require('@langchain/redis')
  const embed = text => [...'aeiou'].map(vowel => text.split(vowel).length - 1)
  const embeddings = { embedQuery: async t => embed(t), embedDocuments: async all => all.map(embed) }
  const redisClient = await clientOf('@langchain/redis')
  const store = new RedisVectorStore(embeddings, { redisClient, indexName: 'docs' })
  const texts = ['banana', 'tree', 'zoo']
  await store.addDocuments(texts.map(text => ({ pageContent: text, metadata: { of: `a ${text} b` } })))
  const [found] = await store.similaritySearch('papaya', 1)
  same([found.pageContent, found.metadata], ['banana', { of: 'a banana b' }])
  same((await store.similaritySearch('papaya', 3, ['zoo'])).map(d => d.pageContent), ['zoo'])
  await store.delete({ deleteAll: true })
  same(await redisClient.keys('doc:*'), [])
  await redisClient.quit()
})

await run("LangGraph's checkpointer", async () => {
  const { RedisSaver } = require('@langchain/langgraph-checkpoint-redis')
  const { Annotation, StateGraph } = require('@langchain/langgraph')
  const checkpointer = await RedisSaver.fromUrl(url)
  const graph = new StateGraph(Annotation.Root({ sum: Annotation({ reducer: (a, b) => a + b }) }))
    .addNode('add', () => ({ sum: 10 }))
    .addEdge('__start__', 'add')
    .compile({ checkpointer })
  const config = { configurable: { thread_id: 'thread-1' } }
  await graph.invoke({ sum: 1 }, config)
  same(await graph.invoke({ sum: 2 }, config), { sum: 23 })
  const history = []
  for await (const state of graph.getStateHistory(config)) history.push(state)
  same(history.length, 6)
  await checkpointer.end()
})
finish()
