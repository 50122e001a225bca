import type { TableSource } from '../../core/source.ts'
import { parseJsonOutput } from './json.ts'

/**
 * Polls again after a link change. FRR daemons took up to 70 ms to drop the neighbors behind a failed link.
 */
export const AFTER_LINK_CHANGE = { dependsOn: { table: 'link', ms: 100 } }

/** Replaces the response of a daemon that is not running, which is a valid result and not a failure. */
export const formatNoDaemonLine = (daemon: string) => `no ${daemon}\n`

/** Matches the error that vtysh prints when the daemon is not running. */
export const VTYSH_NO_DAEMON = /failed to connect to any daemons/

/** Precedes the response of a daemon that runs in a pathspace. */
export const formatPathspaceLine = (pathspace: string) => `pathspace ${pathspace}\n`

export interface FrrResponse {
  /** Set if FRR was started with `-N NAME`, which puts its sockets in a subdirectory of that name. */
  readonly pathspace: string | undefined
  readonly value: unknown
}

/**
 * Splits the output into JSON documents: one per pathspace, per ospfd instance and, for ospf6d, per VRF. A
 * daemon that is not running or prints nothing contributes none. Throws on invalid JSON.
 */
export function parseFrrResponses(output: string | undefined, source: TableSource): FrrResponse[] {
  const [defaultText = '', ...sections] = (output ?? '').split(/^pathspace (\S+)$/m)
  const pathspaces = sections.flatMap((pathspace, i) =>
    i % 2 === 0 ? [{ pathspace, text: sections[i + 1] ?? '' }] : [],
  )
  return [{ pathspace: undefined, text: defaultText }, ...pathspaces].flatMap(({ pathspace, text }) =>
    text
      .split(/^no \S+$|(?<=^[}\]])\s*\n(?=[{[])/m)
      .filter((document) => document.trim() !== '')
      .map((document) => ({ pathspace, value: parseJsonOutput(document, source) })),
  )
}

/**
 * Like `parseFrrResponses`, for a command that some FRR versions lack. An unknown command yields no response.
 */
export function parseOptionalFrrResponses(output: string | undefined, source: TableSource): FrrResponse[] {
  return parseFrrResponses(output?.replace(/^%.*(unknown|incomplete) command.*$/gim, ''), source)
}

/**
 * Prefixes a VRF name with the response's pathspace. A pathspace usually has its own network namespace, so
 * its default VRF is not the host's.
 */
export function qualifyVrf({ pathspace }: FrrResponse, vrf: string): string {
  const name = vrf === 'Default' ? 'default' : vrf
  if (pathspace === undefined) return name
  return name === 'default' ? pathspace : `${pathspace}:${name}`
}

/** Prefixes a daemon name with the response's pathspace, e.g. `ns1/zebra`. */
export function qualifyDaemon({ pathspace }: FrrResponse, daemon: string): string {
  return pathspace === undefined ? daemon : `${pathspace}/${daemon}`
}
