import { shortenAtClause } from '../../base/text/format/clauses.ts'
import { selectListed } from '../../base/text/format/short-list.ts'
import { truncatePrintable } from '../../base/text/format/table.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import type { AlertCondition, ExamplePath } from '../../protocol/alerts/condition.ts'
import {
  type Diagnosis,
  LOGIN_OBJECT,
  limitFlowNames,
  type TrafficLoss,
} from '../../protocol/alerts/diagnosis.ts'
import {
  digestConditionKey,
  formatConditionKey,
  formatTestId,
  type TestReport,
} from '../../protocol/checks/continuous-checks.ts'
import { type CheckFinding, type CheckResult, isCutShort } from '../engine/evaluate.ts'
import { listNamedNodes } from '../engine/row-tests.ts'
import type { FindingPart } from '../engine/types.ts'
import { listDistinct } from '../reachability/stop-diagnosis.ts'
import { classifyFailure, LABEL_BY_CHECK, toSubject } from './classification.ts'
import { diagnoseFinding, findHoldTimeMs } from './finding-diagnosis.ts'
import type { FindingLocator } from './finding-locator.ts'

/** The newest failures are kept, so that many old ones cannot hide a new one. */
export const MAX_CONDITIONS_PER_TEST = 500
/** 1,000 switches with 48 unmonitored servers each have 48,000 unknown links. */
const MAX_UNDECIDED_ITEMS = 100_000
const MAX_SUBJECT_CHARS = 200
const MAX_MESSAGE_CHARS = 300
/** After a start, a test of paths can miss its deadline a few times while it fills its caches. */
export const DEADLINE_GRACE_MS = 60_000
const LOST_COVERAGE = 'lost coverage'

interface Item {
  readonly hostname: string
  readonly subject: string
}

/** Converts the result of one test. Also returns the findings behind each condition, by key. */
export function buildTestReport(
  check: string,
  test: string,
  { failed, notes, unknownByTest, undecided: doubtful }: CheckResult,
  snapshot: NetworkState,
  peers: FindingLocator,
  isSuppressed: (finding: CheckFinding) => boolean = () => false,
): { report: TestReport; findings: ReadonlyMap<string, readonly CheckFinding[]> } {
  const id = formatTestId(check, test)
  const toItem = (finding: CheckFinding) => identifyItem(check, finding)
  const findings = new Map<string, CheckFinding[]>()
  const conditions = new Map<string, AlertCondition>()
  // The history of a port may be older than this model, so a port that seems unused clears nothing.
  const undecided: Item[] = [...doubtful, ...notes.filter((note) => note.isUnusedPort)].map(toItem)
  const limits = unknownByTest.filter(isCutShort)
  let omitted: CheckFinding | undefined
  // An unknown finding has parts for the paths that ought to be verified.
  const unverified = unknownByTest.filter((one) => one.listParts && !isCutShort(one) && !isSuppressed(one))
  for (const finding of [...failed.toSorted((a, b) => (b.since ?? 0) - (a.since ?? 0)), ...unverified]) {
    const classification = classifyFailure(check, finding)
    if (!classification) continue
    // Without a time to rank it by, a failure beyond the limit may be the newest.
    const mayHide = finding.since === undefined && classification.severity !== 'INFO'
    if (conditions.size === MAX_CONDITIONS_PER_TEST && !finding.listParts) {
      undecided.push(toItem(finding))
      if (mayHide) omitted ??= finding
      continue
    }
    const parts = finding.listParts?.() ?? [
      { ...toItem(finding), diagnosis: diagnoseFinding(check, finding, snapshot) },
    ]
    for (const part of parts) {
      const isUnverified = part.diagnosis.kind === 'unverified'
      if (finding.verdict === 'unknown' && !isUnverified) continue
      const { hostname, subject } = identifyItem(check, finding, part)
      const item = { testId: id, hostname, subject }
      const key = formatConditionKey(item)
      const known = conditions.get(key)
      if (known) {
        // A second fault that takes the same route from other nodes has a cause of its own.
        findings.get(key)!.push(finding)
        conditions.set(key, { ...known, diagnosis: mergeLosses(known.diagnosis!, part.diagnosis) })
      } else if (conditions.size === MAX_CONDITIONS_PER_TEST) {
        undecided.push({ hostname, subject })
        if (mayHide) omitted ??= finding
      } else {
        findings.set(key, [finding])
        conditions.set(key, {
          key,
          item,
          ...classification,
          ...(part.severity && { severity: part.severity }),
          ...(isUnverified && { severity: 'WARNING' }),
          ...(part.diagnosis.object === LOGIN_OBJECT && { scope: 'local' }),
          ...describePart(check, finding, part, snapshot, peers),
        })
      }
    }
  }
  // Some tests have no finding for a silent host, although they see none of its rows.
  const unknownHosts = new Set(snapshot.hostnames.filter((name) => !snapshot.isFresh(name)))
  // A device that fails in one way is known not to fail in the other.
  if (check === 'agents')
    for (const { hostname, listParts } of failed) if (listParts) unknownHosts.delete(hostname)
  for (const finding of unknownByTest) {
    if (finding.isRemainder) continue
    // A drop that waits for a poll may be one that already has an alert.
    if (Object.keys(finding.about).length === 0 || (finding.isPending && finding.examplePath))
      unknownHosts.add(finding.hostname)
    // A path that cannot be traced, such as one to a node without an agent, says nothing about the others.
    else if (!finding.pathStop) undecided.push(toItem(finding))
  }
  const isFlooded = undecided.length > MAX_UNDECIDED_ITEMS
  const isPartial = isFlooded || limits.some(({ cutShortBy }) => cutShortBy === 'deadline')
  const gaps: CoverageGap[] = [...limits]
  if (omitted)
    gaps.push({ ...omitted, reason: `failures beyond the first ${MAX_CONDITIONS_PER_TEST} raise no alert` })
  if (isFlooded)
    gaps.push({
      hostname: snapshot.hostnames[0]!,
      reason: `over ${MAX_UNDECIDED_ITEMS} items are undecided, so no alert resolves`,
    })
  const byHost = Map.groupBy(isPartial ? [] : undecided, ({ hostname }) => hostname)
  const report = {
    id,
    conditions: [...conditions.values(), ...describeLostCoverage(check, test, gaps, snapshot.at)],
    isPartial,
    unknownHosts: [...unknownHosts].filter((name) => snapshot.hasAgent(name)),
    undecided: [...byHost].map(
      ([hostname, items]) => [hostname, items.map(({ subject }) => subject)] as const,
    ),
  }
  return { report, findings }
}

type CoverageGap = Pick<CheckFinding, 'hostname' | 'reason' | 'cutShortBy'>

/** A test has one such condition. Those of all tests form one alert. */
function describeLostCoverage(
  check: string,
  test: string,
  gaps: readonly CoverageGap[],
  at: number,
): AlertCondition[] {
  const limit = gaps.find(({ cutShortBy }) => cutShortBy === 'limit')
  const gap = limit ?? gaps[0]
  if (!gap) return []
  const others = gaps.length > 1 ? ` (and ${gaps.length - 1} more)` : ''
  const message = `lost coverage: check ${check}, ${test}, on ${gap.hostname}: ${gap.reason}${others}`
  const item = { testId: formatTestId(check, test), hostname: '', subject: LOST_COVERAGE }
  return [
    {
      key: formatConditionKey(item),
      item,
      source: 'check',
      name: check,
      scope: 'local',
      severity: 'WARNING',
      hostname: gap.hostname,
      message: truncatePrintable(message, MAX_MESSAGE_CHARS),
      since: at,
      ...(!limit && { forMs: DEADLINE_GRACE_MS }),
      diagnosis: { kind: 'other', object: LOST_COVERAGE, signatures: [LOST_COVERAGE] },
    },
  ]
}

/** Returns what the key of a condition has besides its test. */
export function identifyItem(check: string, finding: CheckFinding, part?: FindingPart): Item {
  const hasNoHost = part?.diagnosis.gap || ['probe', 'unverified'].includes(part?.diagnosis.kind ?? '')
  const subject = part?.subject ?? toSubject(check, finding)
  // Long subjects that start alike must not share a condition.
  const digest = subject.length > MAX_SUBJECT_CHARS ? digestConditionKey(subject) : ''
  return {
    hostname: hasNoHost ? '' : (part?.hostname ?? finding.hostname),
    subject: truncatePrintable(subject, MAX_SUBJECT_CHARS) + digest,
  }
}

function describePart(
  check: string,
  whole: CheckFinding,
  part: FindingPart,
  snapshot: NetworkState,
  peers: FindingLocator,
): Omit<AlertCondition, 'key' | 'scope' | 'severity'> {
  const finding = { ...whole, ...part.finding, hostname: part.hostname ?? whole.hostname }
  const { hostname, examplePath, since = snapshot.at } = finding
  const { facts, ...location } = peers.locate(finding, part.interface, snapshot)
  const remoteNodes = peers.listFarNodes(part.exits ?? [], snapshot)
  const { lossId } = whole.about
  const { vrf = 'default', peerName } = finding.about
  const isSilentLoss = part.diagnosis.kind === 'session-down' && !part.diagnosis.isShut
  const timeoutMs = isSilentLoss && findHoldTimeMs(check, finding, snapshot)
  const named = [...listNamedNodes(finding, snapshot), ...selectListed(part.diagnosis.gap?.nodes ?? [])]
  return {
    source: 'check',
    name: check,
    hostname,
    ...Object.fromEntries(Object.entries(location).map(([field, name]) => [field, truncatePrintable(name)])),
    ...(examplePath && { examplePath: toPrintablePath(examplePath) }),
    ...(lossId !== undefined && { lossId }),
    ...(named.length > 0 && { namedNodes: listDistinct(named) }),
    ...(check === 'bgp' && peerName !== undefined && { session: { vrf, neighbor: peerName } }),
    message: shortenAtClause(formatMessage(check, finding, snapshot), MAX_MESSAGE_CHARS),
    since: Math.min(since, snapshot.at),
    // The ports of a bridge that was shut down seem to be disabled.
    diagnosis: {
      ...facts,
      ...part.diagnosis,
      ...(remoteNodes.length > 0 && { remoteNodes }),
      ...(timeoutMs && { timeoutMs }),
      ...(facts?.shutPort && part.diagnosis.kind === 'drop' && { kind: 'link-down' }),
    },
  }
}

/** Several findings can have a part of one gap, or of the packets that one rule drops. */
function mergeLosses(a: Diagnosis, b: Diagnosis): Diagnosis {
  const unite = (...lists: (readonly string[])[]) => listDistinct(lists.flat())
  const merge = ({ parts: _, ...x }: TrafficLoss, y: TrafficLoss) => ({
    ...x,
    from: unite(x.from, y.from),
    to: unite(x.to, y.to),
    ...(x.victims && { victims: unite(x.victims, y.victims ?? y.to) }),
    ...(y.senders && { senders: { ...x.senders, ...y.senders } }),
    ...((x.receivers ?? y.receivers) && { receivers: unite(x.receivers ?? x.to, y.receivers ?? y.to) }),
  })
  const edges = new Map([a, b].flatMap(({ gap }) => gap?.edges ?? []).map((edge) => [edge.join(), edge]))
  return {
    ...a,
    ...(a.loss && b.loss && { loss: merge(a.loss, b.loss) }),
    ...(b.flows && { flows: limitFlowNames([...(a.flows ?? []), ...b.flows]) }),
    ...(b.doubt && { doubt: merge(a.doubt ?? b.doubt, b.doubt) }),
    ...(a.gap &&
      b.gap && {
        gap: {
          ...a.gap,
          nodes: unite(a.gap.nodes, b.gap.nodes),
          ...(edges.size > 0 && {
            edges: [...edges.values()],
            edgeUsers: unite(a.gap.edgeUsers ?? [], b.gap.edgeUsers ?? []),
          }),
        },
      }),
  }
}

const toPrintablePath = ({ from, to, vrf, ...packet }: ExamplePath): ExamplePath => ({
  from: truncatePrintable(from),
  to: truncatePrintable(to),
  vrf: truncatePrintable(vrf),
  ...packet,
})

/** For example `leaf01 swp51: BGP session to spine01: not established`. */
function formatMessage(
  check: string,
  { hostname, test, about, reason }: CheckFinding,
  snapshot: NetworkState,
): string {
  const { interface: port, peerHostname, peerInterface, peerName, vrf, pairs, example } = about
  const inVrf = vrf === undefined || vrf === 'default' ? '' : ` (VRF ${vrf})`
  if (check === 'agents')
    return `${hostname}: ${snapshot.isPolled(hostname) ? 'device' : 'agent'} is ${about.status}: ${reason}`
  if (check === 'bgp')
    return `${hostname} ${peerName}${inVrf}: BGP session${peerHostname === '-' ? '' : ` to ${peerHostname}`}: ${reason}`
  if ((check === 'reachability' || check === 'redundancy') && pairs !== undefined)
    return `${reason.startsWith(`${hostname} `) ? '' : `${hostname}: `}${reason} (${pairs === '1' ? '' : `${pairs} pairs, such as `}${example})`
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
