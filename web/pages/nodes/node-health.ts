/* Combines a node's reporting with its alerts. */

import { type ApiAlert, isSevere } from '../../../src/protocol/alerts/api-alerts.ts'
import type { NodeRecord } from '../../../src/protocol/query/node-records.ts'
import { listVictims } from '../../lib/alert-subjects.ts'
import { type CellLevel, LEVEL_ORDER } from '../../lib/table/status.ts'

export interface NodeHealth {
  readonly level: CellLevel
  readonly label: string
}

/**
 * How far the absence of problems can be trusted. `stale`: the nodes could not be read lately. `unevaluated`:
 * alerts may be missing. `truncated`: an alert does not name all its nodes. `past`: the history does not
 * record whether they were evaluated.
 */
export type Evidence = 'complete' | 'past' | 'unevaluated' | 'truncated' | 'stale'

const HEALTH_WITHOUT_FINDINGS: Readonly<Record<Evidence, NodeHealth>> = {
  complete: { level: 'good', label: 'Healthy' },
  past: { level: 'unused', label: 'Reporting' },
  unevaluated: { level: 'unknown', label: 'Reporting' },
  truncated: { level: 'unknown', label: 'Reporting' },
  stale: { level: 'unknown', label: 'Unknown' },
}

/** Returns the alerts of each node that they name or cut off, in their given order. */
export function groupAlertsByHost(alerts: readonly ApiAlert[]): ReadonlyMap<string, readonly ApiAlert[]> {
  const byHost = new Map<string, ApiAlert[]>()
  for (const alert of alerts) {
    const { hostname, cause, conditions } = alert
    const named = conditions.flatMap((condition) => [condition.hostname, condition.peer])
    for (const name of new Set([hostname, cause?.hostname, ...listVictims(alert), ...named]))
      if (name) byHost.set(name, [...(byHost.get(name) ?? []), alert])
  }
  return byHost
}

/** True if the alert may leave out a node. Its details come last, and only repeat the other conditions. */
export function omitsNodes(alert: ApiAlert): boolean {
  const { omittedConditions, conditions, affectedCount = 0 } = alert
  return (omittedConditions > 0 && !conditions.at(-1)?.detail) || listVictims(alert).length < affectedCount
}

function describeAlert(alert: ApiAlert, hostname: string): NodeHealth {
  if (alert.culprit !== hostname) return { level: 'warning', label: 'Affected' }
  return isSevere(alert) ? { level: 'bad', label: 'Fault' } : { level: 'warning', label: 'Warning' }
}

export const rankHealth = ({ level }: NodeHealth): number => LEVEL_ORDER.indexOf(level)

/** @param alerts the node's open alerts */
export function evaluateHealth(
  node: NodeRecord,
  alerts: readonly ApiAlert[],
  evidence: Evidence,
): NodeHealth {
  const findings = [
    ...node.problems.flatMap(({ level, title }) => (level === 'hint' ? [] : { level, label: title })),
    ...alerts.map((alert) => describeAlert(alert, node.hostname)),
  ]
  return findings.sort((a, b) => rankHealth(a) - rankHealth(b))[0] ?? HEALTH_WITHOUT_FINDINGS[evidence]
}
