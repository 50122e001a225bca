import { yaml } from '../../../base/config/yaml/library.ts'
import { isJsonObject, parsePythonJson } from '../../../base/text/parse/json.ts'
import type { FileMistake } from './device-list.ts'
import { guessVariables, Inventory, PASTED_TEXT_PROBLEM, unwrapUnsafe, type Variables } from './inventory.ts'

/** With curly quotes, or with no-break spaces for indentation, a key silently lands in another place. */
const PASTED_KEY = /^[“”„‘’]|^[^\S ]|\p{Cf}/u
/** With a no-break space after its colon, a key and its value are one scalar. */
const PASTED_PAIR = /^[\w.-]+:(?! )\p{Zs}/u

const toMapping = (value: unknown): Variables => (isJsonObject(value) ? value : {})

/** `ansible-inventory --list` writes lists where a YAML inventory has mappings. */
function listMembers(value: unknown): [string, unknown][] {
  if (isJsonObject(value)) return Object.entries(value)
  const names = [value]
    .flat()
    .map(unwrapUnsafe)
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
 * Parses YAML as Ansible does, with every scalar as text. netq's own loader refuses tags such as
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
  const document = yaml.parseDocument(text, options)
  const toLine = (offset = 0) => Math.max(1, lineCounter.linePos(offset).line)
  const firstLines = new Map<string, number>()
  const fail = (mistakes: FileMistake[]) => ({ value: {}, firstLines, mistakes })
  const problem = 'not valid YAML: check the indentation (spaces, not tabs), brackets and quotes'
  const errorLines = new Set(document.errors.map(({ pos }) => toLine(pos[0])))
  if (errorLines.size > 0) return fail([...errorLines].map((line) => ({ line, problem })))
  const pasted: FileMistake[] = []
  yaml.visit(document, {
    Scalar(key, { value, range }) {
      if (PASTED_PAIR.test(String(value)) || (key === 'key' && PASTED_KEY.test(String(value))))
        pasted.push({ line: toLine(range?.[0]), problem: PASTED_TEXT_PROBLEM })
      if (key !== 'value' && !firstLines.has(String(value))) firstLines.set(String(value), toLine(range?.[0]))
    },
  })
  if (pasted.length > 0) return fail(pasted)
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
  const { value, firstLines, mistakes } = parseAnsibleYaml(text)
  const inventory = readInventoryDocument(value, firstLines)
  inventory.mistakes.push(...mistakes)
  return inventory
}

/** Reads the groups and hosts of a parsed YAML or JSON inventory. */
export function readInventoryDocument(
  { _meta: meta, ...groups }: Variables,
  firstLines: ReadonlyMap<string, number> = new Map(),
): Inventory {
  const inventory = new Inventory()
  const findLine = (name: string) => firstLines.get(name) ?? 1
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
  for (const [host, variables] of Object.entries(hostvars))
    if (!inventory.hosts.has(host)) inventory.addHost(host, 'ungrouped', toMapping(variables), findLine(host))
  return inventory
}
