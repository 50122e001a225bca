import type { FaultRunOptions } from './options.ts'
import type { RoundResult } from './round.ts'

/** Prints the progress and the totals of a fault injection run. */
export class RunSummary {
  private readonly options: FaultRunOptions
  private readonly startedAt = Date.now()
  private readonly out = process.stdout
  private rounds = 0
  private faults = 0
  private violations = 0
  private acknowledged = 0
  private lost = 0
  private duplicated = 0
  private rolledBack = 0
  private gap = 0
  private convergenceMs = 0
  private readonly failed: number[] = []

  constructor(options: FaultRunOptions) {
    this.options = options
  }

  print(round: number, line: string): void {
    const seconds = ((Date.now() - this.startedAt) / 1000).toFixed(1).padStart(7)
    this.out.write(`S${this.options.seed} R${round} ${seconds} s  ${line}\n`)
  }

  /** @returns true if the round passed */
  add(round: number, result: RoundResult): boolean {
    this.rounds += 1
    this.faults += result.faultsDone
    this.acknowledged += result.acknowledged
    this.lost += result.lost
    this.duplicated += result.duplicated
    this.rolledBack += result.rolledBack
    this.gap = Math.max(this.gap, result.gap)
    this.convergenceMs = Math.max(this.convergenceMs, result.convergenceMs)
    const passed = result.faults.length === 0
    const rolledBack = result.rolledBack > 0 ? `, rolled back by a restore ${result.rolledBack}` : ''
    this.print(
      round,
      `CHECK ${passed ? 'passed' : 'FAILED'}: acknowledged ${result.acknowledged}, lost ${result.lost}, duplicated ${result.duplicated}${rolledBack}, longest write gap ${result.gap} ms, converged after ${result.convergenceMs} ms`,
    )
    for (const fault of result.faults) this.print(round, `  VIOLATION ${fault}`)
    if (!passed) this.fail(round)
    return passed
  }

  /** Records a round that could not be verified. */
  recordAborted(round: number, reason: string): void {
    this.rounds += 1
    this.print(round, `  VIOLATION the round was aborted: ${reason}`)
    this.fail(round)
  }

  /**
   * @param folder directory of the failed rounds
   * @returns the exit status
   */
  end(folder: string): number {
    const { seed, devices } = this.options
    const minutes = ((Date.now() - this.startedAt) / 60_000).toFixed(0)
    this.out.write(
      `\nSeed ${seed}, ${minutes} min: ${this.rounds} rounds, ${this.faults} faults, ${this.violations} rounds with a violation.\n` +
        `Changes: acknowledged ${this.acknowledged}, lost ${this.lost}, duplicated ${this.duplicated}, rolled back by a restore ${this.rolledBack}.\n` +
        `Longest write gap ${this.gap} ms, slowest convergence ${this.convergenceMs} ms.\n`,
    )
    for (const round of this.failed)
      this.out.write(
        `Round ${round} failed: journals, logs and data are in ${folder}/round-${round}. Rerun: npm run faults -- --seed ${seed} --round ${round} --rounds 1${devices > 0 ? ` --devices ${devices}` : ''}\n`,
      )
    return this.violations === 0 ? 0 : 1
  }

  private fail(round: number): void {
    this.violations += 1
    this.failed.push(round)
  }
}
