import type { LabNode } from '../fabric/node.ts'
import { formatSnmpdConfig, type SnmpdOptions } from './snmpd-config.ts'

/** Makes FRR's daemons connect to snmpd. A line of frr.conf. */
export const FRR_AGENTX_LINE = 'agentx'

/**
 * Starts snmpd on port 161 of a node that `prepareSnmpNode` has prepared, and loads FRR's SNMP modules.
 * Run it before FRR and `lldpd -x`, which would otherwise connect late. On other nodes it does nothing.
 */
export const START_SNMPD_SCRIPT = `
if [ -e /etc/lab/snmpd.conf ]; then
  install -d -m 755 /var/agentx
  MIBS= /usr/sbin/snmpd -C -c /etc/lab/snmpd.conf,/var/lib/snmp/snmpd.conf -I -smux -LF w /var/log/snmpd.log \\
    -p /run/snmpd.pid udp:161,udp6:161 </dev/null >/dev/null 2>&1 || { cat /var/log/snmpd.log >&2; exit 1; }
  # Without the module in zebra, vtysh stops at the line that enables AgentX.
  sed -i -E 's/^((zebra|bgpd|ospfd)_options=")/\\1-M snmp /' /etc/frr/daemons
fi`

/** Writes the node's snmpd configuration. Call it before `create`. */
export function prepareSnmpNode(node: LabNode, options: SnmpdOptions = {}): void {
  // After the default timeout of 1 s, snmpd would drop a busy daemon for 15 s.
  const lines = ['master agentx', 'agentXTimeout 20', 'agentXPerms 777 755', ...(options.lines ?? [])]
  node.write('etc/lab/snmpd.conf', formatSnmpdConfig({ ...options, lines }))
  // The node must not inherit this machine's engine ID and users.
  node.write('var/lib/snmp/snmpd.conf', '')
}
