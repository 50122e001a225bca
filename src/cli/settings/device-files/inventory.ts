import { isJsonObject } from '../../../base/text/parse/json.ts'
import type { FileMistake } from './device-list.ts'

export type Variables = Record<string, unknown>

export interface InventoryHost {
  /** Where it first appears. */
  readonly line: number
  readonly variables: Variables
  readonly groups: Set<string>
  /** They count only if the host is selected. */
  readonly mistakes: FileMistake[]
}

interface InventoryGroup {
  readonly variables: Variables
  readonly parents: Set<string>
}

const MAX_HOSTS = 100_000
const RANGE_PATTERN = /^(.*?)\[(\d*|[a-z]):(\d+|[a-z])(?::([1-9]\d*))?\](.*)$/i

/** The hosts and groups of an Ansible inventory, which its parsers fill. */
export class Inventory {
  readonly hosts = new Map<string, InventoryHost>()
  readonly groups = new Map<string, InventoryGroup>()
  readonly mistakes: FileMistake[] = []

  getGroup(name: string): InventoryGroup {
    const group = this.groups.get(name) ?? { variables: {}, parents: new Set() }
    this.groups.set(name, group)
    return group
  }

  /** @param pattern a name, with optional ranges and an SSH port: `sw[01:20]:2222` */
  addHosts(pattern: string, group: string, variables: Variables, line: number, problem?: string): void {
    const [, name = pattern, port] = /^((?:[^:[\]]|\[[^\]]*\])+):(\d+)$/.exec(pattern) ?? []
    const names = expandRanges(name.replace(/^\[(.*:.*:.*)\]$/, '$1'), MAX_HOSTS - this.hosts.size)
    if (!names)
      this.addHost(pattern, group, variables, line, 'a range of hosts is reversed, malformed or too large')
    for (const expanded of names ?? [])
      this.addHost(expanded, group, { ...(port && { ansible_port: port }), ...variables }, line, problem)
  }

  addHost(name: string, group: string, variables: Variables, line: number, problem?: string): void {
    this.getGroup(group)
    const host: InventoryHost = this.hosts.get(name) ?? {
      line,
      variables: {},
      groups: new Set(),
      mistakes: [],
    }
    this.hosts.set(name, host)
    host.groups.add(group)
    Object.assign(host.variables, variables)
    if (problem) host.mistakes.push({ line, problem })
  }

  /** Lists a host's groups and their ancestors in Ansible's order, in which a later one's variables win. */
  listGroups({ groups }: InventoryHost): string[] {
    const names = new Set(['all', ...groups])
    // Iterating a Set also visits the entries added during the loop.
    for (const name of names) for (const parent of this.getGroup(name).parents) names.add(parent)
    if (names.size > 2) names.delete('ungrouped')
    const priority = (name: string) => Number(this.getGroup(name).variables.ansible_group_priority ?? 1)
    return [...names].sort(
      (a, b) => this.measureDepth(a) - this.measureDepth(b) || priority(a) - priority(b) || (a < b ? -1 : 1),
    )
  }

  private readonly depths = new Map([['all', 0]])

  private measureDepth(name: string): number {
    if (!this.depths.has(name)) {
      // Set first, so that a cycle ends.
      this.depths.set(name, 1)
      const parents = [...this.getGroup(name).parents].map((parent) => this.measureDepth(parent))
      this.depths.set(name, 1 + Math.max(0, ...parents))
    }
    return this.depths.get(name)!
  }
}

/** Returns undefined if a range is invalid, or if there would be more than `limit` names. */
function expandRanges(pattern: string, limit: number): string[] | undefined {
  const [, head, first = '', last = '', step = '1', tail = ''] = RANGE_PATTERN.exec(pattern) ?? []
  if (head === undefined) return /[[\]]/.test(pattern) ? undefined : [pattern]
  const isLetters = /\D/.test(last)
  const from = isLetters ? first.charCodeAt(0) : Number(first)
  const to = isLetters ? last.charCodeAt(0) : Number(last)
  const count = Math.floor((to - from) / Number(step)) + 1
  const tails =
    count > 0 && count <= limit && isLetters === /\D/.test(first) && expandRanges(tail, limit / count)
  if (!tails) return undefined
  const format = (value: number) =>
    isLetters
      ? String.fromCharCode(value)
      : String(value).padStart(first.startsWith('0') ? first.length : 0, '0')
  return Array.from({ length: count }, (_, i) => format(from + i * Number(step))).flatMap((value) =>
    tails.map((rest) => head + value + rest),
  )
}

/** Ansible wraps the strings of inventory plugins, to keep them from being templated. */
export const unwrapUnsafe = (value: unknown): unknown =>
  isJsonObject(value) && '__ansible_unsafe' in value ? value.__ansible_unsafe : value

/** Ansible reads curly quotes and invisible characters as a part of a name, which is never what was meant. */
export const PASTED_TEXT_PROBLEM =
  'this has curly quotes, a no-break space or an invisible character. Type it again, with straight quotes'

/** A host with a mistake is still selected by what its text was meant to set. */
export const guessVariables = (text: string): Variables =>
  Object.fromEntries(text.split(/\W+/).map((word) => [word, '']))
