import { setTimeout as delay } from 'node:timers/promises'
import { gzipSync } from 'node:zlib'
import { readPid, readUsage, startCpuMeter } from '../lab/cluster/process-usage.ts'
import { until } from '../lab/util/until.ts'
import { readBodyText } from '../src/base/platform/net/body.ts'
import { callDaemon } from '../src/http/client/rpc-client.ts'
import { sendToUnixSocket } from '../src/http/client/unix-socket.ts'
import type { SummarizedTopology } from '../src/protocol/query/topology.ts'
import { Clos, type NodeTables } from './clos.ts'
import { connectToStore, withCluster } from './clusters.ts'
import type { Bench } from './report.ts'
import { seedStore } from './seed-store.ts'
import { LINK, PORTS, SampleSender, SESSION } from './thresholds.ts'

const CONSOLES = 10
const POLL_INTERVAL_MS = 10_000
const SAMPLE_INTERVAL_SECONDS = 15
const PROBES_PER_NODE = 20
/** The first port of every hundredth host has receive errors. */
const FAULTY_HOST_STEP = 100
const FIRST = 'summary, first query'
const POLLED = `summary, while ${CONSOLES} consoles poll`

export const topology: Bench = {
  usage:
    '  topology [--minutes N]   show topology on 1,000 nodes with 64 ports each, while ten consoles poll',
  async run({ minutes = 1 }, report) {
    await withCluster(async (cluster) => {
      const server = cluster.servers[0]!
      await server.start()
      await seedStore(server, generateTables())
      await server.services.start('netq-history')
      const { netqdSocket } = server.paths
      await until(
        'the history exists',
        async () =>
          Boolean(await callDaemon(netqdSocket, '/v1/show', { question: 'past', args: { json: true } })),
        120_000,
      )
      const { redis, keys } = await connectToStore(server)
      try {
        const hosts = await redis.smembers(keys.hosts)
        for (const host of hosts) await redis.hset(keys.agent(host), 'session', SESSION)
        const nodes = hosts.map((host, i) => new SampleSender(redis, host, i % FAULTY_HOST_STEP === 0))
        const sendSamples = (senders: readonly SampleSender[], ageMs = 0) =>
          Promise.all(senders.map((node) => node.sendCounters(Date.now() - ageMs)))
        for (const ageMs of [1000 * SAMPLE_INTERVAL_SECONDS, 0]) await sendSamples(nodes, ageMs)
        const query = async (name: string, search: string) => {
          const startedAt = performance.now()
          const { status, body } = await sendToUnixSocket(netqdSocket, {
            path: `/api/v1/topology${search}`,
            headers: { authorization: 'Bearer root' },
            timeouts: { idleMs: 60_000 },
          })
          const text = (await readBodyText(body, 2 ** 26)) ?? ''
          if (status !== 200) throw new Error(text)
          report.addQuietly(name, 'ms', performance.now() - startedAt)
          return { ...(JSON.parse(text) as SummarizedTopology), text }
        }

        const startedAt = performance.now()
        const netqd = readPid(server, 'netqd')
        const cpuBefore = readUsage(netqd).cpuSeconds
        let summary = await query(FIRST, '?summary=true')
        report.add(`${FIRST}, CPU of netqd`, 'ms', 1000 * (readUsage(netqd).cpuSeconds - cpuBefore))
        while (summary.pending.length > 0) {
          await delay(250)
          summary = await query('summary, while inputs are pending', '?summary=true')
        }
        report.add('first query until no input is pending', 's', (performance.now() - startedAt) / 1000)
        if (summary.unavailable.length > 0) report.fail(`unavailable: ${summary.unavailable}`)
        if (summary.links[0]?.problems[0]?.name !== 'errors') report.fail('the faulty ports are missing')

        const readCpu = startCpuMeter(new Map([['netqd', netqd]]))
        const polls: Promise<unknown>[] = []
        for (let second = 0, start = performance.now(); second < minutes * 60; second++) {
          await delay(Math.max(0, start + second * 1000 - performance.now()))
          await sendSamples(nodes.filter((_, i) => (i + second) % SAMPLE_INTERVAL_SECONDS === 0))
          const poll = async (i: number) => {
            await delay((i * POLL_INTERVAL_MS) / CONSOLES + 1000 * Math.random())
            const { ageSeconds, trafficAgeSeconds } = await query(POLLED, '?summary=true')
            report.addQuietly('age of the state', 's', ageSeconds)
            if (trafficAgeSeconds === null) report.fail('the traffic is missing')
            else report.addQuietly('age of the traffic', 's', trafficAgeSeconds)
          }
          if ((second * 1000) % POLL_INTERVAL_MS === 0)
            polls.push(...Array.from({ length: CONSOLES }, (_, i) => poll(i)))
        }
        await Promise.all(polls)
        report.add('CPU of netqd', '% of a core', 100 * readCpu().get('netqd')!)
        report.add('peak RSS of netqd', 'MB', readUsage(netqd).peakResidentBytes / 1e6)
        const full = await query('all nodes and links', '')
        report.add('summary, gzipped', 'KB', gzipSync(summary.text).length / 1000)
        report.add('all nodes and links, gzipped', 'KB', gzipSync(full.text).length / 1000)
        report.note(`${full.counts.nodes} nodes, ${full.links.length} links`)
        for (const name of [FIRST, POLLED])
          report.target(`${name}, max`, report.quantile(name, 1), 1000, 'ms')
      } finally {
        redis.disconnect()
      }
    })
  },
}

/** Generates only the tables that the topology reads: 64 ports, neighbors, sessions and probes. */
function* generateTables(): Generator<readonly [hostname: string, tables: NodeTables]> {
  const link = PORTS.map((name) => ({ ...LINK, interface: name }))
  const probe = Array.from({ length: PROBES_PER_NODE }, (_, i) => ({
    vrf: 'default',
    source: '10.0.0.1',
    target: `10.0.1.${i}`,
    targetHostname: `leaf1-${i + 1}`,
    kind: 'loopback',
    state: 'ok',
    lossPercent: 0,
    rttMs: 1,
  }))
  // Iterating a Set also visits the nodes that are added during the loop.
  const nodes = new Set(new Clos().leaves)
  for (const { name, asn, cables } of nodes) {
    for (const { node } of cables.values()) nodes.add(node)
    const lldp = [...cables].map(([port, end]) => ({
      interface: port,
      peerHostname: end.node.name,
      peerInterface: end.port,
    }))
    const bgp = [...cables].map(([peerName, { node }]) => ({
      vrf: 'default',
      peerName,
      peerHostname: node.name,
      asn,
      peerAsn: node.asn,
      state: 'established',
      reason: null,
    }))
    yield [name, Object.entries({ link, lldp, bgp, probe })]
  }
}
