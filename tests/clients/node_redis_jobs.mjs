// SPDX-License-Identifier: Apache-2.0
// node-redis with its default settings: a queue that is made of transactions.
// Prints "ok NAME" or "failed NAME: why" for each case. Arguments: the ports of three nodes.
import { createRequire } from 'node:module'
import assert from 'node:assert/strict'
import { run, finish } from './cases.mjs'

const require = createRequire(process.env.CLIENT_MODULES + '/')
const { createClient, WatchError } = require('redis')
const connect = (port) => createClient({ url: 'redis://127.0.0.1:' + port }).connect()
const ports = process.argv.slice(2)
const nodes = await Promise.all(ports.map(connect))
const numbers = [...Array(60).keys()]
const sorted = (lists) => lists.flat().sort((a, b) => a - b)

await run('multi queues jobs that run once', async () => {
  const produce = (n) =>
    nodes[n % 2].multi().set('js:job:' + n, `${n}`).rPush('js:waiting', `${n}`).exec()
  const consume = async (port) => {
    const node = await connect(port)
    const ran = []
    for (;;) {
      const id = await node.blMove('js:waiting', 'js:active', 'LEFT', 'RIGHT', 0)
      if (id === 'end') return ran
      const [n, removed] = await node.multi().getDel('js:job:' + id).lRem('js:active', 1, id).exec()
      assert.deepEqual([n, removed], [id, 1])
      ran.push(Number(n))
    }
  }
  const produced = Promise.all(numbers.map(produce)).then(() =>
    nodes[0].rPush('js:waiting', ['end', 'end']),
  )
  const [, ...ran] = await Promise.all([produced, ...ports.slice(1).map(consume)])
  assert.deepEqual(sorted(ran), numbers)
})
await run('watch lets one client draw each number', async () => {
  const draw = async (node) => {
    const drawn = []
    while (drawn.length < numbers.length / nodes.length) {
      await node.watch('js:next')
      const n = Number(await node.get('js:next'))
      try {
        await node.multi().set('js:next', `${n + 1}`).incr('js:drawn:' + n).exec()
        drawn.push(n)
      } catch (error) {
        if (!(error instanceof WatchError)) throw error
      }
    }
    return drawn
  }
  assert.deepEqual(sorted(await Promise.all(nodes.map(draw))), numbers)
  const counts = await nodes[2].mGet(numbers.map((n) => 'js:drawn:' + n))
  assert.deepEqual(counts, numbers.map(() => '1'))
})
finish()
