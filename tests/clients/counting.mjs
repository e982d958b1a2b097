// SPDX-License-Identifier: Apache-2.0
// A library counts until it is killed, and prints each count that was acknowledged.
// Arguments: ioredis or node-redis, sentinel or cluster, the key, and the ports of the nodes.
import { createRequire } from 'node:module'
import { setTimeout as sleep } from 'node:timers/promises'

const require = createRequire(process.env.CLIENT_MODULES + '/')
const [library, mode, key, ...ports] = process.argv.slice(2)
const nodes = ports.map((port) => ({ host: '127.0.0.1', port: Number(port) }))
const note = (error) => console.error(String(error))
// Without timeouts no client leaves a server that hangs.
const timeout = 1000

function ioredis() {
  const Redis = require('ioredis')
  const client = mode === 'cluster'
    ? new Redis.Cluster([nodes[0]], { redisOptions: { socketTimeout: timeout } })
    : new Redis({ name: 'mymaster', sentinels: nodes, socketTimeout: timeout, sentinelCommandTimeout: timeout })
  return client.on('error', note)
}

function nodeRedis() {
  const { createCluster, createSentinel } = require('redis')
  const options = { socket: { socketTimeout: timeout }, pingInterval: timeout / 4 }
  const client = mode === 'cluster'
    ? createCluster({
      // It asks only these and the masters for the map.
      rootNodes: nodes.map((node) => ({ socket: node })),
      defaults: { ...options, socket: { ...options.socket, reconnectStrategy: 100 } },
      topologyRefreshOnReconnectionAttemptStrategy: 500,
    })
    : createSentinel({ name: 'mymaster', sentinelRootNodes: nodes, nodeClientOptions: options, sentinelClientOptions: options })
  return client.on('error', note).connect().then(() => client)
}

let client
for (;;) {
  try {
    client ??= await (library === 'ioredis' ? ioredis() : nodeRedis())
    console.log(String(await client.incr(key)))
  } catch (error) {
    note(error)
  }
  await sleep(10)
}
