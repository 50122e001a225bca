import { randomUUID } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { AGENTS_ADDRESS } from '../lab/cluster/netns.ts'
import { readUsage } from '../lab/cluster/process-usage.ts'
import { ANY_CERTIFICATE, deriveLabSecret } from '../lab/cluster/store-client.ts'
import { readProbeRows, turnProbesOn } from '../lab/fabric/agent-probes.ts'
import { LabNode } from '../lab/fabric/node.ts'
import { until } from '../lab/util/until.ts'
import { MAX_ASSIGNED_PAIRS } from '../src/protocol/agent/probe-assignment.ts'
import { batchLineEncoders } from '../src/protocol/core/batch.ts'
import { connectRedis } from '../src/store/client/connection.ts'
import { REDIS_PORT } from '../src/store/client/constants.ts'
import { IngestSession } from '../src/store/ingest/session.ts'
import { withClusterFromAgentHost } from './clusters.ts'
import { addPort, withNodeAgent } from './node-agent.ts'
import type { Bench, BenchReport } from './report.ts'

const PEERS = Array.from({ length: 12 }, (_, i) => [`10.200.0.${10 + i}/24`, `fd00:200::${10 + i}/64`])
const GATEWAY = '10.200.0.254'
/** The assigned pairs and the gateway. */
const PAIRS = MAX_ASSIGNED_PAIRS + 1

export const probes: Bench = {
  usage:
    '  probes [trials] [--minutes N]   CPU and packet rate of an agent with a full assignment; detection time',
  async run({ minutes = 1, trials = 4 }, report) {
    await withClusterFromAgentHost(async (cluster, network) => {
      const inside = network.inside(AGENTS_ADDRESS)
      const netq = (...words: string[]) => cluster.netq('ts02', ...words)
      const countPairs = async (state: string) =>
        (await readProbeRows(netq)).filter((row) => row.state === state).length
      // One namespace answers for all peers. Their agents are fakes that only report the addresses.
      const peer = new LabNode('peer', join(cluster.folder, 'peer'))
      await peer.create()
      try {
        const ip = await addPort(inside, '10.200.0.1/24')
        await ip(['addr add fd00:200::1/64 dev swp1 nodad', `link set peer1 netns ${peer.namespace}`])
        await ip([`route add 10.201.0.0/16 via ${GATEWAY}`])
        const addresses = [`${GATEWAY}/24`, ...PEERS.flat()].map((one) => `ip addr add ${one} dev peer1`)
        await peer.script(['ip link set peer1 up', ...addresses].join(' && '))
        for (const [i, own] of PEERS.entries()) await reportAddresses(cluster.addresses[0]!, `peer${i}`, own)
        await turnProbesOn(netq)
        await withNodeAgent(inside, cluster.folder, cluster.addresses, async (pid) => {
          await until('all hosts are accepted', async () => {
            await netq('accept', 'agent', '*', 'yes')
            return (
              (await netq('show', 'agents')).out.match(/ Fresh (?!.*unaccepted)/g)?.length ===
              PEERS.length + 1
            )
          })
          const waitUntilOk = () => until('all pairs answer', async () => (await countPairs('ok')) === PAIRS)
          const setIgnored = (value: number) =>
            peer.script(`echo ${value} >/proc/sys/net/ipv4/icmp_echo_ignore_all`)
          for (let trial = 0; trial < trials; trial++) {
            await waitUntilOk()
            await delay(Math.random() * 2500)
            const startedAt = performance.now()
            await setIgnored(1)
            // Half of the assigned pairs are IPv4. The last one to be noticed counts.
            await until(
              'the IPv4 pairs are down',
              async () => (await countPairs('down')) > MAX_ASSIGNED_PAIRS / 2,
            )
            report.add('detection of the last of 11 pairs', 's', (performance.now() - startedAt) / 1000)
            await setIgnored(0)
          }
          await waitUntilOk()
          const on = await measure('on', pid, minutes, report)
          await netq('set', 'probes', 'off')
          await until('the results are gone', async () => (await readProbeRows(netq)).length === 0)
          const off = await measure('off', pid, minutes, report)
          report.target('extra CPU', on - off, 0.5, '% of a core')
          report.target('detection, max', report.quantile('detection of the last of 11 pairs', 1), 15, 's')
        })
      } finally {
        await peer.remove()
      }
    })
  },
}

async function reportAddresses(master: string, host: string, addresses: readonly string[]): Promise<void> {
  const redis = await connectRedis({ host: master, port: REDIS_PORT, ...ANY_CERTIFICATE })
  const session = new IngestSession(master, redis, host, randomUUID())
  const lines = addresses.map((address) =>
    batchLineEncoders.put(
      'address',
      `${address} eth1`,
      JSON.stringify({ address, interface: 'eth1', vrf: 'default' }),
    ),
  )
  await until(`${host} has a login`, async () =>
    Boolean(await session.hello(Date.now(), { secret: deriveLabSecret(host) })),
  )
  await session.push([{ prev: 0, seq: 1, time: Date.now(), payload: lines.join('\n') }], 0)
  redis.disconnect()
}

/** Returns the CPU use of the agent and its children, in percent of a core. */
async function measure(phase: string, pid: number, minutes: number, report: BenchReport): Promise<number> {
  const cpuBefore = readTreeCpuSeconds(pid)
  const sentBefore = countEchoRequests(pid)
  const startedAt = performance.now()
  let sent = sentBefore
  let peak = 0
  while (performance.now() - startedAt < minutes * 60_000) {
    await delay(1000)
    const previous = sent
    sent = countEchoRequests(pid)
    peak = Math.max(peak, sent - previous)
  }
  const seconds = (performance.now() - startedAt) / 1000
  const percent = (100 * (readTreeCpuSeconds(pid) - cpuBefore)) / seconds
  report.add(`CPU, probes ${phase}`, '% of a core', percent)
  report.add(`echo requests, probes ${phase}`, '/s', (sent - sentBefore) / seconds)
  if (peak > 0) report.target('echo requests in the busiest second', peak, 20, 'packets')
  return percent
}

function readTreeCpuSeconds(pid: number): number {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g) ?? []
  const readRunning = (child: string) => {
    try {
      return readUsage(Number(child)).cpuSeconds
    } catch {
      // It has just exited, and its time now counts as the agent's.
      return 0
    }
  }
  return children.reduce((sum, child) => sum + readRunning(child), 0) + readUsage(pid).cpuSeconds
}

/** Counts the ICMP and ICMPv6 echo requests sent in the network namespace of a process. */
function countEchoRequests(pid: number): number {
  const read = (file: string) => readFileSync(`/proc/${pid}/net/${file}`, 'utf8')
  const [names = [], values = []] = (read('snmp').match(/^Icmp: .*/gm) ?? []).map((line) => line.split(' '))
  return Number(values[names.indexOf('OutEchos')]) + Number(/Icmp6OutEchos\s+(\d+)/.exec(read('snmp6'))?.[1])
}
