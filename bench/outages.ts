import { toOutageRow } from '../src/alerts/outages/outage-builder.ts'
import { compactHostLog } from '../src/history/ingest/compactor.ts'
import { HistoryDb } from '../src/history/storage/history-db.ts'
import { batchLineEncoders } from '../src/protocol/core/batch.ts'
import { toNodeList } from '../src/protocol/outages/node-list.ts'
import { OUTAGE_KEY_PREFIX, OUTAGE_SERIES, type Outage } from '../src/protocol/outages/outage.ts'
import { withCluster } from './clusters.ts'
import type { Bench } from './report.ts'
import { DAYS, writeMonth } from './synthetic-history.ts'

const OUTAGES_PER_DAY = 300
const INTERVAL_MS = 86_400_000 / OUTAGES_PER_DAY
const CHANGES_PER_HOST = 1000
const TARGET_MS = 1000

export const outages: Bench = {
  usage: '  outages [trials] [--agents N]                show outages over a month of synthetic records',
  run: ({ trials = 10, agents = 1000 }, report) =>
    withCluster(async (cluster) => {
      await cluster.start()
      const { paths, name } = cluster.servers[0]!
      const now = Date.now()
      writeMonth(paths.history, agents, CHANGES_PER_HOST, now)
      const count = writeOutages(paths.history, agents, now)
      report.note(`${agents} hosts, ${count} outages in ${DAYS} days`)
      const command = ['show', 'outages', 'between', `${DAYS}d`, 'and', 'now']
      const { out: counted } = await cluster.netq(name, ...command, 'count')
      if (!counted.endsWith(` ${count}\n`)) throw new Error(`not every outage was read: ${counted}`)
      for (const args of [command, [...command, 'json']]) {
        const label = `netq ${args.join(' ')}`
        for (let n = 0; n < trials; n++) {
          const since = performance.now()
          const { out, err } = await cluster.spawnNetq(name, ...args).done
          if (!out.includes('appears to be down')) throw new Error(`${label}: ${err || out}`)
          report.add(label, 'ms', performance.now() - since)
        }
        report.target(`${label}, median`, report.quantile(label, 0.5), TARGET_MS, 'ms')
      }
    }),
}

/** Each is a leaf that loses all others. It is written at its start, with its cause and at its end. */
function writeOutages(path: string, hosts: number, now: number): number {
  const file = new HistoryDb(path)
  const { host, table } = OUTAGE_SERIES
  const all = toNodeList(Array.from({ length: hosts }, (_, i) => `leaf${i + 1}`))
  const count = DAYS * OUTAGES_PER_DAY - 1
  for (let n = count; n > 0; n--) {
    const time = now - n * INTERVAL_MS
    const hostname = all.names[n % hosts]!
    const leaf = toNodeList([hostname])
    const begun: Outage = toOutageRow({
      id: Math.floor(time / 1000).toString(36),
      start: { time, uncertaintyMs: 1000 },
      hostname,
      title: `${hostname} appears to be down: 4 neighbors lost it`,
      affected: leaf,
      paths: [
        { from: all, to: leaf },
        { from: leaf, to: all },
      ],
    })
    const explained = { ...begun, cause: { hostname, text: 'link swp51: state up to down', time } }
    const ended = { ...explained, end: { time: time + 20_000, uncertaintyMs: 1000 } }
    const key = OUTAGE_KEY_PREFIX + begun.id
    const puts = [begun, explained, ended].map((row) =>
      batchLineEncoders.put(table, key, JSON.stringify(row)),
    )
    for (const [i, text] of [...puts, batchLineEncoders.delete(table, key)].entries())
      file.appendEntry({ id: `${time + 10_000 * i}-9`, host, seq: 0, changed: time, text })
    if (n % OUTAGES_PER_DAY === 1) compactHostLog(file, host, now)
  }
  file.close()
  return count
}
