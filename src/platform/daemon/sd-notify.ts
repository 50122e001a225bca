import { loadSdNotify } from '../native/ffi.ts'

/**
 * What a service tells the service manager of itself. Where no systemd started it, all of this does nothing.
 */
export interface SystemdNotifier {
  /** It really serves now. Resolves when that is told. Rejects only if it could not be told. */
  ready(): Promise<void>
  /**
   * The working loop has just made a successful pass; never to be called from a mere timer, which goes on
   * while the work stands. systemd is told as often as it needs to be.
   * @param status what it is doing, for `systemctl status`
   */
  alive(status?: string): void
  /** It is about to end. */
  stopping(): void
}

const NOOP_NOTIFIER: SystemdNotifier = { ready: async () => {}, alive: () => {}, stopping: () => {} }

/**
 * The service manager of this process, by the environment: NOTIFY_SOCKET, and WATCHDOG_USEC and WATCHDOG_PID
 * if there is a watchdog (`WatchdogSec=`).
 * @param loadNotify what gives the function that tells it (tests give their own)
 */
export function createSystemdNotifier(
  env: NodeJS.ProcessEnv = process.env,
  loadNotify: () => Promise<(state: string) => void> = loadSdNotify,
): SystemdNotifier {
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

/**
 * How long systemd waits for a sign of life, in milliseconds; infinity without a watchdog, or if it is
 * another process's.
 */
function getWatchdogTimeoutMs({ WATCHDOG_USEC, WATCHDOG_PID }: NodeJS.ProcessEnv): number {
  if (WATCHDOG_PID !== undefined && WATCHDOG_PID !== String(process.pid)) return Number.POSITIVE_INFINITY
  const ms = Number(WATCHDOG_USEC) / 1000
  return ms > 0 ? ms : Number.POSITIVE_INFINITY
}

/**
 * The listening sockets that systemd opened for this process and passes on, by their name
 * (`FileDescriptorName=`); none if it passed none. To be asked once: the environment is cleared of them, so
 * that no child takes them for its own.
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
