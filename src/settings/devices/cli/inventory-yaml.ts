import { normalizeSpaces } from '../../../base/config/text-decoding.ts'
import { yaml } from '../../../base/config/yaml/library.ts'
import { isJsonObject, parsePythonJson } from '../../../base/text/parse/json.ts'
import type { FileMistake } from './device-list.ts'
import { guessVariables, Inventory, type Variables } from './inventory.ts'

const toMapping = (value: unknown): Variables => (isJsonObject(value) ? value : {})

/** `ansible-inventory --list` writes lists where a YAML inventory has mappings. */
function listMembers(value: unknown): [string, unknown][] {
  if (isJsonObject(value)) return Object.entries(value)
  const names = [value]
    .flat()
    .map((name) => toMapping(name).__ansible_unsafe ?? name)
    .filter((name) => typeof name === 'string' && !/^(|~|null)$/i.test(name))
  return names.map((name) => [String(name), undefined])
}

interface AnsibleYaml {
  readonly value: Variables
  /** The same, also if it is a list. */
  readonly document?: unknown
  /** The line on which each key or list item first appears. */
  readonly firstLines: ReadonlyMap<string, number>
  readonly mistakes: readonly FileMistake[]
}

/**
 * Parses YAML as Ansible does, with every scalar as text. netq's own loader would repair tags such as
 * `!vault`, and the library's messages may quote a secret.
 */
export function parseAnsibleYaml(text: string): AnsibleYaml {
  // The YAML library needs 40 times the size of its input, and generated files are large.
  const json = parsePythonJson(text)
  if (json) return { value: toMapping(json), document: json, firstLines: findJsonLines(text), mistakes: [] }
  const lineCounter = new yaml.LineCounter()
  const options = {
    lineCounter,
    schema: 'failsafe',
    merge: true,
    uniqueKeys: false,
    logLevel: 'error',
  } as const
  const document = yaml.parseDocument(normalizeSpaces(text).replace(/\n---\s*$/, '\n'), options)
  const toLine = (offset = 0) => Math.max(1, lineCounter.linePos(offset).line)
  const firstLines = new Map<string, number>()
  const fail = (mistakes: FileMistake[]) => ({ value: {}, firstLines, mistakes })
  const problem = 'not valid YAML: check the indentation (spaces, not tabs), brackets and quotes'
  const errorLines = new Set(document.errors.map(({ pos }) => toLine(pos[0])))
  if (errorLines.size > 0) return fail([...errorLines].map((line) => ({ line, problem })))
  yaml.visit(document, {
    Scalar(key, { value, range }) {
      if (key !== 'value' && !firstLines.has(String(value))) firstLines.set(String(value), toLine(range?.[0]))
    },
  })
  try {
    const parsed: unknown = document.toJS({ maxAliasCount: 100_000 })
    return { value: toMapping(parsed), document: parsed, firstLines, mistakes: [] }
  } catch {
    return fail([{ problem: 'not valid YAML: an alias has no anchor, or there are too many aliases' }])
  }
}

/** Deeper lines of indented JSON are the variables of a host, and most of a file. */
const MAX_NAME_INDENT = 12

function findJsonLines(text: string): Map<string, number> {
  const lines = new Map<string, number>()
  const pattern = new RegExp(`[ \\t]{0,${MAX_NAME_INDENT}}"([^"\\n]*)"(?:: "([^"\\n]*)")?`, 'y')
  for (let line = 1, at = 0; line === 1 || at > 0; line++, at = text.indexOf('\n', at) + 1) {
    pattern.lastIndex = at
    for (const name of pattern.exec(text)?.slice(1) ?? []) if (!lines.has(name)) lines.set(name, line)
  }
  return lines
}

/** Parses an inventory in Ansible's YAML format, or the output of `ansible-inventory --list`. */
export function parseYamlInventory(text: string): Inventory {
  const inventory = new Inventory()
  const { value, firstLines, mistakes } = parseAnsibleYaml(text)
  const { _meta: meta, ...groups } = value
  const findLine = (name: string) => firstLines.get(name) ?? 1
  inventory.mistakes.push(...mistakes)
  if (typeof groups.plugin === 'string') {
    const problem =
      'this file configures an inventory plugin. Import the output of `ansible-inventory --list`'
    inventory.mistakes.push({ line: findLine('plugin'), problem })
    return inventory
  }
  const hostvars = toMapping(toMapping(meta).hostvars)
  const readGroup = (name: string, definition: unknown, ancestors: readonly unknown[]) => {
    // An alias can contain itself.
    if (ancestors.includes(definition)) return
    const { hosts, vars, children, ...others } = toMapping(definition)
    Object.assign(inventory.getGroup(name).variables, toMapping(vars))
    for (const key of Object.keys(others))
      inventory.mistakes.push({
        line: findLine(key),
        problem: 'a group can only have hosts, vars and children',
      })
    for (const [host, variables] of listMembers(hosts)) {
      const isMalformed =
        (!meta && /=|\s/.test(host) && !isJsonObject(variables)) ||
        (!isJsonObject(variables) && listMembers(variables).length > 0)
      const problem = isMalformed ? 'expected `host:`, and below it `variable: value`' : undefined
      const values = problem
        ? guessVariables(`${host} ${JSON.stringify(variables)}`)
        : toMapping(variables ?? hostvars[host])
      // A generated name has no range or port, whatever its characters.
      if (meta) inventory.addHost(host, name, values, findLine(host), problem)
      else inventory.addHosts(host, name, values, findLine(host), problem)
    }
    for (const [child, members] of listMembers(children)) {
      inventory.getGroup(child).parents.add(name)
      readGroup(child, members, [...ancestors, definition])
    }
  }
  for (const [name, definition] of Object.entries(groups)) readGroup(name, definition, [])
  return inventory
}
