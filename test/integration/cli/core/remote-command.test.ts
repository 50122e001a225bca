import { spawn } from 'node:child_process'
import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { createServer } from 'node:net'
import { dirname, join } from 'node:path'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { formatTable } from '../../../../src/base/text/format/table.ts'
import {
  EXIT_LINE_PREFIX,
  EXIT_NEEDS_CONFIRMATION,
  WARNING_HEADER,
} from '../../../../src/protocol/cluster/local-api.ts'
import { EXIT_STATUS } from '../../../../src/protocol/messages/exit-status.ts'
import { createProblem, PROBLEM_CONTENT_TYPE } from '../../../../src/protocol/messages/problem.ts'
import { COMPLETION_QUERY } from '../../../../src/protocol/query/specs.ts'
import { FakeDaemon, type RecordedRequest } from '../../../support/cli/daemon.ts'
import { TestCheckout } from '../../../support/cli/program.ts'
import { PseudoTerminal } from '../../../support/cli/terminal.ts'
import { until } from '../../../support/until.ts'

let checkout: TestCheckout
beforeAll(() => {
  checkout = TestCheckout.create()
})
afterAll(() => checkout.remove())

const closers: (() => Promise<unknown>)[] = []
afterEach(async () => {
  for (const close of closers.splice(0)) await close()
})

type Responder = (recorded: RecordedRequest, response: ServerResponse, request: IncomingMessage) => void

async function startDaemon(socket: string, respond: Responder): Promise<FakeDaemon> {
  const daemon = await FakeDaemon.listen(socket, respond)
  closers.push(() => daemon.close())
  return daemon
}

/** Listens on a socket, replies to each connection with these raw bytes, and closes it. */
async function serveRaw(socket: string, bytes: string): Promise<void> {
  mkdirSync(dirname(socket), { recursive: true })
  const server = createServer((connection) => {
    connection.on('error', () => {})
    connection.once('data', () => connection.end(bytes))
  })
  await new Promise<void>((resolve) => server.listen(socket, resolve))
  closers.push(() => new Promise((resolve) => server.close(resolve)))
}

const text = (body: string): Responder => {
  return (_recorded, response) => response.setHeader('content-type', 'text/plain').end(body)
}
const respondWithError = (status: number, body: string): Responder => {
  return (_recorded, response) => response.writeHead(status, { 'content-type': 'text/plain' }).end(body)
}

describe('on a server', () => {
  const netqd = () => resolvePaths(checkout.root).netqdSocket
  const ctsAuth = () => resolvePaths(checkout.root).ctsAuthSocket

  it('sends a query to netqd and prints the response', async () => {
    const server = await startDaemon(netqd(), text('Matching agents records:\n'))
    expect(await checkout.run(['leaf*', 'show', 'agents', 'count'])).toEqual({
      status: 0,
      out: 'Matching agents records:\n',
      err: '',
    })
    expect(server.requests).toEqual([
      { path: '/v1/show', body: { question: 'agents', hostname: 'leaf*', args: { count: true } } },
    ])
  })

  it.each([
    ['show bgp leaf01 vrf red', 'netq leaf01 show bgp vrf red'],
    ['show lldp neighbors leaf01', 'netq leaf01 show lldp neighbors'],
    ['show bgp swp1', undefined],
    ['show bgp leaf01 json', undefined],
    ['spine01 show bgp leaf01', undefined],
  ])('`%s` keeps its output, and hints at: %s', async (line, hint) => {
    await startDaemon(netqd(), ({ body }, response) =>
      response.end(body.question === COMPLETION_QUERY ? '["leaf01"]' : 'records\n'),
    )
    expect(await checkout.run(line.split(' '))).toEqual({
      status: 0,
      out: 'records\n',
      err: hint ? `For what leaf01 itself reports, put the hostname first: ${hint}\n` : '',
    })
  })

  it('ends a JSON response with a newline', async () => {
    const json: Responder = (_recorded, response) =>
      response.setHeader('content-type', 'application/json').end('{}')
    await startDaemon(ctsAuth(), json)
    expect((await checkout.run(['config', 'ts', 'show', 'history', 'json'])).out).toBe('{}\n')
  })

  it('sends cluster commands to cts-auth, with the addresses as typed', async () => {
    const server = await startDaemon(ctsAuth(), text('done\n'))
    await checkout.run(['config', 'ts', 'add', 'server', 'ts01', '10.0.0.6'])
    await checkout.run(['config', 'ts', 'show', 'server', '10.0.0.6', 'json'])
    expect(server.requests).toEqual([
      { path: '/v1/servers', body: { addresses: ['ts01', '10.0.0.6'] } },
      { path: '/v1/servers/show', body: { address: '10.0.0.6', json: true } },
    ])
  })

  it('prints all of a large response', async () => {
    const body = `${'a line of a big table\n'.repeat(40_000)}the end\n`
    await startDaemon(netqd(), text(body))
    expect((await checkout.run(['show', 'agents'])).out).toBe(body)
  })

  it('streams the response and takes the exit status from its trailer', async () => {
    let resume = () => {}
    await startDaemon(ctsAuth(), (_recorded, response) => {
      response.write('step 1\n')
      resume = () => {
        response.write(`step 2\n${EXIT_LINE_PREFIX.slice(0, 3)}`)
        response.end(`${EXIT_LINE_PREFIX.slice(3)}3\n`)
      }
    })
    const child = spawn(`${checkout.directory}/bin/netq`, ['config', 'ts', 'show', 'server'], {
      env: { ...process.env, NETQ_ROOT: checkout.root },
    })
    let out = ''
    const first = new Promise<void>((resolve) => {
      child.stdout.on('data', (chunk) => {
        out += chunk
        resolve()
      })
    })
    const ended = new Promise((resolve) => child.on('close', resolve))
    await first
    expect(out).toBe('step 1\n')
    resume()
    expect(await ended).toBe(3)
    expect(out).toBe('step 1\nstep 2\n')
  })

  it('prints an error response on stderr unchanged', async () => {
    await startDaemon(netqd(), respondWithError(503, 'Redis on this server is down.'))
    expect(await checkout.run(['show', 'agents'])).toEqual({
      status: 3,
      out: '',
      err: 'Redis on this server is down.\n',
    })
  })

  it('prints the message of a problem document', async () => {
    const problem = createProblem(404, 'no-server', '10.0.0.9 is not a server of this cluster')
    await startDaemon(ctsAuth(), (_recorded, response) => {
      response.writeHead(404, { 'content-type': PROBLEM_CONTENT_TYPE }).end(JSON.stringify(problem))
    })
    expect(await checkout.run(['config', 'ts', 'show', 'server', '10.0.0.9'])).toEqual({
      status: 1,
      out: '',
      err: '10.0.0.9 is not a server of this cluster.\n',
    })
  })

  it.each([
    [['show', 'bgpp', 'json'], 'not-understood', 'unknown command `show bgpp json`. Did you mean `bgp`?'],
    [
      ['show', 'bgp', 'arround', '1h', 'json'],
      'not-understood',
      'unexpected `1h` after `show bgp arround`. Did you mean `around`?',
    ],
    [['--on', 'ts09', 'show', 'bgp', 'json'], 'said', expect.stringContaining('`--on`')],
    [['--watch=0', 'show', 'bgp', 'json'], 'said', expect.stringContaining('`--watch`')],
  ])('reports a usage error as JSON: netq %j', async (words, code, sentence) => {
    const { status, out, err } = await checkout.run(words)
    expect(JSON.parse(out)).toEqual({ code, facts: {}, sentence, exit: EXIT_STATUS.failed })
    expect([status, err]).toEqual([EXIT_STATUS.failed, ''])
  })

  it('with `json`, prints an error as one JSON line that includes the exit status', async () => {
    const problem = createProblem(404, 'no-server', '10.0.0.9 is not a server of this cluster', {
      server: 'x',
    })
    const recorded = ['config', 'ts', 'show', 'server', '10.0.0.9', 'json']
    const runJson = async () => {
      const { status, out, err } = await checkout.run(recorded)
      expect(err).toBe('')
      expect(out.split('\n')).toHaveLength(2)
      const { exit, ...reported } = JSON.parse(out)
      expect(exit).toBe(status)
      return [status, reported]
    }
    // No daemon is running yet.
    expect(await runJson()).toEqual([
      EXIT_STATUS.failed,
      {
        code: 'unanswered',
        facts: { problem: expect.stringContaining('not running') },
        sentence: expect.stringMatching(/^cts-auth on this server is not responding/),
      },
    ])
    let type = PROBLEM_CONTENT_TYPE
    let body = JSON.stringify(problem)
    await startDaemon(ctsAuth(), (_recorded, response) => {
      response.writeHead(404, { 'content-type': type }).end(body)
    })
    const sentence = '10.0.0.9 is not a server of this cluster.'
    expect(await runJson()).toEqual([
      EXIT_STATUS.negative,
      { code: 'no-server', facts: { server: 'x' }, sentence },
    ])
    // Older daemons send only the message text.
    ;[type, body] = ['text/plain', sentence]
    expect(await runJson()).toEqual([EXIT_STATUS.negative, { code: 'said', facts: {}, sentence }])
  })

  it('with `json`, never prompts for confirmation', async () => {
    await startDaemon(
      ctsAuth(),
      text(`{"code":"goes-on-alone"}\n${EXIT_LINE_PREFIX}${EXIT_NEEDS_CONFIRMATION}\n`),
    )
    const { status, out, err } = await checkout.run(['config', 'ts', 'del', 'server', 'json'])
    expect({ status, err }).toEqual({ status: EXIT_STATUS.negative, err: '' })
    const lines = out
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
    expect(lines).toMatchObject([
      { code: 'goes-on-alone' },
      { code: 'not-confirmed', exit: EXIT_STATUS.negative },
    ])
  })

  it('prints the message of a JSON error response', async () => {
    await startDaemon(netqd(), (_recorded, response) => {
      response.writeHead(500, { 'content-type': 'application/json' }).end('{"message":"it is broken"}')
    })
    expect(await checkout.run(['show', 'agents'])).toEqual({ status: 3, out: '', err: 'it is broken.\n' })
  })

  it('takes the exit status of the health check from cts-auth', async () => {
    await startDaemon(ctsAuth(), text(`degraded: so\n${EXIT_LINE_PREFIX}1\n`))
    expect(await checkout.run(['config', 'ts', 'check'])).toEqual({
      status: 1,
      out: 'degraded: so\n',
      err: '',
    })
  })

  it.each([
    ['is not running', undefined, 'not running: .* does not exist'],
    ['hangs', () => {}, 'no response within 2 s'],
    ['does not know the route', respondWithError(404, 'what?'), 'what\\?'],
    ['is unavailable', respondWithError(503, 'not now'), 'not now'],
  ])('reports unknown health if cts-auth %s', async (_, respond, reason) => {
    if (respond) await startDaemon(ctsAuth(), respond)
    const { status, out, err } = await checkout.run(['config', 'ts', 'check'])
    expect([status, err]).toEqual([2, ''])
    expect(out).toMatch(
      new RegExp(`^not known: cts-auth on this server is not responding \\(${reason}.*\\)\n$`),
    )
    const json = await checkout.run(['config', 'ts', 'check', 'json'])
    expect(json.status).toBe(2)
    expect(JSON.parse(json.out)).toMatchObject({ state: 'not known', exit: 2, writesTaken: null })
  })

  it('reports that the daemon is not running, and how to start it', async () => {
    expect(await checkout.run(['show', 'agents'])).toEqual({
      status: 3,
      out: '',
      err:
        `netq: netqd on this server is not responding (not running: ${netqd()} does not exist).\n` +
        'Run this command on a telemetry server, or start the service here: systemctl start netqd\n',
    })
    const { err } = await checkout.run(['config', 'ts', 'add', 'server', '10.0.0.5'])
    expect(err).toContain('cts-auth on this server is not responding')
    expect(err).toContain('Nothing was changed.')
  })

  it('times out after 5 s, and reports that the outcome of the change is unknown', async () => {
    await startDaemon(ctsAuth(), () => {})
    const { status, err } = await checkout.run(['config', 'ts', 'add', 'server', '10.0.0.5'])
    expect(status).toBe(2)
    expect(err).toBe(
      'netq: cts-auth on this server is not responding (no response within 5 s).\n' +
        'The change may or may not have been applied. To check, run: netq config ts show server\n' +
        `Check its log: ${resolvePaths(checkout.root).logs['cts-auth']}\n`,
    )
  })

  it('waits longer after a 102 Processing response, and for an idle netqd', async () => {
    await startDaemon(netqd(), (_recorded, response) => {
      response.writeProcessing()
      setTimeout(() => response.end('all routes\n'), 5500)
    })
    const idle = resolvePaths(join(checkout.root, 'idle'))
    await startDaemon(idle.netqdSocket, ({ body }, response) => {
      const isQuery = body.question === 'agents'
      setTimeout(() => response.end(isQuery ? 'resumed\n' : '["leaf01"]'), isQuery ? 5500 : 1500)
    })
    writeFileSync(idle.netqdIdleMarker, '')
    const results = await Promise.all([
      checkout.run(['show', 'agents']),
      checkout.run(['show', 'agents'], { NETQ_ROOT: idle.root }),
      checkout.run(['__complete', 'leaf'], { NETQ_ROOT: idle.root }),
    ])
    const outputs = ['all routes\n', 'resumed\n', 'leaf01\n']
    expect(results).toEqual(outputs.map((out) => ({ status: 0, out, err: '' })))
  })

  it.each([
    ['with a Content-Length', 'HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\nleaf01  Fresh\n'],
    ['in chunks', 'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\ne\r\nleaf01  Fresh\n\r\n'],
    ['that lacks the trailer', 'HTTP/1.0 200 OK\r\n\r\nleaf01  Fresh\n'],
  ])('reports a truncated response %s', async (_framing, bytes) => {
    await serveRaw(netqd(), bytes)
    const { status, out, err } = await checkout.run(['show', 'agents'])
    expect(out).toBe('leaf01  Fresh\n')
    expect(err).toBe('netq: the response was interrupted: the output from this server is incomplete.\n')
    expect(status).toBe(3)
  })

  it('accepts a close-delimited response that ends with the trailer', async () => {
    await serveRaw(netqd(), `HTTP/1.0 200 OK\r\n\r\nleaf01\n${EXIT_LINE_PREFIX}0\n`)
    expect(await checkout.run(['show', 'agents'])).toEqual({ status: 0, out: 'leaf01\n', err: '' })
  })

  it.each([
    ['nothing', '', 'connection closed without a response'],
    ['another protocol', 'SSH-2.0-OpenSSH_9.2\r\n\r\n', 'invalid HTTP response'],
  ])('reports a daemon that sends %s', async (_label, bytes, reason) => {
    await serveRaw(netqd(), bytes)
    const { status, err } = await checkout.run(['show', 'agents'])
    expect(status).toBe(3)
    expect(err).toContain(`netqd on this server is not responding (${reason}).`)
  })

  it('wraps tables on a terminal, but not in a pipe', async () => {
    const cells = ['leaf01', 'swp1', 'swp', 'up', 'default', 'Master: bond01, MTU: 9000', '1h:0m:0s']
    const headers = ['Hostname', 'Interface', 'Type', 'State', 'VRF', 'Details', 'Last Changed']
    const screen = `Matching link records:\n${formatTable(headers, [cells])}`
    await startDaemon(netqd(), (_recorded, response) => {
      response.setHeader(WARNING_HEADER, encodeURIComponent(`STALE: ${'old '.repeat(30)}`)).end(screen)
    })
    expect((await checkout.run(['show', 'interfaces'])).out).toBe(screen)
    const env = { ...process.env, NETQ_ROOT: checkout.root }
    const terminal = new PseudoTerminal(`"${checkout.directory}/bin/netq" show interfaces`, env)
    expect(await terminal.exited).toBe(0)
    expect(terminal.output).toContain('Matching link records:\n')
    expect(terminal.output).toMatch(/^STALE: /)
    expect(terminal.output.split('\n').filter((line) => line.length > 80)).toEqual([])
    for (const word of cells.join(' ').split(' ')) expect(terminal.output).toContain(word)
  })

  it('prints the plan once, and only new lines after confirmation', async () => {
    const plans = [
      'A goes on alone.\nB becomes empty.\n',
      'A goes on alone.\nC is away.\nB becomes empty.\ndone\n',
    ]
    const server = await startDaemon(ctsAuth(), (recorded, response) => {
      const isConfirmed = (recorded.body as { yes?: true }).yes === true
      // Chunks may end anywhere in a line.
      const plan = plans[Number(isConfirmed)]!
      response.write(plan.slice(0, 20))
      setTimeout(
        () =>
          response.end(
            `${plan.slice(20)}${EXIT_LINE_PREFIX}${isConfirmed ? EXIT_STATUS.success : EXIT_NEEDS_CONFIRMATION}\n`,
          ),
        20,
      )
    })
    const env = { ...process.env, NETQ_ROOT: checkout.root }
    const terminal = new PseudoTerminal(`"${checkout.directory}/bin/netq" config ts del server`, env)
    await until('the prompt appears', () => terminal.output.includes('Continue?'))
    terminal.type('y\n')
    expect(await terminal.exited).toBe(EXIT_STATUS.success)
    expect(terminal.output).toBe('A goes on alone.\nB becomes empty.\nContinue? [y/N] y\nC is away.\ndone\n')
    expect(server.requests.map(({ body }) => body)).toEqual([{}, { yes: true }])
  })

  it('exits silently when the pipe is closed', async () => {
    await startDaemon(netqd(), text('a line\n'.repeat(200_000)))
    const child = spawn('sh', ['-c', `"${checkout.directory}/bin/netq" show agents | head -1`], {
      env: { ...process.env, NETQ_ROOT: checkout.root },
    })
    let output = ''
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk))
    await new Promise((resolve) => child.on('close', resolve))
    expect(output).toBe('a line\n')
  })

  it('rejects --on', async () => {
    expect(await checkout.run(['--on', 'ts02', 'show', 'agents'])).toEqual({
      status: 3,
      out: '',
      err:
        'netq: `--on` selects a demo server, but no demo is running here. ' +
        'Omit it, or run the command on that server.\n',
    })
  })
})

describe('in a demo with several servers', () => {
  const names = ['ts01', 'ts02', 'ts03']
  const netqdSocket = (name: string) => resolvePaths(`${checkout.directory}/${name}`).netqdSocket
  const authSocket = (name: string) => resolvePaths(`${checkout.directory}/${name}`).ctsAuthSocket
  let env: Record<string, string>

  beforeEach(() => {
    const servers = names.map((name, index) => ({ name, root: name, address: `127.0.0.${index + 5}` }))
    const file = checkout.write(
      'places.json',
      JSON.stringify({ servers, node: { name: 'host', root: 'host' } }),
    )
    env = { NETQ_ROOT: '', NETQ_DEMO: file }
  })

  it('queries the first server', async () => {
    for (const name of names) await startDaemon(netqdSocket(name), text(`${name}\n`))
    expect(await checkout.run(['show', 'agents'], env)).toEqual({ status: 0, out: 'ts01\n', err: '' })
  })

  it.each([[['--on', 'ts03']], [['--on=ts03']]])('%s selects the server', async (on) => {
    for (const name of names) await startDaemon(netqdSocket(name), text(`${name}\n`))
    expect(await checkout.run([...on, 'show', 'agents'], env)).toMatchObject({ status: 0, out: 'ts03\n' })
    expect(await checkout.run(['show', 'agents', ...on], env)).toMatchObject({ status: 0, out: 'ts03\n' })
  })

  it('falls back to the next server with a warning', async () => {
    await startDaemon(netqdSocket('ts02'), respondWithError(503, 'Redis is down'))
    await startDaemon(netqdSocket('ts03'), text('ts03\n'))
    expect(await checkout.run(['show', 'agents'], env)).toEqual({
      status: 0,
      out: 'ts03\n',
      err:
        `ts01 is not responding (not running: ${netqdSocket('ts01')} does not exist); showing the response from ts03.\n` +
        'ts02 is not responding (Redis is down); showing the response from ts03.\n',
    })
  })

  it('does not retry a rejected request on another server', async () => {
    await startDaemon(netqdSocket('ts01'), respondWithError(400, 'Invalid VLAN.'))
    const other = await startDaemon(netqdSocket('ts02'), text('ts02\n'))
    expect(await checkout.run(['show', 'agents'], env)).toEqual({
      status: 1,
      out: '',
      err: 'Invalid VLAN.\n',
    })
    expect(other.requests).toEqual([])
  })

  it('lists every server when none responds', async () => {
    const { status, err } = await checkout.run(['show', 'agents'], env)
    expect(status).toBe(3)
    expect(err).toBe(
      'netq: netqd is not responding on any server:\n' +
        names
          .map(
            (name, index) =>
              `  ${name} (127.0.0.${index + 5}): not running: ${netqdSocket(name)} does not exist\n`,
          )
          .join('') +
        'To start the demo, run: npm run demo\n',
    )
  })

  it('sends a mutating command only to the first server', async () => {
    const other = await startDaemon(authSocket('ts02'), text('ts02\n'))
    const { status, err } = await checkout.run(['config', 'ts', 'add', 'server', '127.0.0.5'], env)
    expect(status).toBe(3)
    expect(err).toContain('netq: cts-auth on ts01 (127.0.0.5) is not responding (not running')
    expect(err).toContain('Nothing was changed.')
    expect(other.requests).toEqual([])
  })

  it('rejects an unknown --on target', async () => {
    expect(await checkout.run(['--on', 'ts09', 'show', 'agents'], env)).toEqual({
      status: 3,
      out: '',
      err: 'netq: unknown `--on` target "ts09". Valid targets: ts01, ts02, ts03, host.\n',
    })
  })

  it.each([
    [['show', 'agents', '--on'], '`--on` requires a server name'],
    [['--on', 'ts01', '--on', 'ts02', 'show', 'agents'], '`--on` can be given only once'],
  ])('rejects %s', async (words, reason) => {
    const { status, err } = await checkout.run(words, env)
    expect(status).toBe(3)
    expect(err).toContain(reason)
  })

  it('runs a node command on the node, or on the --on target', async () => {
    const words = ['config', 'add', 'server', '127.0.0.5']
    for (const [on, name] of [
      [[], 'host'],
      [['--on', 'ts02'], 'ts02'],
    ] as const) {
      expect(await checkout.run([...on, ...words], env)).toMatchObject({ status: 0 })
      expect(existsSync(resolvePaths(`${checkout.directory}/${name}`).netqConfig)).toBe(true)
    }
    expect(existsSync(resolvePaths(`${checkout.directory}/ts01`).netqConfig)).toBe(false)
  })

  it('rejects an invalid targets file', async () => {
    const file = checkout.write('broken.json', '{"servers": []}')
    expect(await checkout.run(['show', 'agents'], { ...env, NETQ_DEMO: file })).toEqual({
      status: 3,
      out: '',
      err: `netq: ${file} is invalid (no servers listed). Restart the demo, or set NETQ_ROOT.\n`,
    })
  })

  it('completes keywords and target names', async () => {
    const complete = async (...words: string[]) =>
      (await checkout.run(['__complete', ...words], env)).out.split('\n')
    expect(await complete('--on', 'ts')).toEqual([...names, ''])
    expect(await complete('--on', '=', 'h')).toEqual(['host', ''])
    expect(await complete('--')).toEqual(['--on', '--help', '--site', '--watch', ''])
    expect(await complete('--on', 'ts02', 'show', 'ag')).toEqual(['agents', ''])
  })

  it('prints a working bash completion script', async () => {
    const script = [
      `source <("${checkout.directory}/bin/netq" completion bash)`,
      `COMP_WORDS=("${checkout.directory}/bin/netq" config ts del '')`,
      'COMP_CWORD=4',
      '_netq',
      'declare -p COMPREPLY',
    ]
    const child = spawn('bash', ['-c', script.join('\n')], { env: { ...process.env, ...env } })
    let out = ''
    child.stdout.on('data', (chunk) => (out += chunk))
    await new Promise((resolve) => child.on('close', resolve))
    expect(out).toBe('declare -a COMPREPLY=([0]="certificate" [1]="drill" [2]="server")\n')
  })
})

describe('a usage error', () => {
  it('is printed on stderr with the closest usage lines, and exits with 3', async () => {
    expect(await checkout.run(['shwo', 'agents'])).toEqual({
      status: 3,
      out: '',
      err:
        'netq: unknown command `shwo agents`. Did you mean `show`?\n' +
        '  netq [<hostname>] show agents [around <text-time>] [count] [json]\n' +
        'To list all commands, run: netq help list\n',
    })
    expect((await checkout.run([])).status).toBe(3)
  })
})

describe('help', () => {
  it('lists every usage line, in the form of the NetQ 1.2 HA guide', async () => {
    const { status, out } = await checkout.run(['help', 'list'])
    expect(status).toBe(0)
    expect(out).toContain('\nnetq config ts add server <ip-master> <ip-replica> <ip-replica>')
    expect(out.split('\n')).toContain('netq config add server <ip> [port <1025-65535>] [vrf <vrf>]')
    expect(out.split('\n')).toContain('netq [<hostname>] show agents [around <text-time>] [count] [json]')
    expect(out).not.toContain('...]\nnetq __')
    expect((await checkout.run(['help', 'verbose'])).out).toContain(
      'netq config (start|stop|status|restart) agent\n    Start, stop or restart',
    )
  })

  it('finds commands by keyword', async () => {
    const { out } = await checkout.run(['help', 'ts', 'server'])
    expect(out).toContain('netq config ts show server')
    expect(out).not.toContain('netq [<hostname>] show agents')
    expect(await checkout.run(['help', 'teleport'])).toEqual({
      status: 1,
      out: '',
      err: 'netq: no command matches "teleport". Run: netq help list\n',
    })
  })

  it.each([['help'], ['--help'], ['-h']])('`netq %s` prints the introduction', async (word) => {
    const { status, out } = await checkout.run([word])
    expect(status).toBe(0)
    expect(out).toContain('netq help list')
  })
})
