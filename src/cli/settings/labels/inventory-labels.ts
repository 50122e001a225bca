import { pluralize } from '../../../base/text/format/plurals-and-periods.ts'
import { truncatePrintable } from '../../../base/text/format/table.ts'
import { isValidHostname, normalizeHostname } from '../../../base/text/net/hostname.ts'
import {
  LABEL_KEY_PATTERN,
  LABEL_VALUE_PATTERN,
  type Labels,
  MAX_LABELS,
} from '../../../base/text/net/labels.ts'
import { isJsonObject, parsePythonJson } from '../../../base/text/parse/json.ts'
import { UserError } from '../../../protocol/messages/exit-status.ts'
import { unwrapUnsafe } from '../device-files/inventory.ts'
import { readInventoryDocument } from '../device-files/inventory-yaml.ts'

const MAX_LISTED_HOSTS = 5
const GROUP_PREFIX = 'group:'
/** Everyone who can query netq can read the labels. */
const SECRET_NAME_PATTERN =
  /pass(w|_|phrase|$)|pwd|secret|token|community|private|credential|vault|(^|[_.]|api|auth)(key|psk)s?$/i

interface InventoryHost {
  readonly variables: unknown
  /** Including the parents of its groups. */
  readonly groups: ReadonlySet<string>
}

/** Returns the values that one variable, or one kind of group, gives a host. */
type LabelLookup = (host: InventoryHost) => readonly unknown[]

export interface InventoryLabels {
  /** By canonical hostname. Only the hosts that have a label. */
  readonly hosts: Readonly<Record<string, Labels>>
  /** What was skipped or rewritten. They name hosts, but never quote a variable. */
  readonly warnings: readonly string[]
}

const listItems = (value: unknown): unknown[] => (Array.isArray(value) ? value : [value]).map(unwrapUnsafe)

/** @param path such as `custom_fields.pod`. NetBox's plugin wraps single values in lists by default. */
const fromVariable =
  (path: string): LabelLookup =>
  ({ variables }) =>
    path
      .split('.')
      .reduce(
        (values, name) =>
          values.flatMap((value) =>
            isJsonObject(value) && Object.hasOwn(value, name) ? listItems(value[name]) : [],
          ),
        [variables],
      )
      .filter((value) => value !== null && value !== '')

const fromGroupPrefix =
  (prefix: string, ...excluded: string[]): LabelLookup =>
  ({ groups }) =>
    [...groups]
      .filter((group) => group.startsWith(prefix) && !excluded.some((other) => group.startsWith(other)))
      .map((group) => group.slice(prefix.length))

const fromGroup =
  (value: string, ...otherNames: string[]): LabelLookup =>
  ({ groups }) =>
    [value, ...otherNames].some((name) => groups.has(name)) ? [value] : []

/** The first lookup with a result counts. The plural names and the exclusions are for NetBox's plugin. */
const DEFAULT_LOOKUPS: Readonly<Record<string, readonly LabelLookup[]>> = {
  role: [
    ...['role', 'device_role', 'device_roles'].map(fromVariable),
    ...['role_', 'device_roles_'].map((prefix) => fromGroupPrefix(prefix)),
    ...['superspine', 'spine', 'border'].map((role) => fromGroup(role, `${role}s`)),
    fromGroup('leaf', 'leafs', 'leaves'),
    fromGroup('server', 'servers'),
  ],
  site: [
    ...['site', 'sites'].map(fromVariable),
    fromGroupPrefix('site_', 'site_group_'),
    fromGroupPrefix('sites_'),
  ],
  rack: [
    ...['rack', 'racks'].map(fromVariable),
    fromGroupPrefix('rack_', 'rack_group_', 'rack_role_'),
    fromGroupPrefix('racks_'),
  ],
}

/**
 * Extracts labels from the output of `ansible-inventory --list`, and nothing else of its variables.
 * @param mappings each `key=source[,source...]`. A source is a variable, `group:name` or `group:prefix*`
 * @throws UserError if the input is invalid or yields no label
 */
export function parseInventoryLabels(
  file: string,
  text: string,
  mappings: readonly string[],
): InventoryLabels {
  const mapped = mappings.map(parseMapping)
  const [repeated] = mapped.find(([key], i) => mapped.findIndex(([other]) => other === key) < i) ?? []
  if (repeated)
    refuse(`${repeated} is mapped twice. Separate its sources with commas, as in site=datacenter,dc`)
  const lookups = Object.entries({ ...DEFAULT_LOOKUPS, ...Object.fromEntries(mapped) })
  if (lookups.length > MAX_LABELS) refuse(`an import can set at most ${MAX_LABELS} labels per host`)
  const inventory = parseInventory(file, text)
  const hosts = new Map<string, Labels>()
  const hostsByProblem = new Map<string, string[]>()
  const foundKeys = new Set<string>()
  for (const [name, host] of inventory) {
    const report = (problem: string) =>
      hostsByProblem.get(problem)?.push(name) ?? hostsByProblem.set(problem, [name])
    const labels = lookups.flatMap(([key, alternatives]) => {
      const values = alternatives.map((lookup) => lookup(host)).find(({ length }) => length > 0)
      if (!values) return []
      foundKeys.add(key)
      const { value, problem } = toLabelValue(key, values)
      if (problem) report(problem)
      return value === undefined ? [] : [[key, value] as const]
    })
    if (labels.length === 0) continue
    const hostname = normalizeHostname(name)
    if (hosts.has(hostname))
      refuse(`${file} has the host ${truncatePrintable(hostname)} twice, in different spellings. Remove one`)
    if (isValidHostname(name)) hosts.set(hostname, Object.fromEntries(labels))
    else report('skipped names that no agent can have')
  }
  const unused = mappings.find((mapping) => !foundKeys.has(parseMapping(mapping)[0]))
  if (unused !== undefined)
    refuse(`no host in ${file} has a value for ${truncatePrintable(unused)}. Check the name`)
  const warnings = [...hostsByProblem].map(([problem, names]) => `${problem}: ${formatHosts(names)}`)
  if (hosts.size > 0) return { hosts: Object.fromEntries(hosts), warnings }
  return refuse(
    `found no role, site or rack for the ${pluralize(inventory.size, 'host')} in ${file}${warnings.map((warning) => `; ${warning}`).join('')}. ` +
      'Name the variables or groups, as in: map site=datacenter role=group:leaf,group:spine',
  )
}

function refuse(problem: string): never {
  throw new UserError(`${problem}. Nothing was changed.`)
}

function formatHosts(names: readonly string[]): string {
  const listed = names.slice(0, MAX_LISTED_HOSTS).map((name) => truncatePrintable(name, 100))
  return `${listed.join(', ')}${names.length > listed.length ? ` and ${names.length - listed.length} more` : ''}`
}

function parseMapping(mapping: string): [key: string, lookups: LabelLookup[]] {
  const [, key = '', sources = ''] = /^([^=]*)=(.*)$/s.exec(mapping) ?? []
  const parseSource = (source: string) => {
    if (!LABEL_KEY_PATTERN.test(key) || !/^(group:[^*]+\*?|[\w-]+(\.[\w-]+)*)$/.test(source))
      refuse(
        `${truncatePrintable(mapping)} is not a mapping. Write a lowercase key and its source, as in site=datacenter, role=group:leaf,group:spine or 'pod=group:pod_*'`,
      )
    const group = source.slice(GROUP_PREFIX.length)
    if (source.startsWith(GROUP_PREFIX))
      return group.endsWith('*') ? fromGroupPrefix(group.slice(0, -1)) : fromGroup(group)
    if (SECRET_NAME_PATTERN.test(source))
      refuse(`the variable ${source} may hold a secret, and every user of netq can read labels`)
    return fromVariable(source)
  }
  return [key, sources.split(',').map(parseSource)]
}

function toLabelValue(key: string, values: readonly unknown[]): { value?: string; problem?: string } {
  const skip = (reason: string) => ({ problem: `skipped ${key} where ${reason}` })
  if (values.some((value) => typeof value === 'object')) return skip('it is encrypted or not plain text')
  const [text = '', other] = new Set(values.map((value) => String(value).trim()))
  if (other !== undefined) return skip('it has several values')
  if (/\{[{%]/.test(text)) return skip('it is a template, which ansible-inventory does not expand')
  if (LABEL_VALUE_PATTERN.test(text)) return { value: text }
  const value = text.replace(/[^\p{L}\p{M}\p{N}_.:/@-]+/gu, '-').replace(/^-|-$/g, '')
  if (!LABEL_VALUE_PATTERN.test(value)) return skip('it is too long or does not start with a letter or digit')
  return { value, problem: `replaced spaces or symbols in ${key} with dashes` }
}

/** An import replaces all labels, so it needs the variables as only Ansible can resolve them. */
function parseInventory(file: string, text: string): Map<string, InventoryHost> {
  const document = parsePythonJson(text)
  const inventory = isJsonObject(document) && isJsonObject(document._meta) && readInventoryDocument(document)
  if (!inventory || inventory.mistakes.length > 0)
    refuse(
      `${file} is not the complete JSON output of ansible-inventory. Create it with: ansible-inventory -i <inventory> --list > inventory.json`,
    )
  if (inventory.groups.values().some(({ variables }) => Object.keys(variables).length > 0))
    refuse(`${file} keeps variables in its groups. Run ansible-inventory --list without --export`)
  // ansible-inventory also succeeds if its plugin could not reach the source.
  if (inventory.hosts.size === 0) refuse(`${file} has no hosts. Check the warnings of ansible-inventory`)
  return new Map(
    [...inventory.hosts].map(([name, host]) => [
      name,
      { variables: host.variables, groups: new Set(inventory.listGroups(host)) },
    ]),
  )
}
