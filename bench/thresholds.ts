import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { setTimeout as delay } from 'node:timers/promises'
import type { Redis } from 'ioredis'
import { readPid, readUsage, startCpuMeter } from '../lab/cluster/process-usage.ts'
import { runNetqInProcess } from '../lab/cluster/run-cli.ts'
import { endChild } from '../lab/util/child.ts'
import { until } from '../lab/util/until.ts'
import { ThresholdSource } from '../src/alerts/thresholds/threshold-source.ts'
import { resolvePaths } from '../src/base/platform/paths.ts'
import { batchLineEncoders } from '../src/protocol/core/batch.ts'
import {
  type DocumentKind,
  encodeSampleDocument,
  SAMPLE_INTERVALS_MS,
  type SampleData,
} from '../src/protocol/stats/samples.ts'
import type { Row } from '../src/tables/core/table.ts'
import { linkTable } from '../src/tables/link/link.ts'
import type { NodeTables } from './clos.ts'
import { connectToStore, withCluster } from './clusters.ts'
import type { Bench } from './report.ts'
import { seedStore } from './seed-store.ts'

export const PORTS = Array.from({ length: 64 }, (_, i) => `swp${i + 1}`)
const BGP_PORTS = PORTS.slice(-8)
/** The first port of every hundredth host has receive errors. */
const FAULTY_HOST_STEP = 100
export const SESSION = 'bb'
const CPU = 'CPU of the evaluator'

/** None but the first is ever true. All of them cover every host, and so do the default rules. */
const RULES = [
  ...['RX_ERRORS_UPPER 10', 'TX_ERRORS_UPPER 10', 'RX_DROPS_UPPER 100', 'TX_DROPS_UPPER 100'],
  ...['RXBYTES_UPPER 9000000000', 'TXBYTES_UPPER 9000000000', 'RX_UTILIZATION_UPPER 80'],
  ...['TX_UTILIZATION_UPPER 80', 'RXMULTICAST_UPPER 5000', 'LINK_FLAP_UPPER 2', 'RXBROADCAST_UPPER 5000'],
  ...['HW_IF_SYMBOL_ERRORS_UPPER 10', 'CPU_UTILIZATION_UPPER 90', 'MEMORY_UTILIZATION_UPPER 90'],
  ...['DISK_UTILIZATION_UPPER 90', 'SERVICE_CPU_UTILIZATION_UPPER 90', 'SENSOR_TEMPERATURE_UPPER 80'],
  ...['DOM_RX_POWER_WARNING_LOWER 0.1', 'DOM_BIAS_CURRENT_WARNING_UPPER 12', 'BGP_PREFIXES_LOWER 10'],
]

export const thresholds: Bench = {
  usage:
    '  thresholds [--minutes N] [--agents N]   CPU of 20 threshold rules on 1,000 nodes with 64 ports each',
  async run({ minutes = 1, agents = 1000 }, report) {
    await withCluster(async (cluster) => {
      const server = cluster.servers[0]!
      await server.start()
      const netq = async (...words: string[]) => {
        const { status, out, err } = await runNetqInProcess(words, { NETQ_ROOT: server.paths.root })
        if (status !== 0) throw new Error(err)
        return out
      }
      const hosts = Array.from({ length: agents }, (_, i) => `leaf${i}`)
      await seedStore(
        server,
        hosts.map((host) => [host, TABLES] as const),
      )
      for (const [id, threshold] of RULES.map((rule) => rule.split(' ')))
        await netq('add', 'tca', 'event_id', `TCA_${id}`, 'threshold', threshold!)
      const { redis, keys } = await connectToStore(server)
      const argv = [join(import.meta.dirname, 'bench.js'), 'threshold-source', server.paths.root]
      for (const host of hosts) await redis.hset(keys.agent(host), 'session', SESSION)
      const nodes = hosts.map((host, i) => new SampleSender(redis, host, i % FAULTY_HOST_STEP === 0))
      // A rate needs two samples, about an interval apart.
      for (let second = -2 * (SAMPLE_INTERVALS_MS.hardware / 1000), now = Date.now(); second <= 0; second++)
        await Promise.all(nodes.map((node, i) => node.send(second + i, now + second * 1000)))
      const child = spawn(process.execPath, argv, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] })
      try {
        let state = { active: 0, maxDelayMs: 0 }
        child.on('message', (message: typeof state) => {
          state = message
        })
        const expected = Math.ceil(agents / FAULTY_HOST_STEP)
        const startedAt = performance.now()
        await until('the faulty ports are found', async () => state.active === expected)
        report.add('start until the faulty ports are found', 's', (performance.now() - startedAt) / 1000)
        const pids = { evaluator: child.pid!, redis: readPid(server, 'redis') }
        const readCpu = startCpuMeter(new Map(Object.entries(pids)))
        for (let second = 1, start = performance.now(); second <= minutes * 60; second++) {
          await delay(start + second * 1000 - performance.now())
          await Promise.all(nodes.map((node, i) => node.send(second + i, Date.now())))
        }
        const used = readCpu()
        report.add(CPU, '% of a core', 100 * used.get('evaluator')!)
        report.add(
          'CPU of Redis, including the ingest of the samples',
          '% of a core',
          100 * used.get('redis')!,
        )
        report.add('peak RSS of the evaluator', 'MB', readUsage(child.pid!).peakResidentBytes / 1e6)
        report.add('longest delay of its event loop', 'ms', state.maxDelayMs)
        report.target(CPU, report.quantile(CPU, 1), 20, '%')
        if (state.active !== expected) report.fail(`${state.active} conditions in place of ${expected}`)
        const askedAt = performance.now()
        const { tca } = JSON.parse(await netq('show', 'tca', 'json')) as {
          tca: { name: string; matches: number }[]
        }
        report.add('netq show tca', 's', (performance.now() - askedAt) / 1000)
        for (const { name, matches } of tca)
          if (matches < agents) report.fail(`rule ${name} has data for ${matches} objects only`)
      } finally {
        await endChild(child)
        redis.disconnect()
      }
    })
  },
}

/** The entry point of the child process, which polls the source once a second as the alert engine does. */
export async function runThresholdSource(root: string): Promise<number> {
  const log = { debug: () => {}, info: console.error, warning: console.error, error: console.error }
  const source = new ThresholdSource(resolvePaths(root), log)
  const delays = monitorEventLoopDelay({ resolution: 50 })
  delays.enable()
  source.start([])
  while (process.connected) {
    process.send!({ active: source.listActive().length, maxDelayMs: delays.max / 1e6 })
    await delay(1000)
  }
  await source.stop()
  return 0
}

export const LINK: Row = {
  ...Object.fromEntries(linkTable.fields.map((field) => [field, null])),
  type: 'swp',
  state: 'up',
  adminState: 'up',
  vrf: 'default',
  mtu: 9216,
  members: [],
  vlans: [],
}
const sessions = (fields: Row) => BGP_PORTS.map((peerName) => ({ vrf: 'default', peerName, ...fields }))
const TABLES: NodeTables = [
  ['link', PORTS.map((name) => ({ ...LINK, interface: name }))],
  [
    'bgp',
    sessions({ peerHostname: 'spine1', asn: 65001, peerAsn: 65000, state: 'established', reason: null }),
  ],
  ['bgp-prefixes', sessions({ pfxRx: '900/-/4000', prefixes: ['ipv4Unicast: 900', 'l2VpnEvpn: 4000'] })],
]

const createReading = (value: number, lanes: number) => ({
  values: Array<number>(lanes).fill(value),
  highAlarm: 4 * value,
  highWarning: 2 * value,
  lowWarning: value / 2,
  lowAlarm: value / 4,
})
const MODULE = {
  rxPower: createReading(0.8123, 4),
  txPower: createReading(0.9123, 4),
  biasCurrent: createReading(6.75, 4),
  temperature: createReading(35.5, 1),
  voltage: createReading(3.3, 1),
}
const DOCUMENTS: Omit<Pick<SampleData, DocumentKind>, 'driver' | 'packets'> = {
  resources: {
    cpuPercent: 12.5,
    memoryPercent: 40.1,
    disks: [
      { name: '/dev/sda1', mountPoint: '/', totalBytes: 1e10, usedBytes: 3e9, percent: 30, hasFailed: false },
    ],
    services: PORTS.slice(0, 20).map((_, i) => ({
      name: `service${i}`,
      cpuPercent: 1.5,
      memoryPercent: 0.5,
    })),
  },
  sensors: PORTS.slice(0, 20).map((_, i) => ({ name: `temp${i}`, quantity: 'temperature', value: 41.5 })),
  hardware: new Map(
    PORTS.map((name) => [name, { rx_broadcast: 123456, rx_crc_errors: 0, rx_symbol_errors: 0 }]),
  ),
  optics: new Map(PORTS.map((name) => [name, MODULE])),
}
const ENCODED_DOCUMENTS = Object.entries(DOCUMENTS).map(
  ([kind, data]) => [kind as DocumentKind, encodeSampleDocument(kind as DocumentKind, data)] as const,
)

/** A fake agent that sends every kind of sample through the store's own functions. */
export class SampleSender {
  private readonly redis: Redis
  private readonly host: string
  private readonly isFaulty: boolean
  /** seedStore has applied batch 1. */
  private seq = 1

  constructor(redis: Redis, host: string, isFaulty: boolean) {
    this.redis = redis
    this.host = host
    this.isFaulty = isFaulty
  }

  /** Sends the samples that are due in this second of the agent's life. */
  async send(second: number, time: number): Promise<void> {
    const isDue = (kind: keyof SampleData) => (second * 1000) % SAMPLE_INTERVALS_MS[kind] === 0
    if (isDue('interfaces')) await this.sendCounters(time)
    for (const [kind, text] of ENCODED_DOCUMENTS)
      if (isDue(kind)) await this.call('netq_sample', kind, time, text)
  }

  async sendCounters(time: number): Promise<void> {
    await this.call('netq_push', this.seq, ++this.seq, time, '', this.formatCounters(time))
  }

  private call(name: string, ...args: (string | number)[]): Promise<unknown> {
    return this.redis.call('FCALL', name, 0, this.host, SESSION, ...args)
  }

  private formatCounters(time: number): string {
    const counters = {
      rx_bytes: time * 1000,
      rx_packets: time,
      rx_multicast: Math.floor(time / 100),
      tx_bytes: time * 900,
      tx_packets: time,
      rx_drop: 17,
      carrier_changes: 3,
      speed_mbps: 100_000,
    }
    const format = (port: number) =>
      JSON.stringify(this.isFaulty && port === 0 ? { ...counters, rx_errs: time } : counters)
    return PORTS.map((name, port) => batchLineEncoders.sample(name, format(port))).join('\n')
  }
}
