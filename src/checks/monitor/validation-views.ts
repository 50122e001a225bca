import { formatSubject, type Verdict } from '../../protocol/checks/verdict-record.ts'
import { ApiError } from '../../protocol/messages/errors.ts'
import type { AgentRecord } from '../../protocol/read-model.ts'
import { TRACE_RULE_PREFIX } from '../../settings/intent/schema.ts'
import { TRACE_CHECK } from '../../settings/validations/saved-trace.ts'
import { formatValidationArguments, type ScheduledValidation } from '../../settings/validations/schema.ts'
import { getStringArgument } from '../../tables/core/filters.ts'
import { selectHosts, selectTests } from '../engine/selection.ts'
import type { CheckDefinition, CheckTest } from '../engine/types.ts'
import { isIntentTest } from '../flows/intent-rules.ts'
import { formatTraceKey, type TraceTally } from '../flows/trace-results.ts'
import { type CheckTally, sumTallies, type TestTally } from './test-tally.ts'

/** The outcome of a test on all nodes, and on each list of `hostnames` that a validation has. */
export interface ViewedOutcome extends TestTally {
  readonly byHostList: ReadonlyMap<string, TestTally>
  /** Only of the test of the intent. */
  readonly byTrace?: ReadonlyMap<string, TraceTally>
}

export interface ViewedTest {
  readonly check: CheckDefinition
  readonly test: CheckTest
  /** Undefined until it has run. */
  readonly outcome: ViewedOutcome | undefined
  /** False if the outcome may no longer hold. */
  readonly isCurrent: boolean
}

const toUnknown = (what: string): CheckTally => ({
  verdict: 'unknown',
  judged: 0,
  failed: 0,
  unknown: 0,
  what,
})
const getHostList = ({ args }: ScheduledValidation) => getStringArgument(args, 'hostnames')

/** Derives the verdicts of the validations from the outcomes of the tests. */
export class ValidationViews {
  private validations: readonly ScheduledValidation[] = []
  /** By name. A sum is kept, because a test can have tens of thousands of unknown findings. */
  private sums = new Map<string, { readonly tallies: readonly TestTally[]; readonly sum: CheckTally }>()

  /** Returns a signature that changes if the tests must run again. */
  update(validations: readonly ScheduledValidation[]): string {
    this.validations = validations
    const names = new Set(validations.map(({ name }) => name))
    this.sums = new Map([...this.sums].filter(([name]) => names.has(name)))
    return JSON.stringify(this.validations.filter(getHostList).map(({ check, args }) => [check, args]))
  }

  /** Lists the hosts on which the tests of a check must be counted apart, by the text that selects them. */
  listHostSelections(check: string, agents: readonly AgentRecord[]): Map<string, string[]> {
    const selections = new Map<string, string[]>()
    for (const validation of this.validations) {
      const list = validation.check === check ? getHostList(validation) : undefined
      if (list === undefined || selections.has(list)) continue
      const selected = catchRefusal(() => selectHosts(agents, validation.args))
      if (selected instanceof ApiError) continue
      selections.set(list, [...selected.hostnames, ...selected.unknownHosts])
    }
    return selections
  }

  /** Returns the verdicts by subject. */
  listVerdicts(listTests: (check: string) => readonly ViewedTest[]): Record<string, Verdict> {
    const entries = this.validations.map((validation): [string, Verdict] => {
      const { name, check, every } = validation
      const found =
        check === TRACE_CHECK
          ? findTraceResult(validation, listTests('reachability'))
          : catchRefusal(() => this.evaluate(validation, listTests(check)))
      const tally = found instanceof ApiError ? toUnknown(found.message) : found
      const asked = formatValidationArguments(validation)
      return [formatSubject(name), { check, every, ...(asked && { asked }), ...tally }]
    })
    return Object.fromEntries(entries)
  }

  private evaluate(validation: ScheduledValidation, tests: readonly ViewedTest[]): CheckTally {
    const check = tests[0]?.check
    // Its input is missing, such as the blueprint.
    if (!check) return toUnknown('there is nothing to check')
    const list = getHostList(validation)
    if (list !== undefined && check.target === 'servers') return toUnknown('this check takes no hostnames')
    // Throws for an invalid list.
    selectHosts([], validation.args)
    const isSelected = selectTests(check, validation.args)
    const selected = tests.filter(({ test }) => isSelected(check.tests.indexOf(test)))
    const tallies = selected.flatMap(
      ({ outcome }) => (list === undefined ? outcome : outcome?.byHostList.get(list)) ?? [],
    )
    const sum = this.sum(validation.name, check, tallies)
    if (sum.verdict === 'failed') return sum
    if (tallies.length < selected.length) return toUnknown('not run yet')
    const late = selected.find(({ isCurrent }) => !isCurrent)
    return late ? toUnknown(`the test ${late.test.name} has no current result`) : sum
  }

  private sum(name: string, check: CheckDefinition, tallies: readonly TestTally[]): CheckTally {
    const known = this.sums.get(name)
    if (known?.tallies.length === tallies.length && known.tallies.every((one, i) => one === tallies[i]))
      return known.sum
    const sum = sumTallies(check, tallies)
    this.sums.set(name, { tallies, sum })
    return sum
  }
}

function findTraceResult({ name, created }: ScheduledValidation, tests: readonly ViewedTest[]): CheckTally {
  const intent = tests.find(({ test }) => isIntentTest(test))
  const tally = intent?.outcome?.byTrace?.get(formatTraceKey(TRACE_RULE_PREFIX + name, created))
  if (!intent || !tally) return toUnknown('not run yet')
  const isShown = intent.isCurrent || tally.verdict === 'failed'
  return isShown ? tally : toUnknown(`the test ${intent.test.name} has no current result`)
}

/** A stored validation may have arguments that `netq check` refuses, such as the number of no test. */
function catchRefusal<T>(select: () => T): T | ApiError {
  try {
    return select()
  } catch (error) {
    if (error instanceof ApiError) return error
    throw error
  }
}
