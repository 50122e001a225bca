import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Redis } from 'ioredis'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { LabServer } from '../../../lab/cluster/server.ts'
import { readSecrets } from '../../../src/config/secrets.ts'
import { batchLines } from '../../../src/model/protocol/batch.ts'
import type { AgentStatus } from '../../../src/model/protocol/local-api.ts'
import { resolvePaths } from '../../../src/platform/paths.ts'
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
  await give(24)
  // A log of a minute is enough here: what each may add to it follows from that.
  await cluster.netq('ts01', 'config', 'ts', 'set', 'limit', 'log-minutes', '1')
  await cluster.load(3)
})
afterAll(() => cluster.end())

/** Gives each Redis so many MiB for its data; connections and the backlog have theirs besides. */
async function give(mebibytes: number): Promise<void> {
  const settings = { maxmemory: mebibytes + 12, 'maxmemory-clients': 8, 'repl-backlog-size': 4 }
  for (const server of cluster.servers)
    for (const [name, mib] of Object.entries(settings))
      await callAsAdmin(server, 'redis', 'CONFIG', 'SET', name, `${mib}mb`)
}

/** What the command says of the servers, e.g. `no writes: memory full` of the master. */
const statuses = async () =>
  (await cluster.showServers('ts02')).map((line) => line.split(' ').slice(3).join(' '))
const masterSays = (status: string) =>
  until(`the master says ${status}`, async () => (await statuses())[0] === status)

const keysOf = ({ paths }: LabServer) => buildStoreKeys(readSecrets(paths)!.prefix)

/** A host that pushes as much as it may. */
class Rogue {
  private readonly redis: Redis
  private readonly name: string
  private seq: number
  private constructor(redis: Redis, name: string, mark: number) {
    this.redis = redis
    this.name = name
    this.seq = mark
  }

  static async at(host: string, name: string): Promise<Rogue> {
    const redis = await connect({ host, port: REDIS_PORT })
    const said = (await redis.call('FCALL', 'netq_hello', 0, name, 'aa', 'bb', Date.now())) as string[]
    return new Rogue(redis, name, Number(said[1]))
  }

  /** A batch of 100 rows of 5 kB, under other keys each time or always the same. */
  async push(keys: 'others' | 'the same'): Promise<string> {
    const rows = Array.from({ length: 100 }, (_, i) => {
      const key = keys === 'others' ? `k${this.seq}-${i}` : `k${i}`
      return batchLines.put('made-up', key, `{"a":"${String(this.seq).padEnd(5000, 'x')}"}`)
    })
    const args = [this.name, 'bb', this.seq, this.seq + 1, Date.now(), '', rows.join('\n')]
    const answer = await this.redis.call('FCALL', 'netq_push', 0, ...args).catch((error: Error) => error)
    if (answer instanceof Error) return answer.message
    this.seq += 1
    return 'OK'
  }

  close(): void {
    this.redis.disconnect()
  }
}

test('a log that fills the memory is shortened, and rows are taken again, by itself', async () => {
  const rogue = await Rogue.at(cluster.addresses[0]!, 'noisy')
  try {
    // The same rows again and again: what fills the memory is the log alone, faster than it is shortened.
    let said = 'OK'
    while (said === 'OK') said = await rogue.push('the same')
    // Redis has no memory, or the servers have seen already that there is little.
    expect(said).toMatch(/^(OOM|LIMITED (bytes|pace)) /)
    const at = Date.now()
    await until('changes are acknowledged', () => cluster.history.acknowledgedSince(at))
    await masterSays('ok')
    // It fills the log faster than others may: from now on it keeps to its share, and they have theirs.
    await until('it is slowed down', async () => /^LIMITED pace /.test(await rogue.push('the same')))
    const later = Date.now()
    await until('changes are acknowledged still', () => cluster.history.acknowledgedSince(later))
  } finally {
    rogue.close()
  }
})

test('rows that fill the memory are said on every screen, the agents wait, and decommission makes room', async () => {
  const master = cluster.servers[0]!
  await give(200)
  await until('there is room', async () => {
    const limits = await callAsAdmin(master, 'redis', 'HGET', keysOf(master).cluster, 'limits')
    return Number(/pace=(\d+)/.exec(String(limits))?.[1] ?? Infinity) > 400_000
  })
  const rogue = await Rogue.at(master.address, ROGUE)
  for (let i = 0; i < 30; i++)
    await until('a batch is taken', async () => (await rogue.push('others')) === 'OK')
  rogue.close()
  await give(4)
  await masterSays('no writes: memory full')
  await until('ts03 says so, too', async () => {
    const { status, out } = await cluster.netq('ts03', 'config', 'ts', 'check')
    return status === 2 && out.includes('takes no writes: its memory is full')
  })
  await until('ts03 says what fills it', async () => {
    const { out } = await cluster.netq('ts03', 'config', 'ts', 'show', 'server')
    const most = /^Most rows have: rogue \(1\d\.\d MiB\), /m.test(out)
    return most && /^The data take \d{3} % of their room on .*, the rows of now 1\d\.\d MiB, /m.test(out)
  })
  const since = Date.now()
  const { agentStatus } = resolvePaths(join(cluster.folder, 'agents', 'load1'))
  await until('the agent says why it waits', async () => {
    const { state, sentence } = JSON.parse(readFileSync(agentStatus, 'utf8')) as AgentStatus
    return state === 'refused' && sentence === 'the master takes no rows now: its memory is full'
  })
  expect(cluster.history.acknowledgedSince(since)).toBe(false)
  // A slip with a pattern takes nobody who is heard. The rogue was heard just now, and goes.
  expect(await cluster.netq('ts02', 'decommission', 'load*', 'yes')).toMatchObject({ status: 1 })
  expect(await cluster.netq('ts02', 'decommission', ROGUE, 'purge')).toMatchObject({
    status: 0,
    out: expect.stringMatching(/rogue is decommissioned\.\n$/),
  })
  await masterSays('ok')
  await until('changes are acknowledged again', () => cluster.history.acknowledgedSince(since))
})

test('and everything that was acknowledged meanwhile is on every server', async () => {
  expect(await cluster.findViolations(NAMES, true)).toBe('')
})
