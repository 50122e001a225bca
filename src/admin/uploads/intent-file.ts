import { z } from 'zod'
import { ConfigError, formatIssue } from '../../base/config/config-error.ts'
import {
  createConfigIssue,
  parseYamlFile,
  strictMappingSchema,
  toConfigIssues,
} from '../../base/config/yaml-validation.ts'
import { isKubeServiceName, normalizeHostname } from '../../base/text/net/hostname.ts'
import { findSelectorProblem, isLabelSelector } from '../../base/text/net/node-selector.ts'
import {
  clearHostBits,
  explainInvalidIp,
  parseTypedIp,
  parseTypedMac,
} from '../../base/text/net/typed-address.ts'
import { SETTING_NAME_PATTERN } from '../../protocol/values/schemas.ts'
import { findProbeProblem } from '../../settings/intent/probed-rules.ts'
import {
  findKubeTarget,
  INTENT_PROTOCOLS,
  INTENT_RULE_KINDS,
  type IntentRule,
  MAX_INTENT_RULES,
  parsePortRange,
} from '../../settings/intent/schema.ts'

export interface IntentFile {
  readonly rules: readonly IntentRule[]
  /** The ports that may be misread, one line each. */
  readonly warnings: readonly string[]
}

const MAX_REPORTED_ISSUES = 100
const MAX_PORTS = 64
const MAX_QUOTED_CHARS = 60
/** Such as `5,432`. It leaves out the usual lists, which begin with SSH, DNS or HTTP. */
const GROUPED_DIGITS_PATTERN = /^(?!22,|53,|80,)\d{1,2},\d{3}$/
/** A MAC address in these forms is also a plausible hostname, such as that of a container. */
const HEX_HOSTNAME_PATTERN = /^[\da-f]{6}-?[\da-f]{6}$/i
const EXAMPLE_RULE = '`web-to-db: {from: role=web, reach: role=db}`'
const NAME_RULE = 'a rule name must be 1 to 64 letters, digits, dots, dashes or underscores'

/**
 * Parses and validates an intent file.
 * @throws ConfigError with the line of each mistake
 */
export async function parseIntentFile(path: string, text: string): Promise<IntentFile> {
  const file = await parseYamlFile(path, text, fileSchema)
  const parsed = fileSchema.safeParse(file.value)
  if (!parsed.success) {
    const found = parsed.error.issues.slice(0, MAX_REPORTED_ISSUES)
    const issues = found.flatMap((issue) => toConfigIssues(issue, file))
    throw new ConfigError(issues.sort((a, b) => (a.line ?? 0) - (b.line ?? 0)))
  }
  // The schema's output lacks a key named `__proto__`.
  const names = Object.keys(file.value.rules as object)
  const invalid = names.filter((name) => !SETTING_NAME_PATTERN.test(name)).slice(0, MAX_REPORTED_ISSUES)
  if (invalid.length > 0)
    throw new ConfigError(invalid.map((name) => createConfigIssue(file, ['rules', name], NAME_RULE)))
  if (names.length > MAX_INTENT_RULES)
    throw new ConfigError([{ path, message: `has more than ${MAX_INTENT_RULES} rules` }])
  const rules = Object.entries(parsed.data.rules).map(([name, rule]) => ({ name, ...rule }))
  const doubts = Object.entries(file.value.rules as object).flatMap(([name, rule]) =>
    listPortDoubts(rule).map((doubt) => createConfigIssue(file, ['rules', name, 'port'], doubt)),
  )
  return { rules, warnings: doubts.slice(0, MAX_REPORTED_ISSUES).map(formatIssue) }
}

/** Warns of the valid ports of a written rule that other tools would read differently. */
export function listPortDoubts({ port = [] }: { port?: string | string[] }): string[] {
  return [port].flat().flatMap((text) => {
    const [, first, last] = /(?:^|[\s,;])(\d+):(\d+)/.exec(text) ?? []
    if (first !== last)
      return `${quote(text)} is read as all ports from ${first} to ${last}, not as a mapping. For a range, write ${first}-${last}`
    if (!GROUPED_DIGITS_PATTERN.test(text.trim())) return []
    return `${quote(text)} is read as two ports. For one, write ${text.trim().replace(',', '')}`
  })
}

type ParsedItem = { readonly item: string } | { readonly problem: string }

const quote = (text: string) =>
  `\`${text.length > MAX_QUOTED_CHARS ? `${text.slice(0, MAX_QUOTED_CHARS)}...` : text}\``

function parseAddress(text: string): ParsedItem {
  const ip = parseTypedIp(text)
  if (!ip || ip.zone) {
    const cause = explainInvalidIp(text) ?? 'write it like 10.0.0.1, 10.0.0.0/24 or 2001:db8::/32'
    return { problem: `${quote(text)} is not an address or prefix: ${cause}` }
  }
  const { address, length } = ip
  if (length === undefined || length === (address.includes(':') ? 128 : 32)) return { item: address }
  const network = clearHostBits(address, length)
  if (network === address) return { item: `${address}/${length}` }
  return {
    problem: `${quote(text)} is ambiguous: write ${address} for the address, or ${network}/${length} for the prefix`,
  }
}

const isMacOnly = (text: string): boolean =>
  parseTypedMac(text) !== undefined && !HEX_HOSTNAME_PATTERN.test(text)

/** Takes what only `reach` can name. */
function parseTarget(text: string): ParsedItem {
  if (isMacOnly(text)) return { item: parseTypedMac(text)! }
  return isKubeServiceName(text.toLowerCase()) ? { item: text.toLowerCase() } : parseEndpoint(text)
}

function parseEndpoint(text: string): ParsedItem {
  if (isMacOnly(text))
    return {
      problem: `${quote(text)} is a MAC address, which only \`reach\` takes. Write a node or an IP address`,
    }
  if (isKubeServiceName(text))
    return {
      problem: `${quote(text)} is a Kubernetes service, which only \`reach\` takes. Write the prefix of its pods`,
    }
  if (isLabelSelector(text)) {
    const problem = findSelectorProblem(text)
    return problem ? { problem } : { item: text }
  }
  const port = /^[\w.*-]+:(\d{1,5})$/.exec(text)?.[1]
  if (port)
    return { problem: `${quote(text)} includes a port. Remove the port, and give the rule \`port: ${port}\`` }
  if (/[:/]|^\d+\.[\d.*? -]*$/.test(text)) return parseAddress(text)
  if (/^(?!!)[\w.*?[\]!-]{1,253}$/.test(text) && normalizeHostname(text) !== '')
    return { item: normalizeHostname(text) }
  return { problem: `${quote(text)} is not a hostname, a glob, a label selector, an address or a prefix` }
}

function parsePort(written: string): ParsedItem {
  // Some programs write every number of a JSON file with a point.
  const text = written.replace(/\.0+$/, '')
  const [first, last] = /^\d+([-:]\d+)?$/.test(text) ? parsePortRange(text.replace(':', '-')) : [0, 0]
  if (first >= 1 && first <= last && last <= 65_535)
    return { item: first === last ? `${first}` : `${first}-${last}` }
  return { problem: `${quote(written)} is not a port from 1 to 65535, or a range such as 8000-8080` }
}

/** Also accepts a list without brackets, except of label selectors, where it could mean "all" or "any". */
function parseItems(written: string, parseItem: (text: string) => ParsedItem): ParsedItem[] {
  const text = written.trim()
  const words =
    parseTypedIp(text) || parseTypedMac(text) ? [text] : text.split(/[\s,;]+/).filter((word) => word !== '')
  if (words.length <= 1) return [parseItem(words[0] ?? '')]
  if (!words.some(isLabelSelector)) return words.map(parseItem)
  const advice = 'write role=leaf+site=ams for nodes with both labels, or [role=leaf, site=ams] for either'
  return [{ problem: `${quote(text)} is ambiguous: without spaces, ${advice}` }]
}

function createListSchema(key: string, expected: string, parseItem: (text: string) => ParsedItem) {
  const rule = `\`${key}\` must be ${expected}, or a list of those`
  return z
    .union([z.string(), z.array(z.string()).min(1, rule)], rule)
    .describe(expected)
    .transform((written, context) => {
      const items = [written].flat().flatMap((text, i) =>
        parseItems(text, parseItem).flatMap((parsed) => {
          if ('item' in parsed) return parsed.item
          context.addIssue({
            code: 'custom',
            path: Array.isArray(written) ? [i] : [],
            message: parsed.problem,
          })
          return []
        }),
      )
      return [...new Set(items)]
    })
}

const createEndpointsSchema = (key: string) =>
  createListSchema(key, 'a hostname, a glob, a label selector, an address or a prefix', parseEndpoint)

const TARGET_FORMS =
  'a hostname, a glob, a label selector, an address, a prefix, a MAC address or a Kubernetes service'
const VLAN_RULE = '`vlan` must be one number from 1 to 4096'
const PROTOCOL_RULE = '`protocol` must be tcp, udp or icmp'
const VRF_RULE = '`vrf` must be the name of one VRF'

export const intentRuleSchema = strictMappingSchema(
  z,
  {
    from: createEndpointsSchema('from').optional(),
    reach: createListSchema('reach', TARGET_FORMS, parseTarget).optional(),
    never: createEndpointsSchema('never').optional(),
    anycast: createListSchema('anycast', 'an address or a prefix', parseAddress).optional(),
    vlan: z.int(VLAN_RULE).min(1, VLAN_RULE).max(4096, VLAN_RULE).optional(),
    vrf: z
      .string(VRF_RULE)
      .trim()
      .regex(/^[\w.:@+-]{1,64}$/, VRF_RULE)
      .optional(),
    protocol: z
      .string(PROTOCOL_RULE)
      .trim()
      .toLowerCase()
      .pipe(z.enum(INTENT_PROTOCOLS, PROTOCOL_RULE))
      .optional(),
    port: createListSchema('port', 'a number or a range such as 8000-8080', parsePort).optional(),
    probe: z.boolean('`probe` must be true or false').optional(),
  },
  `a rule must have keys below its name, as in ${EXAMPLE_RULE}`,
).transform((rule, context): Omit<IntentRule, 'name'> => {
  const reject = (message: string, ...path: string[]) => {
    context.addIssue({ code: 'custom', path, message })
    return z.NEVER
  }
  const [kind, second] = INTENT_RULE_KINDS.filter((key) => rule[key] !== undefined)
  if (!kind) return reject('the rule needs `reach`, `never` or `anycast`')
  if (second) return reject(`a rule cannot have both \`${kind}\` and \`${second}\`: write two rules`, second)
  if (kind === 'anycast' && rule.from) return reject('an `anycast` rule has no `from`: remove it', 'from')
  if (kind !== 'anycast' && !rule.from) return reject("the rule needs `from`; for all nodes, write from: '*'")
  const { vlan, vrf, port: ports, protocol = ports && 'tcp', probe } = rule
  const items = rule[kind]!
  const targetProblem = findTargetProblem(kind, items, vlan)
  if (targetProblem) return reject(targetProblem, kind)
  const parsed = {
    kind,
    sources: rule.from ?? [],
    targets: vlan ? [...new Set(items.map((item) => parseTypedMac(item)!))] : items,
    ...(vlan && { vlan }),
    ...(vrf && { vrf }),
    ...(protocol && { protocol }),
    ...(ports && { ports }),
    ...(probe && { probe }),
  }
  const packetProblem = findPacketProblem(parsed)
  if (packetProblem) return reject(packetProblem, ports ? 'port' : 'protocol')
  const probeProblem = probe && findProbeProblem(parsed)
  return probeProblem ? reject(`${probeProblem}: remove \`probe\`, or change the rule`, 'probe') : parsed
})

function findTargetProblem(
  kind: IntentRule['kind'],
  targets: readonly string[],
  vlan: number | undefined,
): string | undefined {
  if (vlan !== undefined) {
    if (kind !== 'reach') return 'only a `reach` rule has a `vlan`: remove it'
    const other = targets.find((item) => !parseTypedMac(item))
    return other && `${quote(other)} is not a MAC address. Remove \`vlan\`, or write a rule of its own for it`
  }
  const mac = targets.find(isMacOnly)
  if (mac) return `${quote(mac)} is a MAC address, so the rule needs its VLAN, as in \`vlan: 10\``
  const service = targets.length > 1 ? findKubeTarget({ targets }) : undefined
  return (
    service && `${quote(service)} is a Kubernetes service, which has its own port: write a rule for it alone`
  )
}

function findPacketProblem(rule: Omit<IntentRule, 'name'>): string | undefined {
  const { kind, vlan, protocol, ports } = rule
  if (findKubeTarget(rule))
    return protocol && 'the name of a service selects its protocol and port: remove this key'
  if (!protocol) return undefined
  if (vlan) return 'a rule for a MAC address has no protocol or port: remove it'
  if (kind === 'anycast') return 'an `anycast` rule has no protocol or port: remove it'
  if (protocol === 'icmp') return ports && 'ICMP has no ports: remove `port`, or write `protocol: tcp`'
  if (ports && ports.length > MAX_PORTS)
    return `a rule has at most ${MAX_PORTS} ports or ranges: write two rules`
  return kind === 'reach' && !ports ? `\`reach\` with ${protocol} needs \`port\`` : undefined
}

const FILE_RULE = `expected \`rules:\`, and below it named rules such as ${EXAMPLE_RULE}`

const fileSchema = strictMappingSchema(
  z,
  { rules: z.record(z.string(), intentRuleSchema, FILE_RULE) },
  FILE_RULE,
)
