/**
 * Publishes a port of the lab network without changing the host's network. A socket stays in the namespace
 * where it was created, so a child inside the lab can accept on a host socket and connect from inside.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { connect, createServer, type Server, type Socket } from 'node:net'
import { endChild } from '../util/child.ts'

interface Endpoint {
  readonly host: string
  readonly port: number
}

export interface PortForward {
  /** In this process's network namespace. */
  readonly listen: Endpoint
  /** In the forwarder's network namespace. */
  readonly target: Endpoint
}

/**
 * Forwards TCP connections until this process or the forwarder's namespace ends.
 * @param forwarder a command that calls `runForwarder` inside the lab network
 */
export async function forwardPorts(
  forwarder: readonly string[],
  forwards: readonly PortForward[],
): Promise<void> {
  const [command = '', ...args] = forwarder
  const child = spawn(command, args, { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] })
  const exited = once(child, 'exit').then(() => undefined)
  for (const { listen, target } of forwards) {
    const server = createServer((early) => early.destroy()).listen(listen)
    await once(server, 'listening')
    child.send(target, server)
    const isAccepted = await Promise.race([once(child, 'message'), exited])
    server.close()
    if (!isAccepted) throw new Error(`cannot forward ${listen.host}:${listen.port}: the forwarder exited`)
  }
}

/** Serves the sockets that `forwardPorts` sends. Resolves when the parent process is gone. */
export async function runForwarder(): Promise<void> {
  process.on('message', (target, server) => {
    ;(server as Server).on('connection', (client) => relay(client, target as Endpoint))
    process.send?.('listening')
  })
  await once(process, 'disconnect')
}

/** Listens on the address and port in its arguments, and hands the socket to its parent. */
const LISTEN_SCRIPT = `
const server = require('node:net').createServer().listen(+process.argv[2], process.argv[1], () => process.send('listening', server))`

/**
 * The reverse of `forwardPorts`: makes a port of this machine's loopback reachable from the lab network.
 * @param inside the command prefix that enters the namespace that has `address`
 * @param labPort the port on `address`; by default any free one
 * @returns the listener on `address`, which the caller closes
 */
export async function publishInLab(
  inside: readonly string[],
  address: string,
  port: number,
  labPort = 0,
): Promise<Server> {
  const [command = '', ...args] = [...inside, process.execPath, '-e', LISTEN_SCRIPT, address, `${labPort}`]
  const child = spawn(command, args, { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] })
  const [, server] = await Promise.race([once(child, 'message'), once(child, 'exit').then(() => [])])
  await endChild(child)
  if (!server) throw new Error(`cannot listen on ${address} in the lab network`)
  return (server as Server).on('connection', (client) => relay(client, { host: '127.0.0.1', port }))
}

function relay(client: Socket, target: Endpoint): void {
  const upstream = connect(target)
  for (const [from, to] of [
    [client, upstream],
    [upstream, client],
  ] as const) {
    from.setNoDelay().pipe(to)
    from.on('error', () => to.destroy())
  }
}
