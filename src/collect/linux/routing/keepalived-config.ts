import { formatIp, parsePrefix } from '../../../base/text/net/ip.ts'
import { reportSkippedEntry } from '../core/skipped-entries.ts'

/** A `vrrp_instance` of keepalived.conf. */
export interface KeepalivedInstance {
  readonly name: string
  readonly interface: string
  readonly vrid: number
  readonly priority: number
  readonly intervalMs: number
  readonly isIpv6: boolean
  /** In canonical form, without prefix lengths. There are none if a script moves the address. */
  readonly addresses: readonly { readonly ip: string; readonly device: string | undefined }[]
}

/** A line of the configuration, with the block that it opens. */
interface Statement {
  readonly words: string[]
  readonly block: Statement[]
}

const DEFAULT_PRIORITY = 100
const DEFAULT_INTERVAL_S = 1

/**
 * Parses keepalived.conf, whose includes must be expanded. An instance is reported as skipped if its
 * interface or its ID is missing, or comes from something other than a one-line `$NAME=value`.
 * @param configId selects the lines that start with `@`; by default, keepalived uses the short hostname
 * @param findInterface returns the interface that has an address, for a unicast instance that names none
 */
export function parseKeepalivedConfig(
  text: string,
  configId: string,
  findInterface?: (ip: string) => string | undefined,
): KeepalivedInstance[] {
  return parseStatements(preprocess(text, configId)).flatMap(({ words, block }) => {
    const name = words.includes('vrrp_instance') ? words[words.indexOf('vrrp_instance') + 1] : undefined
    if (name === undefined) return []
    const getValue = (setting: string) => block.findLast(({ words }) => words[0] === setting)?.words[1]
    const [source] = parseAddress(getValue('unicast_src_ip'))
    const port = getValue('interface') ?? (source && findInterface?.(source))
    const vrid = Number(getValue('virtual_router_id'))
    if (!port || port.includes('$') || !Number.isInteger(vrid)) {
      reportSkippedEntry(
        new Error(`keepalived's instance ${name} has no plain interface or virtual_router_id`),
      )
      return []
    }
    const advertised = listAddresses(block, 'virtual_ipaddress')
    const addresses = advertised.length > 0 ? advertised : listAddresses(block, 'virtual_ipaddress_excluded')
    const isIpv6 =
      (advertised[0]?.ip ?? source)?.includes(':') ?? block.some(({ words }) => words[0] === 'native_ipv6')
    const priority = Number.parseInt(getValue('priority') ?? '', 10) || DEFAULT_PRIORITY
    const intervalMs = Math.round(1000 * (Number(getValue('advert_int')) || DEFAULT_INTERVAL_S))
    return { name, interface: port, vrid, priority, intervalMs, isIpv6, addresses }
  })
}

function parseAddress(word = ''): string[] {
  const address = parsePrefix(word.split('/')[0]!)
  return address ? [formatIp(address)] : []
}

function listAddresses(instance: readonly Statement[], keyword: string): KeepalivedInstance['addresses'] {
  return instance
    .flatMap(({ words, block }) => (words[0] === keyword ? block : []))
    .flatMap(({ words }) =>
      parseAddress(words[0]).map((ip) => ({ ip, device: words.find((_, i) => words[i - 1] === 'dev') })),
    )
}

/** Removes comments and the lines for other hosts, and substitutes parameters. */
function preprocess(text: string, configId: string): string[] {
  const parameters = new Map([['_INSTANCE', configId]])
  return text.split('\n').flatMap((raw) => {
    const [, negation, id, line = ''] = /^\s*(?:@(\^?)(\S+))?\s*([^#!]*)/.exec(raw)!
    if (id !== undefined && (id === configId) === (negation === '^')) return []
    const definition = /^\$(\w+)\s*=(.*)/.exec(line)
    if (!definition)
      return line.replace(/\$\{(\w+)\}|\$(\w+)/g, (whole, a, b) => parameters.get(a ?? b) ?? whole)
    parameters.set(definition[1]!, definition[2]!.trim())
    return []
  })
}

function parseStatements(lines: readonly string[]): Statement[] {
  const root: Statement[] = []
  const open = [root]
  for (const line of lines) {
    let current: Statement | undefined
    for (const token of line.match(/"[^"]*"|[{}]|[^\s{}]+/g) ?? []) {
      const block = open.at(-1)!
      if (token === '{' || token === '}') {
        current = undefined
        // The brace may be on the line after its keyword.
        if (token === '{') open.push(block.at(-1)?.block ?? [])
        else if (open.length > 1) open.pop()
        continue
      }
      if (!current) {
        current = { words: [], block: [] }
        block.push(current)
      }
      current.words.push(token.replaceAll('"', ''))
    }
  }
  return root
}
