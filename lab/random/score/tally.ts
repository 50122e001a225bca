import { formatTable } from '../../../src/base/text/format/table.ts'
import { FEATURES } from '../network/features/index.ts'
import { type NetworkPlan, SHAPES } from '../network/plan.ts'
import type { Trial } from '../recording.ts'
import { type SavedCase, toSavedCase } from '../saved-case.ts'
import {
  type Aspect,
  FAILURE_KINDS,
  formatSignature,
  HIDDEN_ROUTER,
  type Outcome,
  type TrialScore,
} from './outcome.ts'
import { CHANGE_CLASSES } from './packets.ts'

export const formatShare = (count: number, total: number) =>
  total > 0 ? `${((100 * count) / total).toFixed(1)} %` : '-'

/** The questions by which paging is rated. */
const PAGING_ASPECTS: Readonly<Record<string, readonly Aspect[]>> = {
  'a loss of small or large packets alerts': ['alert', 'large packets only'],
  'the cause is on the changed node': ['cause'],
  'a harmless change sends no page': ['harmless alerts'],
}

function formatRight(outcomes: readonly Outcome[]): string {
  const right = outcomes.filter(({ failure }) => !failure).length
  return `${right} of ${outcomes.length} (${formatShare(right, outcomes.length)})`
}

/** Adds up the scores of a run, and keeps the smallest example of each failure. */
export class RunTally {
  readonly outcomes: Outcome[] = []
  readonly changes: TrialScore['changes'][number][] = []
  /** By signature. */
  readonly examples = new Map<string, SavedCase>()
  private readonly hidden = new Set<Outcome>()
  private overlapCount = 0

  add(trial: Trial, { outcomes, changes }: TrialScore): void {
    this.outcomes.push(...outcomes)
    this.changes.push(...changes)
    for (const outcome of outcomes) if (changes[outcome.step - 1]?.isHidden) this.hidden.add(outcome)
    this.overlapCount += Math.max(0, changes.length - 1)
    const measure = ({ trial: { steps, facts } }: SavedCase) => 100 * steps.length + facts.nodes.length
    for (const outcome of outcomes.filter(({ failure }) => failure)) {
      const signature = formatSignature(outcome.failure!)
      const example = toSavedCase(trial, outcome)
      const known = this.examples.get(signature)
      if (!known || measure(example) < measure(known)) this.examples.set(signature, example)
    }
  }

  formatChanges(): string {
    const rows = CHANGE_CLASSES.map((name) => {
      const own = this.changes.filter((change) => change.class === name)
      const losses = own.filter(({ isLoss }) => isLoss)
      return [name, own.length, losses.length, own.filter(({ isPaged }) => isPaged).length].map(String)
    })
    const table = formatTable(['Changes', 'Count', 'Lost traffic', 'Alerted'], rows)
    return `${table}${this.changes.length} changes, ${this.overlapCount} of them on top of another. The last two rows are counted apart.\n`
  }

  formatScore(): string {
    const rows = (Object.keys(FAILURE_KINDS) as Aspect[]).map((aspect) => {
      const own = this.outcomes.filter((outcome) => outcome.aspect === aspect)
      const failures = own.flatMap(({ failure }) => failure ?? [])
      const kinds = [...Map.groupBy(failures, ({ kind }) => kind)].map(
        ([kind, all]) => `${kind} ${all.length}`,
      )
      const right = own.length - failures.length
      return [
        aspect,
        String(own.length),
        String(right),
        formatShare(right, own.length),
        kinds.sort().join(', '),
      ]
    })
    const table = formatTable(['Question', 'Asked', 'Right', 'Share', 'Wrong, by kind'], rows)
    const hidden = this.outcomes.filter(({ failure }) => failure?.detail === HIDDEN_ROUTER).length
    return `${table}${hidden} of the unknown traces depend on a ${HIDDEN_ROUTER}.\n`
  }

  formatPaging(): string {
    const rows = Object.entries(PAGING_ASPECTS).map(([question, aspects]) => {
      const { seen = [], hidden = [] } = Object.groupBy(
        this.outcomes.filter(({ aspect }) => aspects.includes(aspect)),
        (outcome) => (this.hidden.has(outcome) ? 'hidden' : 'seen'),
      )
      return [question, formatRight(seen), formatRight(hidden)]
    })
    return formatTable(['Paging', 'Among monitored routers', `Behind a ${HIDDEN_ROUTER}`], rows)
  }

  /** Returns the number of failures of each signature. */
  countFailures(): Map<string, number> {
    const bySignature = Map.groupBy(
      this.outcomes.flatMap(({ failure }) => failure ?? []),
      formatSignature,
    )
    return new Map([...bySignature].map(([signature, all]) => [signature, all.length]))
  }
}

export function formatMix(plans: readonly NetworkPlan[]): string {
  const count = (matches: (plan: NetworkPlan) => boolean) => plans.filter(matches).length
  const hosts = plans.flatMap((plan) => plan.hosts).length
  const agentless = plans
    .flatMap(({ withoutAgent }) => withoutAgent)
    .filter((name) => name.startsWith('h')).length
  const parts = [
    ...SHAPES.map((shape) => [shape, count((plan) => plan.shape === shape)]),
    ...([4, 6] as const).map((version) => [
      `IPv${version}`,
      count((plan) => plan.versions.includes(version)),
    ]),
    ...FEATURES.map(({ name }) => [name, count(({ features }) => features.includes(name))]),
  ]
  const hiddenRouters = count(({ withoutAgent }) => withoutAgent.some((name) => name.startsWith('r')))
  return [
    `Seeds: ${plans.map(({ seed }) => seed).join(' ')}`,
    `Without an agent: ${agentless} of ${hosts} hosts, and a router in ${hiddenRouters} of ${plans.length} networks`,
    `Networks with: ${parts.map((part) => part.join(' ')).join(', ')}\n`,
  ].join('\n')
}
