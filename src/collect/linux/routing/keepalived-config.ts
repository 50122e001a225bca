import { formatIp, parsePrefix } from '../../../text/net/ip.ts'

/** A `vrrp_instance` of keepalived.conf. */
export interface KeepalivedInstance {
  readonly name: string
  readonly interface: string
  readonly vrid: number
  readonly priority: number
  readonly intervalMs: number
  /** In canonical form, without prefix lengths. */
  readonly addresses: readonly string[]
}

/** A line of the configuration, with the block that it opens. */
interface Statement {
  readonly words: string[]
  readonly block: Statement[]
}

const DEFAULT_PRIORITY = 100
const DEFAULT_INTERVAL_S = 1

/**
 * Parses keepalived.conf, whose includes must be expanded. An instance is left out if its interface, its ID
 * or all its addresses are missing, or come from something other than a one-line `$NAME=value`.
 * @param configId selects the lines that start with `@`; keepalived uses the short hostname
 */
export function parseKeepalivedConfig(text: string, configId: string): KeepalivedInstance[] {
  return parseStatements(preprocess(text, configId)).flatMap(({ words: [keyword, name], block }) => {
    if (keyword !== 'vrrp_instance' || name === undefined) return []
    const getValue = (setting: string) => block.findLast(({ words }) => words[0] === setting)?.words[1]
    const addresses = block
      .filter(({ words }) => words[0] === 'virtual_ipaddress')
      .flatMap((list) => list.block.flatMap(({ words }) => parsePrefix(words[0]!.split('/')[0]!) ?? []))
      .map((address) => formatIp(address))
    const [port, vrid] = [getValue('interface'), Number(getValue('virtual_router_id'))]
    if (!port || port.includes('$') || !Number.isInteger(vrid) || addresses.length === 0) return []
    const priority = Number.parseInt(getValue('priority') ?? '', 10) || DEFAULT_PRIORITY
    const intervalMs = Math.round(1000 * (Number(getValue('advert_int')) || DEFAULT_INTERVAL_S))
    return { name, interface: port, vrid, priority, intervalMs, addresses }
  })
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
