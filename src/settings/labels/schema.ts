import { isValidLabel, type Labels, MAX_LABELS } from '../../base/text/net/labels.ts'
import { HostResolver } from '../../base/text/net/neighbor-identity.ts'

/** The size limit of `StoredLabels` as JSON. 10,000 nodes with five labels each take about a quarter. */
export const MAX_STORED_LABEL_CHARS = 4_000_000

/** Keyed by the name that the operator or the inventory gave the node, in canonical form. */
export type LabelsByName = Readonly<Record<string, Labels>>

/** The labels that are set on the servers. */
export interface StoredLabels {
  readonly cli: LabelsByName
  readonly ansible: LabelsByName
}

export const NO_STORED_LABELS: StoredLabels = { cli: {}, ansible: {} }

/** For one key of one node, an earlier source overrides a later one. */
export const LABEL_SOURCES = ['cli', 'ansible', 'netq.yml'] as const
type LabelSource = (typeof LABEL_SOURCES)[number]

export interface SourcedLabels {
  readonly source: LabelSource
  readonly labels: Labels
}

/** Labels by hostname, in order of precedence. A name that belongs to no agent stands for itself. */
export type LabelAssignment = ReadonlyMap<string, readonly SourcedLabels[]>

/**
 * Maps a stored name to its agent's hostname, which may have a domain more or less. A name stays as it is
 * if it has no agent, or if the match is ambiguous.
 */
export function createNameResolver(byName: LabelsByName, hostnames: readonly string[]) {
  const resolver = new HostResolver(hostnames, () => Object.keys(byName))
  return (name: string): string => resolver.resolve(name) ?? name
}

/** @param hostnames those of all agents */
export function assignLabels(stored: StoredLabels, hostnames: readonly string[]): LabelAssignment {
  const assignment = new Map<string, SourcedLabels[]>()
  for (const source of ['cli', 'ansible'] as const) {
    const resolve = createNameResolver(stored[source], hostnames)
    const entries = Object.entries(stored[source]).map(([name, labels]) => ({
      name,
      labels,
      host: resolve(name),
    }))
    // The exact name overrides another spelling.
    entries.sort((a, b) => Number(b.name === b.host) - Number(a.name === a.host))
    for (const { host, labels } of entries)
      assignment.set(host, [...(assignment.get(host) ?? []), { source, labels }])
  }
  return assignment
}

/**
 * Moves a node's labels to its new name. Those that were set for that name in advance take precedence.
 * @returns undefined if it has none
 */
export function moveLabels(
  stored: StoredLabels,
  hostnames: readonly string[],
  from: string,
  to: string,
): StoredLabels | undefined {
  const own = assignLabels(stored, hostnames).get(from)
  if (!own) return undefined
  const move = (source: keyof StoredLabels): LabelsByName => {
    const labels = mergeLabels(own.filter((entry) => entry.source === source))
    const resolve = createNameResolver(stored[source], hostnames)
    const others = Object.entries(stored[source]).filter(([name]) => resolve(name) !== from)
    return { ...Object.fromEntries(others), ...(labels && { [to]: { ...labels, ...stored[source][to] } }) }
  }
  return { ...stored, cli: move('cli'), ansible: move('ansible') }
}

/** @param reported the labels in the node's netq.yml */
export function listLabelSources(
  assignment: LabelAssignment,
  hostname: string,
  reported?: Labels,
): readonly SourcedLabels[] {
  const stored = assignment.get(hostname) ?? []
  return reported ? [...stored, { source: 'netq.yml', labels: reported }] : stored
}

/** Returns the labels in effect, sorted by key, or undefined if there are none. */
export function mergeLabels(sources: readonly SourcedLabels[]): Labels | undefined {
  if (sources.length === 0) return undefined
  const merged = new Map(sources.toReversed().flatMap(({ labels }) => Object.entries(labels)))
  return Object.fromEntries([...merged].sort(([a], [b]) => (a < b ? -1 : 1)))
}

/** Keeps the valid labels of a heartbeat, up to the limit. Returns undefined if there are none. */
export function parseReportedLabels(reported: unknown): Labels | undefined {
  if (typeof reported !== 'object' || reported === null) return undefined
  const valid = Object.entries(reported).filter(([key, value]) => isValidLabel(key, value))
  return valid.length === 0 ? undefined : Object.fromEntries(valid.slice(0, MAX_LABELS))
}
