import { formatItems, joinSentence, type SectionForm } from '../framework/section-form.ts'

type Items = string | readonly string[]
type Rule = Partial<Record<'from' | 'reach' | 'never' | 'anycast' | 'port', Items>> & {
  readonly vlan?: number
  readonly vrf?: string
  readonly protocol?: string
  readonly probe?: boolean
}

function describeRule(rule: Rule): string {
  const { from = [], reach, never = [], anycast, vlan, vrf, protocol, port, probe } = rule
  const sources = from === '*' ? 'Every node' : formatItems(from)
  const demand = reach ? `must reach ${formatItems(reach)}` : `must never reach ${formatItems(never)}`
  return joinSentence(
    anycast ? `Several nodes may have ${formatItems(anycast)}` : `${sources} ${demand}`,
    protocol && `over ${protocol.toUpperCase()}`,
    port && `port ${formatItems(port)}`,
    vlan !== undefined && `in VLAN ${vlan}`,
    vrf && `in VRF ${vrf}`,
    probe && ', and is probed',
  )
}

export const intentForm: SectionForm<Rule> = {
  key: 'intent',
  group: 'checks',
  title: 'Intent',
  describeFields: () => ({
    from: {
      label: 'From',
      help: 'Hostnames, globs, labels, addresses or prefixes. For every node, write *.',
      example: 'role=web',
    },
    reach: {
      label: 'Must reach',
      help: 'Also MAC addresses with their VLAN, or one Kubernetes service, such as default/web:http.',
      example: 'role=db',
    },
    never: { label: 'Must never reach', help: 'Fill in this or the field above.' },
    protocol: { label: 'Protocol', choices: { '': 'Not specified', tcp: 'TCP', udp: 'UDP', icmp: 'ICMP' } },
    port: { label: 'Ports', help: 'Numbers or ranges. Without a protocol, they are TCP.', example: '5432' },
    vlan: { label: 'VLAN', help: 'That of the MAC addresses to reach.', isRare: true },
    vrf: { label: 'VRF', isRare: true },
    probe: { label: 'Also test the path with probes', isRare: true },
    anycast: {
      label: 'Anycast addresses',
      help: 'Addresses or prefixes that several nodes may have. Such a rule has no source or destination.',
      isRare: true,
    },
  }),
  describeRow: describeRule,
}
