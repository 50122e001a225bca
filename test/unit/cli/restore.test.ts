import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { restoreCommands } from '../../../src/cli/commands/restore.ts'

test('a restore reads its identity file once for the plan and the confirmation, because it may be a pipe', () => {
  const command = restoreCommands['config ts restore <file> identity <identity-file> [yes]']!
  const directory = mkdtempSync(join(tmpdir(), 'id-'))
  const args = { file: 'backup', 'identity-file': join(directory, 'key') }
  writeFileSync(args['identity-file'], 'key')
  const plan = command.body!(args)
  rmSync(directory, { recursive: true })
  expect([plan, command.body!({ ...args, yes: true })]).toEqual(
    Array(2).fill({ file: 'backup', privateKey: 'key' }),
  )
})
