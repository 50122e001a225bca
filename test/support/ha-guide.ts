import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'vitest'
import type { CommandTarget } from '../../lab/machines/machine.ts'
import { until } from './until.ts'

/** One command of the NetQ HA guide. */
export interface GuideStep {
  /** The machine that runs it. */
  readonly on: string
  readonly command: string
  /** The output that the guide shows, if any. */
  readonly shown: readonly string[]
}

/** Returns the guide's commands by section heading. */
export function readGuideSections(): Map<string, GuideStep[]> {
  const text = readFileSync(join(import.meta.dirname, '../machines/ha-guide.txt'), 'utf8')
  const sections = new Map<string, GuideStep[]>()
  for (const part of text.split(/^== /m).slice(1)) {
    const [heading = '', ...lines] = part.trimEnd().split('\n')
    const steps: (GuideStep & { shown: string[] })[] = []
    for (const line of lines) {
      const [, on, command] = /^cumulus@([\w-]+):~\$ (.*)$/.exec(line) ?? []
      if (on !== undefined && command !== undefined) steps.push({ on, command, shown: [] })
      else steps.at(-1)!.shown.push(line)
    }
    sections.set(heading, steps)
  }
  return sections
}

/** Runs a command of the guide and expects the guide's output. Server tables are polled. */
export async function runGuideStep(machine: CommandTarget, { command, shown }: GuideStep): Promise<void> {
  if (command.endsWith('show server')) return expectTable(machine, shown)
  const { out, err, status } = await machine.type('cumulus', command)
  expect(`${command} on ${machine.name}: status ${status} ${status === 0 ? '' : out + err}`).toBe(
    `${command} on ${machine.name}: status 0 `,
  )
  if (shown.length > 0) expect(out.trimEnd().split('\n')).toEqual(shown)
}

/**
 * Waits until a machine shows this server table, ignoring ages and replica order. Without a table, waits
 * until all servers are ok.
 */
export async function expectTable(machine: CommandTarget, shown: readonly string[] = []): Promise<void> {
  const wanted = parseTable(shown)
  let seen = ''
  await until(`${machine.name} shows the expected servers`, async () => {
    const { out, err } = await machine.type('cumulus', 'netq config ts show server')
    seen = out + err
    const rows = parseTable(out.split('\n'))
    if (wanted.length > 0) return JSON.stringify(rows) === JSON.stringify(wanted)
    return rows.length > 1 && rows.slice(1).every((row) => row[4] === 'ok')
  }).catch((error: Error) => {
    throw new Error(`${error.message}; it shows:\n${seen}\ninstead of:\n${shown.join('\n')}`)
  })
}

/** Parses all columns but the last, and sorts comma-separated values. */
function parseTable(lines: readonly string[]): string[][] {
  return lines
    .filter((line) => /\S {2,}\S/.test(line) && !line.startsWith('---'))
    .map((line) => {
      const cells = line.trim().split(/ {2,}/).slice(0, -1)
      return cells.map((cell) => cell.split(', ').sort().join(', '))
    })
}

/** Expects that no running machine has a failed or starting unit. */
export async function expectHealthy(machines: readonly CommandTarget[]): Promise<void> {
  for (const machine of machines.filter(({ on }) => on)) {
    await until(`${machine.name} is running`, async () => {
      const { out } = await machine.system('systemctl', 'is-system-running')
      if (out.trim() === 'running') return true
      const failed = await machine.system('systemctl', 'list-units', '--failed', '--no-legend')
      const jobs = await machine.system('systemctl', 'list-jobs', '--no-legend')
      throw new Error(`${out.trim()}: ${failed.out}${jobs.out}`)
    })
  }
}
