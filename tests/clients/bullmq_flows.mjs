// SPDX-License-Identifier: Apache-2.0
// BullMQ's flows over two queues with hash tags, for some seconds, while nodes may be killed.
// Arguments and output are those of bullmq.mjs.
import { createRequire } from 'node:module'
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { run, finish } from './cases.mjs'

const FLOWS = 100
const require = createRequire(process.env.CLIENT_MODULES + '/')
const { Worker, FlowProducer } = require('bullmq')
const [producer, ...consumers] = process.argv
  .slice(2)
  .map((port) => ({ connection: { host: '127.0.0.1', port: Number(port) } }))

await run('each job of flows over two queues runs once', async () => {
  const ran = []
  const errors = []
  const work = async (job) => {
    ran.push(`${job.name} ${Object.keys(await job.getChildrenValues()).length}`)
  }
  const queues = ['{a}parents', '{b}children']
  const workers = queues.flatMap((name) => consumers.map((each) => new Worker(name, work, each)))
  for (const worker of workers) worker.on('error', (error) => errors.push(error.message))
  const flows = new FlowProducer(producer)
  const expected = []
  try {
    for (let n = 0; n < FLOWS; n++) {
      const children = ['x', 'y'].map((name) => ({ name: name + n, queueName: queues[1] }))
      await flows.add({ name: `parent${n}`, queueName: queues[0], children })
      expected.push(`parent${n} 2`, `x${n} 0`, `y${n} 0`)
      await sleep(50)
    }
    while (ran.length < expected.length && errors.length === 0) await sleep(50)
  } finally {
    await Promise.all([flows, ...workers].map((each) => each.close()))
  }
  assert.deepEqual(errors, [])
  assert.deepEqual(ran.sort(), expected.sort())
})
finish()
