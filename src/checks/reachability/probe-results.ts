import { formatShortList } from '../../base/text/format/short-list.ts'
import type { PathMeasurement } from '../../network/loss/measurements.ts'
import { findPacketLosses, mayConfirmLoss, type PacketLoss } from '../../network/loss/packet-losses.ts'
import type { Place } from '../../network/loss/places.ts'
import {
  getProbeSymptom,
  isAnsweredProbe,
  type LossSymptom,
  NEW_ADDRESS_GRACE_MS,
} from '../../network/loss/probe-pairs.ts'
import type { Diagnosis } from '../../protocol/alerts/diagnosis.ts'
import { formatFieldForEvent } from '../../tables/core/event-builder.ts'
import { formatRowKey } from '../../tables/core/table.ts'
import { probeTable } from '../../tables/l3/probe.ts'
import { toFinding } from '../engine/row-tests.ts'
import type { CheckTest, TestFinding } from '../engine/types.ts'
import { findSuspects, selectLossRows, summarizePaths } from './loss-findings.ts'

/** Bounds the size of a condition. The places only help to group it. */
const MAX_DIAGNOSED_PLACES = 16

const PROBLEMS: Readonly<Record<LossSymptom, string>> = {
  all: 'get no reply',
  some: 'lose packets',
  large: 'lose only large packets',
}

/**
 * Fails once for each place that explains failing pairs. Pairs that never answered are not checked, and
 * neither are those with an address that was removed.
 */
export const probeTest: CheckTest = {
  name: 'Probes',
  // A host that stopped answering often has a silent agent too, and it must still fail.
  needs: [],
  settleMs: NEW_ADDRESS_GRACE_MS,
  isMeasured: true,
  selectRows: selectLossRows,
  createEvaluator(snapshot) {
    const rows = snapshot.allRows(probeTable)
    const answered = Map.groupBy(
      rows.filter(({ row }) => isAnsweredProbe(row)),
      ({ hostname }) => hostname,
    )
    const losses = mayConfirmLoss(snapshot) ? findPacketLosses(snapshot) : []
    const lossesByHost = Map.groupBy(
      losses.filter(({ probes }) => probes.length > 0),
      selectReportedNode,
    )
    return (hostname) => {
      const checked = answered.get(hostname)?.length ?? 0
      const own = lossesByHost.get(hostname)
      if (own) return { checked, findings: own.map((loss) => toFailure(hostname, loss)) }
      // Without any row or collection failure, probes are off.
      const isOn =
        rows.length > 0 || snapshot.listUnreadableTables(hostname).some(({ table }) => table === 'probe')
      const unknown = isOn ? snapshot.explainStale([probeTable], hostname) : undefined
      return { checked, findings: unknown === undefined ? [] : [toFinding({ unknown })] }
    }
  },
}

/** Prefers an end of all the pairs, and then the node that most candidates touch. */
function selectReportedNode({ candidates, probes }: PacketLoss): string {
  const hostnames = candidates.flatMap((place) => place.hostnames)
  const rank = (hostname: string): number =>
    hostnames.filter((other) => other === hostname).length +
    (isEndOfAll(hostname, probes) ? hostnames.length : 0)
  return hostnames.reduce((best, next) => (rank(next) > rank(best) ? next : best))
}

const isEndOfAll = (hostname: string, probes: readonly PathMeasurement[]): boolean =>
  probes.every(({ ends }) => ends.includes(hostname))

function describeProblem(probes: readonly PathMeasurement[]): string {
  const symptoms = new Set(probes.map(({ stored }) => getProbeSymptom(stored.row)))
  return PROBLEMS[(['all', 'some', 'large'] as const).find((symptom) => symptoms.has(symptom))!]
}

/** Names the other ends of the pairs. */
function listPeers(hostname: string, probes: readonly PathMeasurement[]): string[] {
  const names = probes.flatMap(({ ends, stored }) =>
    ends.length === 1 && ends[0] === hostname
      ? [`gateway ${formatFieldForEvent(stored.row, 'target') ?? '?'}`]
      : ends.filter((name) => name !== hostname),
  )
  return [...new Set(names)].sort()
}

/** Returns undefined unless a cable is a candidate, and the candidates are few or share a node. */
function describePlaces(hostname: string, candidates: readonly Place[]): string | undefined {
  const cables = candidates.filter(({ ends }) => ends)
  const nodes = candidates.filter(({ ends }) => !ends).map(({ name }) => name)
  if (cables.length === 0) return undefined
  if (cables.length === 1 && nodes.length <= 2)
    return `on the link ${cables[0]!.name}${nodes.length > 0 ? `, or in ${nodes.join(' or ')}` : ''}`
  if (!candidates.every(({ hostnames }) => hostnames.includes(hostname))) return undefined
  const links = `on one of ${cables.length} links of ${hostname}`
  return nodes.length > 0 ? `${links}, or in that node` : links
}

function toFailure(hostname: string, loss: PacketLoss): TestFinding {
  const { candidates, probes } = loss
  const isEnd = isEndOfAll(hostname, probes)
  const peers = listPeers(hostname, probes)
  const pairs = `${isEnd ? 'between this node and' : 'through this node, between'} ${formatShortList(peers)}`
  const names = formatShortList(candidates.map(({ name }) => name))
  const hasCables = candidates.some(({ ends }) => ends)
  const where = candidates.length === 1 ? `; the fault is on the link ${names}` : `; candidates: ${names}`
  const suspects = findSuspects(loss)
  const place = describePlaces(hostname, candidates)
  return {
    verdict: 'failed',
    ...summarizePaths(probes),
    reason: `probes ${describeProblem(probes)} ${pairs}${hasCables ? where : ''}`,
    namedNodes: peers,
    ...(suspects && { suspects }),
    listParts: () =>
      probes.map((probe) => {
        const problem = describeProblem([probe])
        const title = place
          ? `probes ${problem} ${place}`
          : `probes ${isEnd ? 'of' : 'through'} ${hostname} ${problem}`
        return {
          subject: `${probe.stored.hostname} ${formatRowKey(probeTable, probe.stored.row)}`,
          diagnosis: { ...diagnoseProbe(probe, loss), title },
        }
      }),
  }
}

function diagnoseProbe(
  { stored, ends, isFollowed }: PathMeasurement,
  { candidates, awaitsCounters }: PacketLoss,
): Diagnosis {
  const symptom = getProbeSymptom(stored.row)
  const places = candidates
    .slice(0, MAX_DIAGNOSED_PLACES)
    .map(({ name, ends: ports = [] }) => ({ name, ports }))
  return {
    kind: 'probe',
    ...(symptom === 'all' && { isUnanswered: true }),
    ...(symptom === 'large' && { isSizeDependent: true }),
    ...(isFollowed && { places }),
    ...(awaitsCounters && symptom !== 'all' && { awaitsCounters }),
    loss: { from: ends.slice(0, 1), to: ends.slice(1) },
  }
}
