import { existsSync } from 'node:fs'
import { sendToUnixSocket } from '../../http/client/unix-socket.ts'
import type {
  ChangeWatchCommand,
  TableSource,
  UnixHttpEndpoint,
} from '../../tables/core/source-definitions.ts'
import { execCommand } from './exec.ts'
import { FRR_RUN_DIR } from './frr-vty.ts'
import { FrrDaemonWatch } from './frr-watch.ts'
import { LOCAL_NODE, type NodeAccess } from './node-access.ts'

/** A subscription to a daemon's change notifications. They only trigger polls; their content is ignored. */
export interface DaemonChangeWatch {
  /** Subscribes if the daemon is running. Call it periodically, because the daemon may restart. */
  ensureStarted(): void
  /** Resolves once any subprocess has exited. */
  stop(): void | Promise<void>
}

/** Returns undefined if the source's daemon does not announce its changes. */
export function createChangeWatch(
  source: TableSource,
  onChange: () => void,
  node: NodeAccess = LOCAL_NODE,
): DaemonChangeWatch | undefined {
  if (source.frrWatch) return new FrrDaemonWatch(source.frrWatch, onChange, FRR_RUN_DIR, node)
  if (node !== LOCAL_NODE) return undefined
  const endpoint = getEventsEndpoint(source)
  if (endpoint) return watchSocket(endpoint, onChange)
  return source.watch && watchProcess(source.watch, onChange)
}

/** Sources with the same key share one watch. */
export const toWatchKey = (source: TableSource): string =>
  JSON.stringify([getEventsEndpoint(source), source.watch, source.frrWatch])

function getEventsEndpoint(source: TableSource): UnixHttpEndpoint | undefined {
  if (source.kind !== 'socket' || source.eventsPath === undefined) return undefined
  return { name: source.name, path: source.eventsPath, socket: source.socket, pidFile: source.pidFile }
}

/** The longest delay that Node supports. A program that is silent for these 24 days is restarted. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1

/** Runs a long-lived program that prints whenever something changes. */
function watchProcess(command: ChangeWatchCommand, onChange: () => void): DaemonChangeWatch {
  const abortController = new AbortController()
  let running: Promise<void> | undefined
  return {
    ensureStarted() {
      if (running || !existsSync(command.socket)) return
      const sink = { write: onChange, end: () => {} }
      running = execCommand(command, MAX_TIMEOUT_MS, abortController.signal, sink).then(() => {
        running = undefined
      })
    },
    async stop() {
      abortController.abort()
      await running
    },
  }
}

/** Reads a daemon's streaming HTTP endpoint. Errors are ignored, because the daemon's sources report them. */
function watchSocket(
  { name, path, socket, pidFile }: UnixHttpEndpoint,
  onChange: () => void,
): DaemonChangeWatch {
  /** Aborted unless a subscription is open or being opened. */
  let current: AbortController | undefined
  const listen = async (signal: AbortSignal) => {
    const { status, body } = await sendToUnixSocket(socket, { path, headers: { host: name }, signal })
    if (status !== 200) return
    // Changes from before the connection may have been missed.
    onChange()
    for await (const _ of body) if (!signal.aborted) onChange()
  }
  return {
    ensureStarted() {
      if (current?.signal.aborted === false || !existsSync(socket) || !existsSync(pidFile)) return
      const subscription = new AbortController()
      current = subscription
      const close = () => subscription.abort()
      listen(subscription.signal).then(close, close)
    },
    stop: () => current?.abort(),
  }
}
