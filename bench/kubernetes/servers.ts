import { setTimeout as delay } from 'node:timers/promises'
import { readPid, readUsage, startCpuMeter } from '../../lab/cluster/process-usage.ts'
import { until } from '../../lab/util/until.ts'
import { condenseKubeRules } from '../../src/collect/linux/filter/kube-proxy/output.ts'
import { linuxKubeServiceTable } from '../../src/collect/linux/filter/kube-service.ts'
import { linuxRulesetTable } from '../../src/collect/linux/filter/ruleset.ts'
import { type Row, toListItems } from '../../src/tables/core/table.ts'
import { sendQuery } from '../checks.ts'
import type { NodeTables } from '../clos-nodes.ts'
import type { BenchOptions, BenchReport } from '../report.ts'
import { RoutedClos } from '../routed-clos.ts'
import { learnBaseline, type SeededServer, startChecks, withSeededServer } from '../seeded-server.ts'
import { formatIptablesSave, listServices } from './rules.ts'

/** 100 nodes on four leaves. */
const SHAPE = { pods: 1, leavesPerPod: 4, supersPerPlane: 0, hostsPerLeaf: 25 }
const IDLE_MS = 3000
const MAX_IDLE_SHARE = 0.1
const TIMEOUT_MS = 300_000

type Network = ReadonlyMap<string, NodeTables>

const isNode = (hostname: string) => hostname.startsWith('host')
const readTable = (tables: NodeTables, name: string) => tables.find(([table]) => table === name)?.[1] ?? []
const findNodeIp = (tables: NodeTables) =>
  readTable(tables, 'address')
    .map(({ address }) => String(address).split('/')[0]!)
    .find((ip) => ip.startsWith('172.'))!

/** Gives each node the rules of one kube-proxy. The endpoints are in the nodes' own network. */
function buildCluster(): { network: Network; services: readonly Row[] } {
  const fabric: Network = new Map(new RoutedClos(SHAPE).generateTables())
  const ips = [...fabric].flatMap(([hostname, tables]) => (isNode(hostname) ? findNodeIp(tables) : []))
  const saved = formatIptablesSave(listServices((n) => `${ips[n % ips.length]}:${10_000 + n}`))
  const outputs = ['', condenseKubeRules(`# iptables-save\n${saved}`)]
  const services = linuxKubeServiceTable.parse(outputs)
  const ruleset = linuxRulesetTable.parse(outputs)
  const announced = services.filter(({ address }) => String(address).startsWith('203.'))
  const toNode = (tables: NodeTables): NodeTables => [
    ...tables.filter(([name]) => !['ruleset', 'filter', 'forwarding'].includes(name)),
    ['forwarding', readTable(tables, 'forwarding').map((row) => ({ ...row, ipv4Forwarding: true }))],
    ['ruleset', ruleset],
    ['kube-service', services],
  ]
  const toSwitch = (tables: NodeTables): NodeTables => {
    const routes = readTable(tables, 'route').filter(({ protocol }) => protocol === 'bgp')
    const nodes = readTable(tables, 'neighbor').filter(({ ipAddress }) => ips.includes(String(ipAddress)))
    const subnets = routes.filter(({ prefix }) => String(prefix).startsWith('172.'))
    const nexthops =
      nodes.length > 0
        ? nodes.map((row) => `${row.ipAddress}: ${row.interface}`)
        : subnets.flatMap((row) => toListItems(row.nexthops))
    const added = announced.map(({ address }) => ({ ...subnets[0], prefix: `${address}/32`, nexthops }))
    return [...tables, ['route', added]]
  }
  const network = new Map(
    [...fabric].map(([name, tables]) => [name, (isNode(name) ? toNode : toSwitch)(tables)]),
  )
  return { network, services }
}

/** Measures a server whose store has the services of 100 nodes, which all announce every load balancer. */
export async function measureServers(options: BenchOptions, report: BenchReport): Promise<void> {
  const { network, services } = buildCluster()
  await withSeededServer(network, options, report, async (seeded) => {
    const { server, writer } = seeded
    report.add('first verdict', 's', await startChecks(seeded))
    await learnBaseline(seeded)
    await waitUntilIdle(seeded)
    const flows = await sendQuery(server, { question: 'flows', args: { json: true, count: true } })
    report.note(`${flows.count} flows`)
    for (let trial = 0; trial < (options.trials ?? 1); trial++)
      await replaceEndpoint(seeded, [...network.keys()].filter(isNode), services, trial)
    // One finding lists the addresses beyond the paths that the check follows.
    for (const { check, verdict, unknown } of seeded.source.listResults())
      if (check === 'reachability' && (verdict === 'failed' || unknown > 2))
        report.fail(`check ${check} is ${verdict}, with ${unknown} unknown`)
    const usedBytes = Number(/used_memory:(\d+)/.exec(await writer.store.redis.info('memory'))?.[1])
    report.add('memory of Redis', 'MB', usedBytes / 1e6)
    report.add('peak RSS of netqd', 'MB', readUsage(readPid(server, 'netqd')).peakResidentBytes / 1e6)
  })
}

async function replaceEndpoint(
  seeded: SeededServer,
  nodes: string[],
  services: readonly Row[],
  trial: number,
) {
  const { server, writer, report } = seeded
  const row = services.find(({ name }) => name === `default/svc-${trial + 1}:http`)!
  const endpoints = toListItems(row.endpoints).map((one, i) => (i === 0 ? one.replace(/\d+$/, '9999') : one))
  const readSeconds = () => readUsage(readPid(server, 'netqd')).cpuSeconds
  const secondsBefore = readSeconds()
  await Promise.all(
    nodes.map((hostname) => writer.write(hostname, 'kube-service', row, { ...row, endpoints })),
  )
  await waitUntilIdle(seeded)
  report.add('CPU of netqd for an endpoint that changes on all nodes', 's', readSeconds() - secondsBefore)
}

async function waitUntilIdle({ server }: SeededServer): Promise<void> {
  const isIdle = async () => {
    const readCpu = startCpuMeter(new Map([['netqd', readPid(server, 'netqd')]]))
    await delay(IDLE_MS)
    return readCpu().get('netqd')! < MAX_IDLE_SHARE
  }
  await until('netqd is idle', isIdle, TIMEOUT_MS)
}
