// SPDX-License-Identifier: Apache-2.0
// Prints the jobs per second that Bull adds and completes, and fails unless each ran once.
// Arguments: the directory with Bull's package, the number of jobs, the ports of two producers and
// those of two workers.
import { createRequire } from 'node:module'
import assert from 'node:assert/strict'

const [modules, ...numbers] = process.argv.slice(2)
const [count, ...ports] = numbers.map(Number)
const Queue = createRequire(modules + '/')('bull')
const concurrency = 16
const queues = ports.map((port) => new Queue('numbers', { redis: { host: '127.0.0.1', port } }))
await Promise.all(queues.map((queue) => queue.client.ping()))

const ran = []
let added = 0
let completed = 0
let seen = -1
setInterval(() => {
  assert.notEqual(completed, seen, 'jobs are lost')
  seen = completed
}, 30000)

const began = performance.now()
const all = new Promise((resolve, reject) => {
  for (const worker of queues.slice(2)) {
    worker.on('completed', () => ++completed === count && resolve()).on('error', reject)
    worker.process(concurrency, async (job) => void ran.push(job.data.n))
  }
})
const produce = async (_, at) => {
  while (added < count) await queues[at % 2].add({ n: added++ })
}
await Promise.all([all, ...Array.from({ length: 2 * concurrency }, produce)])
const seconds = (performance.now() - began) / 1000
assert.deepEqual([ran.length, new Set(ran).size], [count, count], 'jobs ran twice')
console.log(count / seconds)
process.exit(0)
