import type { TableSource } from './table.ts'

/** For data that may be 30 s old. Keeps the idle agent below 1% CPU. */
export const EVERY_SECOND_POLL = { pollEvery: 2 }

/**
 * Declares a short `sh` script, for data that no single command prints. It may use only commands that every
 * Debian system has, and exits with 127 if the software it inspects is not installed.
 * @param name identifies the script in logs and warnings
 */
export function scriptSource(name: string, text: string, options: Partial<TableSource> = {}): TableSource {
  return { argv: ['sh', '-c', text, name], triggers: [], ...options }
}

export const isScript = (argv: readonly string[]) => argv[0] === 'sh' && argv[3] !== undefined

/** An HTTP GET endpoint on a daemon's unix socket. */
export interface SocketEndpoint {
  /** The daemon's name, for logs and warnings. */
  readonly name: string
  readonly path: string
  readonly socket: string
  /** Exists while the daemon runs. Checked first, because connecting would make systemd start the daemon. */
  readonly pidFile: string
}
const SOCKET = 'http+unix'

/** Declares an HTTP request to a daemon. The output is empty while the daemon is stopped. */
export function socketSource(
  { name, path, socket, pidFile }: SocketEndpoint,
  options: Partial<TableSource> = {},
): TableSource {
  return { argv: [SOCKET, name, path, socket, pidFile], triggers: [], ...options }
}

/** Returns the endpoint of a `socketSource`, or undefined for any other source. */
export function socketIn(argv: readonly string[]): SocketEndpoint | undefined {
  const [kind, name = '', path = '', socket = '', pidFile = ''] = argv
  return kind === SOCKET ? { name, path, socket, pidFile } : undefined
}

/** Returns the endpoint that streams a source's change events, if it has one. */
export function newsSocketOf({ argv, eventsPath }: TableSource): SocketEndpoint | undefined {
  const endpoint = socketIn(argv)
  return endpoint && eventsPath !== undefined ? { ...endpoint, path: eventsPath } : undefined
}

/** Formats a source for messages: a command as it would be typed, a script by its name. */
export function commandLine(argv: readonly string[]): string {
  const endpoint = socketIn(argv)
  if (endpoint) return `${endpoint.name} ${endpoint.path}`
  return isScript(argv) ? `the script "${argv[3]}"` : argv.join(' ')
}
