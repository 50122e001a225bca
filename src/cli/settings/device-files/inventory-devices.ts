import { existsSync, readdirSync, statSync } from 'node:fs'
import { isIP } from 'node:net'
import { dirname, join } from 'node:path'
import { ConfigError } from '../../../base/config/config-error.ts'
import { readUserTextIfExists } from '../../../base/config/text-decoding.ts'
import { loadYaml } from '../../../base/config/yaml/library.ts'
import { formatShortList } from '../../../base/text/format/short-list.ts'
import { compileGlob } from '../../../base/text/parse/glob.ts'
import {
  type DeviceField,
  type DeviceList,
  type FileMistake,
  type ListedEntry,
  refuseFile,
} from './device-list.ts'
import { type Inventory, unwrapUnsafe, type Variables } from './inventory.ts'
import { listConnectionSettings } from './inventory-connection.ts'
import { parseIniInventory } from './inventory-ini.ts'
import { parseAnsibleYaml, parseYamlInventory } from './inventory-yaml.ts'

/** The first variable that is set counts. */
const VARIABLES_BY_FIELD: Readonly<Record<DeviceField, readonly string[]>> = {
  address: ['netq_address', 'ansible_host', 'ansible_ssh_host'],
  name: ['netq_name'],
  port: ['netq_port'],
  credential: ['netq_credential'],
  driver: ['netq_driver'],
  fingerprint: ['netq_fingerprint'],
  jump: ['netq_jump'],
  jumpCredential: ['netq_jump_credential'],
  jumpFingerprint: ['netq_jump_fingerprint'],
}

interface ResolvedHost {
  readonly name: string
  readonly line: number
  readonly groups: readonly string[]
  readonly variables: Variables
  readonly mistakes: readonly FileMistake[]
}

/**
 * Lists the devices of an Ansible inventory, with the `group_vars` and `host_vars` next to it.
 * @param pattern as in Ansible: `switches,!lab`. Without it, the hosts that are marked as network devices
 */
export async function parseInventoryDevices(
  path: string,
  text: string,
  pattern?: string,
): Promise<DeviceList> {
  await loadYaml()
  const isYaml = /^(---|\{|%YAML|["']?[\w.-]+["']?\s*:(\s|$))/.test(text.replace(/^\s*[#;].*/gm, '').trim())
  const inventory = isYaml ? parseYamlInventory(text) : parseIniInventory(text)
  // The output of `ansible-inventory --list` already has the values of the directories.
  const hosts = resolveHosts(inventory, /"_meta"\s*:/.test(text) ? undefined : dirname(path))
  const selected = pattern === undefined ? hosts.filter(isNetworkDevice) : selectHosts(hosts, pattern)
  // A name that cannot be read may have been meant to exclude other hosts.
  const unread = pattern?.includes('!') ? hosts.filter(({ name }) => /[^\w.-]/.test(name)) : []
  const checked = typeof selected === 'string' || selected.length === 0 ? hosts : [...selected, ...unread]
  const mistakes = [...new Set([...inventory.mistakes, ...checked.flatMap((host) => host.mistakes)])].sort(
    (a, b) => (a.line ?? 0) - (b.line ?? 0),
  )
  if (typeof selected !== 'string' && selected.length > 0) {
    const report = (line: number, problem: string) => mistakes.push({ line, problem })
    return {
      entries: selected.flatMap((host) => (host.mistakes.length === 0 && toEntry(host, report)) || []),
      mistakes,
    }
  }
  if (mistakes.length > 0) return { entries: [], mistakes }
  if (hosts.length === 0) return refuseFile('the inventory has no hosts')
  const groups = formatShortList([...new Set(hosts.flatMap((host) => host.groups))])
  if (pattern === undefined)
    return refuseFile(
      `no host has ansible_network_os or netq_credential. Select the devices with \`group\`: ${groups}`,
    )
  return refuseFile(
    `no host matches ${typeof selected === 'string' ? selected : pattern}. The groups are ${groups}`,
  )
}

const isNetworkDevice = ({ variables }: ResolvedHost) =>
  'ansible_network_os' in variables || 'netq_credential' in variables

function resolveHosts(inventory: Inventory, directory: string | undefined): ResolvedHost[] {
  const cache = new Map<string, VariableFiles>()
  return [...inventory.hosts].map(([name, host]) => {
    const mistakes = [...host.mistakes]
    const readVariables = (kind: string, owner: string): Variables => {
      if (directory === undefined || owner.includes('/')) return {}
      const base = join(directory, kind, owner)
      const files = cache.get(base) ?? readVariableFiles(base)
      cache.set(base, files)
      mistakes.push(...files.mistakes)
      return files.variables
    }
    const groups = inventory.listGroups(host)
    const variables = Object.assign(
      {},
      ...groups.map((group) => inventory.getGroup(group).variables),
      ...groups.map((group) => readVariables('group_vars', group)),
      host.variables,
      readVariables('host_vars', name),
    )
    return { name, line: host.line, groups, variables, mistakes }
  })
}

type VariableFiles = Pick<ResolvedHost, 'variables' | 'mistakes'>

/** Reads `base`, with or without an extension, or the files in that directory. Vault files are skipped. */
function readVariableFiles(base: string): VariableFiles {
  const found = ['', '.yml', '.yaml', '.json'].map((extension) => base + extension).find(existsSync)
  if (found === undefined) return { variables: {}, mistakes: [] }
  const listFiles = (path: string): string[] =>
    statSync(path).isDirectory()
      ? readdirSync(path)
          .filter((name) => /^[^.]*[^.~]$|^[^.].*\.(ya?ml|json)$/.test(name))
          .sort()
          .flatMap((name) => listFiles(join(path, name)))
      : [path]
  const variables: Variables = {}
  const mistakes: FileMistake[] = []
  for (const path of listFiles(found)) {
    const parsed = readVariableFile(path)
    for (const { line = 1, problem } of parsed.mistakes)
      mistakes.push({ problem: `${path}, line ${line}: ${problem}` })
    Object.assign(variables, parsed.value)
  }
  return { variables, mistakes }
}

function readVariableFile(path: string): { value?: Variables; mistakes: readonly FileMistake[] } {
  try {
    const text = readUserTextIfExists(path) ?? ''
    return text.startsWith('$ANSIBLE_VAULT') ? { mistakes: [] } : parseAnsibleYaml(text)
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    return { mistakes: error.issues.map(({ line = 1, message }) => ({ line, problem: message })) }
  }
}

/** Returns the selected hosts, or the term of the pattern that matches nothing. */
function selectHosts(hosts: readonly ResolvedHost[], pattern: string): ResolvedHost[] | string {
  const terms = pattern.split(pattern.includes(',') || isIP(pattern) ? ',' : ':').map((text) => {
    const [, operator = '', glob = ''] = /^([!&]?)(.*)$/s.exec(text.trim())!
    const matches = compileGlob(glob)
    return {
      operator,
      glob,
      hosts: new Set(hosts.filter(({ name, groups }) => [name, ...groups].some((word) => matches(word)))),
    }
  })
  // A mistyped exclusion would otherwise select more than intended.
  const unmatched = terms.find((term) => term.hosts.size === 0)
  if (unmatched) return unmatched.glob
  const unions = terms.filter(({ operator }) => operator === '')
  return hosts.filter(
    (host) =>
      (unions.length === 0 || unions.some((term) => term.hosts.has(host))) &&
      terms.every(({ operator, hosts }) => operator === '' || hosts.has(host) === (operator === '&')),
  )
}

function toEntry(
  { name, line, variables }: ResolvedHost,
  report: (line: number, problem: string) => void,
): ListedEntry | undefined {
  const entry: ListedEntry = {
    line,
    address: name,
    ...(isIP(name) === 0 && { name: name.replace(/\s+/g, '-') }),
  }
  const isSet = (variable: string) => !/^(|~|null)$/.test(String(variables[variable] ?? ''))
  const readText = (variable: string) => {
    const value = unwrapUnsafe(variables[variable])
    const text = String(value).replace(/\{\{\s*inventory_hostname\s*\}\}/g, name)
    return value === undefined || typeof value === 'object' || /\{[{%]|^\$ANSIBLE_VAULT/.test(text)
      ? undefined
      : text.trim()
  }
  for (const [field, names] of Object.entries(VARIABLES_BY_FIELD) as [DeviceField, string[]][]) {
    const variable = names.find(isSet)
    if (variable === undefined) continue
    const text = readText(variable)
    if (text === undefined) {
      report(
        line,
        `${variable} of ${name} is a template, encrypted or not one value. Set ${names[0]} to plain text`,
      )
      return undefined
    }
    entry[field] = text
  }
  // It counts only for some credentials, so a template is no mistake here.
  const networkOs = readText('ansible_network_os') ?? ''
  if (/^[\w.-]{1,100}$/.test(networkOs)) entry.networkOs = networkOs
  const settings = listConnectionSettings(Object.keys(variables).filter(isSet), readText)
  return settings.length > 0 ? { ...entry, settings } : entry
}
