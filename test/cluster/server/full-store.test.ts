import { hash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Redis } from 'ioredis'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { LabServer } from '../../../lab/cluster/server.ts'
import { deriveLabSecret, listGreeting } from '../../../lab/cluster/store-client.ts'
import { readSecrets } from '../../../src/base/config/secrets.ts'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import type { AgentStatusFile } from '../../../src/protocol/cluster/local-api.ts'
import { batchLineEncoders } from '../../../src/protocol/core/batch.ts'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { callAsAdmin } from '../../support/admin.ts'
import { TestCluster } from '../../support/cluster.ts'
import { connect } from '../../support/connection.ts'
import { until } from '../../support/until.ts'

const NAMES = ['ts01', 'ts02', 'ts03'] as const
const ROGUE = 'rogue'
let cluster: TestCluster
beforeAll(async () => {
  cluster = new TestCluster()
  await cluster.form()
  await setDataLimit(24)
  // One minute of log is enough here. Each host's fair share is derived from it.
  await cluster.netq('ts01', 'set', 'limit', 'log-minutes', '1')
  await cluster.load(3)
})
afterAll(() => cluster.end())

/** Limits each Redis to this many MiB of data, plus fixed allowances for clients and the backlog. */
async function setDataLimit(mebibytes: number): Promise<void> {
  const settings = { maxmemory: mebibytes + 12, 'maxmemory-clients': 8, 'repl-backlog-size': 4 }
  for (const server of cluster.servers)
    for (const [name, mib] of Object.entries(settings))
      await callAsAdmin(server, 'redis', 'CONFIG', 'SET', name, `${mib}mb`)
}

/** Returns each server's status from `show server`, such as `no writes: memory full`. */
const statuses = async () =>
  (await cluster.showServers('ts02')).map((line) => line.split(' ').slice(3).join(' '))
const waitForMasterStatus = (status: string) =>
  until(`the master's status is ${status}`, async () => (await statuses())[0] === status)

const readKeys = ({ paths }: LabServer) => buildStoreKeys(readSecrets(paths)!.prefix)

/** A host that pushes as fast as the store allows. */
class Rogue {
  private readonly redis: Redis
  private readonly name: string
  private seq: number
  private constructor(redis: Redis, name: string, lastSeq: number) {
    this.redis = redis
    this.name = name
    this.seq = lastSeq
  }

  static async at(host: string, name: string): Promise<Rogue> {
    // As an unaccepted host, it could not fill the store.
    await callAsAdmin(
      cluster.servers[0]!,
      'redis',
      'FCALL',
      'netq_accept',
      '0',
      name,
      hash('sha1', deriveLabSecret(name)),
    )
    const redis = await connect({ host, port: REDIS_PORT })
    let reply: string[] = []
    await until(`${name} has a login`, async () => {
      const [login, hello] = listGreeting(name, 'aa', 'bb')
      await redis.call(...login).catch(() => {})
      reply = (await redis.call(...hello)) as string[]
      return true
    })
    return new Rogue(redis, name, Number(reply[1]))
  }

  /** Pushes 100 rows of 5 kB, under new keys or the same keys each time. */
  async push(keys: 'others' | 'the same'): Promise<string> {
    const rows = Array.from({ length: 100 }, (_, i) => {
      const key = keys === 'others' ? `k${this.seq}-${i}` : `k${i}`
      return batchLineEncoders.put('made-up', key, `{"a":"${String(this.seq).padEnd(5000, 'x')}"}`)
    })
    const args = [this.name, 'bb', this.seq, this.seq + 1, Date.now(), '', rows.join('\n')]
    const reply = await this.redis.call('FCALL', 'netq_push', 0, ...args).catch((error: Error) => error)
    if (reply instanceof Error) return reply.message
    this.seq += 1
    return 'OK'
  }

  close(): void {
    this.redis.disconnect()
  }
}

test('a log that fills the memory is trimmed, and writes resume automatically', async () => {
  const rogue = await Rogue.at(cluster.addresses[0]!, 'noisy')
  try {
    // Rewrite the same rows, so that only the log grows, faster than it is trimmed.
    let reply = 'OK'
    while (reply === 'OK') reply = await rogue.push('the same')
    // Either Redis is out of memory, or the servers have already started to throttle.
    expect(reply).toMatch(/^(OOM|LIMITED (bytes|pace)) /)
    const at = Date.now()
    await until('changes are acknowledged', () => cluster.history.acknowledgedSince(at))
    await waitForMasterStatus('ok')
    // The noisy host is now held to its fair share, and the others keep theirs.
    await until('the host is throttled', async () => /^LIMITED pace /.test(await rogue.push('the same')))
    const later = Date.now()
    await until('changes are acknowledged still', () => cluster.history.acknowledgedSince(later))
  } finally {
    rogue.close()
  }
})

test('rows that fill the memory are reported everywhere, and decommissioning frees it', async () => {
  const master = cluster.servers[0]!
  await setDataLimit(200)
  await until('memory is available', async () => {
    const limits = await callAsAdmin(master, 'redis', 'HGET', readKeys(master).cluster, 'limits')
    return Number(/pace=(\d+)/.exec(String(limits))?.[1] ?? Infinity) > 400_000
  })
  const rogue = await Rogue.at(master.address, ROGUE)
  for (let i = 0; i < 30; i++)
    await until('a batch is accepted', async () => (await rogue.push('others')) === 'OK')
  rogue.close()
  await setDataLimit(4)
  await waitForMasterStatus('no writes: memory full')
  await until('the check on ts03 reports the full store', async () => {
    const { status, out } = await cluster.netq('ts03', 'config', 'ts', 'check')
    return status === 2 && out.includes('rejects writes: its memory is full')
  })
  await until('ts03 shows the memory breakdown', async () => {
    const { out } = await cluster.netq('ts03', 'config', 'ts', 'show', 'server')
    const listsLargestHost = /^Hosts with the most data: rogue \(1\d\.\d MiB\), /m.test(out)
    return listsLargestHost && /^The store on \S+ is \d{3}% full: .*, current state 1\d\.\d MiB, /m.test(out)
  })
  const since = Date.now()
  const { agentStatus } = resolvePaths(join(cluster.folder, 'agents', 'load1'))
  await until('the agent reports the full store', async () => {
    const { state, sentence } = JSON.parse(readFileSync(agentStatus, 'utf8')) as AgentStatusFile
    return state === 'refused' && sentence === 'the master is rejecting updates: its memory is full'
  })
  expect(cluster.history.acknowledgedSince(since)).toBe(false)
  // A mistyped pattern removes no live host. The rogue is also alive, but is named exactly.
  expect(await cluster.netq('ts02', 'decommission', 'load*', 'yes')).toMatchObject({ status: 1 })
  expect(await cluster.netq('ts02', 'decommission', ROGUE, 'purge')).toMatchObject({
    status: 0,
    out: expect.stringMatching(/Decommissioned rogue\.\n$/),
  })
  await waitForMasterStatus('ok')
  await until('changes are acknowledged again', () => cluster.history.acknowledgedSince(since))
})

test('every server has all acknowledged changes afterward', async () => {
  expect(await cluster.findViolations(NAMES, true)).toBe('')
})
