import type { AlertCondition, ExamplePath } from '../../model/alerts/condition.ts'
import { formatConditionKey, formatTestId, type TestReport } from '../../model/alerts/continuous-checks.ts'
import type { CheckSnapshot } from '../../network/state/snapshot.ts'
import { truncatePrintable } from '../../text/format/table.ts'
import type { CheckFinding, CheckResult } from '../engine/evaluate.ts'
import { classifyFailure, toSubject } from './classification.ts'
import type { FindingLocator } from './finding-locator.ts'

/** The newest failures are kept, so that many old ones cannot hide a new one. */
export const MAX_CONDITIONS_PER_TEST = 500
/** 1,000 switches with 48 unmonitored servers each have 48,000 unknown links. */
const MAX_UNDECIDED_ITEMS = 100_000
const MAX_SUBJECT_CHARS = 200
const MAX_MESSAGE_CHARS = 300

/** Converts the result of one test. Also returns the finding behind each condition, by key. */
export function buildTestReport(
  check: string,
  test: string,
  { failed, unknownByTest }: CheckResult,
  snapshot: CheckSnapshot,
  peers: FindingLocator,
): { report: TestReport; findings: ReadonlyMap<string, CheckFinding> } {
  const id = formatTestId(check, test)
  const getSubject = (finding: CheckFinding) =>
    truncatePrintable(toSubject(check, finding), MAX_SUBJECT_CHARS)
  const findings = new Map<string, CheckFinding>()
  const conditions: AlertCondition[] = []
  const undecided: CheckFinding[] = []
  for (const finding of failed.toSorted((a, b) => (b.since ?? 0) - (a.since ?? 0))) {
    const { hostname, since = snapshot.at } = finding
    const classification = classifyFailure(check, finding)
    const key = formatConditionKey(id, hostname, getSubject(finding))
    if (!classification || findings.has(key)) continue
    if (conditions.length === MAX_CONDITIONS_PER_TEST) {
      undecided.push(finding)
      continue
    }
    findings.set(key, finding)
    const location = Object.entries(peers.locate(finding, snapshot))
    conditions.push({
      key,
      source: 'check',
      name: check,
      hostname,
      ...classification,
      ...Object.fromEntries(location.map(([field, name]) => [field, truncatePrintable(name)])),
      ...(finding.examplePath && { examplePath: toPrintablePath(finding.examplePath) }),
      message: truncatePrintable(formatMessage(check, finding), MAX_MESSAGE_CHARS),
      since: Math.min(since, snapshot.at),
    })
  }
  // Some tests have no finding for a silent host, although they see none of its rows.
  const unknownHosts = new Set(snapshot.hostnames.filter((name) => !snapshot.isFresh(name)))
  for (const finding of unknownByTest) {
    if (Object.keys(finding.about).length === 0) unknownHosts.add(finding.hostname)
    // A path that cannot be traced, such as one to a node without an agent, says nothing about the others.
    else if (!finding.pathStop) undecided.push(finding)
  }
  const isPartial =
    undecided.length > MAX_UNDECIDED_ITEMS ||
    unknownByTest.some(({ pathStop }) => pathStop?.code === 'not-read')
  const byHost = Map.groupBy(isPartial ? [] : undecided, ({ hostname }) => hostname)
  const report = {
    id,
    conditions,
    isPartial,
    unknownHosts: [...unknownHosts].filter((name) => snapshot.hasAgent(name)),
    undecided: [...byHost].map(([hostname, items]) => [hostname, items.map(getSubject)] as const),
  }
  return { report, findings }
}

const toPrintablePath = ({ from, to, vrf }: ExamplePath): ExamplePath => ({
  from: truncatePrintable(from),
  to: truncatePrintable(to),
  vrf: truncatePrintable(vrf),
})

/** For example `leaf01 swp51: BGP session to spine01: not established`. */
function formatMessage(check: string, { hostname, test, about, reason }: CheckFinding): string {
  const { interface: port, peerHostname, peerInterface, peerName, vrf, pairs, example } = about
  const inVrf = vrf === undefined || vrf === 'default' ? '' : ` (VRF ${vrf})`
  if (check === 'agents') return `${hostname}: agent is ${about.status}: ${reason}`
  if (check === 'bgp')
    return `${hostname} ${peerName}${inVrf}: BGP session${peerHostname === '-' ? '' : ` to ${peerHostname}`}: ${reason}`
  if (check === 'reachability' && pairs !== undefined)
    return `${hostname}: ${reason} (${pairs === '1' ? '' : `${pairs} pairs, such as `}${example})`
  const label = check === 'own' ? test : LABEL_BY_CHECK[check]
  const problem = label === undefined ? reason : `${label}: ${reason}`
  if (peerInterface !== undefined)
    return `${hostname} ${port} to ${peerHostname} ${peerInterface}: ${problem}`
  const subject = Object.entries(about).flatMap(([column, value]) =>
    value === '-' || column === 'vrf' || (column === 'lossId' && check !== 'reachability')
      ? []
      : column === 'vni' || column === 'vrid'
        ? `${column.toUpperCase()} ${value}`
        : value,
  )
  return `${[hostname, ...subject].join(' ')}${inVrf}: ${problem}`
}

/** For checks whose reasons, such as `down`, do not name what failed. */
const LABEL_BY_CHECK: Readonly<Record<string, string>> = {
  ospf: 'OSPF',
  isis: 'IS-IS',
  rip: 'RIP',
  bfd: 'BFD',
  clag: 'MLAG',
  vrrp: 'VRRP',
  evpn: 'EVPN',
  vxlan: 'VXLAN',
  topology: 'blueprint',
  license: 'license',
  sensors: 'sensor',
}
