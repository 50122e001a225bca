import type { AlertHeadline, AlertLoss } from '../../contracts/alerts/headline.ts'
import { splitAtClause } from '../../text/format/clauses.ts'
import { formatNames } from '../../text/format/names.ts'
import { pluralize } from '../../text/format/plurals-and-periods.ts'

/** With the longest prefix that a channel adds, `netq: CRITICAL: `, a title has 100 characters. */
export const MAX_TITLE_CHARS = 84
const FLAPPING_MARK = ' (flapping)'

/** A title, and what had no room in it. */
interface Heading {
  readonly title: string
  readonly where?: string
  readonly detail?: string
}

/** Leads with who lost what. The fault follows if its first statement fits, or else gets a line of its own. */
export function composeAlertTitle({ fault, loss, isFlapping }: AlertHeadline, hostname: string): Heading {
  const mark = isFlapping && !/\bflap/.test(fault) ? FLAPPING_MARK : ''
  const maxChars = MAX_TITLE_CHARS - mark.length
  const heading = loss ? leadWithLoss(loss, fault, maxChars) : leadWithFault(fault, hostname, maxChars)
  return { ...heading, title: heading.title + mark }
}

function leadWithFault(fault: string, hostname: string, maxChars: number): Heading {
  const heading = splitStatement(fault, maxChars) ?? splitStatement(countListItems(fault), maxChars)
  return heading ?? { title: nameSource('Alert', hostname, maxChars), where: fault }
}

/** Three or more names or addresses, and the number of further ones. */
const LIST_PATTERN = /(?<!\S)([^\s,]*\d[^\s,]*)((?:, [^\s,]*\d[^\s,]*){2,})(?<!:)(?: and (\d+) more)?/g

/** Reduces each list to its first item and the number of the others. */
const countListItems = (text: string): string =>
  text.replace(LIST_PATTERN, (_list, first: string, others: string, omitted = '0') => {
    return `${first} and ${others.split(', ').length - 1 + Number(omitted)} more`
  })

function leadWithLoss(loss: AlertLoss, fault: string, maxChars: number): Heading {
  const { victims, victimCount, service, peers = [] } = loss
  const who = formatNames(victims, 2, 'other node', victimCount)
  const lost = `${who} lost ${service}`
  const named = peers.length > 0 ? [`${lost} to ${peers.join(' and ')}`, lost] : [lost]
  const brief = victimCount === 1 ? omitSubject(fault, who) : fault
  const joined = named.flatMap((lead) => {
    const heading = splitStatement(brief, maxChars - `${lead}: `.length)
    return heading ? { ...heading, title: `${lead}: ${heading.title}` } : []
  })
  if (joined[0]) return joined[0]
  const leads = [...named, `${formatNames(victims, 1, 'other node', victimCount)} lost ${service}`]
  const title = leads.find((lead) => lead.length <= maxChars)
  return { title: title ?? `${pluralize(victimCount, 'node')} lost ${service}`, where: fault }
}

/** Avoids naming a node twice, as in `leaf03 lost connectivity: leaf03 appears to be down`. */
function omitSubject(fault: string, victim: string): string {
  if (!fault.startsWith(victim)) return fault
  const rest = fault.slice(victim.length)
  if (/^ (appears|is|has|lost|drops) /.test(rest)) return `it${rest}`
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
