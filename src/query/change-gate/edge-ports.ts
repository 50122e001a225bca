import { forEachDifference } from '../../history/read/change-scan.ts'
import { type ParsedChange, parseTransition } from '../../history/read/parsed-change.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import type { Table } from '../../tables/core/table.ts'
import { macTable } from '../../tables/l2/mac.ts'
import { linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { type GateContext, scanHosts } from './context.ts'

/** Adds the changes of ports that lead to no agent, and whose effect no check can see. */
export function addEdgePorts({ range, scope, report }: GateContext, snapshot: NetworkState): Promise<void> {
  return scanHosts(range, (hostname) => {
    const listChanges = ({ name }: Table) => {
      const changes: (ParsedChange | undefined)[] = []
      forEachDifference(range.file, hostname, [name], range, (one) => void changes.push(parseTransition(one)))
      return changes.filter((change) => change !== undefined)
    }
    for (const { before, after } of listChanges(linkTable)) {
      if (!before || !after || (after.row.type !== 'swp' && after.row.type !== 'eth')) continue
      const [was, now, port] = [before.row, after.row, String(after.row.interface)]
      const peers = snapshot.findRows(lldpTable, hostname, 'interface', port)
      if (peers.some(({ row }) => snapshot.peers.resolveHost(row))) continue
      const add = (kind: string, detail: string) => {
        const subject = { kind, hostname, what: port, detail }
        report.addUnlessExpected('failures', 'unknown', subject, scope.findExcuse(subject))
      }
      if (now.state === 'up' && Number(now.mtu) < Number(was.mtu))
        add('check-mtu', `MTU lowered from ${was.mtu} to ${now.mtu}, and that of the neighbor is not known`)
      if (now.master === was.master && now.pvid === was.pvid && now.adminState === was.adminState) continue
      // A host whose gateway has no agent is known only by its MAC address.
      const lost = listChanges(macTable).find(
        (entry) => !entry.after && entry.before!.row.egressPort === port && !entry.before!.row.origin,
      )
      if (lost) add('check-reachability', `${lost.before!.row.macAddress} was behind it, and may be cut off`)
    }
  })
}
