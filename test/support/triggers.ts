import { connect, type Socket } from 'node:net'
import type { LabServer } from '../../lab/cluster/server.ts'
import { type CancelWatch, onLogLine } from '../../lab/util/on-log-line.ts'
import { readAdminPassword } from '../../src/base/config/secrets.ts'
import { ADMIN_USER } from '../../src/store/client/constants.ts'

/**
 * Calls `strike` once, when this server's cts-auth logs a matching line. Decisions are logged before they are
 * executed, so the action is just starting.
 */
export function whenLogged(server: LabServer, pattern: RegExp, onMatch: () => void): CancelWatch {
  return onLogLine(server.paths.logs['cts-auth'], pattern, onMatch)
}

const RECONNECT_DELAY_MS = 20

/**
 * Polls a server's Redis or Sentinel with a command and calls `strike` once when the reply matches. MONITOR
 * cannot be used, because it hides admin commands. Resolves after the first reply. It reconnects, because a
 * Sentinel that reconfigures Redis closes all its connections.
 * @param restMs pause between polls; 0 uses a whole core
 */
export function whenReplyMatches(
  server: LabServer,
  command: string,
  pattern: RegExp,
  onMatch: () => void,
  { of = 'redisSocket', restMs = 10 }: { of?: 'redisSocket' | 'sentinelSocket'; restMs?: number } = {},
): Promise<CancelWatch> {
  return new Promise((resolve) => {
    let socket: Socket
    let again: NodeJS.Timeout | undefined
    let canceled = false
    const cancel = () => {
      canceled = true
      clearTimeout(again)
      socket.destroy()
    }
    const next = () => socket.write(`${command}\r\n`)
    const open = () => {
      socket = connect(server.paths[of])
      socket.on('error', () => {})
      socket.on('close', () => {
        clearTimeout(again)
        if (!canceled) again = setTimeout(open, RECONNECT_DELAY_MS)
      })
      socket.on('data', (reply) => {
        resolve(cancel)
        if (pattern.test(String(reply))) {
          cancel()
          onMatch()
        } else if (restMs === 0) next()
        else {
          clearTimeout(again)
          again = setTimeout(next, restMs)
        }
      })
      socket.write(`AUTH ${ADMIN_USER} ${readAdminPassword(server.paths)}\r\n`)
    }
    open()
  })
}

/** Looks up the PID in advance and returns a function that kills the process synchronously. */
export async function prepareKill(server: LabServer, name: 'cts-auth' | 'redis'): Promise<() => void> {
  const running = await server.services.running(name)
  if (!running) throw new Error(`${name} of ${server.name} is not running`)
  return () => process.kill(running.pid, 'SIGKILL')
}
