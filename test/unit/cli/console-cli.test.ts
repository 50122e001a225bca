import { generateKeyPairSync } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { rootCertificates } from 'node:tls'
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import { buildCommands, buildEmbeddedCommands } from '../../../src/cli/commands/index.ts'
import { runEmbeddedAdminAction, runEmbeddedCli } from '../../../src/cli/console-cli.ts'
import { type CliCommand, getCommandGrammar } from '../../../src/cli/core/command.ts'
import { EXIT_LINE_PREFIX, EXIT_NEEDS_CONFIRMATION } from '../../../src/protocol/cluster/local-api.ts'
import type { AdminActionStep } from '../../../src/protocol/console/console-api.ts'
import { tables } from '../../../src/tables/index.ts'
import { FakeDaemon } from '../../support/cli/daemon.ts'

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
    { root, session: 's', address: '192.0.2.7' },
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
  ['mcp'],
  ['add', 'blueprint', '/etc/passwd'],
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
  // Commands that expect a certificate or a key refuse a file without one.
  const key = generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' })
  writeFileSync(file, `server-only secret\n${rootCertificates[0]}\n${key}`)
  const reads = (command: CliCommand) => {
    if (!('request' in command)) return false
    const args = Object.fromEntries(getCommandGrammar(command).values.map((name) => [name, file]))
    if ('mail-server' in args) args['mail-server'] = 'mail.example.net'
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
  ).toEqual([
    'config ts restore <file> identity <identity-file> [yes] [json]',
    'config ts restore <file> secrets-key <key-file> [identity <identity-file>] [yes] [json]',
    'config ts restore <file> replace-settings [secrets-key <key-file>] [identity <identity-file>] [yes] [json]',
    'config ts restore <file> drill [secrets-key <key-file>] [identity <identity-file>] [yes] [json]',
    'apply <file> [dry-run] [prune] [json]',
    'add intent <file> [json]',
    expect.stringMatching(/^add channel slack .* \[ca <file>\] \[json\]$/),
    expect.stringMatching(/^add channel pagerduty .* \[ca <file>\] \[json\]$/),
    expect.stringMatching(/^add channel pagerduty .* \[ca <file>\] \[json\]$/),
    expect.stringMatching(/^add channel webhook .* \[ca <file>\] \[json\]$/),
    expect.stringMatching(/^add channel email .* \[ca <file>\] \[json\]$/),
    expect.stringMatching(/^add channel alertmanager .* \[ca <file>\] \[json\]$/),
    'add blueprint <file> [json]',
    'set audit-syslog <ip> [port <1-65535>] [protocol (udp|tcp|tls)] [ca <file>] [server-name <name>] [json]',
    expect.stringMatching(/^set sso /),
    'config ts add certificate <file> key <key-file> [json]',
  ])
})

describe('an action', () => {
  const toStep = (code: string, facts = {}) => ({ code, facts, sentence: `The ${code} step ✓` })

  /** Starts a cts-auth that streams these steps, split within a line, and then this exit status. */
  async function startCtsAuth(steps: readonly object[], exit: number | undefined): Promise<FakeDaemon> {
    const daemon = await FakeDaemon.listen(resolvePaths(root).ctsAuthSocket, (_recorded, response) => {
      const bytes = Buffer.from(steps.map((step) => `${JSON.stringify(step)}\n`).join(''))
      response.write(bytes.subarray(0, -4))
      setTimeout(() => {
        response.write(bytes.subarray(-4))
        if (exit === undefined) response.socket.end()
        else response.end(`{"exit":${exit}}\n${EXIT_LINE_PREFIX}${exit}\n`)
      }, 10)
    })
    onTestFinished(() => daemon.close())
    return daemon
  }

  async function runAction(line: string, preview: boolean) {
    const steps: AdminActionStep[] = []
    const request = { words: line.split(' '), preview }
    const result = await runEmbeddedAdminAction(
      request,
      { root, session: 's', address: '192.0.2.7' },
      async (step) => {
        steps.push(step)
      },
    )
    return { ...result, steps }
  }

  it.each([
    [0, 'succeeded'],
    [1, 'failed'],
    [2, 'unknown'],
  ])('passes on the steps of cts-auth, and maps exit status %i to %s', async (exit, outcome) => {
    const steps = [toStep('waiting', { server: '10.0.0.6', seconds: 2 }), toStep('last')]
    await startCtsAuth(steps, exit)
    expect(await runAction('config ts step-down', false)).toEqual({ outcome, steps })
  })

  it('is previewed with a dry run if the command has one', async () => {
    const daemon = await startCtsAuth([toStep('plan'), toStep('dry-run')], 0)
    expect(await runAction('config ts add server a b c', true)).toEqual({
      outcome: 'previewed',
      steps: [toStep('plan')],
    })
    expect(daemon.requests[0].body).toEqual({ addresses: ['a', 'b', 'c'], dryRun: true, json: true })
  })

  it.each(['decommission leaf01', 'decommission leaf01 yes', 'decommission leaf01 purge'])(
    'is not confirmed by the preview of `%s`',
    async (line) => {
      const daemon = await startCtsAuth([toStep('plan')], EXIT_NEEDS_CONFIRMATION)
      expect(await runAction(line, true)).toEqual({ outcome: 'previewed', steps: [toStep('plan')] })
      expect(daemon.requests.map(({ body }) => body)).toEqual([{ hostname: 'leaf01', json: true }])
    },
  )

  it("carries the session and the browser's address", async () => {
    let headers = {}
    const daemon = await FakeDaemon.listen(resolvePaths(root).ctsAuthSocket, (_recorded, response) => {
      headers = response.req.headers
      response.end(`${EXIT_LINE_PREFIX}0\n`)
    })
    onTestFinished(() => daemon.close())
    const expected = { authorization: 'Bearer s', 'netq-client-address': '192.0.2.7' }
    await runAction('config ts step-down', false)
    expect(headers).toMatchObject(expected)
    headers = {}
    await typed('config', 'ts', 'step-down')
    expect(headers).toMatchObject(expected)
  })

  it('is confirmed when it is applied', async () => {
    const daemon = await startCtsAuth([toStep('done')], 0)
    expect(await runAction('decommission leaf01', false)).toMatchObject({ outcome: 'succeeded' })
    expect(daemon.requests[0].body).toEqual({ hostname: 'leaf01', yes: true, json: true })
  })

  it.each([
    ['config ts step-down', true],
    ['config ts show server', false],
    ['show agents', false],
    ['config ts step-down --help', false],
    ['add blueprint /etc/hostname', false],
  ])('`%s` with preview %s is rejected without a request', async (line, preview) => {
    const daemon = await startCtsAuth([toStep('done')], 0)
    expect(await runAction(line, preview)).toMatchObject({
      outcome: 'failed',
      steps: [{ code: 'not-understood' }],
    })
    expect(daemon.requests).toEqual([])
  })

  it('fails if cts-auth is not running', async () => {
    expect(await runAction('config ts step-down', false)).toMatchObject({
      outcome: 'failed',
      steps: [{ code: 'unanswered' }],
    })
  })

  it('has an unknown outcome if the response is interrupted', async () => {
    await startCtsAuth([toStep('first')], undefined)
    expect(await runAction('config ts step-down', false)).toMatchObject({
      outcome: 'unknown',
      steps: [toStep('first'), { code: 'said' }],
    })
  })
})
