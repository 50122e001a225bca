/** Converts the text of `show ip bgp neighbors` to the form of its JSON, so that one parser reads both. */

import { type Fields, memoizeLast } from '../vendors/values.ts'

/** Each named group is a field of the JSON form. */
const FIELD_PATTERNS = [
  /^BGP neighbor is (?<peerAddress>[^\s,]+), remote AS (?<asn>[\d.]+)/,
  /remote router ID (?<routerId>[\d.]+)(?:, VRF (?<vrf>\S+))?/,
  /^ *Hold time is (?<holdTime>\d+), keepalive interval is (?<keepaliveTime>\d+)/m,
  /^ *Configured hold time is (?<configHoldTime>\d+), keepalive interval is (?<configKeepaliveTime>\d+)/m,
  /^ *BGP state is (?<state>\w+)(?:[, ]+(?<idleReason>(?!\w+ for \d)\w.*))?/m,
  /member of peer-group (?<peerGroupName>\S+)/,
  /^ *Peering failure hint: (?<establishFailHint>.+)/m,
  /^ *Number of transitions to established: (?<establishedTransitions>\d+)/m,
  /^ *IPv4 Unicast: +\d+ +(?<prefixesReceived>\d+)/m,
  /^ *IPv6 Unicast: +\d+ +(?<v6PrefixesReceived>\d+)/m,
  /^ *(?:L2VPN )?EVPN: +\d+ +(?<evpnReceived>\d+)/m,
  /^ *Local AS is (?<localAsn>[\d.]+).*?(?:local router ID (?<localRouterId>[\d.]+)|$)/m,
  /^ *Local TCP address is (?<updateSource>[^\s,]+)/m,
  /^ *BFD is enabled and state is (?<bfdState>\w+)/m,
]

/** Turns `IPv4 Unicast` into `ipv4Unicast`. */
const toFamilyKey = (name: string) =>
  name === 'L2VPN EVPN'
    ? 'l2VpnEvpn'
    : name.toLowerCase().replace(/[ -](\w)/g, (_, letter) => letter.toUpperCase())

export const convertBgpText = memoizeLast((text: string): Fields[] => {
  const blocks = text.split(/^(?=BGP neighbor is )/m).filter((block) => block.startsWith('BGP neighbor is '))
  if (blocks.length === 0 && text.trim() !== '') throw new Error('no "BGP neighbor is"')
  return blocks.map((block) => {
    const families = [...block.matchAll(/^ *Multiprotocol ([^:\n]+): (.*)/gm)].map(([, name, flags]) => [
      toFamilyKey(name!),
      { advertised: flags!.includes('advertised'), received: flags!.includes('received') },
    ])
    const capabilities = families.length > 0 ? { multiprotocolCaps: Object.fromEntries(families) } : {}
    const fields = FIELD_PATTERNS.map((pattern) => pattern.exec(block)?.groups)
    return Object.assign({ neighborCapabilities: capabilities }, ...fields)
  })
})
