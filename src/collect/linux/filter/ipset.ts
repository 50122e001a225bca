import { defineScriptSource, type ExecSource } from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'

/** More do not fit in a row. */
const MAX_ELEMENTS = 4000

/** Prints the ipsets that rules use; of a large one, only its header. The kernel announces no changes. */
export const ipsetSource: ExecSource = {
  ...defineScriptSource(
    'ipset',
    `headers=$(ipset -t list) || exit
sets=$(echo "$headers" | awk '/^Name:/ { name = $2 } /^Type:/ { type = $2 } /^Header:/ { header = substr($0, 8) }
  /^References:/ { uses = $2 } /^Number of entries:/ && uses > 0 {
    print($4 <= ${MAX_ELEMENTS} ? "save " name : "create " name " " type header " # large") }')
echo "$sets" | grep '^create '
echo "$sets" | grep '^save ' | ipset restore`,
    { triggers: ['nftables'] },
  ),
  subject: 'ipset',
  requiresProgram: 'ipset',
  isOptional: true,
}

/**
 * Returns the rows of the `ruleset` table for the output of `ipsetSource`.
 * @param rules those of iptables, some of which may fill a set
 */
export function parseIpsets(output: string, rules: readonly string[]): Row[] {
  const filled = new Set(rules.map((rule) => /--(?:add|del)-set (\S+)/.exec(rule)?.[1]))
  return output.split(/^(?=create )/m).flatMap((section) => {
    const [, name, type = '', options = ''] = /^create (\S+) (\S+)(.*)/.exec(section) ?? []
    if (name === undefined) return []
    const length = / netmask (\d+)/.exec(options)?.[1]
    const elements = [...section.matchAll(/^add \S+ (\S+)(.*)/gm)].map(([, element, flags]) => {
      const exception = /^[^"]* nomatch/.test(flags!) ? ' nomatch' : ''
      // The name of the interface is then a prefix, written as in nftables.
      const wildcard = flags!.replace(/"[^"]*"/, '').includes(' wildcard') ? '*' : ''
      return `${length ? element!.replace(/^[^,]+/, `$&/${length}`) : element}${wildcard}${exception}`
    })
    // Elements with a timeout come and go all the time, as those of a ban list do.
    const isUnknown = filled.has(name) || / bitmask /.test(options) || / timeout [1-9]/.test(section)
    const isLarge = options.endsWith(' # large')
    return {
      ...{ kind: 'ipset', family: options.includes(' inet6') ? 'ip6' : 'ip', tableName: type },
      type: isLarge && !isUnknown ? 'large-set' : 'set',
      ...{ name, hook: null, priority: null, devices: null, policy: null },
      entries: isUnknown || isLarge ? null : elements.sort(),
    }
  })
}
