import { afterAll, beforeAll, expect, it } from 'vitest'
import { resolvePaths } from '../../../src/platform/paths.ts'
import { Daemon } from '../../support/cli/daemon.ts'
import { Program } from '../../support/cli/program.ts'
import { Terminal } from '../../support/cli/terminal.ts'
import { until } from '../../support/until.ts'

let program: Program
let netqd: Daemon
let round = 0
beforeAll(async () => {
  program = Program.make()
  netqd = await Daemon.listen(resolvePaths(program.root).netqdSocket, (_asked, response) => {
    round += 1
    response.end(`${Array.from({ length: 30 }, (_, line) => `round ${round} line ${line}`).join('\n')}\n`)
  })
})
afterAll(() => program.remove())

it('--watch draws again in place, says when the answer is old, and gives the terminal back', async () => {
  const env = { ...process.env, NETQ_ROOT: program.root, NETQ_DEMO: '' }
  const terminal = new Terminal(`"${program.folder}/bin/netq" show agents --watch 1; echo "status $?"`, env)
  const seen = (text: string) => until(text, async () => terminal.shown.includes(text))
  await seen('round 2 line 0')
  expect(terminal.shown).toContain('Every 1 s: netq show agents')
  expect(terminal.shown).toContain('... and 9 lines more')
  expect(terminal.shown).not.toContain('line 25')
  expect(terminal.shown).toContain('\x1b[?25l')
  await netqd.close()
  await seen('OLD: this was answered ')
  terminal.type('\x03')
  await terminal.ended
  expect(terminal.shown).toMatch(/\x1b\[\?25h\x1b\[\?1049lstatus 3\n$|\x1b\[\?25h\x1b\[\?1049l.*status 3\n$/)
})

it.each([
  [['show', 'agents', '--watch', '0'], '`--watch` takes the seconds between two answers, from 1 to 3600'],
  [['config', 'ts', 'step-down', '--watch'], '`--watch` repeats what shows something'],
])('%j is refused', async (words, sentence) => {
  const { status, err } = await program.run(words)
  expect(status).toBe(3)
  expect(err).toContain(sentence)
})
