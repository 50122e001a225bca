import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import { resolvePaths } from '../../../src/platform/paths.ts'
import { formatTable } from '../../../src/text/format/table.ts'
import { Daemon } from '../../support/cli/daemon.ts'
import { Program } from '../../support/cli/program.ts'
import { Terminal } from '../../support/cli/terminal.ts'
import { until } from '../../support/until.ts'

let program: Program
let lines = 0
beforeAll(async () => {
  program = Program.make()
  await Daemon.listen(resolvePaths(program.root).netqdSocket, (_asked, response) => {
    const rows = Array.from({ length: lines }, (_, line) => [`swp${line}`, line === 2 ? 'down' : 'up'])
    response.end(formatTable(['Interface', 'State'], rows))
  })
})
afterAll(() => program.remove())
beforeEach(() => {
  lines = 200
})

const on = (env: NodeJS.ProcessEnv, before = '') =>
  new Terminal(`${before}"${program.folder}/bin/netq" show interfaces; echo "status $?"`, {
    ...{ ...process.env, NETQ_ROOT: program.root, NETQ_DEMO: '', TERM: 'xterm', PAGER: undefined },
    ...env,
  })

it('what is longer than the terminal is shown a screen at a time, until who reads has seen enough', async () => {
  const terminal = on({})
  await until('a screen', () => terminal.shown.includes('swp15 '))
  terminal.type(' ')
  await until('the next', () => terminal.shown.includes('swp35 '))
  expect(terminal.shown).not.toContain('swp60 ')
  terminal.type('q')
  await terminal.ended
  expect(terminal.shown).toMatch(/status 0\n$/)
  expect(terminal.shown).not.toContain('swp60 ')
})

it.each([
  ['PAGER=cat', { PAGER: 'cat' }, ''],
  ['no less', {}, 'PATH=/nowhere '],
])('with %s the terminal has it all', async (_, env, before) => {
  const terminal = on(env, before)
  await terminal.ended
  expect(terminal.shown).toMatch(/swp0 +up\n.*swp199 +up\nstatus 0\n$/s)
})

it('what is wrong is red where the terminal has colours, and NO_COLOR refuses them', async () => {
  lines = 4
  // Node takes what a CI run shows for a terminal without colours.
  const [coloured, plain] = [on({ NO_COLOR: undefined, CI: undefined }), on({ NO_COLOR: '1' })]
  await Promise.all([coloured.ended, plain.ended])
  expect(coloured.shown).toContain('swp1         up\nswp2         \x1b[31mdown\x1b[0m\nswp3         up\n')
  expect(plain.shown).toContain('swp2         down\n')
})
