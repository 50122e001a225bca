import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { gunzipSync } from 'node:zlib'
import { readPid, readUsage } from '../lab/cluster/process-usage.ts'
import { scrape } from '../lab/cluster/scrape.ts'
import type { LabServer } from '../lab/cluster/server.ts'
import { until } from '../lab/util/until.ts'
import { sendQuery } from './checks.ts'
import type { NodeTables } from './clos.ts'
import { connectToStore, withCluster } from './clusters.ts'
import type { Bench, BenchReport } from './report.ts'
import { seedStore } from './seed-store.ts'

const PORTS = Array.from({ length: 64 }, (_, i) => `swp${i + 1}`)
const SESSIONS_PER_HOST = 8
const QUERY_PAUSE_MS = 20
const MAX_SETTLE_SECONDS = 30
const QUIET_CORES = 0.1
const SCRAPE = 'scrape'
const IDLE = 'show interfaces, idle'
const BUSY = 'show interfaces, during scrapes'

export const prometheus: Bench = {
  usage: '  prometheus [trials] [--agents N]   scrapes of 1,000 nodes with 64 ports, and queries meanwhile',
  async run({ trials = 10, agents = 1000 }, report) {
    await withCluster(async (cluster) => {
      const server = cluster.servers[0]!
      // The CLI needs the list of servers that this writes. Only the first one is measured.
      await cluster.start()
      const hosts = Array.from({ length: agents }, (_, i) => `leaf${i + 1}`)
      await seedStore(
        server,
        hosts.map((host, i) => [host, createTables(i)]),
      )
      const added = await cluster.netq(server.name, ...'add api-token bench scope metrics'.split(' '))
      if (added.status !== 0) throw new Error(added.err)
      const token = added.out.trim()
      // The first scrape starts the worker thread.
      await until('the endpoint responds', async () => (await scrape(server, token)).length > 0)
      const netqd = readPid(server, 'netqd')
      await waitUntilQuiet(netqd, report)
      for (let n = 0; n < trials; n++) {
        await seedCounters(server, hosts)
        const aloneAt = performance.now()
        const before = readUsage(netqd).cpuSeconds
        await scrape(server, token)
        report.addQuietly('scrape without queries', 'ms', performance.now() - aloneAt)
        // This includes the garbage collection that follows a scrape.
        await sleep(300)
        report.addQuietly('netqd CPU per scrape', 'ms', 1000 * (readUsage(netqd).cpuSeconds - before))
        await timeQueries(server, report, IDLE, sleep(500))
        const startedAt = performance.now()
        const scraped = scrape(server, token).finally(() =>
          report.addQuietly(SCRAPE, 'ms', performance.now() - startedAt),
        )
        await timeQueries(server, report, BUSY, scraped)
        if (n === trials - 1) verifyScrape(await scraped, hosts.length * PORTS.length, report)
      }
      const peak = /^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${netqd}/status`, 'utf8'))?.[1]
      report.note(`peak memory of netqd: ${Math.round(Number(peak) / 1024)} MiB`)
      report.target(`${SCRAPE}, median`, report.quantile(SCRAPE, 0.5), 2000, 'ms')
    })
  },
}

/** After the seeding, netqd indexes and checks all rows once. That is not the cost of a scrape. */
async function waitUntilQuiet(netqd: number, report: BenchReport): Promise<void> {
  let usage = 1
  for (let n = 0; n < MAX_SETTLE_SECONDS && usage > QUIET_CORES; n++) {
    const before = readUsage(netqd).cpuSeconds
    await sleep(1000)
    usage = readUsage(netqd).cpuSeconds - before
  }
  report.note(`CPU of netqd before the first trial: ${Math.round(100 * usage)}% of a core`)
}

function createTables(host: number): NodeTables {
  // Equal rows would be cheaper to read than those of a real network.
  const toMac = (port: number) => (0x443839000000 + 256 * host + port).toString(16).match(/../g)!.join(':')
  const link = { type: 'swp', state: 'up', adminState: 'up', vrf: 'default', mtu: 9216, master: null }
  const uplinks = PORTS.slice(0, SESSIONS_PER_HOST)
  const session = { vrf: 'default', peerHostname: 'spine1', asn: 65001, peerAsn: 65000, state: 'established' }
  return [
    ['link', PORTS.map((port, i) => ({ interface: port, ...link, macAddress: toMac(i) }))],
    ['lldp', uplinks.map((port) => ({ interface: port, peerHostname: 'spine1', peerInterface: port }))],
    ['bgp', uplinks.map((port) => ({ ...session, peerName: port }))],
  ]
}

/** Writes one sample per host as the store would. The counters are random, because they compress worst. */
async function seedCounters(server: LabServer, hosts: readonly string[]): Promise<void> {
  const { redis, keys } = await connectToStore(server)
  const random = (max: number) => Math.floor(Math.random() * max)
  try {
    await redis.del(keys.stats)
    for (const host of hosts) {
      const lines = PORTS.map((port) => {
        const rx = {
          rx_bytes: random(1e14),
          rx_packets: random(1e11),
          rx_multicast: random(1e6),
          rx_drop: random(99),
        }
        const tx = { tx_bytes: random(1e14), tx_packets: random(1e11) }
        return `${port}\t${JSON.stringify({ ...rx, ...tx, carrier_changes: 2, speed_mbps: 100_000 })}`
      })
      const time = Date.now()
      const id = await redis.xadd(keys.stats, '*', 'h', host, 't', time, 'd', lines.join('\n'))
      await redis.hset(keys.samples(host), 'interfaces', `${time} ${id}`, 'interfaces:time', time)
    }
  } finally {
    redis.disconnect()
  }
}

/** Times one host's query again and again, until `done` settles. */
async function timeQueries(server: LabServer, report: BenchReport, label: string, done: Promise<unknown>) {
  const ended = done.then(() => true)
  do {
    const startedAt = performance.now()
    await sendQuery(server, { question: 'interfaces', hostname: 'leaf1', args: { json: true } })
    report.addQuietly(label, 'ms', performance.now() - startedAt)
  } while (!(await Promise.race([ended, sleep(QUERY_PAUSE_MS, false)])))
}

function verifyScrape(gzip: Buffer, interfaces: number, report: BenchReport): void {
  const text = gunzipSync(gzip).toString()
  const count = (prefix: string) => text.split(`\n${prefix}`).length - 1
  for (const metric of ['netq_interface_up{', 'netq_interface_receive_bytes_total{'])
    if (count(metric) !== interfaces) report.fail(`${count(metric)} series of ${metric}}, not ${interfaces}`)
  const toMegabytes = ({ length }: { length: number }) => (length / 1e6).toFixed(1)
  const plain = toMegabytes(text)
  const compressed = toMegabytes(gzip)
  report.note(
    `${interfaces} interfaces: ${count('netq_')} series, ${plain} MB of text, ${compressed} MB sent`,
  )
}
