import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { EXIT_LINE_PREFIX } from '../../../../src/protocol/cluster/local-api.ts'
import { FakeDaemon } from '../../../support/cli/daemon.ts'
import { TestCheckout } from '../../../support/cli/program.ts'
import { PseudoTerminal } from '../../../support/cli/terminal.ts'
import { until } from '../../../support/until.ts'

const SECRET = 'sixteen-characters'
const URL = 'https://noc.example.net/netq'

let checkout: TestCheckout
let ctsAuth: FakeDaemon
let failedTestCount: number
let weaknesses: string[]

/** Returns the text and the exit status of a fake cts-auth. */
function respond(path: string): [string, number] {
  if (path === '/v1/enrollment/show') return ['{"enrolment":"open"}', 0]
  if (path === '/v1/check') return ['{"state":"in order","exit":0,"reasons":[]}', 0]
  if (path === '/v1/security/show')
    return [JSON.stringify({ findings: weaknesses.map((status) => ({ status })) }), 0]
  return path === '/v1/notifier/test' && failedTestCount-- > 0 ? ['The test failed.', 1] : ['Done.', 0]
}

beforeAll(() => {
  checkout = TestCheckout.create()
})
afterAll(() => checkout.remove())
beforeEach(async () => {
  failedTestCount = 0
  ctsAuth = await FakeDaemon.listen(resolvePaths(checkout.root).ctsAuthSocket, ({ path }, response) => {
    const [text, exit] = respond(path)
    response.end(`${text}\n${EXIT_LINE_PREFIX}${exit}\n`)
  })
})
afterEach(() => ctsAuth.close())

const listCommands = (output: string) => output.match(/(?<=^\$ netq ).*/gm)

/** Runs `netq setup` on a terminal, and types each answer once its prompt has appeared. */
async function converse(...dialog: [prompt: string, answer: string][]) {
  const env = { ...process.env, NETQ_ROOT: checkout.root, NETQ_DEMO: '' }
  const terminal = new PseudoTerminal(`${join(checkout.directory, 'bin/netq')} setup`, env, {
    columns: 200,
    rows: 24,
  })
  let position = 0
  for (const [prompt, answer] of dialog) {
    await until(`setup asks ${prompt}`, () => {
      if (!terminal.output.includes(prompt, position)) throw new Error(terminal.output)
      return true
    })
    position = terminal.output.length
    terminal.type(`${answer}\n`)
  }
  return { status: await terminal.exited, output: terminal.output }
}

it('closes enrollment first, and repeats only the question or the step that failed', async () => {
  failedTestCount = 1
  const { status, output } = await converse(
    ['Enter to skip):', 'pigeon'],
    ['Enter to skip):', 'webhook'],
    ['URL:', 'noc.example.net'],
    ['URL:', URL],
    ['(not shown):', 'short'],
    ['(not shown):', SECRET],
    ['again? [Y/n]', ''],
    ['Enter to skip):', 'slack'],
    ['not shown):', `https://hooks.example.net/${SECRET}`],
    ['each other? [y/N]', 'maybe'],
    ['each other? [y/N]', 'y'],
    ['in use? [Y/n]', ''],
    ['Enter to skip):', ''],
    ['detect it):', '10.0.0'],
    ['detect it):', '10.0.0.5'],
  )
  expect(listCommands(output)).toEqual([
    'set enrollment token',
    'add channel webhook webhook-1',
    'test channel webhook-1',
    'add channel slack slack-1',
    'test channel slack-1',
    'set probes on',
    'set flow-learning on',
    'setup node address 10.0.0.5',
  ])
  expect([status, output.includes(URL), output.includes(SECRET)]).toEqual([0, true, false])
})

it('leaves flow learning off if the answer is no', async () => {
  const { status, output } = await converse(
    ['Enter to skip):', ''],
    ['each other? [y/N]', ''],
    ['in use? [Y/n]', 'n'],
    ['Enter to skip):', ''],
    ['detect it):', ''],
  )
  expect([status, listCommands(output)]).toEqual([0, ['set enrollment token', 'setup node']])
})

it('stops when a question is canceled', async () => {
  const { status, output } = await converse(['Enter to skip):', '\x04'])
  expect(output).toContain('canceled')
  expect([status, listCommands(output)]).toEqual([1, ['set enrollment token']])
})

it('without a terminal, asks nothing, and stops at a test that fails', async () => {
  expect(listCommands((await checkout.run(['setup'])).out)).toEqual(['set enrollment token', 'setup node'])
  failedTestCount = 1
  const { status, out } = await checkout.run(['setup', 'slack', URL, 'probes'])
  expect([status, listCommands(out)]).toEqual([
    1,
    ['set enrollment token', 'add channel slack slack-1', 'test channel slack-1'],
  ])
})

it('refuses an invalid flag before it changes anything', async () => {
  const { status, err } = await checkout.run(['setup', 'webhook', URL, 'secret', 'short', 'yes'])
  expect([status, ctsAuth.requests]).toEqual([1, []])
  expect(err).toMatch(/16 or more characters\. Nothing was changed/)
})

it('netq status has one line while a setting is weak, and the same exit status', async () => {
  weaknesses = ['unknown']
  const strong = await checkout.run(['status'])
  weaknesses = ['weak', 'unknown', 'weak']
  expect(await checkout.run(['status'])).toEqual({
    ...strong,
    out: `${strong.out}\nSecurity: 2 weak settings. For the fixes, run: netq config ts show security\n`,
  })
})

it('netq status counts what is in effect, and names the command that lists each kind', async () => {
  let inEffect = { acknowledgments: 0, silences: 0, acceptances: 0 }
  const netqd = await FakeDaemon.listen(resolvePaths(checkout.root).netqdSocket, (_, response) =>
    response.end(JSON.stringify({ alerts: [], agents: [], evaluation: null, inEffect })),
  )
  onTestFinished(() => netqd.close())
  expect((await checkout.run(['status'])).out).not.toContain('In effect')
  inEffect = { acknowledgments: 1, silences: 2, acceptances: 3 }
  expect((await checkout.run(['status'])).out).toContain(`
In effect
  1 acknowledgment: netq show alerts acknowledged
  2 active silences: netq show silences
  3 acceptances: netq show acceptances
`)
  expect(JSON.parse((await checkout.run(['status', 'json'])).out).inEffect).toEqual(inEffect)
})

it('netq status has one line for what is not watched, and the same exit status', async () => {
  let settings: object = { flowLearningOn: true, probesOn: true }
  const netqd = await FakeDaemon.listen(resolvePaths(checkout.root).netqdSocket, (_, response) =>
    response.end(JSON.stringify({ alerts: [], agents: [], evaluation: null, ...settings })),
  )
  onTestFinished(() => netqd.close())
  weaknesses = []
  const watched = await checkout.run(['status'])
  expect(watched.out).not.toContain('Not watched')
  const ports = 'undeclared TCP ports (netq set flow-learning on)'
  const paths = 'paths by ping (netq set probes on)'
  for (const [given, text] of [
    [{ flowLearningOn: false, probesOn: false }, `${ports}, ${paths}`],
    // A server of release 0.4.0 does not say whether it learns flows.
    [{ probesOn: false }, paths],
    [{ flowLearningOn: false, probesOn: true }, ports],
  ] as const) {
    settings = given
    expect(await checkout.run(['status'])).toEqual({
      ...watched,
      out: `${watched.out}\nNot watched: ${text}\n`,
    })
  }
  expect(JSON.parse((await checkout.run(['status', 'json'])).out).notWatched).toEqual([
    { subject: 'undeclared TCP ports', command: 'netq set flow-learning on' },
  ])
})
