const toSpellings = (words: string) => words.split(' ').map((word) => [word.toLowerCase(), word] as const)

/** The words that are not simply capitalized. */
const SPELLINGS = new Map<string, string>([
  ...toSpellings('RIP VRID VRRP WireGuard'),
  ...toSpellings('ARP ASIC ASN BFD BGP CLAG CPU DB DOM EVPN FRR ID IP IPv4 IPv6 LACP LLDP MAC MACs MLAG MTU'),
  ...toSpellings('NTP OS OSPF PID PVID RD RP RT RTT RX SQL STP SVI SVIs TCA TTL TX UDP VLAN VLANs VNI VRF'),
  ...toSpellings('VTEP VTEPs VXLAN containerd iptables nftables sysctl tc as at by in of per'),
  ['isis', 'IS-IS'],
  ['errs', 'Errors'],
  ['colls', 'Collisions'],
  ['fifo', 'FIFO'],
  ['ifname', 'Interface'],
])

/** Names that do not explain themselves, or whose unit the value has. */
const FIELD_LABELS = new Map([
  ['judged', 'Checked'],
  ['why', 'Reason'],
  ['asking', 'Pending Agent'],
  ['s_name', 'Sensor'],
  ['skewSeconds', 'Clock Skew'],
  ['pfxRx', 'PfxRx'],
  ['memoryTotalBytes', 'Memory Total'],
  ['memoryUsedBytes', 'Memory Used'],
  ['rxBitsPerSecond', 'RX Rate'],
  ['txBitsPerSecond', 'TX Rate'],
  ['gigabytes', 'Size Limit'],
])

const capitalize = (word: string) => word.charAt(0).toUpperCase() + word.slice(1)

/** Turns a JSON key, a parameter or the name of a query into a heading: `peerAsn` becomes `Peer ASN`. */
export function humanizeField(name: string): string {
  const toWord = (word: string) => SPELLINGS.get(word.toLowerCase()) ?? capitalize(word)
  const words = name.split(/[-_ ]|(?<=[a-z\d])(?=[A-Z])/).map(toWord)
  return FIELD_LABELS.get(name) ?? words.join(' ').replace(/^(as|at|by|in)\b/, capitalize)
}

/** Released column heads cannot change in the CLI. These few are hard to read. */
const REWORDED_TITLES = new Map([
  ['Judged', 'Checked'],
  ['Other', 'Changed Fields'],
  ['More A Day', 'Growth per Day'],
])

export const rewordTitle = (title: string): string => REWORDED_TITLES.get(title) ?? title

/** Parameters that are named after a placeholder or a keyword of the CLI's grammar. */
const PARAMETER_LABELS = new Map([
  ['remote-interface', 'Interface'],
  ['remote-physical-interface', 'Interface'],
  ['physical-port', 'Port'],
  ['bgp-session', 'Neighbor'],
  ['bfd-peer', 'Peer'],
  ['probe-target', 'Target'],
  ['ip', 'IP Address'],
  ['mac', 'MAC Address'],
  ['tca_id', 'Rule'],
  ['between', 'Start Time'],
  ['and', 'End Time'],
  ['text-time', 'Start Time'],
  ['text-endtime', 'End Time'],
  ['from', 'Source'],
  ['bidir', 'Return Path'],
])

/** A flag is named as it is: `mac` selects the MAC table, and takes no address. */
export const toParameterLabel = (name: string, isFlag = false): string =>
  (isFlag && name === 'mac' ? undefined : PARAMETER_LABELS.get(name)) ?? humanizeField(name)
