import { aggregates } from './aggregates.ts'
import { bgp } from './bgp.ts'
import { bond } from './bond.ts'
import { bridgedHosts } from './bridged-hosts.ts'
import { bridgedLan } from './bridged-lan.ts'
import { clampedTunnel } from './clamped-tunnel.ts'
import { containers } from './containers.ts'
import { edgeFirewall } from './edge-firewall.ts'
import { evpn } from './evpn.ts'
import type { Feature } from './feature.ts'
import { floatingRoutes } from './floating-routes.ts'
import { guestBridges } from './guest-bridges.ts'
import { hostFirewall } from './host-firewall.ts'
import { isis } from './isis.ts'
import { lanFirewall } from './lan-firewall.ts'
import { marks } from './marks.ts'
import { nat } from './nat.ts'
import { ospf } from './ospf.ts'
import { policyRules } from './policy-rules.ts'
import { provider } from './provider.ts'
import { secondAddresses } from './second-addresses.ts'
import { staticRouting } from './static.ts'
import { unnumbered } from './unnumbered.ts'
import { vlan } from './vlan.ts'
import { vrf } from './vrf.ts'
import { vxlan } from './vxlan.ts'

/** A network has exactly one of these. */
export const ROUTING_FEATURES: readonly Feature[] = [staticRouting, ospf, isis, bgp]

/** In the order in which they apply: devices and addresses, routing, and then what builds on it. */
export const FEATURES: readonly Feature[] = [
  ...[provider, unnumbered, evpn, vxlan, bridgedLan, bond, vlan, bridgedHosts, guestBridges, vrf, aggregates],
  clampedTunnel,
  ...ROUTING_FEATURES,
  ...[floatingRoutes, policyRules, marks, edgeFirewall, nat, lanFirewall, hostFirewall],
  ...[containers, secondAddresses],
]
