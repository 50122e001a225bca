import { writeFileSync } from 'node:fs'
import { loadSdNotify } from '../native/ffi.ts'

/** Reports service state to systemd (sd_notify) or the container entry point, if one started the process. */
export interface SystemdNotifier {
  /** Reports that the service is serving. Rejects only if the notification cannot be sent. */
  ready(): Promise<void>
  /**
   * Pings the watchdog (rate-limited). Call it after a successful pass of the work loop, never from a plain
   * timer, which keeps firing while the work is stuck.
   * @param status text for `systemctl status`
   */
  alive(status?: string): void
  /** Reports that shutdown has begun. */
  stopping(): void
}

/** A daemon without other work proves this often that it is alive. Its watchdog allows a minute. */
export const WATCHDOG_FEED_INTERVAL_MS = 10_000

const NOOP_NOTIFIER: SystemdNotifier = { ready: async () => {}, alive: () => {}, stopping: () => {} }

/** Uses NOTIFY_SOCKET, and WATCHDOG_USEC and WATCHDOG_PID if the unit sets `WatchdogSec=`. */
export function createSystemdNotifier(
  env: NodeJS.ProcessEnv = process.env,
  loadNotify: () => Promise<(state: string) => void> = loadSdNotify,
): SystemdNotifier {
  if (env.NETQ_HEARTBEAT_FILE) return createHeartbeatNotifier(env.NETQ_HEARTBEAT_FILE)
  if (!env.NOTIFY_SOCKET) return NOOP_NOTIFIER
  const pingIntervalMs = getWatchdogTimeoutMs(env) / 4
  let notify: (state: string) => void = () => {}
  let nextPingAt = Number.isFinite(pingIntervalMs) ? 0 : pingIntervalMs
  let lastStatus: string | undefined
  return {
    ready: async () => {
      notify = await loadNotify()
      notify('READY=1')
    },
    alive: (status) => {
      const now = performance.now()
      const lines: string[] = []
      if (now >= nextPingAt) {
        lines.push('WATCHDOG=1')
        nextPingAt = now + pingIntervalMs
      }
      if (status !== undefined && status !== lastStatus) {
        lines.push(`STATUS=${status.replaceAll('\n', ' ')}`)
        lastStatus = status
      }
      if (lines.length > 0) notify(lines.join('\n'))
    },
    stopping: () => notify('STOPPING=1'),
  }
}

const HEARTBEAT_INTERVAL_MS = 5000

/**
 * Reports through a file, because the entry point is a Node program and cannot receive unix datagrams. The
 * file is empty until the service is ready, and changes as long as it makes progress.
 */
function createHeartbeatNotifier(path: string): SystemdNotifier {
  let nextBeatAt = Number.POSITIVE_INFINITY
  const beat = () => {
    nextBeatAt = performance.now() + HEARTBEAT_INTERVAL_MS
    // Overwritten in place, so that a reader never finds it empty again.
    writeFileSync(path, `${Math.round(nextBeatAt)}\n`, { flag: 'r+' })
  }
  return {
    ready: async () => beat(),
    alive: () => {
      try {
        if (performance.now() >= nextBeatAt) beat()
      } catch {
        // Like a lost datagram: the watchdog acts if the failure lasts.
      }
    },
    stopping: () => {},
  }
}

/** Returns infinity if there is no watchdog or it belongs to another process. */
function getWatchdogTimeoutMs({ WATCHDOG_USEC, WATCHDOG_PID }: NodeJS.ProcessEnv): number {
  if (WATCHDOG_PID !== undefined && WATCHDOG_PID !== String(process.pid)) return Number.POSITIVE_INFINITY
  const ms = Number(WATCHDOG_USEC) / 1000
  return ms > 0 ? ms : Number.POSITIVE_INFINITY
}

/**
 * Returns the listening sockets passed by systemd socket activation, keyed by `FileDescriptorName=`. Call it
 * once: it clears the environment variables so that child processes do not inherit them.
 */
export function takeActivationSockets(
  env: NodeJS.ProcessEnv = process.env,
): ReadonlyMap<string, { fd: number }> {
  const { LISTEN_PID, LISTEN_FDS, LISTEN_FDNAMES = '' } = env
  for (const name of ['LISTEN_PID', 'LISTEN_FDS', 'LISTEN_FDNAMES']) delete env[name]
  const names = LISTEN_FDNAMES.split(':')
  const count = LISTEN_PID === String(process.pid) ? Number(LISTEN_FDS) : 0
  return new Map(Array.from({ length: count }, (_, i) => [names[i] ?? '', { fd: 3 + i }]))
}
