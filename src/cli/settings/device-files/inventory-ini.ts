import { guessVariables, Inventory, PASTED_TEXT_PROBLEM } from './inventory.ts'

const SECTION_PATTERN = /^\[\s*([^:\]\s]+)\s*(?::\s*(\w+)\s*)?\]\s*(?:[#;].*)?$/
/** A word as in a shell: quoted and plain parts without a space between them. */
const WORD_PATTERN = /(?:"(?:[^"\\]|\\.)*"|'[^']*'|\\.|[^\s"'\\#])+|#.*|\S/g
/** An invisible character in a name, or a curly quote that opens the value of a variable that netq reads. */
const PASTED_TEXT = /(^|\s)[^\s=]*\p{Cf}|\b(ansible|netq)_\w+\s*=\s*[“”„‘’]/u

const unquote = (word: string) => word.replace(/"((?:[^"\\]|\\.)*)"|'([^']*)'|\\(.)/g, '$1$2$3')

/** The quotes within a value, as in `-o ProxyCommand="ssh ..."`, belong to it. */
const unquoteValue = (value: string) => (/^["']/.test(value) ? unquote(value).replaceAll('\\"', '"') : value)

export const splitShellWords = (text: string): string[] => (text.match(WORD_PATTERN) ?? []).map(unquote)

/** Parses an inventory in Ansible's INI format. */
export function parseIniInventory(text: string): Inventory {
  const inventory = new Inventory()
  let group = 'ungrouped'
  let kind = 'hosts'
  for (const [index, written] of text.split('\n').entries()) {
    const content = written.trim()
    if (content === '' || /^[#;]/.test(content)) continue
    const line = index + 1
    const report = (problem: string) => inventory.mistakes.push({ line, problem })
    if (PASTED_TEXT.test(content.replace(/\s#.*/, ''))) report(PASTED_TEXT_PROBLEM)
    const section = SECTION_PATTERN.exec(content)
    if (section) {
      group = section[1]!
      kind = section[2] ?? 'hosts'
      inventory.getGroup(group)
      if (!['hosts', 'vars', 'children'].includes(kind))
        report('expected [group], [group:vars] or [group:children]')
    } else if (kind === 'vars') {
      const [, key, value = ''] = /^([^\s=]+)\s*=\s*(.*)$/.exec(content) ?? []
      if (key === undefined) report('expected `variable=value`')
      else inventory.getGroup(group).variables[key] = unquoteValue(value.replace(/\s+[#;].*/, ''))
    } else if (kind === 'children') {
      const [, child] = /^([^:\]\s]+)\s*(?:[#;].*)?$/.exec(content) ?? []
      if (child === undefined) report('expected the name of one group')
      else inventory.getGroup(child).parents.add(group)
    } else if (kind === 'hosts') {
      const [host = '', ...words] = (content.match(WORD_PATTERN) ?? []).filter(
        (word) => !word.startsWith('#'),
      )
      const pairs = words.map((word) => /^([^=]+)=(.*)$/.exec(unquote(word))?.slice(1))
      if (/[=,]|^-|:$/.test(host) || pairs.includes(undefined))
        inventory.addHosts(
          host,
          group,
          guessVariables(content),
          line,
          'expected a host, then `variable=value` pairs without spaces around the `=`',
        )
      else inventory.addHosts(unquote(host), group, Object.fromEntries(pairs as string[][]), line)
    }
  }
  return inventory
}
