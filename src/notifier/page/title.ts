import { splitAtClause } from '../../base/text/format/clauses.ts'
import { formatNames } from '../../base/text/format/names.ts'
import { pluralize } from '../../base/text/format/plurals-and-periods.ts'
import type { FaultKind } from '../../protocol/alerts/diagnosis.ts'
import type { AlertHeadline, AlertLoss } from '../../protocol/alerts/headline.ts'

/** With the longest prefix that a channel adds, `netq: CRITICAL: `, a title has 100 characters. */
export const MAX_TITLE_CHARS = 84
const FLAPPING_MARK = ' (flapping)'

/** A title, and what had no room in it. */
interface Heading {
  readonly title: string
  readonly where?: string
  readonly detail?: string
}

/** The titles of faults whose own wording is too long, as it is with many names. */
const TITLE_BY_KIND: Readonly<Partial<Record<FaultKind, string>>> = {
  drop: 'packets are dropped',
  'loopback-gap': 'a route is missing',
  'prefix-gap': 'a route is missing',
  'host-gap': 'an address is unreachable',
  unverified: 'some paths cannot be verified',
}

/** Leads with who lost what. The fault follows if its first statement fits, or else gets its own line. */
export function composeAlertTitle(headline: AlertHeadline, hostname: string): Heading {
  const mark = headline.isFlapping ? FLAPPING_MARK : ''
  const maxChars = MAX_TITLE_CHARS - mark.length
  const heading = headline.loss
    ? leadWithLoss(headline.loss, headline, maxChars)
    : leadWithFault(headline, hostname, maxChars)
  return { ...heading, title: heading.title + mark }
}

function leadWithFault(
  { fault, kind = 'other' }: AlertHeadline,
  hostname: string,
  maxChars: number,
): Heading {
  const title = TITLE_BY_KIND[kind] ?? nameSource('Alert', hostname, maxChars)
  return splitStatement(fault, maxChars) ?? { title, where: fault }
}

function leadWithLoss(loss: AlertLoss, headline: AlertHeadline, maxChars: number): Heading {
  const { victims, victimCount, service, peers = [] } = loss
  const { fault, place } = headline
  const who = formatNames(victims, 2, 'other node', victimCount)
  const lost = `${who} lost ${service}`
  const named = peers.length > 0 ? [`${lost} to ${peers.join(' and ')}`, lost] : [lost]
  const leads = [...named, `${formatNames(victims, 1, 'other node', victimCount)} lost ${service}`]
  const brief = victimCount === 1 ? omitSubject(headline, who) : fault
  const joined = leads.flatMap((lead) => {
    const heading = splitStatement(brief, maxChars - `${lead}: `.length)
    return heading ? { ...heading, title: `${lead}: ${heading.title}` } : []
  })
  if (joined[0]) return joined[0]
  // A phone shows only the title, so it names at least the cable.
  const located = place === undefined ? [] : leads.map((lead) => `${lead} on ${place}`)
  const title = [...located, ...leads].find(({ length }) => length <= maxChars)
  return { title: title ?? `${pluralize(victimCount, 'node')} lost ${service}`, where: fault }
}

/** Avoids naming a node twice, as in `leaf03 lost connectivity: leaf03 appears to be down`. */
function omitSubject({ fault, isAboutNode }: AlertHeadline, victim: string): string {
  if (!fault.startsWith(victim)) return fault
  const rest = fault.slice(victim.length)
  if (isAboutNode && rest.startsWith(' ')) return `it${rest}`
  // The name of a port, or a statement about the node.
  return /^(?: (?=[a-z]+\d)|: )(.+)/.exec(rest)?.[1] ?? fault
}

/** Operators match on a message up to its new state, which ends its first clause or its third part. */
const STABLE_MESSAGE_PATTERN = /^.*?: .*?: .*?(?=[:;,] | \(|$)/

export function composeEventTitle(message: string, type: string, hostname: string): Heading {
  const heading = message === '' ? undefined : splitStatement(message, MAX_TITLE_CHARS)
  if (!heading) return { title: nameSource(`${type} event`, hostname, MAX_TITLE_CHARS), detail: message }
  const stable = STABLE_MESSAGE_PATTERN.exec(message)?.[0] ?? ''
  const splitsChange = stable.length > heading.title.length && / from .+ to /.test(stable)
  return splitsChange ? { ...heading, detail: message } : heading
}

function splitStatement(text: string, maxChars: number): Heading | undefined {
  const parts = splitAtClause(text, maxChars)
  return parts && { title: parts.head, ...(parts.rest !== '' && { detail: parts.rest }) }
}

/** The title of a text that cannot be split. */
function nameSource(noun: string, hostname: string, maxChars: number): string {
  const titles = hostname === '' || hostname === 'cluster' ? [noun] : [`${noun} on ${hostname}`, noun]
  return titles.find((title) => title.length <= maxChars) ?? 'Event'
}
