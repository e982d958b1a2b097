// SPDX-License-Identifier: Apache-2.0
// Bull, as installed from its package, with its default settings.
// Prints "ok NAME" or "failed NAME: why" for each case. Arguments: the ports of three nodes.
import { createRequire } from 'node:module'
import assert from 'node:assert/strict'
import { run, finish } from './cases.mjs'

const require = createRequire(process.env.CLIENT_MODULES + '/')
const Queue = require('bull')
const ports = process.argv.slice(2).map(Number)
const queueAt = (port) => new Queue('numbers', { redis: { host: '127.0.0.1', port } })

await run('each job of two producers runs once', async () => {
  const producers = ports.slice(0, 2).map(queueAt)
  const workers = ports.slice(1).map(queueAt)
  const numbers = [...Array(200).keys()]
  const ran = []
  const all = new Promise((resolve) => {
    const work = async (job) => {
      if (ran.push(job.data.n) === numbers.length) resolve()
    }
    for (const worker of workers) worker.process(4, work)
  })
  try {
    const jobs = await Promise.all(numbers.map((n) => producers[n % 2].add({ n })))
    assert.equal(new Set(jobs.map((job) => job.id)).size, numbers.length, 'job IDs repeat')
    await all
  } finally {
    await Promise.all([...producers, ...workers].map((each) => each.close()))
  }
  assert.deepEqual(ran.sort((a, b) => a - b), numbers)
})
finish()
