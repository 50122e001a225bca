import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { blueprintCommands } from '../../../../src/cli/settings/blueprint.ts'

it('names the upload limit for a blueprint that the server would not accept', () => {
  const directory = mkdtempSync(join(tmpdir(), 'blueprint-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const file = join(directory, 'topology.dot')
  const upload = (text: string) => {
    writeFileSync(file, text)
    return blueprintCommands['add blueprint <file>']!.body!({ file })
  }
  expect(upload('a'.repeat(1_990_000))).toMatchObject({ file })
  // A quote takes two bytes in the request.
  expect(() => upload('"'.repeat(1_000_000))).toThrow(
    'exceeds the upload limit of 2 MB. Nothing was changed.',
  )
})
