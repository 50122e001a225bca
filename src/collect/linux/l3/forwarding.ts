import { defineSysctlSource, type JsonObject } from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import { forwardingTable } from '../../../tables/l3/forwarding.ts'
import { getBoolean, getNumber, getString } from '../core/json-getters.ts'
import { defineLinuxTable } from '../core/linux-table.ts'
import { parseSysctls } from '../core/sysctl.ts'
import { interfaceSource, type LinuxLink, parseInterfaces } from '../link/interface-source.ts'

/** They exist only while br_netfilter is loaded. */
const BRIDGE_SYSCTLS = {
  ip: 'net/bridge/bridge-nf-call-iptables',
  ip6: 'net/bridge/bridge-nf-call-ip6tables',
  arp: 'net/bridge/bridge-nf-call-arptables',
  vlan: 'net/bridge/bridge-nf-filter-vlan-tagged',
}
const FORWARDING_SYSCTLS: readonly string[] = [
  ...['forwarding', 'rp_filter', 'arp_ignore', 'proxy_arp', 'src_valid_mark'].map(
    (name) => `net/ipv4/conf/*/${name}`,
  ),
  ...['all/forwarding', '*/force_forwarding', '*/disable_ipv6', '*/hop_limit'].map(
    (name) => `net/ipv6/conf/${name}`,
  ),
  ...Object.values(BRIDGE_SYSCTLS),
  'net/ipv4/ip_default_ttl',
]

/** The kernel does not announce `arp_ignore`, and `disable_ipv6` only by removing addresses. */
const sysctlSource = defineSysctlSource('forwarding', FORWARDING_SYSCTLS, {
  triggers: ['netconf', 'link', 'address'],
})

export const linuxForwardingTable = defineLinuxTable(forwardingTable, {
  sources: [interfaceSource, sysctlSource],
  parse: ([interfaces, output]) => {
    const sysctls = parseSysctls(output)
    return parseInterfaces(interfaces ?? '[]').map((link) => toForwardingRow(link, sysctls))
  },
})

function toForwardingRow(link: LinuxLink, sysctls: ReadonlyMap<string, number>): Row {
  const read = (family: string, setting: string, name = link.name) =>
    sysctls.get(`net/${family}/conf/${name}/${setting}`) ?? null
  const readWithAll = (setting: string) => {
    const own = read('ipv4', setting)
    return own === null ? null : Math.max(own, read('ipv4', setting, 'all') ?? 0)
  }
  const port: JsonObject = link.masterKind === 'bridge' ? link.port : {}
  const vxlan: JsonObject = link.kind === 'vxlan' ? link.data : {}
  return {
    interface: link.name,
    // Writing `all` or `ip_forward` overwrites the value of every interface, which alone decides.
    ipv4Forwarding: toFlag(read('ipv4', 'forwarding')),
    // For IPv6, the interface's own `forwarding` only selects host or router behavior in neighbor discovery.
    ipv6Forwarding: toFlag(read('ipv6', 'force_forwarding') || read('ipv6', 'forwarding', 'all')),
    ipv6Disabled: toFlag(read('ipv6', 'disable_ipv6')),
    rpFilter: readWithAll('rp_filter'),
    arp: !link.flags.includes('NOARP'),
    arpIgnore: readWithAll('arp_ignore'),
    proxyArp: toFlag(readWithAll('proxy_arp')),
    portState: getString(port, 'state') ?? null,
    isolated: getBoolean(port, 'isolated') ?? null,
    locked: getBoolean(port, 'locked') ?? null,
    hairpin: getBoolean(port, 'hairpin') ?? null,
    portLearning: getBoolean(port, 'learning') ?? null,
    flood: getBoolean(port, 'flood') ?? null,
    broadcastFlood: getBoolean(port, 'bcast_flood') ?? null,
    neighborSuppression: getBoolean(port, 'neigh_suppress') ?? null,
    udpPort: getNumber(vxlan, 'port') ?? null,
    ttl: getNumber(vxlan, 'ttl') || null,
    underlay: getString(vxlan, 'link') ?? null,
    bridgeNetfilter: link.kind === 'bridge' ? listFilteredFrames(link, sysctls) : null,
    srcValidMark: toFlag(readWithAll('src_valid_mark')),
    ipv4Ttl: sysctls.get('net/ipv4/ip_default_ttl') ?? null,
    ipv6HopLimit: read('ipv6', 'hop_limit'),
  }
}

/** A bridge's own option enables what the sysctl does not. */
const listFilteredFrames = ({ data }: LinuxLink, sysctls: ReadonlyMap<string, number>): string[] =>
  Object.entries(BRIDGE_SYSCTLS).flatMap(([name, path]) =>
    sysctls.has(path) && (sysctls.get(path) || getNumber(data, `nf_call_${name}tables`)) ? name : [],
  )

const toFlag = (value: number | null): boolean | null => (value === null ? null : value !== 0)
