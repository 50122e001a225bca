import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { formatShortList } from '../../base/text/format/short-list.ts'
import { formatPort } from '../../network/cabling/ports.ts'
import type { CableBalance } from '../../network/loss/cable-balances.ts'
import { listLossyCables, listRetransmissions, MeasurementMapper } from '../../network/loss/measurements.ts'
import {
  findPacketLosses,
  isConfirmed,
  listVictims,
  mayConfirmLoss,
  type PacketLoss,
} from '../../network/loss/packet-losses.ts'
import type { Place } from '../../network/loss/places.ts'
import { getProbeSymptom, NEW_ADDRESS_GRACE_MS } from '../../network/loss/probe-pairs.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { type QueryWarning, queryWarnings } from '../../protocol/messages/query-warnings.ts'
import type { CheckTest, TestFinding } from '../engine/types.ts'
import { findSuspects, selectLossRows, summarizePaths } from './loss-findings.ts'

const STOP_CODE = 'link-loss'

/**
 * Fails a cable whose far end receives less than was sent, if probes or TCP retransmissions across it agree.
 * Without that second sign the cable is undecided: it raises no alert, and ends none.
 */
export const lossyLinksTest: CheckTest = {
  name: 'Lossy Links',
  needs: [],
  settleMs: NEW_ADDRESS_GRACE_MS,
  isMeasured: true,
  selectRows: selectLossRows,
  createEvaluator(snapshot) {
    const suspected = Map.groupBy(listSuspectedCables(snapshot), ({ hostnames }) => hostnames[0])
    const losses = suspected.size > 0 && mayConfirmLoss(snapshot) ? findPacketLosses(snapshot) : []
    const confirmed = Map.groupBy(
      losses.filter((loss) => loss.counters.length > 0 && isConfirmed(loss)),
      ({ candidates }) => candidates[0]!.hostnames[0],
    )
    return (hostname) => {
      const findings = confirmed.get(hostname)?.map(toFailure) ?? []
      const undecided = suspected.get(hostname)?.map(({ ends }) => ({ interface: ends![0].interface }))
      return { checked: findings.length, findings, ...(undecided && { undecided }) }
    }
  },
}

function listSuspectedCables(snapshot: NetworkState): Place[] {
  const mapper = new MeasurementMapper(snapshot)
  return [...new Set(listLossyCables(snapshot).flatMap((balance) => [...mapper.mapCable(balance).places]))]
}

type CableEvidence = Pick<PacketLoss, 'counters' | 'probes'>

const losesOnlyLargePackets = ({ probes }: CableEvidence): boolean =>
  probes.length > 0 && probes.every(({ stored }) => getProbeSymptom(stored.row) === 'large')

const losesAllPackets = (loss: CableEvidence): boolean =>
  !losesOnlyLargePackets(loss) && loss.counters.some(({ lossPercent }) => lossPercent === 100)

/** Such as `loses about 5% of the packets toward leaf03`. */
export function describeCableLoss(loss: CableEvidence): string {
  const { counters } = loss
  const worst = counters.reduce((a: CableBalance, b) => ((b.lossPercent ?? 0) > (a.lossPercent ?? 0) ? b : a))
  const direction = counters.length > 1 ? 'in both directions' : `toward ${worst.receiver.hostname}`
  if (losesOnlyLargePackets(loss)) return `loses large packets ${direction}`
  if (losesAllPackets(loss)) return `loses all packets ${direction}`
  return `loses ${worst.lossPercent === undefined ? '' : `about ${worst.lossPercent}% of the `}packets ${direction}`
}

function toFailure(loss: PacketLoss): TestFinding {
  const { candidates, counters, probes, retransmissions } = loss
  const cable = candidates[0]!
  const [near, far] = cable.ends!
  const paths = [...retransmissions, ...probes]
  const summary = summarizePaths(paths)
  const title = `${cable.name} ${describeCableLoss(loss)}`
  const signs = [probes.length > 0 && 'probes', retransmissions.length > 0 && 'TCP retransmissions']
  const listEnds = (side: number): string[] =>
    [...new Set(paths.flatMap(({ ends }) => ends[side] ?? []))].sort(naturalCompare)
  return {
    verdict: 'failed',
    ...summary,
    about: { interface: near.interface, ...summary.about },
    reason: `${title}, by its counters and by ${signs.filter(Boolean).join(' and ')}`,
    peer: far.hostname,
    pathStop: { code: STOP_CODE },
    since: Math.min(...counters.map(({ since }) => since)),
    suspects: findSuspects(loss)!,
    listParts: () => [
      {
        subject: near.interface,
        diagnosis: {
          kind: 'link-loss',
          title,
          peerInterface: far.interface,
          ...(losesAllPackets(loss) && { isSevered: true }),
          places: [{ name: cable.name, ports: [near, far] }],
          loss: { from: listEnds(0), to: listEnds(1), victims: listVictims(loss) },
        },
      },
    ],
  }
}

/**
 * Names what a single passive sign suspects. A failure for measured loss usually explains retransmissions.
 */
export function listLossSuspicions(snapshot: NetworkState, failed: readonly TestFinding[]): QueryWarning[] {
  const measured = failed.filter(({ suspects }) => suspects)
  const failedPorts = new Set(measured.flatMap(({ suspects }) => suspects!.ports ?? []).map(formatPort))
  const cables = listSuspectedCables(snapshot).filter(({ ends }) => !failedPorts.has(formatPort(ends![0])))
  const senders = measured.length > 0 ? [] : listRetransmissions(snapshot).map(({ hostname }) => hostname)
  const places = [
    ...cables.map(({ name }) => `the link ${name}`),
    ...[...new Set(senders)].map((hostname) => `TCP from ${hostname}`),
  ]
  return places.length > 0
    ? [queryWarnings.create('loss-suspected', { places: formatShortList(places) })]
    : []
}
