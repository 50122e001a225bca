import type { AgentReportedInfo } from '../read-model.ts'

/** The tables that agents began to collect after release 0.1.0, by the protocol of their release. */
const ADDED_TABLES: readonly (readonly [protocol: number, tables: readonly string[]])[] = [
  [7, ['config', 'config-order', 'filter', 'forwarding', 'probe']],
  [14, ['bgp-ranges', 'isis', 'link-details', 'rip', 'ruleset', 'tunnel', 'vrrp', 'wireguard']],
  [18, ['flow-probe', 'neighbor-state', 'socket']],
  [22, ['carrier', 'connection-limit', 'kernel-limit', 'kube-service', 'retransmission']],
]

/**
 * For stored rows. The history and backups hold the status of agents that never collected some of today's
 * tables. Those are marked as not provided, so that they do not look empty.
 */
export function addUncollectedTables(info: AgentReportedInfo): AgentReportedInfo {
  // Without a version, no heartbeat has arrived. Release 0.1.0 reported no protocol.
  const { version, protocol = 0, notProvided = [] } = info
  if (version === '') return info
  const uncollected = ADDED_TABLES.flatMap(([since, tables]) => (protocol < since ? tables : []))
  if (uncollected.length === 0) return info
  return { ...info, notProvided: [...new Set([...notProvided, ...uncollected])] }
}
