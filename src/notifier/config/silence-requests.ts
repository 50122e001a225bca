import { toPrintable } from '../../base/text/format/table.ts'
import { normalizeHostname } from '../../base/text/net/hostname.ts'
import { isLabelSelector, isNodePattern, type LabeledNode } from '../../base/text/net/node-selector.ts'
import { convertGlobToRegex } from '../../base/text/parse/glob.ts'
import { validateRegex } from '../../base/text/parse/regex.ts'
import {
  DURATION_EXAMPLES,
  formatIsoSeconds,
  parseDuration,
  parseEndTime,
  parseStartTime,
  readTime,
  shareZone,
} from '../../base/text/parse/time.ts'
import type { FilterRule } from '../../protocol/alerts/notifications.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { selectRuleHosts } from '../../protocol/notifier/rule-hosts.ts'
import { hasSilenceEnded, isSilenceActive, type Silence, WEEK_MS } from '../../protocol/notifier/silence.ts'
import { requireValidSelector } from '../../settings/labels/selectors.ts'
import type { SilenceRequest, UnsilenceRequest } from './silence-request-schemas.ts'

export const createRefusal = (problem: string) =>
  new ApiError(apiErrors.create('bad-silence', { problem: toPrintable(problem) }))

const convertListToRegex = (globs: string) =>
  [...new Set(globs.split(','))].sort().map(convertGlobToRegex).join('|')

/** Globs are stored as regular expressions, which every release reads alike. */
function convertToRule(hostnames: string, ports: string | undefined): FilterRule {
  return {
    hostname: isLabelSelector(hostnames)
      ? hostnames
      : convertListToRegex(hostnames.split(',').map(normalizeHostname).join(',')),
    ...(ports !== undefined && { ifname: convertListToRegex(ports) }),
  }
}

/** Builds the rule of `netq silence`. Throws ApiError for patterns that cannot mean what they say. */
export function buildNodeRule(
  hostnames: string,
  ports: string | undefined,
  nodes: readonly LabeledNode[],
): FilterRule {
  requireValidSelector(hostnames)
  if (!hostnames.split(',').every(isNodePattern))
    throw createRefusal(`${hostnames} is not a list of hostnames or patterns such as leaf01,spine*`)
  const rule = convertToRule(hostnames, ports)
  if (Object.values(rule).some(validateRegex)) throw createRefusal('A range must ascend, as in leaf0[1-4]')
  // `leaf01.*` and `swp1.*` are globs too, for a domain and for subinterfaces.
  const isHostRegex = hostnames.includes('.*') && selectRuleHosts(rule, nodes).length === 0
  const regex = isHostRegex ? hostnames : /(^|\D)\.\*|\|/.test(ports ?? '') ? ports : undefined
  if (regex === undefined) return rule
  const glob = regex.replaceAll('.*', '*').replaceAll('|', ',')
  throw createRefusal(`This takes wildcards, not a regular expression such as ${regex}. Write '${glob}'`)
}

/** Returns the start and the end in epoch milliseconds. Throws ApiError if they do not form a period. */
export function resolveWindow(
  request: SilenceRequest,
  now: number,
): { from: number; until: number; weekly?: string } {
  const ends = shareZone([request.from ?? 'now', request.until ?? ''], now)
  const period = resolvePeriod(request, ends, now)
  if (!request.weekly) return period
  if (period.until - period.from >= WEEK_MS)
    throw createRefusal('A weekly silence must be shorter than a week')
  const zones = ends
    .map((end) => readTime(end, now))
    .map((one) => (one?.ms === undefined ? undefined : one.zone))
  const timeZone = zones.find((zone) => zone?.includes('/')) ?? 'UTC'
  return { ...period, weekly: new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone }
}

function resolvePeriod(request: SilenceRequest, [start, end]: readonly string[], now: number) {
  const from = parseStartTime(start!, now)
  if (from === undefined) throw createRefusal('`from` must be a time such as 2026-11-23T22:00:00Z')
  if ((request.for === undefined) === (request.until === undefined))
    throw createRefusal('A silence needs either `for` or `until`')
  if (request.until === undefined) {
    const durationMs = parseDuration(request.for!)
    if (durationMs === undefined) throw createRefusal(`\`for\` must be a duration: ${DURATION_EXAMPLES}`)
    return { from, until: from + durationMs }
  }
  const until = parseEndTime(end!, now, from)
  if (until === undefined) throw createRefusal('`until` must be a time such as 2026-11-24T02:00:00Z')
  if (until <= from) throw createRefusal(`The silence must end after its start, ${formatIsoSeconds(from)}`)
  return { from, until }
}

/** Finds the silence of that name, or else those of that pattern. Throws ApiError if there is none. */
export function selectSilencesToEnd(
  silences: readonly Silence[],
  request: UnsilenceRequest,
  now: number,
): Silence[] {
  const named = silences.filter(({ name }) => name === request.name)
  if (named.length > 0) return named
  const { hostname, ifname } = convertToRule(request.name, request.interface)
  const ofHosts = silences.filter(
    (silence) => !hasSilenceEnded(silence, now) && [hostname, request.name].includes(silence.rule.hostname),
  )
  const exact = ofHosts.filter(({ rule }) => rule.ifname === ifname)
  const matching = exact.length > 0 || ifname !== undefined ? exact : ofHosts
  if (matching.length === 0) {
    const name = toPrintable(`${request.name} ${request.interface ?? ''}`.trim())
    throw new ApiError(apiErrors.create('no-silence', { name }))
  }
  // Finishing today's work must not cancel next week's window.
  const active = matching.filter((silence) => isSilenceActive(silence, now))
  return active.length > 0 ? active : matching
}
