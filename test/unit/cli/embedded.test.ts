import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { buildCommands, buildEmbeddedCommands } from '../../../src/cli/commands/index.ts'
import { type CliCommand, getGrammar } from '../../../src/cli/core/command.ts'
import { runAfar } from '../../../src/cli/embedded.ts'
import { tables } from '../../../src/tables/index.ts'

let root: string
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'afar-'))
})
afterEach(() => rmSync(root, { recursive: true, force: true }))

async function typed(...words: string[]): Promise<{ said: string; exit: number }> {
  let said = ''
  const take = async (text: string | Uint8Array) => {
    said += Buffer.from(text).toString()
  }
  const exit = await runAfar(
    words,
    { root, session: 's' },
    { out: take, err: take, confirm: async () => undefined },
  )
  return { said, exit }
}

it.each([
  ['ls'],
  ['config', 'restart', 'agent'],
  ['config', 'add', 'server', '10.0.0.5'],
  ['resolve'],
  ['completion', 'bash'],
  ['config', 'ts', 'add', 'blueprint', '/etc/passwd'],
  ['show', 'agents', '--watch'],
  ['--on', 'ts01', 'show', 'agents'],
])('who types in the console does nothing with the machine of the server: %s', async (...words) => {
  const { said, exit } = await typed(...words)
  expect(said).toMatch(/^netq: /)
  expect(exit).toBe(3)
})

it('has the help of what can be typed there, and of nothing else', async () => {
  const { said, exit } = await typed('help', 'list')
  expect(exit).toBe(0)
  expect(said).toContain('netq config ts step-down')
  expect(said).not.toContain('netq config add server')
})

it('reads no file of the server for who types in the console', () => {
  const file = join(root, 'secret')
  writeFileSync(file, 'of the server alone')
  const reads = (command: CliCommand) => {
    if (!('request' in command)) return false
    const args = Object.fromEntries(getGrammar(command).values.map((name) => [name, file]))
    try {
      return JSON.stringify(command.request(args)).includes('of the server alone')
    } catch {
      // A path is no value of this one.
      return false
    }
  }
  expect(buildEmbeddedCommands(tables).filter(reads)).toEqual([])
  expect(
    buildCommands(tables)
      .filter(reads)
      .map(({ usage }) => usage),
  ).toEqual(['config ts add blueprint <file> [json]'])
})
