import { deriveMac } from '../../../designs/network.ts'
import { hasExtendedMix } from '../mix.ts'
import { type Feature, formatTable, hasAny } from './feature.ts'

const TUNNEL_MTU_BYTES = 1350
const IGNORED_ERRORS_SHARE = 0.75
export const CLAMP_TABLE = 'inet clamp'

/**
 * One link is a tunnel with a small MTU, and one of its ends clamps the MSS. In most networks the hosts drop
 * the ICMP errors of the tunnel, so that their TCP depends on the clamp.
 */
export const clampedTunnel: Feature = {
  name: 'clamped-tunnel',
  share: 0.9,
  needsNftables: true,
  // With a second path, a handshake could bypass the clamp in the healthy network.
  isPossible: (plan) =>
    hasExtendedMix(plan) && plan.shape === 'hub' && !hasAny(plan, 'unnumbered', 'evpn', 'vxlan'),
  apply(draft) {
    const [link] = draft.shuffle('tunneled link', draft.links)
    if (!link) return
    for (const [i, member] of link.members.entries()) {
      const { name, setup, routes, extraAddresses } = member.node
      const local = `172.31.0.${i}`
      const tunnel = `id 200 dstport 4789 local ${local} remote 172.31.0.${1 - i}`
      const device = `tun0 address ${deriveMac(`${name} tun0`)} mtu ${TUNNEL_MTU_BYTES} up`
      setup.push(`ip link add ${device} type vxlan ${tunnel}`)
      routes.push(`ip address replace ${local}/31 dev ${member.port}`)
      extraAddresses.push(local)
      member.device = 'tun0'
    }
    link.members[1]!.node.ruleset.push(
      formatTable(CLAMP_TABLE, {
        forward: [
          'type filter hook forward priority -150;',
          'tcp flags syn tcp option maxseg size set rt mtu',
        ],
      }),
    )
    // A single host that learned the path MTU would ask for smaller segments, at a time that varies.
    if (draft.random('ignored ICMP errors').next() >= IGNORED_ERRORS_SHARE) return
    for (const { ruleset } of draft.hosts)
      ruleset.push(
        formatTable('inet errors', {
          input: [
            'type filter hook input priority -10;',
            'icmp type destination-unreachable drop',
            'icmpv6 type packet-too-big drop',
          ],
        }),
      )
  },
}
