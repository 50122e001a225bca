import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { formatTable } from '../../../../src/base/text/format/table.ts'
import { skipWithout } from '../../../setup/skip.ts'
import { FakeDaemon } from '../../../support/cli/daemon.ts'
import { TestCheckout } from '../../../support/cli/program.ts'
import { PseudoTerminal } from '../../../support/cli/terminal.ts'
import { until } from '../../../support/until.ts'

let checkout: TestCheckout
let lines = 0
beforeAll(async () => {
  checkout = TestCheckout.create()
  await FakeDaemon.listen(resolvePaths(checkout.root).netqdSocket, (_recorded, response) => {
    const rows = Array.from({ length: lines }, (_, line) => [`swp${line}`, line === 2 ? 'down' : 'up'])
    response.end(formatTable(['Interface', 'State'], rows))
  })
})
afterAll(() => checkout.remove())
beforeEach(() => {
  lines = 200
})

const openTerminal = (env: NodeJS.ProcessEnv, before = '') =>
  runOnTerminal(`${before}"${checkout.directory}/bin/netq" show interfaces; echo "status $?"`, env)

const runOnTerminal = (command: string, env: NodeJS.ProcessEnv) =>
  new PseudoTerminal(command, {
    ...process.env,
    NETQ_ROOT: checkout.root,
    NETQ_DEMO: '',
    TERM: 'xterm',
    PAGER: undefined,
    ...env,
  })

it('pages long output until the user quits', async () => {
  skipWithout('less')
  const terminal = openTerminal({})
  await until('a screen', () => terminal.output.includes('swp15 '))
  terminal.type(' ')
  await until('the next', () => terminal.output.includes('swp35 '))
  expect(terminal.output).not.toContain('swp60 ')
  terminal.type('q')
  await terminal.exited
  expect(terminal.output).toMatch(/status 0\n$/)
  expect(terminal.output).not.toContain('swp60 ')
})

it.each([
  ['PAGER=cat', { PAGER: 'cat' }, ''],
  ['no less', {}, 'PATH=/nowhere '],
])('with %s, prints everything directly', async (_, env, before) => {
  const terminal = openTerminal(env, before)
  await terminal.exited
  expect(terminal.output).toMatch(/swp0 +up\n.*swp199 +up\nstatus 0\n$/s)
})

it('colors failures red, unless NO_COLOR is set', async () => {
  lines = 4
  // Node disables colors when CI is set.
  const colored = openTerminal({ NO_COLOR: undefined, CI: undefined })
  const plain = openTerminal({ NO_COLOR: '1' })
  await Promise.all([colored.exited, plain.exited])
  expect(colored.output).toContain('swp1         up\nswp2         \x1b[31mdown\x1b[0m\nswp3         up\n')
  expect(plain.output).toContain('swp2         down\n')
})

it('gives the output to a program that runs the CLI in its own process, as the demo does', async () => {
  lines = 2
  const module = join(import.meta.dirname, '../../../../lab/cluster/run-cli.ts')
  const SCRIPT = `
    const { runNetqInProcess } = await import('${module}')
    console.log(JSON.stringify((await runNetqInProcess(['show', 'interfaces'], process.env)).out))`
  const terminal = runOnTerminal(`"${process.execPath}" --input-type=module -e "$SCRIPT"`, { SCRIPT })
  await terminal.exited
  expect(terminal.output).toMatch(/^"Interface .*swp1 +up\\n"\n$/)
})
