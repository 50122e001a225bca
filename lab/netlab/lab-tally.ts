import { formatTable } from '../../src/base/text/format/table.ts'
import type { Trial } from '../random/recording.ts'
import { type Aspect, formatSignature, type TrialScore } from '../random/score/outcome.ts'
import { listEndpointProbes, listEnds } from '../random/score/packets.ts'
import { formatShare, RunTally } from '../random/score/tally.ts'
import { replayTrial } from '../random/server/replay.ts'
import type { LabRecording } from './lab-recording.ts'

const QUESTIONS = {
  quiet: 'A healthy lab has no alert',
  hostTrace: 'A trace between healthy hosts agrees with the ping',
  loopbackTrace: 'A trace from or to a healthy loopback agrees with the ping',
  alert: 'A fault that loses pings pages',
  onePage: 'It pages once, with its cause on the changed node',
  harmless: 'A harmless fault sends no CRITICAL alert',
} as const
type Question = keyof typeof QUESTIONS

/** Replays the recordings of labs, and adds up their scores. */
export class LabTally {
  private readonly run = new RunTally()
  private readonly answers: { readonly question: Question; readonly isRight: boolean }[] = []
  private readonly counted: Pick<LabRecording, 'name' | 'statedPingCount'>[] = []
  private readonly excluded: string[] = []
  private readonly details: string[] = []

  get isAllRight(): boolean {
    return this.counted.length > 0 && this.answers.every(({ isRight }) => isRight)
  }

  exclude(name: string, problem: string): void {
    this.excluded.push(`${name} does not count: ${problem}`)
  }

  async add({ name, problem, notes, statedPingCount, trials }: LabRecording): Promise<void> {
    this.details.push(name, ...notes.map((note) => `  note: ${note}`))
    if (problem !== undefined || trials.length === 0) return this.exclude(name, problem ?? 'it took no fault')
    this.counted.push({ name, statedPingCount })
    for (const [position, trial] of trials.entries()) {
      const score = await replayTrial(trial, position === 0)
      this.run.add(trial, score)
      if (position === 0) this.addHealthy(trial, score)
      this.addFault(trial, score)
    }
  }

  format(): string {
    const rows = Object.entries(QUESTIONS).map(([key, text]) => {
      const asked = this.answers.filter(({ question }) => question === key)
      const right = asked.filter(({ isRight }) => isRight).length
      return [text, String(asked.length), String(right), formatShare(right, asked.length)]
    })
    const withPings = this.counted.filter(({ statedPingCount }) => statedPingCount > 0).length
    return [
      ...this.excluded,
      `Labs that count: ${this.counted.length}, of which ${withPings} state pings of their own.\n`,
      this.run.formatChanges(),
      this.run.formatScore(),
      formatTable(['Question', 'Asked', 'Right', 'Share'], rows),
    ].join('\n')
  }

  formatDetails(): string {
    return this.details.map((line) => `${line}\n`).join('')
  }

  private addHealthy({ facts }: Trial, score: TrialScore): void {
    const healthy = score.outcomes.filter(({ step }) => step === 0)
    const isHost = (name: string) => facts.nodes.some((node) => node.name === name && node.isHost)
    // The scorer traces the probes in this order.
    const probes = listEndpointProbes(facts)
    for (const [i, { failure }] of healthy.filter(({ aspect }) => aspect === 'trace').entries())
      this.answer(listEnds(facts, probes[i]!).every(isHost) ? 'hostTrace' : 'loopbackTrace', !failure)
    this.answer('quiet', !healthy.some(({ aspect, failure }) => aspect === 'healthy alerts' && failure))
    this.describeFailures(healthy)
  }

  private addFault({ steps }: Trial, { outcomes, changes }: TrialScore): void {
    const { node, summary } = steps[0]!.change
    const { class: changeClass, pages } = changes[0]!
    const find = (wanted: Aspect) => outcomes.find(({ aspect }) => aspect === wanted)
    this.details.push(`  ${changeClass} on ${node}: ${summary}`, ...pages.map((page) => `    page: ${page}`))
    if (changeClass === 'outage') {
      this.answer('alert', pages.length > 0)
      this.answer('onePage', pages.length === 1 && !find('cause')?.failure)
      if (pages.length > 1) this.details.push(`    several-pages: ${pages.length}`)
    }
    const harmless = find('harmless alerts')
    if (harmless) this.answer('harmless', !harmless.failure)
    this.describeFailures(outcomes.filter(({ step }) => step > 0))
  }

  private describeFailures(outcomes: TrialScore['outcomes']): void {
    const failures = outcomes.flatMap(({ failure }) => failure ?? [])
    for (const [signature, same] of Map.groupBy(failures, formatSignature))
      this.details.push(`    ${signature} (${same.length}): ${same[0]!.text}`)
  }

  private answer(question: Question, isRight: boolean): void {
    this.answers.push({ question, isRight })
  }
}
