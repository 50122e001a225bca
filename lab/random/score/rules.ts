/** Compares netq's answers with the packets. Each function returns what is wrong, if anything. */

import { containsSubnet, parsePrefix } from '../../../src/base/text/net/ip.ts'
import type { OutageJson } from '../../../src/protocol/outages/outage-json.ts'
import type { Change, NetworkFacts, Probe } from '../recording.ts'
import type { AlertAnswer, ChecksAnswer, GateAnswer, ImpactAnswer, TraceAnswer } from './answers.ts'
import { type Failure, HIDDEN_ROUTER } from './outcome.ts'
import { isEndpointPing, listEndpointProbes, listEnds } from './packets.ts'

export const describeAlert = ({ severity, summary }: AlertAnswer) => `${severity} ${summary}`

export function describeTrace({ verdict, reason, isReply }: TraceAnswer): string {
  return reason ? `${isReply ? 'reply ' : ''}${verdict} (${reason.code})` : verdict
}

export function scoreHealthyChecks({ verdict, checks }: ChecksAnswer): Failure<'healthy checks'> | undefined {
  const others = checks.filter((check) => check.applicable && check.verdict === verdict)
  const detail = `${(others.find(({ check }) => check === 'reachability') ?? others[0])?.check} ${verdict}`
  const text = `check all is ${verdict}: ${others.map(({ check }) => check).join(', ')}`
  return verdict === 'passed' ? undefined : { kind: 'healthy-not-green', detail, text }
}

export function toAlertFailure<Kind extends 'healthy-page' | 'false-page' | 'stuck-alert'>(
  kind: Kind,
  alert: AlertAnswer | undefined,
) {
  return alert && { kind, detail: alert.conditions[0]?.name ?? '', text: describeAlert(alert) }
}

/** Lists the checks that have more failures than before. */
export function listWorseChecks(before: ChecksAnswer, after: ChecksAnswer): string[] {
  const earlier = new Map(before.checks.map(({ check, failed }) => [check, failed]))
  return after.checks.flatMap(({ check, failed }) => (failed > (earlier.get(check) ?? 0) ? check : []))
}

/** Lists the alerts that have fired, escalated or been updated. */
export function listPages(before: readonly AlertAnswer[], after: readonly AlertAnswer[]): AlertAnswer[] {
  const identify = ({ id, firedAt, severity, update }: AlertAnswer) =>
    `${id} ${firedAt} ${severity} ${update}`
  const known = new Set(before.map(identify))
  return after.filter((alert) => !known.has(identify(alert)))
}

/** @param changes all that are in effect, the scored one last. A page may be an update of an earlier one. */
export function scoreCause(
  pages: readonly AlertAnswer[],
  changes: readonly Change[],
): Failure<'cause'> | undefined {
  const { node, family } = changes.at(-1)!
  const causes = pages.flatMap(({ cause }) => cause ?? [])
  const wrong = causes.find(({ hostname }) => changes.every((change) => change.node !== hostname))
  if (wrong)
    return { kind: 'wrong-cause', detail: family, text: `the cause is ${wrong.hostname} ${wrong.text}` }
  if (causes.some(({ hostname }) => hostname === node)) return undefined
  return {
    kind: 'missing-cause',
    detail: family,
    text: `no cause on ${node} for ${describeAlert(pages[0]!)}`,
  }
}

/** Translates an address or a prefix to the nodes that have it. A default route stands for the outside. */
function listNamedNodes({ nodes }: NetworkFacts, name: string): string[] {
  const prefix = parsePrefix(name)
  if (!prefix) return [name]
  const owners = nodes.filter(
    ({ isOutside, endpoints, otherAddresses }) =>
      (prefix.length > 0 || isOutside) &&
      [...endpoints, ...otherAddresses].some((ip) => containsSubnet(prefix, parsePrefix(ip)!)),
  )
  return owners.length > 0 ? owners.map((node) => node.name) : [name]
}

/**
 * Each affected node must have lost something. One end of each lost ping between endpoints must be named, and
 * so must a node that has lost them all.
 * @param lost all that the changes in effect have lost
 */
export function scoreVictims(
  facts: NetworkFacts,
  outages: readonly OutageJson[],
  lost: readonly Probe[],
): Failure<'victims'> | undefined {
  const victims = new Set(lost.flatMap((probe) => listEnds(facts, probe)))
  const lostPairs = lost
    .filter((probe) => isEndpointPing(facts, probe))
    .map((probe) => listEnds(facts, probe))
  const toNodes = (names: readonly string[]) => names.flatMap((name) => listNamedNodes(facts, name))
  const affected = toNodes(outages.flatMap((outage) => outage.affected))
  const bystander = affected.find((name) => !victims.has(name))
  if (bystander)
    return { kind: 'wrong-victim', detail: '', text: `${bystander} is affected, and lost nothing` }
  const named = [
    ...affected,
    ...toNodes(outages.flatMap(({ paths }) => paths.flatMap(({ from, to }) => [...from, ...to]))),
  ]
  const pings = listEndpointProbes(facts).filter((probe) => isEndpointPing(facts, probe))
  const connected = new Set(pings.flatMap((probe) => (lost.includes(probe) ? [] : listEnds(facts, probe))))
  const isolated = [...victims.difference(connected)].map((name) => [name])
  const missed = [...isolated, ...lostPairs].find((pair) => !pair.some((name) => named.includes(name)))
  return missed && { kind: 'missed-victim', detail: '', text: `no outage names ${missed.join(' or ')}` }
}

export function scoreGateOnLoss(
  { verdict, findings }: GateAnswer,
  detail: string,
): Failure<'gate on a loss'> | undefined {
  if (verdict === 'passed') return { kind: 'gate-passes-loss', detail, text: 'the gate passed' }
  const finding = findings.find(({ status }) => status === verdict)
  if (verdict === 'failed') return undefined
  return { kind: 'gate-unknown', detail: finding?.kind ?? '', text: `the gate is unknown: ${finding?.what}` }
}

/** A harmless change may fail a check, as when it takes a session down. It loses no traffic. */
export function scoreHarmlessGate({ findings }: GateAnswer): Failure<'harmless gate'> | undefined {
  const finding = findings.find(
    ({ section, kind, status }) =>
      (section === 'outages' || kind === 'check-reachability') &&
      (status === 'failed' || status === 'unknown'),
  )
  const detail = `${finding?.kind} ${finding?.status}`
  return finding && { kind: 'gate-blocks-harmless', detail, text: `${detail}: ${finding.what}` }
}

export function scoreTrace(
  probe: Probe,
  isAnswered: boolean,
  answer: TraceAnswer,
  isEndHidden = false,
): Failure<'trace'> | undefined {
  const { verdict, reason } = answer
  const detail = reason?.code ?? ''
  const text = `${probe}: ${reason?.sentence ?? verdict}`
  const isHidden = detail === 'gap-crossed' || (detail === 'no-source' && isEndHidden)
  if (verdict === 'unknown') return { kind: 'trace-unknown', detail: isHidden ? HIDDEN_ROUTER : detail, text }
  if (verdict === 'dropped' && isAnswered) return { kind: 'trace-drops-answered', detail, text }
  return verdict === 'delivered' && !isAnswered ? { kind: 'trace-delivers-lost', detail, text } : undefined
}

/** @param lost what stays lost after the network has converged */
export function scoreImpact(
  { result, headline, impact }: ImpactAnswer,
  lost: readonly Probe[],
): Failure<'impact'> | undefined {
  const worst = impact.find((finding) => finding.result === result)
  const detail = worst?.code ?? ''
  const text = `${headline} ${worst?.reason ?? lost[0] ?? ''}`
  if (result === 'unknown') return { kind: 'impact-unknown', detail, text }
  if (result === 'cut' && lost.length === 0) return { kind: 'impact-wrong-cut', detail, text }
  if ((result === 'reconvergence' || result === 'degraded') && lost.length > 0)
    return { kind: 'impact-missed-cut', detail, text }
  return result === 'survives' && lost.length > 0
    ? { kind: 'impact-wrong-safe', detail: '', text }
    : undefined
}
