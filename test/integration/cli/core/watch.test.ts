import { afterAll, beforeAll, expect, it } from 'vitest'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { FakeDaemon } from '../../../support/cli/daemon.ts'
import { TestCheckout } from '../../../support/cli/program.ts'
import { PseudoTerminal } from '../../../support/cli/terminal.ts'
import { until } from '../../../support/until.ts'

let checkout: TestCheckout
let netqd: FakeDaemon
let round = 0
beforeAll(async () => {
  checkout = TestCheckout.create()
  netqd = await FakeDaemon.listen(resolvePaths(checkout.root).netqdSocket, (_recorded, response) => {
    round += 1
    response.end(`${Array.from({ length: 30 }, (_, line) => `round ${round} line ${line}`).join('\n')}\n`)
  })
})
afterAll(() => checkout.remove())

it('--watch redraws in place, flags stale output, and restores the terminal', async () => {
  const env = { ...process.env, NETQ_ROOT: checkout.root, NETQ_DEMO: '' }
  const terminal = new PseudoTerminal(
    `"${checkout.directory}/bin/netq" show agents --watch 1; echo "status $?"`,
    env,
  )
  const waitForText = (text: string) => until(text, async () => terminal.output.includes(text))
  await waitForText('round 2 line 0')
  expect(terminal.output).toContain('Every 1 s: netq show agents')
  expect(terminal.output).toContain('... and 9 more lines')
  expect(terminal.output).not.toContain('line 25')
  expect(terminal.output).toContain('\x1b[?25l')
  await netqd.close()
  await waitForText('OLD: last updated ')
  terminal.type('\x03')
  await terminal.exited
  expect(terminal.output).toMatch(/\x1b\[\?25h\x1b\[\?1049lstatus 3\n$|\x1b\[\?25h\x1b\[\?1049l.*status 3\n$/)
})

it.each([
  [['show', 'agents', '--watch', '0'], 'the `--watch` interval must be 1 to 3600 seconds'],
  [['config', 'ts', 'step-down', '--watch'], '`--watch` works only with read-only commands'],
])('rejects %j', async (words, message) => {
  const { status, err } = await checkout.run(words)
  expect(status).toBe(3)
  expect(err).toContain(message)
})
