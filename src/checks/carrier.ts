import { isLinkLocal } from '../base/text/net/ip.ts'
import { isManagementPort } from '../base/text/net/management-port.ts'
import { LinkMemory } from '../network/cabling/link-memory.ts'
import { NeighborMemory } from '../network/cabling/neighbor-memory.ts'
import { formatPort } from '../network/cabling/ports.ts'
import { Baseline, formatLossId, type Loss } from '../network/expectations/baseline.ts'
import { toTransientKey } from '../network/expectations/baseline-keys.ts'
import {
  findLinkExcuse,
  findOnlyHost,
  groupHostsByPort,
  type PortHost,
} from '../network/expectations/host-ports.ts'
import type { NetworkState } from '../network/state/network-state.ts'
import type { Row, StoredRow } from '../tables/core/table.ts'
import { addressTable } from '../tables/l3/address.ts'
import { isBondType, isCabledPort, linkTable } from '../tables/link/link.ts'
import { bgpTable } from '../tables/routing/bgp.ts'
import { toInterfaceSubject } from './engine/link-pairs.ts'
import { evaluateItems, type ItemResult, lacksFields, NOT_PROVIDED } from './engine/row-tests.ts'
import type { CheckTest, TestFinding } from './engine/types.ts'
import { addBaseline } from './reachability/lost-adjacencies.ts'

export const NO_CARRIER = 'no carrier'
const NOTES = {
  transient: `${NO_CARRIER}; its host comes and goes`,
  vacant: `${NO_CARRIER}; its host has moved to another port`,
  unused: `${NO_CARRIER}; the port is not known to be in use`,
}

/**
 * LLDP drops the neighbor of a cut cable, so the link comparisons never see that port. Most devices enable
 * their empty ports, so a port fails only if it has had a link, or is configured for one.
 */
export const carrierTest: CheckTest = {
  name: 'Carrier',
  needs: [linkTable],
  selectRows: addBaseline,
  createEvaluator(snapshot) {
    const baseline = Baseline.of(snapshot.baseline)
    const links = LinkMemory.of(snapshot)
    const neighbors = NeighborMemory.of(snapshot.unobserved)
    const evaluate = ({ hostname, row, agentTime }: StoredRow): ItemResult => {
      if (lacksFields(snapshot, hostname, row, ['adminState', 'state'])) return NOT_PROVIDED
      if (row.adminState !== 'up' || row.state !== 'down') return undefined
      const about = toInterfaceSubject(row)
      const port = { hostname, ...about }
      const failure = { verdict: 'failed', about, reason: NO_CARRIER, since: agentTime } as const
      const neighbor = neighbors.getNeighbors(hostname).get(port.interface)
      if (neighbor && snapshot.resolveHost(neighbor.peerHostname) !== undefined) return failure
      const excuse = findLinkExcuse(snapshot, baseline, hostname, row)
      if (excuse) return { ...failure, reason: NOTES[excuse], isHarmless: true }
      const host = findOnlyHost(baseline, port)
      if (host) return toLostHostFinding(failure, host)
      const hasHadLink =
        neighbor !== undefined ||
        links.hasBeenUp(hostname, port.interface) ||
        groupHostsByPort(baseline).has(formatPort(port))
      if (hasHadLink || isConfiguredForLink(snapshot, hostname, row)) return failure
      // A chassis has hundreds of empty ports.
      if (snapshot.isPolled(hostname)) return { undecided: about }
      return { ...failure, reason: NOTES.unused, isHarmless: true, isUnusedPort: true }
    }
    return (hostname) =>
      evaluateItems(
        (snapshot.rows(linkTable, hostname) ?? []).filter(({ row }) => isCabledPort(row)),
        evaluate,
      )
  },
}

/** The address of a management port may be reached through the others. */
function isConfiguredForLink(snapshot: NetworkState, hostname: string, { interface: name, master }: Row) {
  const hasAddress = snapshot
    .findRows(addressTable, hostname, 'interface', name)
    .some(({ row }) => !isLinkLocal(`${row.address}`))
  return (
    isBondType(snapshot.findLink(hostname, master)?.type) ||
    (hasAddress && !isManagementPort(String(name))) ||
    snapshot.findRows(bgpTable, hostname, 'peerName', name).length > 0
  )
}

/** Accepting the loss notes in the baseline that the host comes and goes. */
function toLostHostFinding(failure: TestFinding, host: PortHost): TestFinding {
  const losses: Loss[] = [[toTransientKey(host), [host.hostname]]]
  return {
    ...failure,
    about: { ...failure.about, lossId: formatLossId('carrier', losses) },
    listLosses: () => losses,
    // The condition is the port's, whether or not its host is known.
    listParts: () => [{ subject: host.interface, diagnosis: { kind: 'link-down' } }],
  }
}
