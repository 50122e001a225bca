import { readPid, readUsage } from '../lab/cluster/process-usage.ts'
import { errorMessage } from '../src/base/platform/log.ts'
import type { AlertCondition } from '../src/protocol/alerts/condition.ts'
import { formatTestId } from '../src/protocol/checks/continuous-checks.ts'
import { checkSpecs } from '../src/protocol/query/check-specs.ts'
import { sendQuery } from './checks.ts'
import type { Bench } from './report.ts'
import { ROUTED_FAULTS, ROUTED_SHAPES, RoutedClos, type RoutedFault } from './routed-clos.ts'
import {
  applyChanges,
  learnBaseline,
  type SeededServer,
  startChecks,
  timeUntil,
  withSeededServer,
} from './seeded-server.ts'

const TARGETS = { conditionSeconds: 2, hostsMemoryMb: 1000 }
/** A fault that takes longer counts as missed. */
const DETECTION_TIMEOUT_MS = 30_000
const SHAPES = ['hosts', 'routers'] as const
const SIZES = ['tenth', 'full'] as const
const FLOW_COUNTS = { tenth: 1000, full: 10_000 }
const PATH_TEST_ID = formatTestId('reachability', 'Forwarding Paths')
const MESSAGE_BY_FAULT: Readonly<Record<RoutedFault, RegExp>> = {
  loop: /loop/,
  blackhole: /blackhole/,
  'dead switch': /is down/,
  'blocked port': /packet filter.*tcp\/\d+/,
}

/** What should grow no faster than the rows, by name. */
type Costs = Record<string, number>

export const shapes: Bench = {
  usage: `  shapes [hosts|routers] [tenth|full] [flows] [trials]   a loop, a blackhole and a dead switch, until they are conditions:
      hosts, routers                  200 switches with 4,800 dual-stack hosts that have firewalls; 2,000 routers
      flows                           the hosts also have 10,000 learned flows, and one host closes its ports
      huge                            only 764 switches with 20,160 hosts`,
  comparison: 'repeated',
  async run(options, report) {
    const { parts, trials = 1 } = options
    const known: readonly string[] = [...SHAPES, ...SIZES, 'flows', 'huge']
    const unknown = parts.find((part) => !known.includes(part))
    if (unknown) throw new Error(`unknown part ${unknown}: ${known.join(', ')}`)
    if (parts.includes('huge')) {
      const clos = new RoutedClos(ROUTED_SHAPES.hosts.huge)
      return withSeededServer(clos.generateTables(), options, report, async (seeded) => {
        await measureShape(seeded, clos, 'hosts, huge', trials, 0)
      })
    }
    const select = <T extends string>(all: readonly T[]) =>
      all.some((one) => parts.includes(one)) ? all.filter((one) => parts.includes(one)) : all
    for (const shape of select(SHAPES)) {
      const costs: Costs[] = []
      for (const size of select(SIZES)) {
        const clos = new RoutedClos(ROUTED_SHAPES[shape][size])
        const flowCount = parts.includes('flows') && shape === 'hosts' ? FLOW_COUNTS[size] : 0
        await withSeededServer(clos.generateTables(flowCount), options, report, async (seeded) => {
          costs.push(await measureShape(seeded, clos, `${shape}, ${size}`, trials, flowCount))
        })
      }
      if (shape === 'hosts' && select(SIZES).includes('full'))
        report.target('hosts, full, peak memory of netqd', costs.at(-1)![MEMORY], TARGETS.hostsMemoryMb, 'MB')
      const [tenth, full] = costs
      if (!tenth || !full) continue
      const rowGrowth = Number((full.rows! / tenth.rows!).toPrecision(3))
      for (const name of Object.keys(full).filter((one) => one !== 'rows' && one in tenth))
        report.target(`${shape}, growth of ${name}`, full[name]! / tenth[name]!, rowGrowth, 'x')
    }
  },
}

const MEMORY = 'peak memory (MB)'

async function measureShape(
  seeded: SeededServer,
  clos: RoutedClos,
  label: string,
  trials: number,
  flowCount: number,
): Promise<Costs> {
  const { server, report } = seeded
  const netqd = readPid(server, 'netqd')
  const secondsBefore = readUsage(netqd).cpuSeconds
  const costs: Costs = { rows: seeded.rows, 'first verdict (s)': await startChecks(seeded) }
  costs['its CPU (s)'] = readUsage(netqd).cpuSeconds - secondsBefore
  await learnBaseline(seeded)
  await expectAllEvaluated(seeded, label)
  const flows =
    flowCount > 0 && (await sendQuery(server, { question: 'flows', args: { json: true, count: true } }))
  if (flows && flows.count !== flowCount) report.fail(`${label}: ${flows.count} flows were learned`)
  for (const [i, fault] of [...ROUTED_FAULTS, ...(flows ? ['blocked port' as const] : [])].entries()) {
    const name = `${label}, ${fault}`
    for (let n = 0; n < trials; n++)
      await measureFault(seeded, clos, fault, (1 + i + n * ROUTED_FAULTS.length) % clos.leaves.length, name)
    const worstSeconds = report.quantile(name, 1)
    report.target(`${name}, worst`, worstSeconds, TARGETS.conditionSeconds, 's')
    if (worstSeconds !== undefined) costs[`${fault} (s)`] = worstSeconds
  }
  costs[MEMORY] = readUsage(netqd).peakResidentBytes / 1e6
  const figures = Object.entries(costs).map(([name, value]) => `${name} ${Number(value.toFixed(1))}`)
  report.note(`${label}: ${figures.join(', ')}`)
  return costs
}

/** Every check must pass, with nothing unknown and no note about a limit. */
async function expectAllEvaluated({ server, source, report }: SeededServer, label: string): Promise<void> {
  for (const { check, verdict, unknown } of source.listResults())
    if (verdict !== 'passed' || unknown > 0)
      report.fail(`${label}: check ${check} is ${verdict}, with ${unknown} unknown`)
  const problem = source.getProblem()
  if (problem !== undefined) report.fail(`${label}: ${problem}`)
  const { verdict, notes } = await sendQuery(server, {
    question: checkSpecs.reachability.name,
    args: { json: true },
  })
  if (verdict !== 'passed' || (Array.isArray(notes) && notes.length > 0))
    report.fail(`${label}: check reachability is ${verdict}, with the notes ${JSON.stringify(notes)}`)
  const pairs = source.listResults().find(({ check }) => check === 'reachability')?.judged ?? 0
  report.note(`${label}: ${pairs} pairs evaluated`)
}

async function measureFault(
  { source, writer, report }: SeededServer,
  clos: RoutedClos,
  fault: RoutedFault,
  leaf: number,
  name: string,
): Promise<void> {
  const changes = clos.listChanges(fault, leaf)
  const isExpected = ({ key, message }: AlertCondition) =>
    (key.startsWith(PATH_TEST_ID) || fault === 'blocked port') && MESSAGE_BY_FAULT[fault].test(message)
  const time = async (series: string, state: 'broken' | 'healthy', isDone: () => boolean) => {
    const startedAt = await applyChanges(writer, changes, state)
    await timeUntil(series, isDone, startedAt, DETECTION_TIMEOUT_MS).then(
      (seconds) => report.add(series, 's', seconds),
      (error: unknown) => report.fail(errorMessage(error)),
    )
  }
  await time(name, 'broken', () => source.listActive().some(isExpected))
  await time(`${name}, repaired`, 'healthy', () => source.listActive().length === 0)
}
