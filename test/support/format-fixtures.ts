import { once } from 'node:events'
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { expect, onTestFinished } from 'vitest'
import { Agent } from '../../src/agent/agent.ts'
import type { Logger } from '../../src/base/platform/log.ts'
import { type InstallPaths, resolvePaths } from '../../src/base/platform/paths.ts'
import type { StorageFormat } from '../../src/base/platform/storage-format.ts'
import { readStateAt } from '../../src/history/read/point-in-time-reader.ts'
import { HistoryDb } from '../../src/history/storage/history-db.ts'
import { BEGIN_MS, CHANGES, END_MS, GAP, replayLinks } from './history-scenario.ts'

export const FIXTURES = join(import.meta.dirname, '../fixtures/formats')

/** The paths of an empty machine that is removed when the test ends. */
export function createRoot(): InstallPaths {
  const root = mkdtempSync(join(tmpdir(), 'formats-'))
  onTestFinished(() => rmSync(root, { recursive: true, force: true }))
  return resolvePaths(root)
}

export function createLog(): Logger & { readonly lines: string[] } {
  const lines: string[] = []
  const record = (line: string) => void lines.push(line)
  return { lines, debug: () => {}, info: record, warning: record, error: record }
}

export function writeWithParents(path: string, content: string | Uint8Array): void {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, content)
}

/** The bytes of every file below a directory, in base64, by path. */
export function readTree(directory: string): Record<string, string> {
  const files = readdirSync(directory, { recursive: true, withFileTypes: true }).filter((one) => one.isFile())
  const paths = files.map(({ parentPath, name }) => join(parentPath, name))
  return Object.fromEntries(paths.map((path) => [path, readFileSync(path, 'base64')]))
}

/** A machine with the files that 4e69027 wrote for these formats. */
export function createRootWith(...formats: StorageFormat[]): InstallPaths {
  const paths = createRoot()
  for (const format of formats) cpSync(join(FIXTURES, format, '1/4e69027'), paths.root, { recursive: true })
  return paths
}

export const readJson = (path: string) => JSON.parse(readFileSync(path, 'utf8'))

/** Starts and stops an agent, which reads agent.json and writes it again. Its servers hang up on it. */
export async function restartAgent(
  paths: InstallPaths,
  servers: readonly string[],
  log = createLog(),
): Promise<void> {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const readings = () => ({ start: () => {}, readAll: () => {}, stop: async () => {} })
  const agent = new Agent({
    paths,
    servers,
    port,
    log,
    createSource: readings,
    host: 'leaf01',
    machineId: 'machine-1',
    heartbeatMs: 1000,
  })
  agent.start()
  await agent.stop()
}

export function installHistory(path: string, version: number): void {
  const directory = join(FIXTURES, 'history', String(version))
  const [commit = ''] = readdirSync(directory)
  writeWithParents(path, gunzipSync(readFileSync(join(directory, commit, 'history.db.gz'))))
}

/** Asserts that the database holds everything that the history fixtures were generated from. */
export function expectScenarioHistory(path: string): void {
  const file = new HistoryDb(path, true)
  try {
    for (const { host, at } of CHANGES.filter((_, index) => index % 13 === 0))
      expect(readStateAt(file, host, 'link', at)).toEqual(replayLinks(host, at))
    expect(file.metadata.readStartTime()).toBe(BEGIN_MS)
    expect(file.metadata.readCheckpoint()).toMatchObject({ cursor: `${CHANGES.at(-1)!.at}-0`, until: END_MS })
    expect(file.metadata.readGaps()).toEqual([GAP])
    expect(file.metadata.readLimits()).toEqual({ 'past-days': '7' })
    expect([...file.agents.readAllAt(END_MS).keys()]).toEqual(['leaf01', 'leaf02'])
  } finally {
    file.close()
  }
}
