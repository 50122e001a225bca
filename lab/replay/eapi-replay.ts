import { spawn } from 'node:child_process'
import { randomUUID, X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { createServer, type Server } from 'node:https'
import type { AddressInfo, Socket } from 'node:net'
import { Readable } from 'node:stream'
import { json } from 'node:stream/consumers'
import { generateKeyAndCertificate } from '../../src/cluster/pki/x509.ts'
import type { DeviceRecording } from '../../src/settings/devices/poller-api.ts'
import {
  type CommandFault,
  listOutputs,
  normalizeCommand,
  REPLAY_LOGIN,
  type Replay,
  type ReplayOptions,
} from './replay.ts'

interface RunCmds {
  readonly id: unknown
  readonly params: {
    readonly cmds: readonly (string | { cmd: string; input?: string })[]
    readonly format?: string
  }
}

type Outcome = { readonly result: unknown } | { readonly code: number; readonly message: string }

/** That of nginx, which serves eAPI. */
const KEEPALIVE_TIMEOUT_MS = 65_000

/** Answers eAPI's `runCmds` from a recording, in this process. */
export class EapiReplay implements Replay {
  readonly address: string
  port: number
  readonly commands: string[] = []
  logins = 0
  connections = 0
  password: string = REPLAY_LOGIN.password
  /** Without it, each request needs the password. */
  hasLoginPage = true
  /** These need `enable` before them, with this secret if there is one. */
  readonly privileged = new Set<string>()
  enableSecret: string | undefined
  /** Accepts connections, and answers nothing, like a device that has lost its power. */
  isFrozen = false
  /** The cookies that are valid. */
  readonly sessions = new Set<string>()
  identity: { key: string; certificate: string }
  private readonly namespace: string | undefined
  private readonly outputs = new Map<string, unknown>()
  private readonly faults = new Map<string, CommandFault | undefined>()
  readonly sockets = new Set<Socket>()
  private server: Server | undefined

  constructor(device: DeviceRecording, { address = '127.0.0.1', port = 0, namespace }: ReplayOptions = {}) {
    this.address = address
    this.port = port
    this.namespace = namespace
    this.identity = this.createIdentity()
    for (const [command, output] of listOutputs(device)) this.setOutput(command, output)
  }

  get fingerprint(): string {
    return new X509Certificate(this.identity.certificate).fingerprint256
  }

  async start(): Promise<void> {
    const { key, certificate: cert } = this.identity
    const server = createServer(
      { key, cert, keepAliveTimeout: KEEPALIVE_TIMEOUT_MS },
      (request, response) => {
        if (!this.isFrozen) this.handle(request, response).catch(() => response.writeHead(400).end())
      },
    )
    const [startTls] = server.listeners('connection') as ((socket: Socket) => void)[]
    server.removeAllListeners('connection').on('connection', (socket: Socket) => {
      this.connections++
      this.sockets.add(socket.on('error', () => {}).on('close', () => this.sockets.delete(socket)))
      if (!this.isFrozen) startTls!.call(server, socket)
    })
    if (this.namespace) server.listen(await listenInNamespace(this.namespace, this.address, this.port))
    else server.listen(this.port, this.address)
    await once(server, 'listening')
    this.port = (server.address() as AddressInfo).port
    this.server = server
  }

  async stop(): Promise<void> {
    const closed = this.server && once(this.server.close(), 'close')
    this.server = undefined
    this.sessions.clear()
    for (const socket of this.sockets) socket.destroy()
    await closed
  }

  remove(): Promise<void> {
    return this.stop()
  }

  async replaceIdentity(): Promise<void> {
    await this.stop()
    this.identity = this.createIdentity()
    await this.start()
  }

  /** The text of a command that was recorded by SSH with `| json` serves too. */
  setOutput(command: string, output: unknown): void {
    const key = normalizeCommand(command)
    if (!key.endsWith('|json')) this.outputs.set(key, typeof output === 'string' ? { output } : output)
    else
      this.outputs.set(
        key.slice(0, -'|json'.length),
        typeof output === 'string' ? JSON.parse(output) : output,
      )
  }

  setFault(command: string, fault: CommandFault | undefined): void {
    this.faults.set(command, fault)
  }

  private createIdentity() {
    return generateKeyAndCertificate('CN=eAPI replay', [`subjectAltName=IP:${this.address}`])
  }

  private async handle(request: IncomingMessage, response: ServerResponse): Promise<unknown> {
    const { url, headers } = request
    const body = await json(request)
    if (url === '/login' && this.hasLoginPage) {
      const { username, password } = body as Record<string, unknown>
      if (!this.logIn(`${username}:${password}`)) return response.writeHead(401).end('Bad credentials')
      const cookie = `Session=${randomUUID()}`
      this.sessions.add(cookie)
      return response.writeHead(200, { 'set-cookie': `${cookie}; Path=/; HttpOnly` }).end()
    }
    if (url === '/logout' && this.sessions.delete(headers.cookie ?? '')) return response.end()
    if (url !== '/command-api') return response.writeHead(404).end()
    const basic = /^Basic (.*)/.exec(headers.authorization ?? '')?.[1]
    const isAllowed = basic ? this.logIn(atob(basic)) : this.sessions.has(headers.cookie ?? '')
    if (!isAllowed) return response.writeHead(401).end('Unable to authenticate user')
    return this.runCommands(body as RunCmds, response.setHeader('content-type', 'application/json'))
  }

  private logIn(userAndPassword: string): boolean {
    this.logins++
    return userAndPassword === `${REPLAY_LOGIN.user}:${this.password}`
  }

  /** The first command that fails ends the list. */
  private runCommands({ id, params: { cmds, format = 'json' } }: RunCmds, response: ServerResponse): unknown {
    const reply = (body: object) => response.end(JSON.stringify({ jsonrpc: '2.0', id, ...body }))
    const results: unknown[] = []
    let isEnabled = false
    for (const one of cmds) {
      const { cmd: command, input } = typeof one === 'string' ? { cmd: one, input: undefined } : one
      isEnabled ||= command === 'enable' && input === (this.enableSecret ?? input)
      this.commands.push(command)
      const fault = this.faults.get(command)
      if (fault) return fault === 'endless' && Readable.from(generateSpaces()).pipe(response)
      const outcome = this.lookUp(command, format, isEnabled)
      if ('code' in outcome) {
        const message = `CLI command ${results.length + 1} of ${cmds.length} '${command}' failed`
        const data = [...results, { errors: [outcome.message] }]
        return reply({ error: { code: outcome.code, message, data } })
      }
      results.push(outcome.result)
    }
    return reply({ result: results })
  }

  /** An output of `{errors: [...]}` is an error of the device. */
  private lookUp(command: string, format: string, isEnabled: boolean): Outcome {
    if (!isEnabled && command === 'enable') return { code: 1000, message: 'Bad secret' }
    if (!isEnabled && this.privileged.has(command))
      return { code: 1002, message: 'Invalid input (privileged mode required)' }
    if (command === 'enable') return { result: format === 'json' ? {} : { output: '' } }
    const result = this.outputs.get(normalizeCommand(command)) as Record<string, unknown> | undefined
    if (Array.isArray(result?.errors)) return { code: 1000, message: result.errors.join() }
    const isText = typeof result?.output === 'string'
    if (isText && format === 'json') return { code: 1003, message: 'Command not converted to JSON' }
    return result && isText === (format === 'text') ? { result } : { code: 1002, message: 'Invalid input' }
  }
}

function* generateSpaces(): Generator<Buffer> {
  for (;;) yield Buffer.alloc(65_536, ' ')
}

/** A socket stays in the namespace where it was made, so a child there makes it and hands it over. */
async function listenInNamespace(namespace: string, address: string, port: number): Promise<object> {
  const script = `const server = net.createServer().listen(${port}, process.argv[1], () =>
    process.send('', server, () => process.exit()))`
  const child = spawn('ip', ['netns', 'exec', namespace, process.execPath, '-e', script, address], {
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  })
  let listener: object | undefined
  child.once('message', (_, handle) => {
    listener = handle
  })
  await once(child, 'close')
  if (!listener) throw new Error(`cannot listen on ${address} in ${namespace}`)
  return listener
}
