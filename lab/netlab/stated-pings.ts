/** The pings among a lab's `validate` steps. */

export interface ValidationStep {
  readonly name: string
  readonly nodes?: readonly string[]
  /** A Python call, such as `ping(nodes.b.loopback.ipv4,expect='fail')`. */
  readonly plugin?: string
  readonly level?: string
  /** Set if the step configures a node. */
  readonly config?: unknown
}

export interface StatedPing {
  readonly step: string
  readonly node: string
  /** The arguments of ping(8). */
  readonly args: readonly string[]
  readonly mustFail: boolean
  /** netlab passes a lab in which such a ping behaves otherwise. */
  readonly isOptional: boolean
}

/**
 * Steps that configure a node are not run. A later ping that must fail depends on them, and is left out.
 * Throws if an argument is neither a literal nor a path into the nodes.
 */
export function parseStatedPings(
  steps: readonly ValidationStep[],
  nodes: Readonly<Record<string, unknown>>,
): StatedPing[] {
  return steps.flatMap(({ name, nodes: senders = [], plugin = '', level }, position) => {
    const list = /^ping\((.*)\)$/.exec(plugin.trim())?.[1]
    if (list === undefined) return []
    const isReconfigured = steps.slice(0, position).some(({ config }) => config !== undefined)
    return senders.flatMap((node) => {
      const { host = '', src, af, pkt_len: size, expect } = parseArguments(list, { nodes, node: nodes[node] })
      const args = [
        ...(af ? [af === 'ipv6' ? '-6' : '-4'] : []),
        ...(size ? ['-s', size] : []),
        ...(src ? ['-I', src] : []),
        host,
      ]
      const mustFail = expect === 'fail'
      return mustFail && isReconfigured
        ? []
        : { step: name, node, args, mustFail, isOptional: level === 'warning' }
    })
  })
}

function parseArguments(list: string, scope: object): Partial<Record<string, string>> {
  const entries = list.split(',').map((text) => {
    const [, name = 'host', expression = ''] = /^\s*(?:(\w+)\s*=)?\s*(.*?)\s*$/.exec(text)!
    return [name, evaluate(expression, scope).replace(/\/\d+$/, '')]
  })
  return Object.fromEntries(entries)
}

function evaluate(expression: string, scope: object): string {
  if (/^('.*'|".*"|\d+)$/.test(expression)) return expression.replace(/['"]/g, '')
  let value: unknown = scope
  for (const key of expression.split(/[.[\]]+/).filter(Boolean))
    value = Array.isArray(value) ? value.at(Number(key)) : (value as Record<string, unknown>)?.[key]
  if (typeof value !== 'string') throw new Error(`its validation pings ${expression}, which is no address`)
  return value
}
