import { execFileSync } from 'node:child_process'
import { isIPv6 } from 'node:net'

/**
 * How a host forwards its address to a server in a namespace behind it. All kinds masquerade outgoing
 * connections.
 * - `one-to-one`: a firewall's static NAT, without hairpin NAT.
 * - `published`: Docker's published ports. Clients keep their address; hairpin connections are masqueraded.
 * - `masqueraded`: every connection arrives from the gateway, as through Docker's userland proxy.
 */
export type NatKind = 'one-to-one' | 'published' | 'masqueraded'

/** The private network behind every NAT host. As with Docker, each host uses the same addresses. */
export const getPrivateNetwork = (address: string) =>
  isIPv6(address)
    ? { gateway: 'fd17::1', server: 'fd17::2', length: 64 }
    : { gateway: '172.17.0.1', server: '172.17.0.2', length: 16 }

/** Creates the namespace `inner` behind the namespace `outer`, which has `address` on eth0. */
export function createNat(kind: NatKind, address: string, outer: string, inner: string): void {
  const { gateway, server, length } = getPrivateNetwork(address)
  const isV6 = isIPv6(address)
  const family = isV6 ? 'ip6' : 'ip'
  const forwarding = isV6 ? 'ipv6/conf/all/forwarding' : 'ipv4/ip_forward'
  const nodad = isV6 ? ' nodad' : ''
  const batch = (namespace: string, ...lines: string[]) =>
    execFileSync('ip', ['-n', namespace, '-batch', '-'], { input: `${lines.join('\n')}\n` })
  execFileSync('ip', ['netns', 'add', inner])
  batch(
    outer,
    `link add inside type veth peer name eth0 netns ${inner}`,
    `address add ${gateway}/${length} dev inside${nodad}`,
    'link set inside up',
  )
  batch(
    inner,
    `address add ${server}/${length} dev eth0${nodad}`,
    'link set eth0 up',
    'link set lo up',
    `route add default via ${gateway}`,
  )
  const ruleset = `table ${family} nat {
    chain prerouting {
      type nat hook prerouting priority -100
      ${kind === 'one-to-one' ? 'iifname eth0' : ''} ${family} daddr ${address} meta l4proto tcp dnat to ${server}
    }
    chain postrouting {
      type nat hook postrouting priority 100
      ${family} saddr ${server} masquerade
      ${kind === 'masqueraded' ? 'oifname inside masquerade' : ''}
    }
  }\n`
  const script = `echo 1 > /proc/sys/net/${forwarding} && nft -f -`
  execFileSync('ip', ['netns', 'exec', outer, 'sh', '-c', script], { input: ruleset })
}
