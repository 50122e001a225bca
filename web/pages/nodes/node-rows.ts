/* Builds, searches and sorts the rows of the list of nodes. */

import { naturalCompare } from '../../../src/base/text/format/natural-sort.ts'
import { formatLabels } from '../../../src/base/text/net/labels.ts'
import { createNodeMatcher, isLabelSelector } from '../../../src/base/text/net/node-selector.ts'
import { compileTextSearch } from '../../../src/base/text/net/typed-address.ts'
import type { ApiAlert } from '../../../src/protocol/alerts/api-alerts.ts'
import type { NodeRecord } from '../../../src/protocol/query/node-records.ts'
import {
  type Evidence,
  evaluateHealth,
  groupAlertsByHost,
  type NodeHealth,
  rankHealth,
} from './node-health.ts'

const ROLES_BY_TIER = ['server', 'leaf', 'spine', 'superspine']

export interface NodeRow extends NodeRecord {
  readonly health: NodeHealth
  /** The open ones, worst first. */
  readonly alerts: readonly ApiAlert[]
  /** True if `role` comes from the cabling, for lack of a label. */
  readonly isRoleInferred: boolean
}

export function buildNodeRows(
  nodes: readonly NodeRecord[],
  openAlerts: readonly ApiAlert[],
  tiers: readonly { readonly hostname: string; readonly tier: number | null }[],
  evidence: Evidence,
): NodeRow[] {
  const alertsByHost = groupAlertsByHost(openAlerts)
  const tiersByHost = new Map(tiers.map(({ hostname, tier }) => [hostname, tier]))
  return nodes.map((node) => {
    const alerts = alertsByHost.get(node.hostname) ?? []
    const role = node.role ?? ROLES_BY_TIER[tiersByHost.get(node.hostname) ?? -1] ?? null
    const health = evaluateHealth(node, alerts, evidence)
    return { ...node, role, isRoleInferred: role !== node.role, alerts, health }
  })
}

export const needsAttention = ({ health, status }: NodeRow): boolean =>
  health.level === 'bad' || health.level === 'warning' || status !== 'Fresh'

/** Selects the rows that contain all the words, or that match a label selector. */
export function searchRows(rows: readonly NodeRow[], find: string): readonly NodeRow[] {
  const text = find.trim()
  if (text === '') return rows
  if (isLabelSelector(text)) return rows.filter(createNodeMatcher(text))
  const matchers = text.split(/\s+/).map(compileTextSearch)
  return rows.filter(
    ({ hostname, health, role, addresses, model, os, labels, version, device, unaccepted }) => {
      const fields = [
        hostname,
        health.label,
        role,
        model,
        os,
        formatLabels(labels),
        version,
        device && 'polled',
        unaccepted && 'unaccepted',
      ]
      const searched = [...fields, ...addresses.map(({ address }) => address)].join(' ').toLowerCase()
      return matchers.every((matches) => matches(searched))
    },
  )
}

/** A request is first, because nothing else shows that it waits, and an outage can fill a page. */
const rankUrgency = (row: NodeRow): number => (row.asking ? -1 : rankHealth(row.health))

const SORT_KEYS = {
  hostname: (row) => row.hostname,
  health: rankUrgency,
  role: (row) => row.role,
  addresses: (row) => row.addresses[0]?.address ?? null,
  platform: (row) => [row.os, row.model].join(' ').trim() || null,
  alerts: (row) => -row.alerts.length,
  version: (row) => row.version,
  ntpSync: (row) => row.ntpSync,
  sysUptime: (row) => row.sysUptime && -row.sysUptime,
  agentUptime: (row) => row.agentUptime && -row.agentUptime,
  lastChanged: (row) => row.lastChanged && -row.lastChanged,
} as const satisfies Record<string, (row: NodeRow) => string | number | null>

export type ColumnKey = keyof typeof SORT_KEYS

export interface SortOrder {
  readonly key: ColumnKey
  readonly isDescending: boolean
}

/** Reads `role` or `-role`. Anything else puts the problems first. */
export function parseSortOrder(text: string): SortOrder {
  const key = text.replace(/^-/, '')
  return Object.hasOwn(SORT_KEYS, key)
    ? { key: key as ColumnKey, isDescending: key !== text }
    : { key: 'health', isDescending: false }
}

/** Rows without a value are last, and equal ones keep their order. */
export function sortRows(rows: readonly NodeRow[], { key, isDescending }: SortOrder): NodeRow[] {
  const compare = (a: string | number | null, b: string | number | null): number => {
    if (a === null || b === null) return Number(a === null) - Number(b === null)
    const order = typeof a === 'number' ? a - Number(b) : naturalCompare(a, String(b))
    return isDescending ? -order : order
  }
  return rows.toSorted((a, b) => compare(SORT_KEYS[key](a), SORT_KEYS[key](b)))
}
