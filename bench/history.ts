import { setTimeout as delay } from 'node:timers/promises'
import type { LabCluster } from '../lab/cluster/cluster.ts'
import { until } from '../lab/util/until.ts'
import { HistoryDb } from '../src/history/storage/history-db.ts'
import { isEntryBefore } from '../src/model/protocol/entry-id.ts'
import { finish, withAgents } from './agents.ts'
import { ADDRESSES, adminOf, keepPast, withCluster, withFormed } from './clusters.ts'
import type { Bench, Findings } from './frame.ts'
import { rateOf } from './ingest.ts'
import { DAYS, plainBytes, writeMonth } from './month.ts'
import { pidOf, usageOf } from './usage.ts'

/** Changes per host and month: 333 a day. */
const CHANGES = 10_000
/** Time for netq-history to compact the backlog and for Node to release memory. */
const REST_MS = 90_000
const [AT_REST, AT_MOST] = ['netq-history idle RSS after the load', 'netq-history peak RSS']

export const history: Bench = {
  usage:
    '  history [follow|ask] [trials] [--agents N]   history: ingest cost (follow), size and query latency (ask)',
  async run({ parts, trials, agents = 1000 }, findings) {
    if (parts.length === 0 || parts.includes('ask')) await asked(agents, trials ?? 10, findings)
    if (parts.length === 0 || parts.includes('follow')) await followed(trials ?? 3, findings)
  },
}

/** Measures ingest at full speed, alternating with and without netq-history. */
async function followed(trials: number, findings: Findings): Promise<void> {
  await withFormed(async (cluster) => {
    const master = await cluster.master()
    for (let n = 0; n < trials; n++) {
      const rates: number[] = []
      for (const isKept of [true, false]) {
        if (isKept) {
          await keepPast(cluster, findings)
          // Otherwise it would process the previous trial's backlog during this one.
          if (n > 0) await caughtUp(cluster)
        } else for (const { services } of cluster.servers) await services.stop('netq-history')
        const spec = {
          hosts: Array.from({ length: 4 }, (_, i) => `flood${i + 1}-${n}-${isKept}`),
          folder: `${cluster.folder}/${n}-${isKept}`,
          servers: ADDRESSES,
          heartbeatMs: 30_000,
          what: { kind: 'flood', changesABatch: 50 } as const,
        }
        const begun = performance.now()
        const used = isKept ? usageOf(pidOf(master, 'netq-history')).cpuSeconds : 0
        const changes = await withAgents(spec, 4, async (agents) => {
          rates.push((await rateOf(agents, new Map([['master', pidOf(master, 'redis')]]))).rate)
          return finish(agents)
        })
        if (!isKept) continue
        await caughtUp(cluster)
        findings.add(
          'changes/s consumed by all three histories',
          '1/s',
          (changes / (performance.now() - begun)) * 1000,
        )
        const { cpuSeconds, mostResidentBytes } = usageOf(pidOf(master, 'netq-history'))
        findings.add('netq-history CPU per change', 'us', ((cpuSeconds - used) / changes) * 1e6)
        findings.add(AT_MOST, 'MB', mostResidentBytes / 1e6)
      }
      const [kept = 0, not = 0] = rates
      findings.pair('acknowledged changes/s with netq-history', kept, 'without it', not, '1/s')
    }
    await keepPast(cluster, findings)
    await caughtUp(cluster)
    await delay(REST_MS)
    for (const server of cluster.servers) {
      const { residentBytes, mostResidentBytes } = usageOf(pidOf(server, 'netq-history'))
      findings.add(AT_MOST, 'MB', mostResidentBytes / 1e6)
      findings.add(AT_REST, 'MB', residentBytes / 1e6)
      const past = new HistoryDb(server.paths.history, true)
      for (const { why } of past.readGaps()) findings.wrong(`the history of ${server.name} has a gap: ${why}`)
      past.close()
    }
    findings.aim(`${AT_REST}, max`, findings.at(AT_REST, 1), 150, 'MB')
    findings.aim(`${AT_MOST}, max`, findings.at(AT_MOST, 1), 300, 'MB')
    findings.aim(
      'changes/s consumed by all three histories, median',
      findings.at('changes/s consumed by all three histories', 0.5),
      20_000,
      '1/s',
      'more',
    )
  })
}

/** Waits until every server's history has reached the current end of the log. */
async function caughtUp(cluster: LabCluster): Promise<void> {
  const { redis, keys } = await adminOf(await cluster.master())
  const [[last] = []] = await redis.xrevrange(keys.log, '+', '-', 'COUNT', 1)
  redis.disconnect()
  const pasts = cluster.servers.map(({ paths }) => new HistoryDb(paths.history, true))
  await until(
    'history has consumed the log',
    () => pasts.every((past) => !isEntryBefore(past.readCheckpoint()!.cursor, last!)),
    300_000,
  )
  for (const past of pasts) past.close()
}

/** Times CLI queries two weeks back in a month of synthetic history. */
async function asked(hosts: number, trials: number, findings: Findings): Promise<void> {
  await withCluster(async (cluster) => {
    await cluster.start()
    const [server] = cluster.servers
    const { paths, name } = server!
    const begun = performance.now()
    const ofHost = writeMonth(paths.history, hosts, CHANGES, Date.now())
    const changes = hosts * CHANGES
    findings.fact(
      `${hosts} hosts, ${changes} changes in ${DAYS} days, generated in ${((performance.now() - begun) / 1000).toFixed(0)} s`,
    )
    findings.add('history size per change', 'bytes', ofHost / CHANGES)
    findings.add('plain table size per change', 'bytes', plainBytes(100_000))
    for (const size of [50, 250, 1000]) {
      const ofYear = (ofHost * size * 365) / DAYS
      findings.add(`${size} hosts: years per GB`, 'years', 1e9 / ofYear)
    }
    const one = `leaf${Math.ceil(hosts / 2)}`
    for (const { what, words, aim, says = one } of questions(one)) {
      for (let n = 0; n < trials; n++) {
        const since = performance.now()
        const { out, err } = await cluster.spawnNetq(name, ...words).done
        if (!out.includes(says)) throw new Error(`${what}: ${err || out || 'no output'}`)
        findings.add(what, 'ms', performance.now() - since)
      }
      findings.aim(`${what}, median`, findings.at(what, 0.5), aim, 'ms')
    }
  })
}

/** Changes per interface and hour, over the whole history. */
const FLAPS = `select hostname, interface, substr(lastChanged, 1, 13) as hour, count(*) as flaps
  from link_changes group by 1, 2, 3 order by flaps desc limit 20`

interface Typed {
  readonly what: string
  readonly words: readonly string[]
  /** The target, in milliseconds. */
  readonly aim: number
  /** Text expected in the output; default the hostname. */
  readonly says?: string
}

const questions = (one: string): readonly Typed[] => [
  {
    what: 'netq show interfaces around 14d, one host',
    words: [one, 'show', 'interfaces', 'around', '14d'],
    aim: 150,
  },
  {
    what: 'netq show ip routes around 14d, all hosts',
    words: ['show', 'ip', 'routes', 'around', '14d'],
    aim: 1500,
  },
  {
    what: 'netq show changes of an hour two weeks ago, one host',
    words: [one, 'show', 'changes', 'between', '337h', 'and', '335h'],
    aim: 250,
  },
  {
    what: 'netq diff 14d 13d, all hosts',
    words: ['diff', '14d', '13d', 'json'],
    aim: 3000,
    says: '"differences"',
  },
  {
    what: 'netq query: flaps by interface and hour in the month, all hosts',
    words: ['query', FLAPS, 'between', `${DAYS}d`, 'and', 'now', 'json'],
    aim: 5000,
    says: '"flaps"',
  },
]
