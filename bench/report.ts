import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { availableParallelism, cpus, loadavg, totalmem } from 'node:os'
import type { CommitBuild } from '../lab/cluster/commit-build.ts'

/** Command-line options. Each benchmark has its own defaults. */
export interface BenchOptions {
  /** The parts of the benchmark to run. */
  readonly parts: readonly string[]
  readonly trials?: number
  readonly minutes?: number
  readonly agents?: number
  /** The commit to compare with. */
  readonly against?: string
  /** The build to measure in place of this one. */
  readonly build?: CommitBuild
}

export interface Bench {
  readonly usage: string
  /** How it takes `--against`: it alternates the trials itself, or is run again with the other `build`. */
  readonly comparison?: 'alternating' | 'repeated'
  run(options: BenchOptions, report: BenchReport): Promise<void>
}

interface Series {
  readonly unit: string
  readonly values: number[]
}

/**
 * Collects and prints a benchmark's samples, notes and correctness failures. The summary is the format of
 * docs/performance.md.
 */
export class BenchReport {
  private readonly series = new Map<string, Series>()
  private readonly notes: string[] = []
  /** The values that have a target, by label. */
  private readonly figures = new Map<string, { value: number; bound: number; unit: string }>()
  private readonly startedAt = new Date()
  private readonly loadBefore = loadavg()[0]!
  private failures = 0

  /** Adds a sample, for example `add('write gap, server lost', 'ms', 1873)`. */
  add(name: string, unit: string, value: number, remark = ''): void {
    const count = this.addQuietly(name, unit, value)
    printProgress(`${name} ${count}: ${formatNumber(value)} ${unit}${remark ? ` ${remark}` : ''}`)
  }

  /** Adds a sample that only the summary shows. @returns the number of samples in its series */
  addQuietly(name: string, unit: string, value: number): number {
    const series = this.series.get(name) ?? { unit, values: [] }
    this.series.set(name, series)
    return series.values.push(value)
  }

  /** Adds two samples measured side by side and their ratio, which is more stable on a loaded machine. */
  pair(name: string, value: number, baseline: string, other: number, unit: string): void {
    this.add(name, unit, value)
    this.add(baseline, unit, other)
    this.add(`${name} / ${baseline}`, 'x', value / other)
  }

  /** Adds a line to the summary. */
  note(text: string): void {
    this.notes.push(text)
    printProgress(text)
  }

  /** Reports a value against its target. A missed target does not fail the benchmark. */
  target(
    label: string,
    value: number | undefined,
    bound: number,
    unit: string,
    better: 'less' | 'more' = 'less',
  ): void {
    if (value === undefined) return
    this.figures.set(label, { value, bound, unit })
    const reached = better === 'less' ? value <= bound : value >= bound
    const sign = better === 'less' ? '<=' : '>='
    this.note(
      `target: ${label} ${sign} ${bound} ${unit}: ${formatNumber(value)}, ${reached ? 'met' : 'NOT met'}`,
    )
  }

  /** Records a correctness failure, which fails the benchmark. */
  fail(message: string): void {
    this.failures++
    this.notes.push(`FAILURE ${message}`)
    printProgress(`FAILURE ${message}`)
  }

  get failed(): boolean {
    return this.failures > 0
  }

  /** Returns the nearest-rank quantile of a series, or undefined if it has no samples. */
  quantile(name: string, fraction: number): number | undefined {
    const values = [...(this.series.get(name)?.values ?? [])].sort((a, b) => a - b)
    return values[Math.max(0, Math.ceil(fraction * values.length) - 1)]
  }

  /** Returns a Markdown table of the values that have a target, beside those of another commit. */
  compare(other: BenchReport, commit: string): string {
    const rows = [...this.figures].map(([label, { value, bound, unit }]) => {
      const earlier = other.figures.get(label)?.value
      const cells = [earlier, value, earlier ? value / earlier : undefined, bound]
      return `| ${label}, ${unit} | ${cells.map((cell) => (cell === undefined ? '-' : formatNumber(cell))).join(' | ')} |`
    })
    return `\n| measurement | ${commit} | this build | ratio | target |\n|---|---|---|---|---|\n${rows.join('\n')}\n`
  }

  /** Returns the results as Markdown. */
  summary(command: string): string {
    const rows = [...this.series].map(([name, { unit, values }]) => {
      const at = [0, 0.5, 0.9, 0.99, 1].map((fraction) => formatNumber(this.quantile(name, fraction)!))
      return `| ${name}, ${unit} | ${values.length} | ${at.join(' | ')} |`
    })
    const table =
      rows.length === 0
        ? []
        : [
            '| measurement | n | min | median | p90 | p99 | max |',
            '|---|---|---|---|---|---|---|',
            ...rows,
            '',
          ]
    return `${[
      '',
      `\`${command}\`, ${this.startedAt.toISOString().slice(0, 16).replace('T', ' ')} UTC, on ${describeMachine()}; load ${this.loadBefore.toFixed(1)} before, ${loadavg()[0]!.toFixed(1)} after:`,
      '',
      ...table,
      ...this.notes.map((fact) => `- ${fact}`),
      `- failures: ${this.failures}`,
    ].join('\n')}\n`
  }
}

export function printProgress(line: string): void {
  process.stdout.write(`  ${line}\n`)
}

/** Formats with three significant digits; integers stay exact. */
function formatNumber(value: number): string {
  if (Number.isInteger(value) || Math.abs(value) >= 1000) return String(Math.round(value))
  return String(Number(value.toPrecision(3)))
}

function describeMachine(): string {
  const system = /^PRETTY_NAME="(.*)"$/m.exec(readFileSync('/etc/os-release', 'utf8'))?.[1] ?? 'Linux'
  const redis = /v=(\S+)/.exec(execFileSync('redis-server', ['--version'], { encoding: 'utf8' }))?.[1]
  const memory = Math.round(totalmem() / 2 ** 30)
  return `${availableParallelism()} cores (${cpus()[0]!.model.trim()}), ${memory} GB, ${system}, Redis ${redis}, Node ${process.version}`
}
