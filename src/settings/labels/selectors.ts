import { toPrintable } from '../../base/text/format/table.ts'
import {
  createNodeMatcher,
  findSelectorProblem,
  isLabelSelector,
  type LabeledNode,
} from '../../base/text/net/node-selector.ts'
import { type CommandResult, commandResults } from '../../protocol/messages/command-results.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'

/** Throws ApiError for a malformed label selector. Accepts any hostname pattern. */
export function requireValidSelector(pattern: string): void {
  const problem = findSelectorProblem(pattern)
  if (problem) throw new ApiError(apiErrors.create('bad-selector', { problem: toPrintable(problem) }))
}

/** Returns the hostnames that a selector selects. Throws ApiError if it is malformed or selects none. */
export function requireSelectedHosts(selector: string, nodes: readonly LabeledNode[]): Set<string> {
  requireValidSelector(selector)
  const selected = nodes.filter(createNodeMatcher(selector)).map(({ hostname }) => hostname)
  if (selected.length === 0) throw new ApiError(apiErrors.create('no-selected-node', { selector }))
  return new Set(selected)
}

/** Says how many nodes each label selector of a new setting selects, so that a typing error shows at once. */
export function describeSelectors(
  patterns: readonly string[],
  nodes: readonly LabeledNode[],
): CommandResult[] {
  return patterns.filter(isLabelSelector).map((selector) =>
    commandResults.create('selector-matches', {
      selector,
      nodes: nodes.filter(createNodeMatcher(selector)).length,
      of: nodes.length,
    }),
  )
}
