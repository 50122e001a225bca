import { defineSysctlSource } from '../../../tables/core/source-definitions.ts'
import type { ConfigLine } from '../../../tables/host/config-lines.ts'
import { parseSysctls } from '../core/sysctl.ts'
import { POLL_FOR_EDITS } from './edit-polling.ts'

export const sysctlConfigSource = defineSysctlSource(
  'configuration',
  [
    ...['ip_forward', 'ip_default_ttl', 'ip_no_pmtu_disc', 'ip_forward_use_pmtu'].map(
      (name) => `net/ipv4/${name}`,
    ),
    ...['ipv4/icmp_echo_ignore_all', 'ipv6/conf/all/forwarding'].map((name) => `net/${name}`),
    ...['ipv4', 'ipv6'].map((family) => `net/${family}/fib_multipath_hash_policy`),
    ...['iptables', 'ip6tables'].map((name) => `net/bridge/bridge-nf-call-${name}`),
    ...['forwarding', 'rp_filter', 'arp_ignore', 'arp_filter', 'proxy_arp'].map(
      (name) => `net/ipv4/conf/*/${name}`,
    ),
    ...['disable_ipv6', 'force_forwarding'].map((name) => `net/ipv6/conf/*/${name}`),
  ],
  { ...POLL_FOR_EDITS, triggers: ['netconf'] },
)

/**
 * Formats the sysctls as in sysctl.conf. An interface is listed only where it differs from `default`, so that
 * a new interface is no edit, and `ip_forward`, which sets every interface, is one.
 */
export function parseSysctlConfig(output: string | undefined): ConfigLine[] {
  const sysctls = parseSysctls(output)
  const isInherited = (path: string, value: number) => {
    const [, family, directory, name, setting] = path.split('/')
    if (directory !== 'conf') return false
    if (family === 'ipv4' && setting === 'forwarding') return value === sysctls.get('net/ipv4/ip_forward')
    return (
      name !== 'all' && name !== 'default' && value === sysctls.get(`net/${family}/conf/default/${setting}`)
    )
  }
  // sysctl swaps dots and slashes, so the interface swp1.10 is written swp1/10.
  const toName = (path: string) => path.replace(/[./]/g, (sign) => (sign === '.' ? '/' : '.'))
  return [...sysctls].flatMap(([path, value]) =>
    isInherited(path, value) ? [] : [{ context: [], text: `${toName(path)} = ${value}` }],
  )
}
