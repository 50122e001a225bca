import { CHECK_CHOICES } from '../framework/check-choices.ts'
import { type FieldForms, formatItems, joinSentence, type SectionForm } from '../framework/section-form.ts'

interface Validation extends Partial<Record<'check' | 'every' | 'include' | 'exclude', string>> {
  readonly hostnames?: readonly string[]
  readonly trace?: Partial<Record<'from' | 'to' | 'protocol' | 'vrf', string>> & {
    readonly port?: number
    readonly bidir?: boolean
  }
}

const CHECK_FIELDS: FieldForms = {
  hostnames: { label: 'Nodes', help: 'Hostnames, globs or labels. Empty means all.', example: 'leaf*' },
  include: { label: 'Only these tests', help: 'Test numbers.', example: '0,2-4', isRare: true },
  exclude: { label: 'All but these tests', help: 'Test numbers.', isRare: true },
}

const TRACE_FIELDS: FieldForms = {
  'trace.from': { label: 'From', help: 'A hostname, an IP address or a MAC address.', isRequired: true },
  'trace.to': {
    label: 'To',
    help: 'A hostname, an IP address, or a MAC address with its VLAN.',
    isRequired: true,
  },
  'trace.protocol': {
    label: 'Protocol',
    choices: { '': 'Not specified', tcp: 'TCP', udp: 'UDP', icmp: 'ICMP' },
  },
  'trace.port': { label: 'Destination port' },
  'trace.source-port': { label: 'Source port', isRare: true },
  'trace.vrf': { label: 'VRF', isRare: true },
  'trace.vlan': { label: 'VLAN', help: 'That of the MAC address.', isRare: true },
  'trace.size': { label: 'Packet size', help: 'In bytes.', isRare: true },
  'trace.bidir': { label: 'Also trace the return path', isRare: true },
}

const excludeIf = (isExcluded: boolean, fields: FieldForms): FieldForms =>
  Object.fromEntries(Object.entries(fields).map(([key, field]) => [key, { ...field, isExcluded }]))

export const validationsForm: SectionForm<Validation> = {
  key: 'validations',
  group: 'checks',
  title: 'Validations',
  describeFields: ({ check }) => ({
    check: { label: 'Check', choices: { '': 'A trace between two endpoints', ...CHECK_CHOICES } },
    every: { label: 'Interval', help: 'Of the rows of its history. At least a minute.', example: '5m' },
    ...excludeIf(!check, CHECK_FIELDS),
    ...excludeIf(Boolean(check), TRACE_FIELDS),
  }),
  describeRow: ({ check, every, include, exclude, hostnames, trace }) =>
    joinSentence(
      trace ? `Traces from ${trace.from} to ${trace.to}` : `Shows the ${check} check`,
      trace?.bidir && 'and back',
      trace?.protocol && `over ${trace.protocol.toUpperCase()}`,
      trace?.port !== undefined && `on port ${trace.port}`,
      trace?.vrf && `in VRF ${trace.vrf}`,
      include && `with tests ${include}`,
      exclude && `without tests ${exclude}`,
      hostnames && `on ${formatItems(hostnames)}`,
      `every ${every}`,
    ),
}
