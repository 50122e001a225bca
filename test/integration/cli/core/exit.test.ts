import { mkdtempSync, rmSync } from 'node:fs'
import type { ServerResponse } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { buildCommands } from '../../../../src/cli/commands/index.ts'
import { type CliCommand, formatUsageLines, getGrammar } from '../../../../src/cli/core/command.ts'
import { run } from '../../../../src/cli/main.ts'
import type { GrammarNode } from '../../../../src/grammar/grammar.ts'
import { parseRangeName } from '../../../../src/grammar/values.ts'
import { EXIT_HEADER, EXIT_LINE_PREFIX, WARNING_HEADER } from '../../../../src/model/protocol/local-api.ts'
import { resolvePaths } from '../../../../src/platform/paths.ts'
import { tables } from '../../../../src/tables/index.ts'
import { Daemon } from '../../../support/cli/daemon.ts'

/** A word for each value that has a form of its own. */
const samples: Readonly<Record<string, string>> = {
  ip: '10.0.0.9',
  mac: '00:02:00:00:00:11',
  addresses: '10.0.0.9',
  sql: 'select 1',
  file: import.meta.filename,
  'text-time': '1h',
  'text-endtime': 'now',
  span: '2h',
  retention: '7d',
  fingerprint: '0A:1B:2C:3D:4E:5F:60:71',
  '1-65535': '514',
  '1-1000000000': '5',
}

/** The shortest words that are a command's line. */
function wordsOf(node: GrammarNode): string[] {
  switch (node.kind) {
    case 'word':
      return [node.word]
    case 'value':
      return [samples[node.name] ?? String(parseRangeName(node.name)?.low ?? 'a1')]
    case 'all':
      return node.nodes.flatMap(wordsOf)
    case 'one':
      return wordsOf(node.nodes[0]!)
    case 'any':
      return []
  }
}

type Remote = Extract<CliCommand, { where: 'netqd' | 'cts-auth' }>
const remote = buildCommands(tables).filter((command): command is Remote => 'request' in command)

let root: string
beforeAll(() => {
  root = mkdtempSync(join(tmpdir(), 'exit-'))
})
afterAll(() => rmSync(root, { recursive: true, force: true }))

const daemons: Daemon[] = []
afterEach(async () => {
  for (const daemon of daemons.splice(0)) await daemon.close()
})

async function answered(by: (response: ServerResponse) => void): Promise<void> {
  for (const socket of [resolvePaths(root).netqdSocket, resolvePaths(root).ctsAuthSocket])
    daemons.push(await Daemon.listen(socket, (_asked, response) => by(response)))
}

/** Runs the command of these words; what it says on the standard error is its second value. */
async function netq(...words: string[]): Promise<[status: number, err: string]> {
  let err = ''
  const io = {
    out: async () => {},
    err: async (text: string) => {
      err += text
    },
    confirm: async () => undefined,
  }
  return [await run(words, { NETQ_ROOT: root }, io), err]
}

/**
 * The statuses of all commands that a daemon answers, by their line; `expected` gives what each should have.
 */
async function expectAll(expected: (command: Remote) => number): Promise<void> {
  const all: Record<string, number> = {}
  for (const command of remote) {
    const [status] = await netq(...wordsOf(getGrammar(command).root))
    all[formatUsageLines(command)[0]!] = status
  }
  expect(all).toEqual(
    Object.fromEntries(remote.map((command) => [formatUsageLines(command)[0], expected(command)])),
  )
}

const plain = (status: number, headers: Record<string, string | number> = {}) => {
  return (response: ServerResponse) =>
    response.writeHead(status, { 'content-type': 'text/plain', ...headers }).end('a sentence\n')
}

describe('every command ends with the status of the one rule', () => {
  it.each([
    ['an answer', plain(200), 0],
    ['an answer that is no', plain(200, { [EXIT_HEADER]: 1 }), 1],
    ['no writes', plain(200, { [EXIT_HEADER]: 2 }), 2],
    ['a refusal', plain(400), 1],
    ['a refusal to whom may not', plain(403), 1],
    ['something that is not there', plain(404), 1],
    ['a fault of the server', plain(503), 3],
    ['a fault of nobody: there are no writes', plain(503, { [EXIT_HEADER]: 2 }), 2],
    ['the mark of a long operation', (r: ServerResponse) => r.end(`done\n${EXIT_LINE_PREFIX}0\n`), 0],
    ['the mark of one that did not do it', (r: ServerResponse) => r.end(`no\n${EXIT_LINE_PREFIX}1\n`), 1],
  ] as const)('%s', async (what, answer, status) => {
    await answered(answer)
    // `config ts check` takes whatever is no answer for "not known".
    const noAnswer = /refusal|not there|fault/.test(what)
    await expectAll(({ onUnreachable }) => (noAnswer && onUnreachable ? 2 : status))
  })

  it.each([
    ['hangs up', (r: ServerResponse) => r.destroy()],
    [
      'breaks off',
      (r: ServerResponse) => {
        r.write('half')
        setImmediate(() => r.destroy())
      },
    ],
  ] as const)('a daemon that %s: of a change it is not known whether it was made', async (how, answer) => {
    await answered(answer)
    await expectAll(({ mutates, onUnreachable }) =>
      mutates || (how === 'hangs up' && onUnreachable) ? 2 : 3,
    )
  })

  it.each([
    ['config ts set limit rows 5', 'config ts show limits'],
    ['config ts add api-token dash', 'config ts show api-token'],
    ['config ts del suppression s1', 'config ts show suppression'],
    ['config ts restart notifier', 'config ts show notifier'],
    ['decommission leaf01 yes', 'show agents'],
    ['config ts step-down', 'config ts show server'],
  ])('whether %s was done is shown by %s', async (line, shows) => {
    await answered((response) => response.destroy())
    expect((await netq(...line.split(' ')))[1]).toContain(`not known. To see it: netq ${shows}\n`)
  })

  it('no daemon: nothing was changed', async () => {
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

it('a reason that cannot be written as JSON is said on the standard error', async () => {
  let err = ''
  const io = {
    out: async () => Promise.reject(new Error('the output cannot be written (ENOSPC)')),
    err: async (text: string) => {
      err += text
    },
    confirm: async () => undefined,
  }
  const typed = (line: string) => run(line.split(' '), { NETQ_ROOT: root }, io)
  expect(await typed('show agents json')).toBe(3)
  expect(err).toContain('netqd on this server does not answer')
  expect(await typed('help')).toBe(3)
  expect(err).toContain('netq: the output cannot be written (ENOSPC).')
})

it('the notes of an answer go to the standard error, in text', async () => {
  await answered((response) => {
    response.setHeader(WARNING_HEADER, encodeURIComponent('STALE: old\nUNKNOWN: no agent called leaf9'))
    response.setHeader(EXIT_HEADER, 1)
    response.end('No matching link records found\n')
  })
  expect(await netq('show', 'interfaces')).toEqual([1, 'STALE: old\nUNKNOWN: no agent called leaf9\n'])
})
