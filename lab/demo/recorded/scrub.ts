import type { Recording } from './recording.ts'

/**
 * The tables that describe only a node's namespaces. The others, such as the inventory, the sensors and the
 * containers, describe the machine that runs the lab. A new table stays out until it is listed.
 */
const RECORDED_TABLES: ReadonlySet<string> = new Set([
  ...['link', 'link-details', 'port', 'lldp', 'mac', 'stp', 'vlan', 'vxlan'],
  ...['address', 'neighbor', 'route', 'rule', 'forwarding', 'filter', 'ruleset'],
  ...['bgp', 'bgp-details', 'bgp-prefixes', 'bgp-ranges', 'evpn', 'ospf', 'bfd'],
  ...['config', 'config-order', 'ntp', 'services'],
])

/** Removes what describes the machine that made the recording. */
export function scrubRecording(recording: Recording): Recording {
  return recording.map((step) => ({
    ...step,
    changes: step.changes.filter(({ table }) => RECORDED_TABLES.has(table)),
  }))
}
