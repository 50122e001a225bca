import type { TableSource } from './table.ts'

/** For what may be known half a minute late, so that the agent at rest stays below 1 % of a processor. */
export const EVERY_SECOND_POLL = { pollEvery: 2 }

/**
 * A source that is a few lines for `sh`, with programs that every Debian has: for what no single program
 * prints. It exits with 127 where what it reads of is not installed.
 * @param name what it reads, for the log and the screens: `sh` gets it as its own name
 */
export function scriptSource(name: string, text: string, options: Partial<TableSource> = {}): TableSource {
  return { argv: ['sh', '-c', text, name], triggers: [], ...options }
}

export const isScript = (argv: readonly string[]) => argv[0] === 'sh' && argv[3] !== undefined

/** A daemon that is asked by a GET on its unix socket. */
export interface SocketEndpoint {
  /** Of the daemon, for the log and the screens. */
  readonly name: string
  readonly path: string
  readonly socket: string
  /** There while it runs: systemd would start it for whoever connects. */
  readonly pidFile: string
}
const SOCKET = 'http+unix'

/** A source that is what a daemon answers, for which no program is started; nothing while it is stopped. */
export function socketSource(
  { name, path, socket, pidFile }: SocketEndpoint,
  options: Partial<TableSource> = {},
): TableSource {
  return { argv: [SOCKET, name, path, socket, pidFile], triggers: [], ...options }
}

/** Whom such a source asks, and for what; undefined: it is a program. */
export function socketIn(argv: readonly string[]): SocketEndpoint | undefined {
  const [kind, name = '', path = '', socket = '', pidFile = ''] = argv
  return kind === SOCKET ? { name, path, socket, pidFile } : undefined
}

/** Whom it is to be asked what is new, and how; undefined: nobody says that by himself. */
export function newsSocketOf({ argv, eventsPath }: TableSource): SocketEndpoint | undefined {
  const endpoint = socketIn(argv)
  return endpoint && eventsPath !== undefined ? { ...endpoint, path: eventsPath } : undefined
}

/** A source as an operator would type it; a script is called by the name that it was given. */
export function commandLine(argv: readonly string[]): string {
  const endpoint = socketIn(argv)
  if (endpoint) return `${endpoint.name} ${endpoint.path}`
  return isScript(argv) ? `the script "${argv[3]}"` : argv.join(' ')
}
