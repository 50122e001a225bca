import { isRecent } from '../../protocol/core/recency.ts'
import type { Row, StoredRow } from '../../tables/core/table.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { probeTable } from '../../tables/l3/probe.ts'
import type { NetworkState } from '../state/network-state.ts'

/** One interruption that is too short for `down` stays below this loss. Less needs an `impairment`. */
const FAILING_LOSS_PERCENT = 25
/** An address that was removed and added again needs this long for its pairs to recover. */
export const NEW_ADDRESS_GRACE_MS = 10_000

/** Which packets a measurement loses. */
export type LossSymptom = 'all' | 'some' | 'large'

export const isAnsweredProbe = ({ state }: Row): boolean =>
  state === 'ok' || state === 'lossy' || state === 'down'

export const isFailingProbe = ({ state, impairment, lossPercent }: Row): boolean =>
  state === 'down' ||
  (state === 'lossy' && (Boolean(impairment) || Number(lossPercent) >= FAILING_LOSS_PERCENT))

export function getProbeSymptom({ state, impairment }: Row): LossSymptom {
  if (state === 'down') return 'all'
  return impairment === 'large-packets' ? 'large' : 'some'
}

/** Returns the node that sends a probe and, unless the target is a gateway, the one that answers. */
export function listProbeEnds({ hostname, row: { targetHostname } }: StoredRow): string[] {
  return typeof targetHostname === 'string' && targetHostname !== hostname
    ? [hostname, targetHostname]
    : [hostname]
}

/** Leaves out the pairs with an address that was removed. */
export const listFailingProbes = (snapshot: NetworkState): StoredRow[] =>
  snapshot.allRows(probeTable).filter((pair) => isFailingProbe(pair.row) && hasBothAddresses(pair, snapshot))

/** An agent learns that an address or a host was removed some seconds after the store does. */
function hasBothAddresses({ hostname, row }: StoredRow, snapshot: NetworkState): boolean {
  const holds = (host: string, address: unknown) =>
    snapshot.hasHost(host) &&
    (snapshot
      .rows(addressTable, host)
      ?.some(
        (stored) =>
          String(stored.row.address).startsWith(`${address}/`) &&
          !isRecent(stored.agentTime, snapshot.at, NEW_ADDRESS_GRACE_MS),
      ) ??
      true)
  const { source, target, targetHostname } = row
  return holds(hostname, source) && (typeof targetHostname !== 'string' || holds(targetHostname, target))
}
