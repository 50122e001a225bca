import { ApiError, apiErrors } from '../../../model/messages/errors.ts'
import { queryWarnings, type Warning } from '../../../model/messages/warnings.ts'
import type { AgentRecord } from '../../../model/queries/store-reader.ts'
import { stringArgument } from '../../../tables/core/filters.ts'
import { naturalCompare } from '../../../text/format/natural-sort.ts'
import { truncatePrintable } from '../../../text/format/table.ts'
import { createHostMatcher } from '../../../text/net/hostname.ts'
import { isInRanges } from '../../../text/parse/ranges.ts'
import { createHostFilter, type QueryParams } from '../../core/handler.ts'
import type { Check } from './types.ts'

/** Whether a test of a check is asked for, by its number. */
export type AsksTest = (number: number) => boolean

/**
 * The tests that `include` and `exclude` leave of a check. Throws Declined if one that is named does not
 * exist, or if none is left.
 */
export function testsAsked({ tests }: Check, { args }: QueryParams): AsksTest {
  const named = stringArgument(args, 'tests')
  const isUsual = (number: number) => {
    const asking = tests[number]?.word
    return asking === undefined || args[asking] === true
  }
  if (named === undefined) return isUsual
  const ranges = named.split(',')
  const asks = (number: number) =>
    args.exclude === true ? isUsual(number) && !isInRanges(ranges, number) : isInRanges(ranges, number)
  const known = { tests: tests.map(({ name }, number) => `${number} ${name}`) }
  const isThere = (range: string) =>
    range.split('-').every((number) => tests[Number(number)]) &&
    tests.some((_, number) => isInRanges([range], number))
  const missing = ranges.find((range) => !isThere(range))
  if (missing !== undefined)
    throw new ApiError(apiErrors.create('no-test', { test: truncatePrintable(missing), ...known }))
  if (!tests.some((_, number) => asks(number))) throw new ApiError(apiErrors.create('no-test-left', known))
  return asks
}

/** The hosts that are asked for, in natural order, and names in the list that are those of no agent. */
export function hostsAsked(
  agents: readonly AgentRecord[],
  { hostname, args }: QueryParams,
): { readonly hostnames: readonly string[]; readonly strangers: readonly string[] } {
  const list = stringArgument(args, 'hostnames')?.split(',') ?? []
  const fits = list.map(createHostMatcher)
  const names = agents.map((agent) => agent.hostname).filter(createHostFilter(hostname))
  return {
    hostnames: names
      .filter((name) => list.length === 0 || fits.some((one) => one(name)))
      .sort(naturalCompare),
    strangers: list.filter((_, i) => !names.some((name) => fits[i]!(name))),
  }
}

/** Of hosts that were not asked about nothing is said: neither that they are right, nor that they are not. */
export function notAskedNotes(judged: number, hosts: number): Warning[] {
  return judged === 0 || judged === hosts
    ? []
    : [queryWarnings.create('not-asked', { hosts: hosts - judged, of: hosts })]
}
