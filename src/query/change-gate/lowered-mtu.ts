import { forEachDifference } from '../../history/read/change-scan.ts'
import { parseTransition } from '../../history/read/parsed-change.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { type GateContext, scanHosts } from './context.ts'

/** Adds the MTUs that were lowered toward a device without an agent, which `check mtu` cannot compare. */
export function addLoweredMtus({ range, scope, report }: GateContext, snapshot: NetworkState): Promise<void> {
  return scanHosts(range, (hostname) =>
    forEachDifference(range.file, hostname, [linkTable.name], range, (transition) => {
      const { before, after } = parseTransition(transition) ?? {}
      if (!before || after?.row.state !== 'up' || !(Number(after.row.mtu) < Number(before.row.mtu))) return
      const { interface: port, type, mtu } = after.row
      const peers = snapshot.findRows(lldpTable, hostname, 'interface', port)
      if ((type !== 'swp' && type !== 'eth') || peers.some(({ row }) => snapshot.peers.resolveHost(row)))
        return
      const detail = `MTU lowered from ${before.row.mtu} to ${mtu}, and that of the neighbor is not known`
      const subject = { kind: 'check-mtu', hostname, what: String(port), detail }
      report.addUnlessExpected('failures', 'unknown', subject, scope.findExcuse(subject))
    }),
  )
}
