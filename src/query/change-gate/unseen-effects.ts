import { isInSubnet, parsePrefix } from '../../base/text/net/ip.ts'
import { forEachDifference } from '../../history/read/change-scan.ts'
import { type ParsedChange, parseTransition } from '../../history/read/parsed-change.ts'
import { Baseline } from '../../network/expectations/baseline.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import type { Table } from '../../tables/core/table.ts'
import { macTable } from '../../tables/l2/mac.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { type GateContext, scanHosts } from './context.ts'

interface ChangedNode {
  readonly hostname: string
  readonly snapshot: NetworkState
  listChanges(table: Table): ParsedChange[]
  addDoubt(kind: string, what: string, detail: string): void
}

/** Adds the changes that may lose traffic where no check can see it. */
export function addUnseenEffects(
  { range, scope, report }: GateContext,
  snapshot: NetworkState,
): Promise<void> {
  return scanHosts(range, (hostname) => {
    const node: ChangedNode = {
      hostname,
      snapshot,
      listChanges({ name }) {
        const changes: (ParsedChange | undefined)[] = []
        forEachDifference(
          range.file,
          hostname,
          [name],
          range,
          (one) => void changes.push(parseTransition(one)),
        )
        return changes.filter((change) => change !== undefined)
      },
      addDoubt(kind, what, detail) {
        const subject = { kind, hostname, what, detail }
        report.addUnlessExpected('failures', 'unknown', subject, scope.findExcuse(subject))
      },
    }
    addEdgePorts(node)
    addLoopbackSubnets(node)
  })
}

/** An edge port leads to no agent. */
function addEdgePorts({ hostname, snapshot, listChanges, addDoubt }: ChangedNode): void {
  for (const { before, after } of listChanges(linkTable)) {
    if (!before || !after || (after.row.type !== 'swp' && after.row.type !== 'eth')) continue
    const was = before.row
    const now = after.row
    const port = String(after.row.interface)
    const peers = snapshot.findRows(lldpTable, hostname, 'interface', port)
    if (peers.some(({ row }) => snapshot.peers.resolveHost(row))) continue
    if (now.state === 'up' && Number(now.mtu) < Number(was.mtu))
      addDoubt(
        'check-mtu',
        port,
        `MTU lowered from ${was.mtu} to ${now.mtu}, and that of the neighbor is not known`,
      )
    if (now.master === was.master && now.pvid === was.pvid && now.adminState === was.adminState) continue
    // A host whose gateway has no agent is known only by its MAC address.
    const lost = listChanges(macTable).find(
      (entry) => !entry.after && entry.before!.row.egressPort === port && !entry.before!.row.origin,
    )
    if (lost)
      addDoubt('check-reachability', port, `${lost.before!.row.macAddress} was behind it, and may be cut off`)
  }
}

/** The kernel does not tell whether a loopback's subnet wins over longer routes; see `localPrefix`. */
function addLoopbackSubnets({ hostname, snapshot, listChanges, addDoubt }: ChangedNode): void {
  for (const { before, after } of listChanges(addressTable)) {
    if (before || after?.row.interface !== 'lo') continue
    const address = String(after.row.address)
    if (parsePrefix(address)?.version !== 4 || address.endsWith('/32')) continue
    const own = address.split('/')[0]
    const isInSameSubnet = (other: unknown) => {
      const ip = String(other).split('/')[0]!
      return ip !== own && !ip.startsWith('127.') && isInSubnet(address, ip)
    }
    const owner = snapshot.hostnames.find(
      (other) =>
        other !== hostname &&
        snapshot.rows(addressTable, other)?.some(({ row }) => isInSameSubnet(row.address)),
    )
    const outside = Baseline.of(snapshot.baseline).list('outside')
    const hidden = owner ?? outside.map(([{ prefix }]) => prefix).find(isInSameSubnet)
    if (hidden) addDoubt('check-reachability', address, `this subnet on the loopback may hide ${hidden}`)
  }
}
