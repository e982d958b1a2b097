// SPDX-License-Identifier: Apache-2.0
// BullMQ, as installed from its package, with its default settings.
// Prints "ok NAME" or "failed NAME: why" for each case. Arguments: the ports of the producer's, the
// first worker's and the second worker's node.
import { createRequire } from 'node:module'
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { run, finish } from './cases.mjs'

const require = createRequire(process.env.CLIENT_MODULES + '/')
const { Queue, QueueEvents, Worker, FlowProducer } = require('bullmq')
const [producer, ...consumers] = process.argv
  .slice(2)
  .map((port) => ({ connection: { host: '127.0.0.1', port: Number(port) } }))

// Runs body(queue, events) while a worker at each of the other nodes does the queue's jobs.
async function withQueue(name, work, body) {
  const queue = new Queue(name, producer)
  const events = new QueueEvents(name, { ...consumers[0], lastEventId: '0' })
  const workers = consumers.map((each) => new Worker(name, work, { ...each, concurrency: 4 }))
  try {
    await body(queue, events)
  } finally {
    await Promise.all([queue, events, ...workers].map((each) => each.close()))
  }
}

await run('the workers of all nodes are listed', async () => {
  await withQueue('listed', async () => {}, async (queue) => {
    while ((await queue.getWorkers()).length < consumers.length) await sleep(10)
    assert.equal((await queue.getWorkers()).length, consumers.length)
  })
})

await run('each job runs once, and its result comes as an event', async () => {
  const ran = []
  const double = async (job) => {
    ran.push(job.data.n)
    return 2 * job.data.n
  }
  await withQueue('doubles', double, async (queue, events) => {
    const numbers = [...Array(100).keys()]
    const results = new Map()
    const all = new Promise((resolve) =>
      events.on('completed', ({ jobId, returnvalue }) => {
        if (results.set(jobId, returnvalue).size === numbers.length) resolve()
      }),
    )
    const jobs = await Promise.all(numbers.map((n) => queue.add('double', { n })))
    await all
    assert.deepEqual(jobs.map((job) => results.get(job.id)), numbers.map((n) => 2 * n))
    assert.deepEqual(ran.sort((a, b) => a - b), numbers)
    assert.equal(await queue.getCompletedCount(), numbers.length)
  })
})
await run('a job that is delayed and fails is tried again', async () => {
  const flaky = async (job) => {
    if (job.attemptsMade < 2) throw new Error('not yet')
    return job.attemptsMade
  }
  await withQueue('retries', flaky, async (queue, events) => {
    const job = await queue.add('flaky', {}, { delay: 50, attempts: 3, backoff: 20 })
    assert.equal(await job.waitUntilFinished(events), 2)
    await queue.trimEvents(0)
  })
})
await run('a parent waits for its children', async () => {
  const sum = async (job) =>
    Object.values(await job.getChildrenValues()).reduce((a, b) => a + b, job.data.n)
  await withQueue('flows', sum, async (queue, events) => {
    const flows = new FlowProducer(producer)
    const node = (n, children) => ({ name: 'sum', queueName: queue.name, data: { n }, children })
    const { job } = await flows.add(node(1, [node(20), node(300)]))
    assert.equal(await job.waitUntilFinished(events), 321)
    await flows.close()
  })
})
finish()
