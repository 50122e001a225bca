import { parseJsonOutput } from './json.ts'
import type { TableSource } from './table.ts'

/**
 * What a daemon of FRR answers to one command. The agent asks it over the socket that vtysh uses, for vtysh
 * itself costs 37 ms of a processor each time (agent/sources/frr-vty.ts). Where FRR runs elsewhere, such as in a
 * container, it starts vtysh, which knows the way.
 */
export function vtySource(daemon: string, command: string, options: Partial<TableSource> = {}): TableSource {
  return { argv: ['vtysh', '-d', daemon, '-c', command], triggers: [], ...options }
}

/**
 * Of what daemons know of neighbours: it took them up to 70 ms to give up those behind a link that was cut.
 */
export const AFTER_LINK_CHANGE = { dependsOn: { table: 'link', ms: 100 } }

/** The source's daemon and command, if it is one of `daemonSource`. */
export function daemonOf(argv: readonly string[]): { daemon: string; command: string } | undefined {
  const [program, , daemon, , command] = argv
  return program === 'vtysh' && daemon && command ? { daemon, command } : undefined
}

/** What stands in place of an answer where the daemon does not run: that is an answer, not a failure. */
export const formatNoDaemonLine = (daemon: string) => `no ${daemon}\n`

/** What vtysh complains of where it finds no daemon of that name. */
export const VTYSH_NO_DAEMON = /failed to connect to any daemons/

/** The line before the answer of a daemon with a pathspace. */
export const formatPathspaceLine = (pathspace: string) => `pathspace ${pathspace}\n`

export interface FrrResponse {
  /** FRR that was started with `-N ns1` has its sockets in a folder of that name. */
  readonly pathspace: string | undefined
  readonly value: unknown
}

/**
 * The answers of all daemons of that name: each pathspace has its own, and ospfd one an instance; of several
 * VRFs ospf6d prints one document each. A daemon that does not run, or that prints nothing, has none.
 * Throws an Error with one sentence if an answer is not JSON.
 */
export function parseFrrResponses(output: string | undefined, { argv }: TableSource): FrrResponse[] {
  const [defaultText = '', ...sections] = (output ?? '').split(/^pathspace (\S+)$/m)
  const pathspaces = sections.flatMap((pathspace, i) =>
    i % 2 === 0 ? [{ pathspace, text: sections[i + 1] ?? '' }] : [],
  )
  return [{ pathspace: undefined, text: defaultText }, ...pathspaces].flatMap(({ pathspace, text }) =>
    text
      .split(/^no \S+$|(?<=^[}\]])\s*\n(?=[{[])/m)
      .filter((document) => document.trim() !== '')
      .map((document) => ({ pathspace, value: parseJsonOutput(document, argv) })),
  )
}

/**
 * The same of a command that only some versions of FRR have: where the daemon does not know it there is
 * nothing to tell.
 */
export function parseOptionalFrrResponses(output: string | undefined, source: TableSource): FrrResponse[] {
  return parseFrrResponses(output?.replace(/^%.*(unknown|incomplete) command.*$/gim, ''), source)
}

/**
 * The VRF that an answer speaks of. Each pathspace has a network namespace of its own, as a rule: its default
 * VRF is not that of the host.
 */
export function qualifyVrf({ pathspace }: FrrResponse, vrf: string): string {
  const name = vrf === 'Default' ? 'default' : vrf
  if (pathspace === undefined) return name
  return name === 'default' ? pathspace : `${pathspace}:${name}`
}

/** What answered, by the name of its process, after that of its pathspace: `ospfd-1`, `ns1/zebra`. */
export function qualifyDaemon({ pathspace }: FrrResponse, daemon: string): string {
  return pathspace === undefined ? daemon : `${pathspace}/${daemon}`
}
