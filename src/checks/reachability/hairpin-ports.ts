import { selectReachabilityRows } from '../../network/expectations/load-rows.ts'
import { isReflecting } from '../../network/forwarding/bridge-ports.ts'
import { findPaths } from '../../network/graph/path-model.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import type { Row, StoredRow } from '../../tables/core/table.ts'
import { macTable } from '../../tables/l2/mac.ts'
import { forwardingTable } from '../../tables/l3/forwarding.ts'
import { neighborTable } from '../../tables/l3/neighbor.ts'
import type { CheckTest, TestFinding } from '../engine/types.ts'

const isSuspect = ({ row }: StoredRow): boolean => row.hairpin === true

/** Fails the bridge ports that reflect frames, from which a switch learns MAC addresses on the wrong port. */
export const hairpinPortsTest: CheckTest = {
  name: 'Forwarding Settings',
  needs: [],
  selectRows: async (snapshot, selector) =>
    snapshot.allRows(forwardingTable).some(isSuspect) ? selectReachabilityRows(snapshot, selector) : snapshot,
  createEvaluator: (snapshot) => (hostname) => {
    const suspects = snapshot.rows(forwardingTable, hostname)?.filter(isSuspect) ?? []
    const findings = suspects.flatMap(({ row, agentTime: since }): TestFinding | [] => {
      const reason = describeHarm(snapshot, hostname, row)
      if (reason === undefined) return []
      const port = String(row.interface)
      const subject = `settings ${row.interface}`
      // Which pairs it loses is not known, so the outage record must not be complete for any.
      const doubt = { from: snapshot.hostnames.filter((name) => name !== hostname), to: [hostname] }
      const diagnosis = { kind: 'drop', object: subject, title: reason, doubt } as const
      return {
        verdict: 'failed',
        about: {},
        reason,
        since,
        listParts: () => [{ subject, interface: port, diagnosis }],
      }
    })
    return { checked: findings.length, findings }
  },
}

function describeHarm(snapshot: NetworkState, hostname: string, row: Row): string | undefined {
  const { network } = findPaths(snapshot)
  const port = String(row.interface)
  const hops =
    network
      .getRoutes(hostname)
      ?.listGatewayActions()
      .flatMap(({ nextHops }) => nextHops) ?? []
  const isBehindPort = (gateway = '') =>
    network
      .findRows(neighborTable, hostname, 'ipAddress', gateway)
      .flatMap(({ macAddress }) => network.findRows(macTable, hostname, 'macAddress', String(macAddress)))
      .some(({ egressPort }) => egressPort === port)
  const isUplink = hops.some((hop) => isBehindPort(hop?.gateway))
  if (isUplink || isReflecting(network, { hostname, interface: port }))
    return `${hostname} ${port} is in hairpin mode, and reflects the frames of its segment`
  return undefined
}
