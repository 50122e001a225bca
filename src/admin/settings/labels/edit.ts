import { naturalCompare } from '../../../base/text/format/natural-sort.ts'
import { truncatePrintable } from '../../../base/text/format/table.ts'
import { isValidHostname, normalizeHostname } from '../../../base/text/net/hostname.ts'
import { formatLabels, type Labels, MAX_LABELS } from '../../../base/text/net/labels.ts'
import { HostResolver } from '../../../base/text/net/neighbor-identity.ts'
import { createNodeMatcher } from '../../../base/text/net/node-selector.ts'
import type { RouteInput } from '../../../protocol/core/route.ts'
import { type CommandResult, commandResults } from '../../../protocol/messages/command-results.ts'
import { ApiError, apiErrors } from '../../../protocol/messages/errors.ts'
import type { AgentRecord } from '../../../protocol/read-model.ts'
import { listLabeledNodes } from '../../../settings/labels/node-labels.ts'
import type { addLabelsRoute, deleteLabelsRoute, importLabelsRoute } from '../../../settings/labels/routes.ts'
import {
  assignLabels,
  createNameResolver,
  type LabelsByName,
  type StoredLabels,
} from '../../../settings/labels/schema.ts'
import { requireValidSelector } from '../../../settings/labels/selectors.ts'

const MAX_LISTED_NAMES = 8

/** The state that an edit starts from. */
export interface LabelState {
  readonly stored: StoredLabels
  readonly agents: readonly Pick<AgentRecord, 'hostname' | 'info'>[]
}

export interface EditedLabels {
  readonly stored: StoredLabels
  readonly results: readonly CommandResult[]
}

/** Sets labels on the nodes that match now, and on any plain name, even without an agent. */
export function addLabels(
  state: LabelState,
  { hostnames, labels }: RouteInput<typeof addLabelsRoute>,
): EditedLabels {
  const targets = selectNames(state, hostnames)
  const cli = new Map(Object.entries(state.stored.cli))
  for (const name of targets) {
    const merged = { ...cli.get(name), ...labels }
    if (Object.keys(merged).length > MAX_LABELS)
      throw new ApiError(apiErrors.create('many-labels', { hostname: name, limit: MAX_LABELS }))
    cli.set(name, merged)
  }
  // Another spelling of a target's name would override the new value.
  const resolve = createNameResolver(Object.fromEntries(cli), listHostnames(state))
  const names = new Set(targets)
  const hosts = new Set(targets.map(resolve))
  for (const [name, earlier] of cli) {
    if (names.has(name) || !hosts.has(resolve(name))) continue
    const kept = Object.entries(earlier).filter(([key]) => !Object.hasOwn(labels, key))
    if (kept.length > 0) cli.set(name, Object.fromEntries(kept))
    else cli.delete(name)
  }
  const result = commandResults.create('labels-added', {
    labels: formatLabels(labels),
    ...listNames(targets),
  })
  const stored = { ...state.stored, cli: Object.fromEntries(cli) }
  return { stored, results: [result, ...describeUnmatched(stored.cli, targets, state)] }
}

/** Deletes labels that were set with `addLabels`. */
export function deleteLabels(
  state: LabelState,
  { hostnames, keys }: RouteInput<typeof deleteLabelsRoute>,
): EditedLabels {
  const targets = new Set(selectNames(state, hostnames))
  const resolve = createNameResolver(state.stored.cli, listHostnames(state))
  const deletedKeys = new Set<string>()
  const changed = new Set<string>()
  const cli = Object.entries(state.stored.cli).flatMap(([name, labels]): [string, Labels][] => {
    if (!targets.has(name) && !targets.has(resolve(name))) return [[name, labels]]
    for (const key of keys.filter((key) => Object.hasOwn(labels, key))) {
      deletedKeys.add(key)
      changed.add(resolve(name))
    }
    const kept = Object.entries(labels).filter(([key]) => !keys.includes(key))
    return kept.length === 0 ? [] : [[name, Object.fromEntries(kept)]]
  })
  const key = keys.find((key) => !deletedKeys.has(key))
  if (key !== undefined)
    throw new ApiError(apiErrors.create('no-label', { key, hostnames: truncatePrintable(hostnames) }))
  const result = commandResults.create('labels-deleted', { keys, ...listNames([...changed]) })
  return { stored: { ...state.stored, cli: Object.fromEntries(cli) }, results: [result] }
}

/** Replaces all imported labels, so that whatever has left the inventory leaves netq too. */
export function importLabels(
  state: LabelState,
  { hosts, warnings }: RouteInput<typeof importLabelsRoute>,
): EditedLabels {
  const toMap = (byName: LabelsByName) =>
    new Map(
      Object.entries(byName).flatMap(([name, labels]) =>
        Object.entries(labels).map(([key, value]) => [`${name} ${key}`, value] as const),
      ),
    )
  const before = toMap(state.stored.ansible)
  const after = toMap(hosts)
  const added = [...after.keys()].filter((label) => !before.has(label)).length
  const byKey = Map.groupBy(Object.values(hosts).flatMap(Object.keys), (key) => key)
  const stored = { ...state.stored, ansible: hosts }
  const overridden = [...assignLabels(stored, listHostnames(state))].filter(([, sources]) => {
    const listEntries = (name: 'cli' | 'ansible') =>
      sources.filter(({ source }) => source === name).flatMap(({ labels }) => Object.entries(labels))
    const typed = listEntries('cli')
    const imported = listEntries('ansible')
    return typed.some(([key, value]) => imported.some((other) => other[0] === key && other[1] !== value))
  })
  const resolve = createNameResolver(hosts, listHostnames(state))
  const imported = new Set(Object.keys(hosts).map(resolve))
  const notImported = listHostnames(state).filter((hostname) => !imported.has(hostname))
  const results = [
    commandResults.create('labels-imported', {
      hosts: Object.keys(hosts).length,
      keys: [...byKey].map(([key, { length }]) => ({ key, hosts: length })),
      added,
      changed: [...after].filter(([label, value]) => (before.get(label) ?? value) !== value).length,
      removed: before.size - (after.size - added),
    }),
    ...describeUnmatched(hosts, Object.keys(hosts), state),
    ...(notImported.length > 0 ? [commandResults.create('labels-not-imported', listNames(notImported))] : []),
    ...(overridden.length > 0
      ? [commandResults.create('labels-overridden', listNames(overridden.map(([name]) => name)))]
      : []),
    ...warnings.map((warning) => commandResults.create('labels-warning', { warning })),
  ]
  return { stored, results }
}

export function deleteImportedLabels({ stored }: LabelState): EditedLabels {
  const result = commandResults.create('labels-import-deleted', { hosts: Object.keys(stored.ansible).length })
  return { stored: { ...stored, ansible: {} }, results: [result] }
}

const listHostnames = ({ agents }: LabelState) => agents.map(({ hostname }) => hostname)

const listNames = (names: readonly string[]) => ({
  hosts: names.toSorted(naturalCompare).slice(0, MAX_LISTED_NAMES),
  count: names.length,
})

/** Expands a comma-separated list. Throws ApiError for a pattern that matches nothing. */
function selectNames(state: LabelState, list: string): string[] {
  const nodes = listLabeledNodes(state.stored, state.agents)
  const resolver = new HostResolver(listHostnames(state), () => [])
  const names = list.split(',').flatMap((pattern) => {
    requireValidSelector(pattern)
    if (isValidHostname(pattern)) {
      const name = normalizeHostname(pattern)
      // A longer name stays as typed: two that differ only in their domain must remain two nodes.
      const agent = resolver.resolve(name)
      return agent !== undefined && agent.length > name.length ? agent : name
    }
    const matching = nodes.filter(createNodeMatcher(pattern)).map(({ hostname }) => hostname)
    if (matching.length > 0) return matching
    throw new ApiError(apiErrors.create('no-node-to-label', { pattern: truncatePrintable(pattern) }))
  })
  return [...new Set(names)]
}

/** Reports the names whose labels apply to no agent. */
function describeUnmatched(
  byName: LabelsByName,
  names: readonly string[],
  state: LabelState,
): CommandResult[] {
  const resolver = new HostResolver(listHostnames(state), () => Object.keys(byName))
  const { ambiguous, waiting } = Object.groupBy(
    names.filter((name) => resolver.resolve(name) === undefined),
    (name) => (resolver.listCandidates(name).length > 0 ? 'ambiguous' : 'waiting'),
  )
  return [
    ...(waiting ? [commandResults.create('labels-waiting', listNames(waiting))] : []),
    ...(ambiguous ? [commandResults.create('labels-ambiguous', listNames(ambiguous))] : []),
  ]
}
