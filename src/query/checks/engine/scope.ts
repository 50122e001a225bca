import { ApiError, apiErrors } from '../../../model/messages/errors.ts'
import { queryWarnings, type Warning } from '../../../model/messages/warnings.ts'
import type { AgentRecord } from '../../../model/queries/store-reader.ts'
import { stringArgument } from '../../../tables/core/filters.ts'
import { naturalCompare } from '../../../text/format/natural-sort.ts'
import { truncatePrintable } from '../../../text/format/table.ts'
import { createHostMatcher } from '../../../text/net/hostname.ts'
import { isInRanges } from '../../../text/parse/ranges.ts'
import { createHostFilter, type QueryParams } from '../../core/handler.ts'
import type { CheckDefinition } from './types.ts'

/** Whether a test of a check is asked for, by its number. */
export type TestSelector = (number: number) => boolean

/**
 * The tests that `include` and `exclude` leave of a check. Throws Declined if one that is named does not
 * exist, or if none is left.
 */
export function selectTests({ tests }: CheckDefinition, { args }: QueryParams): TestSelector {
  const spec = stringArgument(args, 'tests')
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

/** The hosts that are asked for, in natural order, and names in the list that are those of no agent. */
export function selectHosts(
  agents: readonly AgentRecord[],
  { hostname, args }: QueryParams,
): { readonly hostnames: readonly string[]; readonly unknownHosts: readonly string[] } {
  const list = stringArgument(args, 'hostnames')?.split(',') ?? []
  const matchers = list.map(createHostMatcher)
  const names = agents.map((agent) => agent.hostname).filter(createHostFilter(hostname))
  return {
    hostnames: names
      .filter((name) => list.length === 0 || matchers.some((matches) => matches(name)))
      .sort(naturalCompare),
    unknownHosts: list.filter((_, i) => !names.some((name) => matchers[i]!(name))),
  }
}

/** Of hosts that were not asked about nothing is said: neither that they are right, nor that they are not. */
export function buildScopeWarnings(checked: number, hosts: number): Warning[] {
  return checked === 0 || checked === hosts
    ? []
    : [queryWarnings.create('not-asked', { hosts: hosts - checked, of: hosts })]
}
