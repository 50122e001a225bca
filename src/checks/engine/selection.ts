import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { truncatePrintable } from '../../base/text/format/table.ts'
import { bindNodeMatcher } from '../../base/text/net/node-selector.ts'
import { isInRanges } from '../../base/text/parse/number-ranges.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import type { AgentRecord } from '../../protocol/read-model.ts'
import { requireValidSelector } from '../../settings/labels/selectors.ts'
import { getStringArgument } from '../../tables/core/filters.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import type { TestSelector } from './evaluate.ts'
import type { CheckDefinition } from './types.ts'

/** Applies `include` and `exclude`. Throws if they name an unknown test or leave none. */
export function selectTests({ tests }: CheckDefinition, args: QueryArguments): TestSelector {
  const spec = getStringArgument(args, 'tests')
  const isDefault = (number: number) => {
    const keyword = tests[number]?.keyword
    return keyword === undefined || args[keyword] === true
  }
  if (spec === undefined) return isDefault
  const ranges = spec.split(',')
  const isSelected = (number: number) =>
    args.exclude === true ? isDefault(number) && !isInRanges(ranges, number) : isInRanges(ranges, number)
  const details = { tests: tests.map(({ name }, number) => `${number} ${name}`) }
  const exists = (range: string) =>
    range.split('-').every((number) => tests[Number(number)]) &&
    tests.some((_, number) => isInRanges([range], number))
  const missing = ranges.find((range) => !exists(range))
  if (missing !== undefined)
    throw new ApiError(apiErrors.create('no-test', { test: truncatePrintable(missing), ...details }))
  if (!tests.some((_, number) => isSelected(number)))
    throw new ApiError(apiErrors.create('no-test-left', details))
  return isSelected
}

/**
 * Applies `hostnames`. Returns the selected hosts in natural order, and the listed names that match no agent.
 * @param isInScope excludes further hosts
 */
export function selectHosts(
  agents: readonly AgentRecord[],
  args: QueryArguments,
  isInScope: (hostname: string) => boolean = () => true,
) {
  const list = getStringArgument(args, 'hostnames')?.split(',') ?? []
  for (const pattern of list) requireValidSelector(pattern)
  const matchers = list.map((pattern) => bindNodeMatcher(pattern, agents))
  const names = agents.map((agent) => agent.hostname).filter(isInScope)
  const isListed = (name: string) => list.length === 0 || matchers.some((matches) => matches(name))
  return {
    hostnames: names.filter(isListed).sort(naturalCompare),
    unknownHosts: list.filter((_, i) => !names.some((name) => matchers[i]!(name))),
  }
}
