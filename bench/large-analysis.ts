import { isDeepStrictEqual } from 'node:util'
import { readPid, readUsage } from '../lab/cluster/process-usage.ts'
import type { LabServer } from '../lab/cluster/server.ts'
import type { QueryRequest } from '../src/protocol/cluster/local-api.ts'
import { checkSpecs } from '../src/protocol/query/check-specs.ts'
import { formatRowKey } from '../src/tables/core/table.ts'
import { macTable } from '../src/tables/l2/mac.ts'
import { expectHealthy, sendQuery } from './checks.ts'
import { Clos, getExternalSubnet, type NodeTables } from './clos.ts'
import { connectToStore, withCluster } from './clusters.ts'
import type { Bench, BenchReport } from './report.ts'
import { seedStore } from './seed-store.ts'
import { HistorySeeder } from './synthetic-history.ts'

/** With 250 leaves, each has 10,000 routes, 4,000 neighbors and 4,000 MAC addresses. */
const SHAPE = { leavesPerPod: 25, vlans: 40, learnedPerVlan: 94, externalPrefixes: 9380 }
const MINUTE_MS = 60_000
/** The routes that every leaf lost half an hour ago. */
const WITHDRAWN_PREFIXES = Array.from({ length: 20 }, (_, i) => `198.18.${i}.0/24`)
const KNOWN_PREFIX = `${getExternalSubnet(SHAPE.externalPrefixes - 1)}.0/24`
const ALL = 'netq check all'
const COUNT = 'netq query: count of all routes'

type Response = Record<string, unknown>

interface Analysis {
  readonly label: string
  readonly question: string
  readonly args?: QueryRequest['args']
  /** Extracts the part of the response that must equal `expected`. */
  select(response: Response): unknown
  readonly expected: unknown
}

/** What the generated fabric holds, counted while it is seeded. */
interface Fabric {
  readonly clos: Clos
  readonly routesByVrf: Map<string, number>
  /** The MAC address entry that is made inconsistent. */
  readonly fault: { readonly hostname: string; readonly row: NodeTables[number][1][number] }
}

export const largeAnalysis: Bench = {
  usage:
    '  large-analysis [check|trace|sql|history] [trials] [--agents N]   checks, SQL and history of 250 leaves of 18,000 objects',
  comparison: 'repeated',
  async run({ parts, build, trials = 3, agents = 250 }, report) {
    if (agents < 2 * SHAPE.leavesPerPod) throw new Error('the fabric needs two pods: use --agents 50 or more')
    const isSelected = (part: string) => parts.length === 0 || parts.includes(part)
    await withCluster(async (cluster) => {
      const server = cluster.servers[0]!
      await server.start()
      const fabric = await seedFabric(server, agents, isSelected('history'), report)
      const netqd = readPid(server, 'netqd')
      const measure = async (analyses: readonly Analysis[]) => {
        for (const { label, question, args, select, expected } of analyses) {
          for (let n = 0; n < trials; n++) {
            const startedAt = performance.now()
            const before = readUsage(netqd).cpuSeconds
            const response = await sendQuery(server, { question, args: { ...args, json: true } })
            const { cpuSeconds, residentBytes, peakResidentBytes } = readUsage(netqd)
            const usage = `(${(cpuSeconds - before).toFixed(1)} s CPU, ${residentBytes >> 20} MiB, peak ${peakResidentBytes >> 20} MiB)`
            report.add(label, 'ms', performance.now() - startedAt, usage)
            if (response.truncatedResult !== false && question !== 'diff')
              report.fail(`${label} is incomplete: ${JSON.stringify(response.notes)}`)
            const actual = select(response)
            if (!isDeepStrictEqual(actual, expected))
              report.fail(`${label} returned ${JSON.stringify(actual)}, not ${JSON.stringify(expected)}`)
          }
        }
      }
      // The first check starts the worker thread.
      await sendQuery(server, { question: checkSpecs.agents.name, args: { json: true } })
      if (isSelected('trace')) await measure(listTraces(fabric))
      if (isSelected('check')) {
        await measure(listHealthyChecks(report))
        await plantFault(server, fabric)
        await measure([createFaultCheck(fabric)])
        report.target(`${ALL}, median`, report.quantile(ALL, 0.5), 15_000, 'ms')
      }
      if (isSelected('sql')) {
        await measure(listSqlQueries(fabric))
        report.target(`${COUNT}, median`, report.quantile(COUNT, 0.5), 1000, 'ms')
      }
      if (isSelected('history')) await measure(listHistoryQueries(fabric))
      report.target('peak memory of netqd', readUsage(netqd).peakResidentBytes / 1e6, 500, 'MB')
    }, build?.program)
  },
}

/** Writes the fabric to the store and, as it was two hours ago, to the history. */
async function seedFabric(
  server: LabServer,
  leaves: number,
  hasHistory: boolean,
  report: BenchReport,
): Promise<Fabric> {
  const clos = new Clos({ ...SHAPE, leaves })
  const now = Date.now()
  const history = hasHistory ? new HistorySeeder(server.paths.history, now - 120 * MINUTE_MS) : undefined
  const routesByVrf = new Map<string, number>()
  let fault: Fabric['fault'] | undefined
  function* generateNodes() {
    for (const node of clos.generateTables()) {
      const [hostname, tables] = node
      const { route: routes = [], mac: macs = [] } = Object.fromEntries(tables)
      for (const { vrf } of routes) routesByVrf.set(String(vrf), (routesByVrf.get(String(vrf)) ?? 0) + 1)
      const row = macs.findLast(({ remote }) => remote)
      if (row && hostname === clos.leaves[leaves >> 2]!.name) fault = { hostname, row }
      const withdrawn = row ? WITHDRAWN_PREFIXES.map((prefix) => ({ ...routes.at(-1), prefix })) : []
      history?.addHost(hostname, tables, { table: 'route', rows: withdrawn, at: now - 30 * MINUTE_MS })
      yield node
    }
  }
  report.note(`${await seedStore(server, generateNodes())} rows of ${leaves} leaves and their spines`)
  // No netq-history advances the checkpoint, and the benchmark must not outrun it.
  history?.finish(now + 60 * MINUTE_MS)
  return { clos, routesByVrf, fault: fault! }
}

const WRONG_VTEP = '10.255.255.1'

async function plantFault(server: LabServer, { fault: { hostname, row } }: Fabric): Promise<void> {
  const { redis, keys } = await connectToStore(server)
  const changed = Date.now() - 10 * MINUTE_MS
  const text = `${changed} ${changed} ${JSON.stringify({ ...row, vtep: WRONG_VTEP })}`
  await redis.hset(keys.state(macTable.name, hostname), formatRowKey(macTable, row), text)
  redis.disconnect()
}

const MAC_CHECK = { question: checkSpecs.evpn.name, args: { 'mac-consistency': true } } as const
const listFindings = ({ failedNodes, unknownNodes }: Response) =>
  [failedNodes as Response[], unknownNodes as Response[]]
    .flat()
    .map(({ hostname, reason }) => `${hostname}: ${reason}`)

const listHealthyChecks = (report: BenchReport): Analysis[] => [
  {
    label: ALL,
    question: checkSpecs.all.name,
    select: ({ checks }) => expectHealthy(checks as Parameters<typeof expectHealthy>[0], report),
    expected: undefined,
  },
  { label: 'netq check evpn mac-consistency', ...MAC_CHECK, select: listFindings, expected: [] },
]

const createFaultCheck = ({ fault: { hostname, row } }: Fabric): Analysis => ({
  label: 'netq check evpn mac-consistency, with one wrong entry',
  ...MAC_CHECK,
  select: listFindings,
  expected: [`${hostname}: ${row.macAddress} points to VTEP ${WRONG_VTEP} instead of ${row.vtep}`],
})

function listTraces({ clos }: Fabric): Analysis[] {
  const createTrace = (label: string, source: string): Analysis => ({
    label,
    question: 'trace',
    args: { ip: clos.getHostAddress(clos.leaves.length - 1), source, vrf: 'red' },
    select: ({ verdict }) => verdict,
    expected: 'delivered',
  })
  return [
    createTrace('netq trace, between leaves of two pods', clos.leaves[0]!.name),
    createTrace('netq trace, from an address', clos.getHostAddress(0)),
  ]
}

const countRoutes = ({ routesByVrf }: Fabric) => [...routesByVrf.values()].reduce((sum, count) => sum + count)

function listSqlQueries(fabric: Fabric): Analysis[] {
  const { clos, routesByVrf } = fabric
  const createQuery = (label: string, sql: string, expected: unknown): Analysis => ({
    label: `netq query: ${label}`,
    question: 'query',
    args: { sql },
    expected,
    select: ({ query }) => query,
  })
  return [
    createQuery('count of all routes', 'select count(*) as n from route', [{ n: countRoutes(fabric) }]),
    createQuery(
      'routes by VRF',
      'select vrf, count(*) as n from route group by 1 order by 1',
      [...routesByVrf].sort().map(([vrf, n]) => ({ vrf, n })),
    ),
    createQuery(
      'one prefix on all hosts',
      `select hostname from route where prefix = '${KNOWN_PREFIX}' order by 1`,
      clos.leaves
        .map(({ name }) => name)
        .sort()
        .map((hostname) => ({ hostname })),
    ),
    createQuery(
      'one prefix on one host',
      `select type from route where hostname = 'leaf1-1' and prefix = '${KNOWN_PREFIX}'`,
      [{ type: 'unicast' }],
    ),
  ]
}

function listHistoryQueries(fabric: Fabric): Analysis[] {
  const leaves = fabric.clos.leaves.length
  const withdrawn = leaves * WITHDRAWN_PREFIXES.length
  const around = { around: true, 'text-time': '90m' } as const
  const between = { 'text-time': '90m', 'text-endtime': 'now' }
  return [
    {
      label: 'netq show ip routes <prefix> around 90m',
      question: 'ip-routes',
      args: { ...around, 'ip/prefixlen': WITHDRAWN_PREFIXES[0]! },
      select: ({ route }) => (route as unknown[]).length,
      expected: leaves,
    },
    {
      label: 'netq show ip routes count around 90m',
      question: 'ip-routes',
      args: { ...around, count: true },
      select: ({ count }) => count,
      expected: countRoutes(fabric) + withdrawn,
    },
    {
      label: 'netq diff 90m now',
      question: 'diff',
      args: between,
      select: ({ complete, tables }) => ({ complete, tables }),
      expected: { complete: true, tables: [{ table: 'route', added: 0, removed: withdrawn, changed: 0 }] },
    },
    {
      label: 'netq show changes between 90m and now count',
      question: 'changes',
      args: { ...between, count: true },
      select: ({ count }) => count,
      expected: withdrawn,
    },
    {
      label: 'netq show mac-history <mac>',
      question: 'mac-history',
      args: { ...between, mac: String(fabric.fault.row.macAddress) },
      select: (response) => (response['mac-history'] as unknown[]).length > 0,
      expected: true,
    },
  ]
}
