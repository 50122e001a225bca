import type { LabeledNode } from '../../base/text/net/node-selector.ts'
import type { AgentRecord } from '../../protocol/read-model.ts'
import {
  assignLabels,
  listLabelSources,
  mergeLabels,
  type SourcedLabels,
  type StoredLabels,
} from './schema.ts'

export interface NodeLabels extends LabeledNode {
  readonly hasAgent: boolean
  /** In order of precedence. */
  readonly sources: readonly SourcedLabels[]
}

/** Lists all agents, and the names that have labels but no agent. */
export function listLabeledNodes(
  stored: StoredLabels,
  agents: readonly { readonly hostname: string; readonly info?: AgentRecord['info'] }[],
): NodeLabels[] {
  const reported = new Map(agents.map(({ hostname, info }) => [hostname, info?.labels]))
  const assignment = assignLabels(stored, [...reported.keys()])
  return [...new Set([...reported.keys(), ...assignment.keys()])].map((hostname) => {
    const sources = listLabelSources(assignment, hostname, reported.get(hostname))
    return { hostname, hasAgent: reported.has(hostname), sources, labels: mergeLabels(sources) }
  })
}

/** Lists a node's labels as one record each. */
export const listAgentLabels = ({ hostname, labels = {} }: LabeledNode) =>
  Object.entries(labels).map(([key, value]) => ({ hostname, key, value }))
