import { isKubeServiceName } from '../../base/text/net/hostname.ts'
import { normalizeIp } from '../../base/text/net/ip.ts'
import { parseTypedMac } from '../../base/text/net/typed-address.ts'
import { defineMigration } from './migration.ts'

interface StoredValidation {
  readonly name: string
  readonly created: number
  readonly by: string
  readonly check: string
  readonly every: number
  readonly args: Readonly<Record<string, string | true>>
}

/**
 * Each trace gets a field of its own, with a name that no rule of a file can have. So neither the names nor
 * the number of those rules matter.
 */
export const scheduledTraceMigration = defineMigration({
  from: 1,
  description: 'Scheduled traces are rules of the intent',
  hashes: ['validations', 'intent'],
  migrate(hashes) {
    const validations = { ...hashes.validations }
    const intent = { ...hashes.intent }
    for (const [field, text] of Object.entries(hashes.validations)) {
      const validation = JSON.parse(text) as StoredValidation
      if (validation.check !== 'trace') continue
      intent[`trace/${validation.name}`] = JSON.stringify(toRule(validation))
      delete validations[field]
    }
    return { validations, intent }
  },
})

function toRule({ name, created, by, every, args }: StoredValidation): object {
  const read = (key: string) => (typeof args[key] === 'string' ? args[key] : undefined)
  const numbers = ['1-4096', 'dst-port', 'src-port', 'packet-size'].map((key) => Number(read(key) ?? 0))
  const [vlan, port, sourcePort, size] = numbers
  const mac = parseTypedMac(read('mac') ?? '')
  const target = mac ?? normalizeIp(read('ip') ?? read('target') ?? '')
  const typed = read('ip-protocol')?.toLowerCase()
  const protocol = mac || isKubeServiceName(target) ? typed : (typed ?? (port || sourcePort ? 'tcp' : 'icmp'))
  // Format 1 also stored what no trace could run. Without a target, such a rule stays unknown.
  const isValid =
    target !== '' &&
    !numbers.some(Number.isNaN) &&
    [undefined, 'icmp', 'tcp', 'udp'].includes(protocol) &&
    (!mac || (vlan && !protocol && !port && !sourcePort && !size))
  const vrf = read('vrf')
  return {
    name: `trace/${name}`,
    kind: 'reach',
    sources: [normalizeIp(read('source') ?? '')],
    targets: isValid ? [target] : [],
    ...(isValid && mac && { vlan }),
    ...(vrf && { vrf }),
    ...(isValid && protocol && { protocol }),
    ...(isValid && port && { ports: [String(port)] }),
    since: created,
    trace: {
      isOneWay: args.bidir !== true,
      ...(sourcePort && { sourcePort }),
      ...(size && { size }),
      every,
      by,
      args,
    },
  }
}
