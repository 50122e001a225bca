import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll } from 'vitest'
import { ensureUmlImage } from '../../lab/machines/uml/image.ts'
import { UmlMachine } from '../../lab/machines/uml/machine.ts'
import { packageFile, saveLogsOnFailure } from './machines.ts'
import { until } from './until.ts'

/** Processes start 6-15 times more slowly in User-mode Linux. */
export const LONG_MS = 120_000

/** Boots the server ts01, with both packages and no network, for the tests of a suite. */
export function useUmlServer(onBoot: (machine: UmlMachine) => void): void {
  let folder = ''
  let machine: UmlMachine
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'k-'))
    const image = ensureUmlImage([packageFile('netq-agent'), packageFile('netq-ts')])
    const self = { name: 'ts01', address: '10.0.0.5' }
    machine = new UmlMachine({ ...self, image, folder: join(folder, 'ts01'), hosts: [self] })
    await machine.boot()
    onBoot(machine)
  }, 600_000)

  afterAll(() => {
    machine?.remove()
    rmSync(folder, { recursive: true, force: true })
  })

  saveLogsOnFailure(() => [machine])
}

/** Waits until the output of a netq command has all these lines. */
export async function waitForOutput(
  machine: UmlMachine,
  what: string,
  words: readonly string[],
  lines: readonly RegExp[],
): Promise<void> {
  await until(
    what,
    async () => {
      const { out, err } = await machine.system('netq', ...words)
      const missing = lines.filter((line) => !line.test(out))
      if (missing.length > 0) throw new Error(`no ${missing.join(', ')} in:\n${out}${err}`)
      return true
    },
    LONG_MS,
  )
}
