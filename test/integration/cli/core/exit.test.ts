import { generateKeyPairSync } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import type { ServerResponse } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { rootCertificates } from 'node:tls'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { buildCommands } from '../../../../src/cli/commands/index.ts'
import { type CliCommand, formatUsageLines, getCommandGrammar } from '../../../../src/cli/core/command.ts'
import { runCommandLine } from '../../../../src/cli/main.ts'
import {
  EXIT_LINE_PREFIX,
  EXIT_STATUS_HEADER,
  WARNING_HEADER,
} from '../../../../src/protocol/cluster/local-api.ts'
import type { GrammarNode } from '../../../../src/protocol/grammar/grammar.ts'
import { parseRangePlaceholder } from '../../../../src/protocol/grammar/placeholder-types.ts'
import { tables } from '../../../../src/tables/index.ts'
import { FakeDaemon } from '../../../support/cli/daemon.ts'

/** A valid sample for each typed value. */
const samples: Readonly<Record<string, string>> = {
  ip: '10.0.0.9',
  mac: '00:02:00:00:00:11',
  addresses: '10.0.0.9',
  sql: 'select 1',
  file: import.meta.filename,
  'key-file': import.meta.filename,
  'identity-file': import.meta.filename,
  'text-time': '1h',
  'text-endtime': 'now',
  span: '2h',
  start: '22:00',
  label: 'role=leaf',
  'alert-id': '7',
  retention: '7d',
  fingerprint: '0A:1B:2C:3D:4E:5F:60:71',
  '1-65535': '514',
  '1-1000000000': '5',
}

/** Returns the shortest command line that matches a grammar. */
function toShortestWords(node: GrammarNode): string[] {
  switch (node.kind) {
    case 'word':
      return [node.word]
    case 'value':
      return [samples[node.name] ?? String(parseRangePlaceholder(node.name)?.low ?? 'a1')]
    case 'sequence':
      return node.nodes.flatMap(toShortestWords)
    case 'choice':
      return toShortestWords(node.nodes[0]!)
    case 'optional':
      return []
  }
}

type Remote = Extract<CliCommand, { handledBy: 'netqd' | 'cts-auth' }>
const remote = buildCommands(tables).filter((command): command is Remote => 'request' in command)

let root: string
const getInventoryPath = () => join(root, 'inventory.json')
const getPemPath = () => join(root, 'site.pem')
beforeAll(() => {
  root = mkdtempSync(join(tmpdir(), 'exit-'))
  writeFileSync(
    getInventoryPath(),
    JSON.stringify({ _meta: { hostvars: { leaf01: { role: 'leaf' } } }, all: { hosts: ['leaf01'] } }),
  )
  const key = generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' })
  writeFileSync(getPemPath(), `${rootCertificates[0]}\n${key}`)
})
afterAll(() => rmSync(root, { recursive: true, force: true }))

const daemons: FakeDaemon[] = []
afterEach(async () => {
  for (const daemon of daemons.splice(0)) await daemon.close()
})

async function startDaemons(respond: (response: ServerResponse) => void): Promise<void> {
  for (const socket of [resolvePaths(root).netqdSocket, resolvePaths(root).ctsAuthSocket])
    daemons.push(await FakeDaemon.listen(socket, (_recorded, response) => respond(response)))
}

/** Runs a command, and returns its exit status and standard error. */
async function netq(...words: string[]): Promise<[status: number, err: string]> {
  let err = ''
  const io = {
    out: async () => {},
    err: async (text: string) => {
      err += text
    },
    confirm: async () => undefined,
  }
  return [await runCommandLine(words, { NETQ_ROOT: root }, io), err]
}

/** Runs every daemon command, and compares its exit status with `expected`. */
async function expectAll(expected: (command: Remote) => number): Promise<void> {
  const statuses: Record<string, number> = {}
  for (const command of remote) {
    const words = toShortestWords(getCommandGrammar(command).root)
    // The key would otherwise come from standard input.
    if (words.includes('ssh-key')) words.push('file', import.meta.filename)
    // These commands parse their files before they send anything.
    if (words.includes('import')) words.splice(-1, 1, getInventoryPath())
    if (command.usage.includes('add certificate')) words.splice(-3, 3, getPemPath(), 'key', getPemPath())
    const [status] = await netq(...words)
    statuses[formatUsageLines(command)[0]!] = status
  }
  expect(statuses).toEqual(
    Object.fromEntries(remote.map((command) => [formatUsageLines(command)[0], expected(command)])),
  )
}

const plain = (status: number, headers: Record<string, string | number> = {}) => {
  return (response: ServerResponse) =>
    response.writeHead(status, { 'content-type': 'text/plain', ...headers }).end('a sentence\n')
}

describe('all commands follow the same exit status rules', () => {
  it.each([
    ['a success', plain(200), 0],
    ['a negative result', plain(200, { [EXIT_STATUS_HEADER]: 1 }), 1],
    ['no writes', plain(200, { [EXIT_STATUS_HEADER]: 2 }), 2],
    ['error: bad request', plain(400), 1],
    ['error: forbidden', plain(403), 1],
    ['error: not found', plain(404), 1],
    ['error: service unavailable', plain(503), 3],
    ['error: writes unavailable', plain(503, { [EXIT_STATUS_HEADER]: 2 }), 2],
    ['a success trailer', (r: ServerResponse) => r.end(`done\n${EXIT_LINE_PREFIX}0\n`), 0],
    ['a failure trailer', (r: ServerResponse) => r.end(`no\n${EXIT_LINE_PREFIX}1\n`), 1],
  ] as const)('%s', async (label, respond, status) => {
    await startDaemons(respond)
    // `config ts check` reports any error response as unknown health.
    const isError = label.startsWith('error')
    await expectAll(({ onUnreachable }) => (isError && onUnreachable ? 2 : status))
  })

  it.each([
    ['closes the connection', (r: ServerResponse) => r.destroy()],
    [
      'truncates its response',
      (r: ServerResponse) => {
        r.write('half')
        setImmediate(() => r.destroy())
      },
    ],
  ] as const)('when a daemon %s, the outcome of a change is unknown', async (label, respond) => {
    await startDaemons(respond)
    await expectAll(({ mutates, onUnreachable }) =>
      mutates || (label === 'closes the connection' && onUnreachable) ? 2 : 3,
    )
  })

  it.each([
    ['set limit rows 5', 'show limits'],
    ['add api-token dash', 'show api-token'],
    ['del suppression s1', 'show suppression'],
    ['config ts restart notifier', 'show channels'],
    ['ack alert 7 comment mine', 'show alerts'],
    ['decommission leaf01 yes', 'show agents'],
    ['config ts step-down', 'config ts show server'],
  ])('after an interrupted %s, suggests %s', async (line, verifyCommand) => {
    await startDaemons((response) => response.destroy())
    expect((await netq(...line.split(' ')))[1]).toContain(
      `may not have been applied. To check, run: netq ${verifyCommand}\n`,
    )
  })

  it('without a daemon, nothing was changed', async () => {
    await expectAll(({ onUnreachable }) => (onUnreachable ? 2 : 3))
  })

  it.each([
    [['help'], 0],
    [['help', 'list'], 0],
    [['help', 'verbose'], 0],
    [['help', 'teleport'], 1],
    [['--help'], 0],
    [['show', '-h'], 0],
    [['shwo', '--help'], 3],
    [['--version'], 0],
    [['completion', 'bash'], 0],
    [[], 3],
    [['foo'], 3],
    [['show', 'interfaces', 'type', 'foo'], 3],
    [['--on', 'ts09', 'show', 'agents'], 3],
    [['config', 'add', 'server', 'ts01'], 1],
    [['config', 'add', 'server', '10.0.0.5', 'port', '1'], 3],
    [['config', 'status', 'agent'], 1],
  ] as const)('netq %j: %i', async (words, status) => {
    expect((await netq(...words))[0]).toBe(status)
  })
})

it('prints a JSON error on stderr if stdout cannot be written', async () => {
  let err = ''
  const io = {
    out: async () => Promise.reject(new Error('cannot write output (ENOSPC)')),
    err: async (text: string) => {
      err += text
    },
    confirm: async () => undefined,
  }
  const run = (line: string) => runCommandLine(line.split(' '), { NETQ_ROOT: root }, io)
  expect(await run('show agents json')).toBe(3)
  expect(err).toContain('netqd on this server is not responding')
  expect(await run('help')).toBe(3)
  expect(err).toContain('netq: cannot write output (ENOSPC).')
})

it('prints the warnings of a text response on stderr', async () => {
  await startDaemons((response) => {
    response.setHeader(WARNING_HEADER, encodeURIComponent('STALE: old\nUNKNOWN: no agent called leaf9'))
    response.setHeader(EXIT_STATUS_HEADER, 1)
    response.end('No matching link records found\n')
  })
  expect(await netq('show', 'interfaces')).toEqual([1, 'STALE: old\nUNKNOWN: no agent called leaf9\n'])
})
