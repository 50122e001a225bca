import { spawn } from 'node:child_process'
import { existsSync, mkdirSync } from 'node:fs'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { createServer } from 'node:net'
import { dirname } from 'node:path'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { EXIT } from '../../../src/model/messages/exit.ts'
import { createProblem, PROBLEM_CONTENT_TYPE } from '../../../src/model/messages/problem.ts'
import {
  EXIT_LINE_PREFIX,
  EXIT_NEEDS_CONFIRMATION,
  WARNING_HEADER,
} from '../../../src/model/protocol/local-api.ts'
import { resolvePaths } from '../../../src/platform/paths.ts'
import { formatTable } from '../../../src/text/format/table.ts'
import { type Asked, Daemon } from '../../support/cli/daemon.ts'
import { Program } from '../../support/cli/program.ts'
import { Terminal } from '../../support/cli/terminal.ts'
import { until } from '../../support/until.ts'

let program: Program
beforeAll(() => {
  program = Program.make()
})
afterAll(() => program.remove())

const closers: (() => Promise<unknown>)[] = []
afterEach(async () => {
  for (const close of closers.splice(0)) await close()
})

type Answer = (asked: Asked, response: ServerResponse, request: IncomingMessage) => void

async function daemon(socket: string, answer: Answer): Promise<Daemon> {
  const made = await Daemon.listen(socket, answer)
  closers.push(() => made.close())
  return made
}

/** Something that takes connections and answers them with these bytes, then hangs up. */
async function speaks(socket: string, bytes: string): Promise<void> {
  mkdirSync(dirname(socket), { recursive: true })
  const server = createServer((connection) => {
    connection.on('error', () => {})
    connection.once('data', () => connection.end(bytes))
  })
  await new Promise<void>((resolve) => server.listen(socket, resolve))
  closers.push(() => new Promise((resolve) => server.close(resolve)))
}

const text = (body: string): Answer => {
  return (_asked, response) => response.setHeader('content-type', 'text/plain').end(body)
}
const refuse = (status: number, body: string): Answer => {
  return (_asked, response) => response.writeHead(status, { 'content-type': 'text/plain' }).end(body)
}

describe('on a server', () => {
  const netqd = () => resolvePaths(program.root).netqdSocket
  const ctsAuth = () => resolvePaths(program.root).ctsAuthSocket

  it('asks netqd what was typed and shows its answer', async () => {
    const server = await daemon(netqd(), text('Matching agents records:\n'))
    expect(await program.run(['leaf*', 'show', 'agents', 'count'])).toEqual({
      status: 0,
      out: 'Matching agents records:\n',
      err: '',
    })
    expect(server.asked).toEqual([
      { path: '/v1/show', body: { question: 'agents', hostname: 'leaf*', args: { count: true } } },
    ])
  })

  it('ends the line of an answer in JSON, which the shell would go on with', async () => {
    const json: Answer = (_asked, response) =>
      response.setHeader('content-type', 'application/json').end('{}')
    await daemon(ctsAuth(), json)
    expect((await program.run(['config', 'ts', 'show', 'history', 'json'])).out).toBe('{}\n')
  })

  it('asks cts-auth about the cluster, with the addresses as typed', async () => {
    const server = await daemon(ctsAuth(), text('done\n'))
    await program.run(['config', 'ts', 'add', 'server', 'ts01', '10.0.0.6'])
    await program.run(['config', 'ts', 'show', 'server', '10.0.0.6', 'json'])
    expect(server.asked).toEqual([
      { path: '/v1/servers', body: { addresses: ['ts01', '10.0.0.6'] } },
      { path: '/v1/servers/show', body: { address: '10.0.0.6', json: true } },
    ])
  })

  it('shows every byte of a long answer', async () => {
    const body = `${'a line of a big table\n'.repeat(40_000)}the end\n`
    await daemon(netqd(), text(body))
    expect((await program.run(['show', 'agents'])).out).toBe(body)
  })

  it('shows a streamed answer as it comes and takes its exit status from the mark', async () => {
    let goOn = () => {}
    await daemon(ctsAuth(), (_asked, response) => {
      response.write('step 1\n')
      goOn = () => {
        response.write(`step 2\n${EXIT_LINE_PREFIX.slice(0, 3)}`)
        response.end(`${EXIT_LINE_PREFIX.slice(3)}3\n`)
      }
    })
    const child = spawn(`${program.folder}/bin/netq`, ['config', 'ts', 'show', 'server'], {
      env: { ...process.env, NETQ_ROOT: program.root },
    })
    let out = ''
    const first = new Promise<void>((resolve) => {
      child.stdout.on('data', (part) => {
        out += part
        resolve()
      })
    })
    const ended = new Promise((resolve) => child.on('close', resolve))
    await first
    expect(out).toBe('step 1\n')
    goOn()
    expect(await ended).toBe(3)
    expect(out).toBe('step 1\nstep 2\n')
  })

  it('a refusal goes to stderr as it is', async () => {
    await daemon(netqd(), refuse(503, 'Redis on this server does not answer.'))
    expect(await program.run(['show', 'agents'])).toEqual({
      status: 3,
      out: '',
      err: 'Redis on this server does not answer.\n',
    })
  })

  it('a problem document is shown as its sentence', async () => {
    const problem = createProblem(404, 'no-server', '10.0.0.9 is not a server of this cluster')
    await daemon(ctsAuth(), (_asked, response) => {
      response.writeHead(404, { 'content-type': PROBLEM_CONTENT_TYPE }).end(JSON.stringify(problem))
    })
    expect(await program.run(['config', 'ts', 'show', 'server', '10.0.0.9'])).toEqual({
      status: 1,
      out: '',
      err: '10.0.0.9 is not a server of this cluster.\n',
    })
  })

  it.each([
    [['show', 'bgpp', 'json'], 'not-understood', 'there is no command `show bgpp json`. Did you mean `bgp`?'],
    [
      ['show', 'bgp', 'arround', '1h', 'json'],
      'not-understood',
      '`1h` is not understood after `show bgp arround`. Did you mean `around`?',
    ],
    [['--on', 'ts09', 'show', 'bgp', 'json'], 'said', expect.stringContaining('`--on`')],
    [['--watch=0', 'show', 'bgp', 'json'], 'said', expect.stringContaining('`--watch`')],
  ])('what is not understood is told to a program, too: netq %j', async (words, code, sentence) => {
    const { status, out, err } = await program.run(words)
    expect(JSON.parse(out)).toEqual({ code, facts: {}, sentence, exit: EXIT.failed })
    expect([status, err]).toEqual([EXIT.failed, ''])
  })

  it('with `json` a refusal is a line like that of a step, with the exit status in it', async () => {
    const problem = createProblem(404, 'no-server', '10.0.0.9 is not a server of this cluster', {
      server: 'x',
    })
    const asked = ['config', 'ts', 'show', 'server', '10.0.0.9', 'json']
    const told = async () => {
      const { status, out, err } = await program.run(asked)
      expect(err).toBe('')
      expect(out.split('\n')).toHaveLength(2)
      const { exit, ...said } = JSON.parse(out)
      expect(exit).toBe(status)
      return [status, said]
    }
    // No daemon.
    expect(await told()).toEqual([
      EXIT.failed,
      {
        code: 'unanswered',
        facts: { problem: expect.stringContaining('not running') },
        sentence: expect.stringMatching(/^cts-auth on this server does not answer/),
      },
    ])
    let [type, body] = [PROBLEM_CONTENT_TYPE, JSON.stringify(problem)]
    await daemon(ctsAuth(), (_asked, response) => {
      response.writeHead(404, { 'content-type': type }).end(body)
    })
    const sentence = '10.0.0.9 is not a server of this cluster.'
    expect(await told()).toEqual([EXIT.negative, { code: 'no-server', facts: { server: 'x' }, sentence }])
    // A former version says the sentence alone.
    ;[type, body] = ['text/plain', sentence]
    expect(await told()).toEqual([EXIT.negative, { code: 'said', facts: {}, sentence }])
  })

  it('with `json` nobody is asked whether to go on: a program adds `yes`', async () => {
    await daemon(ctsAuth(), text(`{"code":"goes-on-alone"}\n${EXIT_LINE_PREFIX}${EXIT_NEEDS_CONFIRMATION}\n`))
    const { status, out, err } = await program.run(['config', 'ts', 'del', 'server', 'json'])
    expect({ status, err }).toEqual({ status: EXIT.negative, err: '' })
    const lines = out
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
    expect(lines).toMatchObject([{ code: 'goes-on-alone' }, { code: 'not-confirmed', exit: EXIT.negative }])
  })

  it('an error in JSON is shown as its message', async () => {
    await daemon(netqd(), (_asked, response) => {
      response.writeHead(500, { 'content-type': 'application/json' }).end('{"message":"it is broken"}')
    })
    expect(await program.run(['show', 'agents'])).toEqual({ status: 3, out: '', err: 'it is broken.\n' })
  })

  it('takes the exit status of a check from cts-auth', async () => {
    await daemon(ctsAuth(), text(`degraded: so\n${EXIT_LINE_PREFIX}1\n`))
    expect(await program.run(['config', 'ts', 'check'])).toEqual({
      status: 1,
      out: 'degraded: so\n',
      err: '',
    })
  })

  it.each([
    ['is not running', undefined, 'not running: there is no'],
    ['hangs', () => {}, 'no answer within 2 s'],
    ['does not know the question', refuse(404, 'what?'), 'what\\?'],
    ['cannot answer', refuse(503, 'not now'), 'not now'],
  ])('a check of a cts-auth that %s is not in order', async (_, answer, why) => {
    if (answer) await daemon(ctsAuth(), answer)
    const { status, out, err } = await program.run(['config', 'ts', 'check'])
    expect([status, err]).toEqual([2, ''])
    expect(out).toMatch(new RegExp(`^not known: cts-auth on this server does not answer \\(${why}.*\\)\n$`))
    const json = await program.run(['config', 'ts', 'check', 'json'])
    expect(json.status).toBe(2)
    expect(JSON.parse(json.out)).toMatchObject({ state: 'not known', exit: 2, writesTaken: null })
  })

  it('says that the daemon is not running, and what to do', async () => {
    expect(await program.run(['show', 'agents'])).toEqual({
      status: 3,
      out: '',
      err:
        `netq: netqd on this server does not answer (not running: there is no ${netqd()}).\n` +
        'Type it on a telemetry server, or start it here: systemctl start netqd\n',
    })
    const { err } = await program.run(['config', 'ts', 'add', 'server', '10.0.0.5'])
    expect(err).toContain('cts-auth on this server does not answer')
    expect(err).toContain('Nothing was changed.')
  })

  it('waits 5 s for the answer to begin; whether a change was made is then not known', async () => {
    await daemon(ctsAuth(), () => {})
    const { status, err } = await program.run(['config', 'ts', 'add', 'server', '10.0.0.5'])
    expect(status).toBe(2)
    expect(err).toBe(
      'netq: cts-auth on this server does not answer (no answer within 5 s).\n' +
        'Whether anything was changed is not known. To see it: netq config ts show server\n' +
        `Its log may say why: ${resolvePaths(program.root).logs['cts-auth']}\n`,
    )
  })

  it('waits longer for a daemon that says that it is at work on the answer', async () => {
    await daemon(netqd(), (_asked, response) => {
      response.writeProcessing()
      setTimeout(() => response.end('all routes\n'), 5500)
    })
    expect(await program.run(['show', 'agents'])).toEqual({ status: 0, out: 'all routes\n', err: '' })
  })

  it.each([
    ['with a length', 'HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\nleaf01  Fresh\n'],
    ['in chunks', 'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\ne\r\nleaf01  Fresh\n\r\n'],
    ['until its end, without the mark', 'HTTP/1.0 200 OK\r\n\r\nleaf01  Fresh\n'],
  ])('says that an answer %s is not whole', async (_how, bytes) => {
    await speaks(netqd(), bytes)
    const { status, out, err } = await program.run(['show', 'agents'])
    expect(out).toBe('leaf01  Fresh\n')
    expect(err).toBe('netq: the answer broke off: what this server has said above is not all of it.\n')
    expect(status).toBe(3)
  })

  it('takes an answer that ends with the connection, if the mark ends it', async () => {
    await speaks(netqd(), `HTTP/1.0 200 OK\r\n\r\nleaf01\n${EXIT_LINE_PREFIX}0\n`)
    expect(await program.run(['show', 'agents'])).toEqual({ status: 0, out: 'leaf01\n', err: '' })
  })

  it.each([
    ['nothing', '', 'it hung up without an answer'],
    ['something else', 'SSH-2.0-OpenSSH_9.2\r\n\r\n', 'what it answered is not HTTP'],
  ])('says so when %s is answered', async (_what, bytes, why) => {
    await speaks(netqd(), bytes)
    const { status, err } = await program.run(['show', 'agents'])
    expect(status).toBe(3)
    expect(err).toContain(`netqd on this server does not answer (${why}).`)
  })

  it('on a terminal screens fit it; elsewhere they are as wide as they are', async () => {
    const cells = ['leaf01', 'swp1', 'swp', 'up', 'default', 'Master: bond01, MTU: 9000', '1h:0m:0s']
    const heads = ['Hostname', 'Interface', 'Type', 'State', 'VRF', 'Details', 'Last Changed']
    const screen = `Matching link records:\n${formatTable(heads, [cells])}`
    await daemon(netqd(), (_asked, response) => {
      response.setHeader(WARNING_HEADER, encodeURIComponent(`STALE: ${'old '.repeat(30)}`)).end(screen)
    })
    expect((await program.run(['show', 'interfaces'])).out).toBe(screen)
    const env = { ...process.env, NETQ_ROOT: program.root }
    const terminal = new Terminal(`"${program.folder}/bin/netq" show interfaces`, env)
    expect(await terminal.ended).toBe(0)
    expect(terminal.shown).toContain('Matching link records:\n')
    expect(terminal.shown).toMatch(/^STALE: /)
    expect(terminal.shown.split('\n').filter((line) => line.length > 80)).toEqual([])
    for (const word of cells.join(' ').split(' ')) expect(terminal.shown).toContain(word)
  })

  it('says its plan once to who consents, and what is another one by then', async () => {
    const plans = [
      'A goes on alone.\nB becomes empty.\n',
      'A goes on alone.\nC is away.\nB becomes empty.\ndone\n',
    ]
    const server = await daemon(ctsAuth(), (asked, response) => {
      const sure = (asked.body as { yes?: true }).yes === true
      // In parts that end anywhere, as they may come.
      const plan = plans[Number(sure)]!
      response.write(plan.slice(0, 20))
      setTimeout(
        () =>
          response.end(
            `${plan.slice(20)}${EXIT_LINE_PREFIX}${sure ? EXIT.success : EXIT_NEEDS_CONFIRMATION}\n`,
          ),
        20,
      )
    })
    const env = { ...process.env, NETQ_ROOT: program.root }
    const terminal = new Terminal(`"${program.folder}/bin/netq" config ts del server`, env)
    await until('it asks', () => terminal.shown.includes('Go on?'))
    terminal.type('y\n')
    expect(await terminal.ended).toBe(EXIT.success)
    expect(terminal.shown).toBe('A goes on alone.\nB becomes empty.\nGo on? [y/N] y\nC is away.\ndone\n')
    expect(server.asked.map(({ body }) => body)).toEqual([{}, { yes: true }])
  })

  it('is silent when its reader goes away', async () => {
    await daemon(netqd(), text('a line\n'.repeat(200_000)))
    const child = spawn('sh', ['-c', `"${program.folder}/bin/netq" show agents | head -1`], {
      env: { ...process.env, NETQ_ROOT: program.root },
    })
    let both = ''
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (part) => (both += part))
    await new Promise((resolve) => child.on('close', resolve))
    expect(both).toBe('a line\n')
  })

  it('knows no --on', async () => {
    expect(await program.run(['--on', 'ts02', 'show', 'agents'])).toEqual({
      status: 3,
      out: '',
      err:
        'netq: `--on` chooses among the servers of a demo, and none runs here: ' +
        'leave it out, or run the command on that server.\n',
    })
  })
})

describe('where several servers run', () => {
  const names = ['ts01', 'ts02', 'ts03']
  const socketOf = (name: string) => resolvePaths(`${program.folder}/${name}`).netqdSocket
  const authOf = (name: string) => resolvePaths(`${program.folder}/${name}`).ctsAuthSocket
  let env: Record<string, string>

  beforeEach(() => {
    const servers = names.map((name, index) => ({ name, root: name, address: `127.0.0.${index + 5}` }))
    const file = program.write(
      'places.json',
      JSON.stringify({ servers, node: { name: 'host', root: 'host' } }),
    )
    env = { NETQ_ROOT: '', NETQ_DEMO: file }
  })

  it('asks the first', async () => {
    for (const name of names) await daemon(socketOf(name), text(`${name}\n`))
    expect(await program.run(['show', 'agents'], env)).toEqual({ status: 0, out: 'ts01\n', err: '' })
  })

  it.each([[['--on', 'ts03']], [['--on=ts03']]])('%s asks that one', async (on) => {
    for (const name of names) await daemon(socketOf(name), text(`${name}\n`))
    expect(await program.run([...on, 'show', 'agents'], env)).toMatchObject({ status: 0, out: 'ts03\n' })
    expect(await program.run(['show', 'agents', ...on], env)).toMatchObject({ status: 0, out: 'ts03\n' })
  })

  it('asks the next when one is not there or cannot answer, and says so', async () => {
    await daemon(socketOf('ts02'), refuse(503, 'Redis does not answer'))
    await daemon(socketOf('ts03'), text('ts03\n'))
    expect(await program.run(['show', 'agents'], env)).toEqual({
      status: 0,
      out: 'ts03\n',
      err:
        `ts01 does not answer (not running: there is no ${socketOf('ts01')}); this is ts03's answer.\n` +
        "ts02 does not answer (Redis does not answer); this is ts03's answer.\n",
    })
  })

  it('does not ask another about a question that one has refused', async () => {
    await daemon(socketOf('ts01'), refuse(400, 'That is no VLAN.'))
    const other = await daemon(socketOf('ts02'), text('ts02\n'))
    expect(await program.run(['show', 'agents'], env)).toEqual({
      status: 1,
      out: '',
      err: 'That is no VLAN.\n',
    })
    expect(other.asked).toEqual([])
  })

  it('names all that it asked when none answers', async () => {
    const { status, err } = await program.run(['show', 'agents'], env)
    expect(status).toBe(3)
    expect(err).toBe(
      'netq: netqd does not answer on any server:\n' +
        names
          .map(
            (name, index) => `  ${name} (127.0.0.${index + 5}): not running: there is no ${socketOf(name)}\n`,
          )
          .join('') +
        'To start the demo: npm run demo\n',
    )
  })

  it('a change goes to the first only', async () => {
    const other = await daemon(authOf('ts02'), text('ts02\n'))
    const { status, err } = await program.run(['config', 'ts', 'add', 'server', '127.0.0.5'], env)
    expect(status).toBe(3)
    expect(err).toContain('netq: cts-auth on ts01 (127.0.0.5) does not answer (not running')
    expect(err).toContain('Nothing was changed.')
    expect(other.asked).toEqual([])
  })

  it('a name that is not there is refused', async () => {
    expect(await program.run(['--on', 'ts09', 'show', 'agents'], env)).toEqual({
      status: 3,
      out: '',
      err: 'netq: `--on` does not know "ts09": it takes ts01, ts02, ts03, host.\n',
    })
  })

  it.each([
    [['show', 'agents', '--on'], '`--on` needs the name of a server'],
    [['--on', 'ts01', '--on', 'ts02', 'show', 'agents'], '`--on` is given twice'],
  ])('%s is refused', async (words, why) => {
    const { status, err } = await program.run(words, env)
    expect(status).toBe(3)
    expect(err).toContain(why)
  })

  it('a command of the node works on the node, or on the place that --on names', async () => {
    const words = ['config', 'add', 'server', '127.0.0.5']
    for (const [on, name] of [
      [[], 'host'],
      [['--on', 'ts02'], 'ts02'],
    ] as const) {
      expect(await program.run([...on, ...words], env)).toMatchObject({ status: 0 })
      expect(existsSync(resolvePaths(`${program.folder}/${name}`).netqConfig)).toBe(true)
    }
    expect(existsSync(resolvePaths(`${program.folder}/ts01`).netqConfig)).toBe(false)
  })

  it('a damaged list is refused', async () => {
    const file = program.write('broken.json', '{"servers": []}')
    expect(await program.run(['show', 'agents'], { ...env, NETQ_DEMO: file })).toEqual({
      status: 3,
      out: '',
      err: `netq: ${file} is damaged (it lists no servers): start the demo again, or set NETQ_ROOT.\n`,
    })
  })

  it('completes the words and the names', async () => {
    const complete = async (...words: string[]) =>
      (await program.run(['__complete', ...words], env)).out.split('\n')
    expect(await complete('--on', 'ts')).toEqual([...names, ''])
    expect(await complete('--on', '=', 'h')).toEqual(['host', ''])
    expect(await complete('--')).toEqual(['--on', '--help', '--watch', ''])
    expect(await complete('--on', 'ts02', 'show', 'ag')).toEqual(['agents', ''])
  })

  it('bash completes with the script that it prints', async () => {
    const script = [
      `source <("${program.folder}/bin/netq" completion bash)`,
      `COMP_WORDS=("${program.folder}/bin/netq" config ts del '')`,
      'COMP_CWORD=4',
      '_netq',
      'declare -p COMPREPLY',
    ]
    const child = spawn('bash', ['-c', script.join('\n')], { env: { ...process.env, ...env } })
    let out = ''
    child.stdout.on('data', (part) => (out += part))
    await new Promise((resolve) => child.on('close', resolve))
    expect(out).toBe(
      'declare -a COMPREPLY=([0]="api-token" [1]="blueprint" [2]="enrolment-token" [3]="moment" [4]="notifier" [5]="server" [6]="suppression" [7]="validation")\n',
    )
  })
})

describe('what was typed wrong', () => {
  it('is told on stderr with the nearest lines, and status 3', async () => {
    expect(await program.run(['shwo', 'agents'])).toEqual({
      status: 3,
      out: '',
      err:
        'netq: there is no command `shwo agents`. Did you mean `show`?\n' +
        '  netq [<hostname>] show agents [around <text-time>] [count] [json]\n' +
        'All commands: netq help list\n',
    })
    expect((await program.run([])).status).toBe(3)
  })
})

describe('help', () => {
  it('lists every line, as the page has them', async () => {
    const { status, out } = await program.run(['help', 'list'])
    expect(status).toBe(0)
    expect(out).toContain('\nnetq config ts add server <ip-master> <ip-replica> <ip-replica>')
    expect(out.split('\n')).toContain('netq config add server <ip> [port <1025-65535>] [vrf <vrf>]')
    expect(out.split('\n')).toContain('netq [<hostname>] show agents [around <text-time>] [count] [json]')
    expect(out).not.toContain('...]\nnetq __')
    expect((await program.run(['help', 'verbose'])).out).toContain(
      'netq config (start|stop|status|restart) agent\n    Start or stop',
    )
  })

  it('finds commands by their words', async () => {
    const { out } = await program.run(['help', 'ts', 'server'])
    expect(out).toContain('netq config ts show server')
    expect(out).not.toContain('netq [<hostname>] show agents')
    expect(await program.run(['help', 'teleport'])).toEqual({
      status: 1,
      out: '',
      err: 'netq: no command has "teleport" in it. All commands: netq help list\n',
    })
  })

  it.each([['help'], ['--help'], ['-h']])('`netq %s` says how to begin', async (word) => {
    const { status, out } = await program.run([word])
    expect(status).toBe(0)
    expect(out).toContain('netq help list')
  })
})
