import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { buildCommands, buildEmbeddedCommands } from '../../../src/cli/commands/index.ts'
import { type CliCommand, getGrammar } from '../../../src/cli/core/command.ts'
import { runEmbeddedCli } from '../../../src/cli/embedded.ts'
import { tables } from '../../../src/tables/index.ts'

let root: string
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'embedded-'))
})
afterEach(() => rmSync(root, { recursive: true, force: true }))

async function typed(...words: string[]): Promise<{ said: string; exit: number }> {
  let output = ''
  const collect = async (text: string | Uint8Array) => {
    output += Buffer.from(text).toString()
  }
  const exit = await runEmbeddedCli(
    words,
    { root, session: 's' },
    { out: collect, err: collect, confirm: async () => undefined },
  )
  return { said: output, exit }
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
])('the console rejects commands that act on the local machine: %s', async (...words) => {
  const { said: output, exit } = await typed(...words)
  expect(output).toMatch(/^netq: /)
  expect(exit).toBe(3)
})

it('the help lists only the commands available in the console', async () => {
  const { said: output, exit } = await typed('help', 'list')
  expect(exit).toBe(0)
  expect(output).toContain('netq config ts step-down')
  expect(output).not.toContain('netq config add server')
})

it('no console command reads a file on the server', () => {
  const file = join(root, 'secret')
  writeFileSync(file, 'server-only secret')
  const reads = (command: CliCommand) => {
    if (!('request' in command)) return false
    const args = Object.fromEntries(getGrammar(command).values.map((name) => [name, file]))
    try {
      return JSON.stringify(command.request(args)).includes('server-only secret')
    } catch {
      // This command does not accept a path as a value.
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
