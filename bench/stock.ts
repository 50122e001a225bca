import { type ChildProcess, spawn } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { Redis } from 'ioredis'
import { enterNetworkNamespace } from '../lab/cluster/enter-namespace.ts'
import { AGENTS_ADDRESS, findNetworkBlocker, LabNetwork } from '../lab/cluster/netns.ts'
import { endChild } from '../lab/util/child.ts'
import { until } from '../lab/util/until.ts'
import { findLongestGap } from '../lab/verify/write-gap.ts'
import { withTempDirectory } from './clusters.ts'
import type { BenchOptions, BenchReport } from './report.ts'
import { StockWriter } from './stock-writer.ts'

/** Sentinel timeouts in milliseconds: the documented defaults, and common tuning. */
const SETTINGS = {
  defaults: { downAfter: 30_000, failoverTimeout: 180_000, trials: 5 },
  tuned: { downAfter: 1000, failoverTimeout: 5000, trials: 50 },
} as const

const REDIS = 6379
const SENTINEL = 26379
const WRITERS = 5
/** A writer without an acknowledgment for this long after a failover counts as hung. */
const HUNG_TIMEOUT_MS = 60_000

/** Where the stock servers run, and how their master is lost and brought back. */
interface StockSite {
  readonly addresses: readonly string[]
  inside(address: string): readonly string[]
  lose(master: StockServer): Promise<void>
  restore(master: StockServer): void
}

const KILLING_SITE: StockSite = {
  addresses: ['127.0.45.5', '127.0.45.6', '127.0.45.7'],
  inside: () => [],
  lose: (master) => master.kill(),
  restore: (master) => master.start(),
}

/**
 * The baseline: three stock Redis servers and Sentinels, with ioredis writers. Each trial kills the master's
 * Redis and Sentinel, or drops all its packets, and then undoes that.
 */
export async function measureStockSentinel(
  kind: keyof typeof SETTINGS,
  fault: 'killed' | 'silent',
  { trials = SETTINGS[kind].trials }: BenchOptions,
  report: BenchReport,
): Promise<void> {
  const name = `write gap, ${fault === 'killed' ? 'server killed' : 'master silent'}, stock Sentinel (${kind})`
  const run = (site: StockSite) =>
    withTempDirectory((folder) => {
      const servers = site.addresses.map((ip) => new StockServer(join(folder, ip), ip, kind, site))
      const pauseMs = kind === 'tuned' ? 2 * SETTINGS[kind].failoverTimeout : 1000
      return runTrials({ name, site, servers, trials, pauseMs, isSilent: fault === 'silent' }, report)
    })
  if (fault === 'killed') return run(KILLING_SITE)
  const blocker = findNetworkBlocker()
  if (blocker) throw new Error(`${blocker}; nothing was measured`)
  const hosts = [5, 6, 7].map((last) => ({ name: `stock${last}`, address: `10.99.1.${last}` }))
  const network = new LabNetwork(`nqs-${process.pid}-`, [
    ...hosts,
    { name: 'agents', address: AGENTS_ADDRESS },
  ])
  network.create()
  try {
    const leave = await enterNetworkNamespace(network.namespacePath(AGENTS_ADDRESS))
    await run({
      addresses: hosts.map(({ address }) => address),
      inside: (address) => network.inside(address),
      lose: async ({ address }) => network.silence(address),
      restore: ({ address }) => network.reconnect(address),
    }).finally(leave)
  } finally {
    network.remove()
  }
}

interface StockRun {
  readonly name: string
  readonly site: StockSite
  readonly servers: readonly StockServer[]
  readonly trials: number
  /** Sentinel starts no failover within twice its failover timeout of the last one. */
  readonly pauseMs: number
  readonly isSilent: boolean
}

async function runTrials(run: StockRun, report: BenchReport): Promise<void> {
  const { name, site, servers } = run
  const sentinels = site.addresses.map((host) => ({ host, port: SENTINEL }))
  let writers: StockWriter[] = []
  try {
    for (const server of servers) server.start()
    await waitUntilHealthy(servers)
    writers = Array.from(
      { length: WRITERS },
      (_, i) => new StockWriter(`writer${i + 1}`, sentinels, run.isSilent),
    )
    let dead = 0
    for (let n = 0; n < run.trials; n++) {
      await delay(run.pauseMs)
      const isWriting = (writer: StockWriter) => writer.acknowledgedSince(Date.now() - 500)
      await until('writes are accepted', () => writers.every(isWriting), 30_000)
      const master = await findMaster(servers)
      const startedAt = Date.now()
      await site.lose(master)
      const lost = Date.now()
      const back = () => writers.filter((writer) => writer.acknowledgedSince(lost + 50))
      await until('the writers resume', () => back().length === writers.length, HUNG_TIMEOUT_MS).catch(
        () => {},
      )
      const alive = back()
      dead += writers.length - alive.length
      report.add(name, 'ms', findWriteGap(alive.length > 0 ? alive : writers, startedAt - 200))
      for (const writer of writers) if (!alive.includes(writer)) await writer.reconnect()
      site.restore(master)
      await waitUntilHealthy(servers)
    }
    await Promise.all(writers.map((writer) => writer.drain()))
    await reportLosses(name, await findMaster(servers), writers, dead, report)
  } finally {
    for (const writer of writers) writer.close()
    await Promise.all(servers.map((server) => server.kill()))
  }
}

/** Returns the longest time that any one of the writers has gone without an acknowledgment since `from`. */
const findWriteGap = (writers: readonly StockWriter[], from: number) =>
  Math.max(...writers.map(({ times }) => findLongestGap(times, from, Date.now())))

async function reportLosses(
  name: string,
  master: StockServer,
  writers: readonly StockWriter[],
  dead: number,
  report: BenchReport,
): Promise<void> {
  const redis = master.client()
  try {
    const counts = new Map<string, number>()
    for (const [, [, id]] of await redis.xrange('log', '-', '+')) counts.set(id!, (counts.get(id!) ?? 0) + 1)
    const acknowledged = writers.flatMap((writer) => [...writer.acknowledged])
    const lost = acknowledged.filter((id) => !counts.has(id)).length
    const duplicated = [...counts.values()].reduce((sum, count) => sum + count - 1, 0)
    report.note(
      `${name}: of ${acknowledged.length} acknowledged writes ${lost} lost, ${duplicated} duplicated; ${dead} writers did not recover within ${HUNG_TIMEOUT_MS / 1000} s`,
    )
  } finally {
    redis.disconnect()
  }
}

/** One Redis and one Sentinel with a minimal configuration. */
class StockServer {
  readonly address: string
  private readonly folder: string
  private readonly inside: readonly string[]
  private readonly processes: ChildProcess[] = []

  constructor(folder: string, address: string, kind: keyof typeof SETTINGS, site: StockSite) {
    this.inside = site.inside(address)
    this.folder = folder
    this.address = address
    const [first] = site.addresses
    const { downAfter, failoverTimeout } = SETTINGS[kind]
    mkdirSync(folder, { recursive: true })
    const follows = address === first ? '' : `replicaof ${first} ${REDIS}\n`
    const common = `bind ${address}\nprotected-mode no\ndir ${folder}\n`
    writeFileSync(
      join(folder, 'redis.conf'),
      `${common}bind-source-addr ${address}\nport ${REDIS}\nreplica-announce-ip ${address}\n${follows}`,
    )
    writeFileSync(
      join(folder, 'sentinel.conf'),
      `${common}port ${SENTINEL}\nsentinel announce-ip ${address}\nsentinel monitor mymaster ${first} ${REDIS} 2\n` +
        `sentinel down-after-milliseconds mymaster ${downAfter}\nsentinel failover-timeout mymaster ${failoverTimeout}\n`,
    )
  }

  /** Starts both from the configuration files, which they rewrite themselves. */
  start(): void {
    this.run('redis.conf')
    this.run('sentinel.conf', '--sentinel')
  }

  async kill(): Promise<void> {
    await Promise.all(this.processes.splice(0).map((child) => endChild(child)))
  }

  client(): Redis {
    const redis = new Redis({ host: this.address, port: REDIS, retryStrategy: null, lazyConnect: true })
    redis.on('error', () => {})
    return redis
  }

  /** Returns for example `master 2` or `slave up`; '' if Redis does not respond. */
  async role(): Promise<string> {
    const redis = this.client()
    try {
      const info = await redis.info('replication')
      const field = (name: string) => new RegExp(`^${name}:(\\S+)`, 'm').exec(info)?.[1] ?? ''
      return `${field('role')} ${field('role') === 'master' ? field('connected_slaves') : field('master_link_status')}`
    } catch {
      return ''
    } finally {
      redis.disconnect()
    }
  }

  private run(config: string, ...argv: string[]): void {
    const [program, ...args] = [...this.inside, 'redis-server', join(this.folder, config), ...argv]
    this.processes.push(spawn(program!, args, { stdio: 'ignore' }))
  }
}

/** Waits for one master with two connected replicas. */
async function waitUntilHealthy(servers: readonly StockServer[]): Promise<void> {
  await until(
    'the stock servers are one master and two replicas',
    async () => {
      const roles = await Promise.all(servers.map((server) => server.role()))
      return roles.sort().join() === 'master 2,slave up,slave up'
    },
    120_000,
  )
}

async function findMaster(servers: readonly StockServer[]): Promise<StockServer> {
  for (const server of servers) if ((await server.role()).startsWith('master')) return server
  throw new Error('there is no master among the stock servers')
}
