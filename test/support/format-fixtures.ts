import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { expect, onTestFinished } from 'vitest'
import { HistoryFile } from '../../src/history/file.ts'
import { stateAt } from '../../src/history/past.ts'
import type { Log } from '../../src/platform/log.ts'
import { type Paths, pathsUnder } from '../../src/platform/paths.ts'
import { BEGIN_MS, CHANGES, END_MS, GAP, replayLinks } from './history-scenario.ts'

const FIXTURES = join(import.meta.dirname, '../fixtures/formats')

/** The paths of an empty machine that is removed when the test ends. */
export function createRoot(): Paths {
  const root = mkdtempSync(join(tmpdir(), 'formats-'))
  onTestFinished(() => rmSync(root, { recursive: true, force: true }))
  return pathsUnder(root)
}

export function createLog(): Log & { readonly lines: string[] } {
  const lines: string[] = []
  const record = (line: string) => void lines.push(line)
  return { lines, debug: () => {}, info: record, warning: record, error: record }
}

function writeWithParents(path: string, content: string | Uint8Array): void {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, content)
}

export function installHistory(path: string, version: number): void {
  writeWithParents(path, gunzipSync(readFileSync(join(FIXTURES, `history/${version}/history.db.gz`))))
}

/** Asserts that the database holds everything that the history fixtures were generated from. */
export function expectScenarioHistory(path: string): void {
  const file = new HistoryFile(path, true)
  try {
    for (const { host, at } of CHANGES.filter((_, index) => index % 13 === 0))
      expect(stateAt(file, host, 'link', at)).toEqual(replayLinks(host, at))
    expect(file.begin()).toBe(BEGIN_MS)
    expect(file.marks()).toMatchObject({ cursor: `${CHANGES.at(-1)!.at}-0`, until: END_MS })
    expect(file.gaps()).toEqual([GAP])
    expect(file.limits()).toEqual({ 'past-days': '7' })
    expect([...file.agentsAt(END_MS).keys()]).toEqual(['leaf01', 'leaf02'])
  } finally {
    file.close()
  }
}
