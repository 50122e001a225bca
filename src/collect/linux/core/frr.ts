import type { TableSource } from '../../../tables/core/source-definitions.ts'
import { parseJsonOutput } from './json.ts'

/** Replaces the response of a daemon that is not running, which is a valid result and not a failure. */
export const formatDaemonNotRunningLine = (daemon: string) => `no ${daemon}\n`
export const isNotRunningLine = (output: string): boolean => /^no \S+\n$/.test(output)

/** Matches the error that vtysh prints when the daemon is not running. */
export const VTYSH_NO_DAEMON_PATTERN = /failed to connect to any daemons/

/** Matches the lines in which a daemon says, in plain text, that it has nothing to show. */
export const FRR_NOTHING_CONFIGURED_PATTERN =
  /^(?:% ?)?(?:(?:default )?(?:BGP|OSPF(?:v3|6)?) instance not found|No BGP (?:process is configured|neighbors found)|OSPF(?:v3|6)? (?:is not (?:enabled|running|configured)|Routing Process not enabled)|EVPN (?:is )?not enabled)\b.*$/gim
/** Matches the response of an FRR version that lacks a command. */
export const FRR_UNKNOWN_COMMAND_PATTERN = /^%.*(?:unknown|incomplete) command.*$/gim

/** Precedes the response of a daemon that runs in a pathspace. */
export const formatFrrPathspaceHeader = (pathspace: string) => `pathspace ${pathspace}\n`

/** Precedes the response of each daemon to a command for all daemons. The name includes the pathspace. */
export const formatFrrDaemonHeader = (name: string) => `! daemon ${name}\n`
export const FRR_DAEMON_HEADER_PATTERN = /^! daemon (\S+)$/m

/** One JSON document from a daemon. FRR started with `-N NAME` runs in a pathspace, with its own daemons. */
export interface FrrResponse {
  readonly value: unknown
  /** Prefixes a VRF with the pathspace, whose namespace and default VRF are usually not the host's. */
  qualifyVrf(vrf: string): string
  /** Prefixes a daemon name with the pathspace, e.g. `ns1/zebra`. */
  qualifyDaemon(daemon: string): string
}

/**
 * Splits the output into JSON documents: one per pathspace, per ospfd instance and, for ospf6d, per VRF. A
 * daemon that is not running or has nothing to show contributes none. Throws on invalid JSON.
 */
export function parseFrrResponses(output: string | undefined, source: TableSource): FrrResponse[] {
  return splitFrrPathspaces(output).flatMap(({ text, ...names }) =>
    text
      .replace(FRR_NOTHING_CONFIGURED_PATTERN, '')
      .split(/^no \S+$|(?<=^[}\]])\s*\n(?=[{[])/m)
      .filter((document) => document.trim() !== '')
      .map((document) => ({ value: parseJsonOutput(document, source), ...names })),
  )
}

/** Like `parseFrrResponses`, but an FRR version that lacks the command yields no response. */
export function parseOptionalFrrResponses(output: string | undefined, source: TableSource): FrrResponse[] {
  return parseFrrResponses(output?.replace(FRR_UNKNOWN_COMMAND_PATTERN, ''), source)
}

/** Splits the output into the text of each pathspace, the default one first. */
export function splitFrrPathspaces(
  output: string | undefined,
): (PathspaceNames & { readonly text: string })[] {
  const [defaultText = '', ...sections] = (output ?? '').split(/^pathspace (\S+)$/m)
  const pathspaces = sections.flatMap((pathspace, i) =>
    i % 2 === 0 ? [{ ...toPathspaceNames(pathspace), text: sections[i + 1] ?? '' }] : [],
  )
  return [{ ...toPathspaceNames(undefined), text: defaultText }, ...pathspaces]
}

type PathspaceNames = Omit<FrrResponse, 'value'>

function toPathspaceNames(pathspace: string | undefined): PathspaceNames {
  const qualifyVrf = (vrf: string) => {
    const name = vrf === 'Default' ? 'default' : vrf
    if (pathspace === undefined) return name
    return name === 'default' ? pathspace : `${pathspace}:${name}`
  }
  return { qualifyVrf, qualifyDaemon: (daemon) => (pathspace ? `${pathspace}/${daemon}` : daemon) }
}
