import { connect, type Socket } from 'node:net'
import type { LabServer } from '../../lab/cluster/server.ts'
import { type CancelWatch, onLogLine } from '../../lab/util/on-log-line.ts'
import { readAdminPassword } from '../../src/config/secrets.ts'
import { ADMIN_USER } from '../../src/store/client/constants.ts'

/**
 * Strikes once, at the moment in which cts-auth of this server logs a line that matches: what it decides it
 * logs before it does it, so that what the line announces has begun or is about to.
 */
export function whenLogged(server: LabServer, pattern: RegExp, strike: () => void): CancelWatch {
  return onLogLine(server.paths.logs['cts-auth'], pattern, strike)
}

/** How long after it was cut off whoever asks again and again connects again, in milliseconds. */
const CONNECT_AGAIN_MS = 20

/**
 * Strikes once, at the moment in which the Redis (or Sentinel) of this server answers this command so. It is
 * asked again and again. (MONITOR does not show what administrators do.) Resolves once it asks. It connects
 * again when it is cut off: a Sentinel that gives a Redis another master ends all its connections.
 * @param restMs between two questions; with 0 they take a core, which the servers then lack
 */
export function whenAnswers(
  server: LabServer,
  command: string,
  pattern: RegExp,
  strike: () => void,
  { of = 'redisSocket', restMs = 10 }: { of?: 'redisSocket' | 'sentinelSocket'; restMs?: number } = {},
): Promise<CancelWatch> {
  return new Promise((resolve) => {
    let socket: Socket
    let again: NodeJS.Timeout | undefined
    let forgotten = false
    const forget = () => {
      forgotten = true
      clearTimeout(again)
      socket.destroy()
    }
    const next = () => socket.write(`${command}\r\n`)
    const ask = () => {
      socket = connect(server.paths[of])
      socket.on('error', () => {})
      socket.on('close', () => {
        clearTimeout(again)
        if (!forgotten) again = setTimeout(ask, CONNECT_AGAIN_MS)
      })
      socket.on('data', (answer) => {
        resolve(forget)
        if (pattern.test(String(answer))) {
          forget()
          strike()
        } else if (restMs === 0) next()
        else {
          clearTimeout(again)
          again = setTimeout(next, restMs)
        }
      })
      socket.write(`AUTH ${ADMIN_USER} ${readAdminPassword(server.paths)}\r\n`)
    }
    ask()
  })
}

/** Something that can be killed by its number without waiting; made before the moment comes. */
export async function killer(server: LabServer, name: 'cts-auth' | 'redis'): Promise<() => void> {
  const running = await server.services.running(name)
  if (!running) throw new Error(`${name} of ${server.name} does not run`)
  return () => process.kill(running.pid, 'SIGKILL')
}
