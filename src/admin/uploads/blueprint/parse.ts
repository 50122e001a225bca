import { ConfigError, type ConfigIssue, formatIssue } from '../../../base/config/config-error.ts'
import { normalizeLineEnds } from '../../../base/config/text-decoding.ts'
import { normalizeHostname } from '../../../base/text/net/hostname.ts'
import type { ExpectedCable } from '../../../settings/blueprint/schema.ts'
import { parseDotLinks } from './dot.ts'
import { parseJsonLinks } from './json.ts'
import { requireJsonSyntax } from './json-syntax.ts'
import { EXAMPLE_EDGE, type LocatedLink, type ParsedLinks, quoteSource } from './links.ts'
import { parseCableCsv, parseCableJson } from './netbox.ts'

const MAX_LISTED_ISSUES = 50
/** The longest name that LLDP can carry. */
const MAX_LLDP_NAME_CHARS = 255
/** Text that was copied from a web page may have these. Emoji and some scripts need the two joiners. */
const INVISIBLE_CHARACTER = /[^\S ]|(?![\u200c\u200d])\p{Cf}|(?<![^\0-\x7f])[\u200c\u200d]/u
/** A comment does not make it DOT. */
const JSON_START = /^(\s*(\/\/|#).*\n)*\s*[{[]/

export interface CablingBlueprint {
  readonly cables: readonly ExpectedCable[]
  /** The number of ports that the file declares as unconnected, or as leaving the simulation. */
  readonly skippedPorts: number
  /** The parts of the file that were ignored, one line each. */
  readonly warnings: readonly string[]
}

/**
 * Parses the expected topology: a DOT graph with edges such as `"leaf01":"swp51" -- "spine01":"swp1"`, JSON
 * whose `links` are pairs of {node, interface}, or NetBox's cables. A large file takes seconds, so a daemon
 * calls this in a worker thread.
 * @throws ConfigError with the issues
 */
export async function parseCablingBlueprint(path: string, text: string): Promise<CablingBlueprint> {
  const { links, issues, warnings, skippedPorts } = await parseLinks(path, text)
  const cables = mergeLinks(links, issues)
  if (issues.length > 0) throw new ConfigError(limitIssues(path, issues))
  if (cables.length === 0) {
    const message = `the file defines no links; expected edges such as ${EXAMPLE_EDGE}`
    throw new ConfigError([{ path, message }, ...warnings.filter(({ line }) => line === undefined)])
  }
  return { cables, skippedPorts, warnings: limitIssues(path, warnings).map(formatIssue) }
}

async function parseLinks(path: string, source: string): Promise<ParsedLinks> {
  const text = normalizeLineEnds(source)
  const netbox = parseCableJson(path, text) ?? parseCableCsv(path, text)
  if (netbox) return netbox
  if (!JSON_START.test(text)) return parseDotLinks(path, text)
  await requireJsonSyntax(path, text)
  const parsed = await parseJsonLinks(path, text)
  return typeof parsed === 'string' ? parseLinks(`${path} (content)`, parsed) : parsed
}

/** Describes the first name of a node or a port that LLDP cannot carry. */
export function findCableNameProblem(names: readonly string[]): string | undefined {
  const invalid = names.find((name) => name.length > MAX_LLDP_NAME_CHARS || /\p{Cc}/u.test(name))
  if (invalid === undefined) return undefined
  const rule = `at most ${MAX_LLDP_NAME_CHARS} characters, and no control characters`
  return `${quoteSource(invalid)} is not a valid name; use ${rule}`
}

function findInvisibleCharacter(names: readonly string[]): string | undefined {
  const name = names.find((one) => INVISIBLE_CHARACTER.test(one))
  return name && `${quoteSource(name)} has a no-break space or an invisible character; type the name again`
}

/** Keeps one of each cable that is listed twice, from either end. A port may have only one cable. */
function mergeLinks(links: readonly LocatedLink[], issues: ConfigIssue[]): ExpectedCable[] {
  const merged: LocatedLink[] = []
  const byEnd = new Map<string, { readonly index: number; readonly farEnd: string }>()
  for (const link of links) {
    const [node, port, peer, peerPort, options] = link.cable
    const names = [node, port, peer, peerPort]
    const problem = findCableNameProblem(names) ?? findInvisibleCharacter(names)
    if (problem) {
      issues.push(link.toIssue(problem))
      continue
    }
    const near = `${normalizeHostname(node)} ${port}`
    const far = `${normalizeHostname(peer)} ${peerPort}`
    const earlier = byEnd.get(near) ?? byEnd.get(far)
    if (near === far) issues.push(link.toIssue(`${near} is linked to itself; correct one end`))
    else if (!earlier) {
      const index = merged.push(link) - 1
      byEnd.set(near, { index, farEnd: far }).set(far, { index, farEnd: near })
    } else {
      const first = merged[earlier.index]!
      const report = (cause: string) =>
        issues.push(link.toIssue(`${cause} (see line ${first.toIssue('').line}); correct or remove one`))
      if (byEnd.get(near)?.farEnd !== far)
        report(`${byEnd.has(near) ? near : far} is used by more than one link`)
      else if (link.hasOwnOptions && !first.hasOwnOptions) merged[earlier.index] = link
      else if (link.hasOwnOptions && options !== first.cable[4])
        report(`the link of ${near} is listed twice with different LLDP options`)
    }
  }
  return merged.map(({ cable }) => cable)
}

function limitIssues(path: string, issues: readonly ConfigIssue[]): ConfigIssue[] {
  // A mistake in a default attribute is found at each edge.
  const unique = [...new Map(issues.map((issue) => [`${issue.line} ${issue.message}`, issue])).values()]
  const listed = unique.sort((a, b) => (a.line ?? 0) - (b.line ?? 0)).slice(0, MAX_LISTED_ISSUES)
  const omitted = unique.length - listed.length
  return omitted === 0 ? listed : [...listed, { path, message: `and ${omitted} more` }]
}
