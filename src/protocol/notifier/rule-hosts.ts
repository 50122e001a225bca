import { createNodeMatcher, isLabelSelector, type LabeledNode } from '../../base/text/net/node-selector.ts'
import { isFullRegexMatch } from '../../base/text/parse/regex.ts'
import type { FilterRule } from '../alerts/notifications.ts'

/** Returns the nodes that the `hostname` of a valid rule matches; all of them if it has none. */
export function selectRuleHosts(
  { hostname: pattern = '.*' }: FilterRule,
  nodes: readonly LabeledNode[],
): string[] {
  const matches = isLabelSelector(pattern)
    ? createNodeMatcher(pattern)
    : ({ hostname }: LabeledNode) => isFullRegexMatch(`(?i)${pattern}`, hostname)
  return nodes.filter(matches).map(({ hostname }) => hostname)
}
