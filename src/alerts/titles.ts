import { shortenAtClause } from '../base/text/format/clauses.ts'
import { formatNames, selectNamed } from '../base/text/format/names.ts'
import { naturalCompare } from '../base/text/format/natural-sort.ts'
import { pluralize } from '../base/text/format/plurals-and-periods.ts'
import type { ProbableCause } from '../protocol/alerts/alert.ts'
import type { AlertCondition } from '../protocol/alerts/condition.ts'
import type { PortName } from '../protocol/alerts/diagnosis.ts'
import { getSeverityRank } from '../protocol/alerts/notifications.ts'
import type { Impact } from './impact.ts'
import { getCausalRank, getDiagnosis } from './tracked-condition.ts'

/** The names of the affected nodes give way to their number in a longer title. */
const TITLE_CHARS = 110
export const MAX_FAULT_CHARS = 300
/** Such a subject leaves no room for the number of similar ones. */
const LONG_SUBJECT_CHARS = 90

export interface AlertSubject {
  readonly hostname: string
  readonly title: string
  /** The other nodes that the title names. */
  readonly namedNodes?: readonly string[]
  /** Set if the title is about a session on this port. */
  readonly sessionPort?: PortName
}

/** The conditions that show one failed object, ordered by `compareConditions`. */
type Views = readonly AlertCondition[]

/** Orders conditions by significance. An event comes before the check that found the same fault. */
export function compareConditions(a: AlertCondition, b: AlertCondition): number {
  return (
    getCausalRank(a) - getCausalRank(b) ||
    getSeverityRank(b.severity) - getSeverityRank(a.severity) ||
    Number(b.source === 'event') - Number(a.source === 'event') ||
    Number(b.scope === 'link') - Number(a.scope === 'link') ||
    naturalCompare(a.hostname, b.hostname) ||
    (a.key < b.key ? -1 : 1)
  )
}

/**
 * Words one failed object.
 * @param changedHost decides between the two ends of a cable or a session
 */
export function describeFault(views: Views, changedHost?: string): AlertSubject {
  const flaps = views.find((view) => getDiagnosis(view).kind === 'link-flaps')
  if (flaps) return describeLink(flaps, views)
  const { kind } = getDiagnosis(views[0]!)
  const alike = views.filter((view) => getDiagnosis(view).kind === kind)
  const lead =
    alike.find((view) => getDiagnosis(view).isShut) ??
    alike.find((view) => view.hostname === changedHost) ??
    alike[0]!
  const { hostname, message, diagnosis } = lead
  if (kind === 'silent') return { hostname, title: `${hostname} is ${describeSilence(views)}` }
  if (diagnosis?.kind === 'link-down') return describeLink(lead, views)
  if (diagnosis?.kind !== 'session-down')
    return { hostname, title: diagnosis?.title ?? message, namedNodes: listTitleNodes(lead) }
  const own = views.filter((view) => view.hostname === hostname)
  const port = own.find((view) => view.interface)?.interface
  const peer = own.find((view) => view.peer)?.peer
  const { vrf = 'default', neighbor } = diagnosis.session ?? {}
  const remote = peer ?? (neighbor === port ? undefined : neighbor)
  const state = !diagnosis.isShut ? 'is down' : lead.source === 'event' ? 'is gone' : 'is shut down'
  const words = [
    `${[hostname, port].filter(Boolean).join(' ')}:`,
    diagnosis.protocol,
    'session',
    remote && `to ${remote}`,
    vrf !== 'default' && `in VRF ${vrf}`,
    state,
  ]
  return {
    hostname,
    title: words.filter(Boolean).join(' '),
    namedNodes: peer ? [peer] : [],
    ...(port && { sessionPort: { hostname, interface: port } }),
  }
}

function listTitleNodes(condition: AlertCondition): readonly string[] {
  const { kind, title, gap } = getDiagnosis(condition)
  if (gap) return [gap.origins, gap.nodes.toSorted(naturalCompare)].flatMap((nodes) => selectNamed(nodes, 2))
  return title === undefined || kind === 'single-path' ? (condition.namedNodes ?? []) : []
}

const describeSilence = (views: Views) =>
  views.every((view) => getDiagnosis(view).isUnreachable) ? 'unreachable' : 'not responding'

function describeLink(lead: AlertCondition, views: Views): AlertSubject {
  const diagnoses = views.map(getDiagnosis)
  const shutPort = diagnoses.find((diagnosis) => diagnosis.shutPort)?.shutPort
  const { hostname, interface: port } = shutPort ?? lead
  const cabled = views.find((view) => getDiagnosis(view).peerInterface) ?? views.find((view) => view.peer)
  const ends = cabled
    ? [
        [cabled.hostname, cabled.interface],
        [cabled.peer, getDiagnosis(cabled).peerInterface],
      ]
    : []
  const far = ends.find(([name]) => name !== hostname)?.filter((word): word is string => Boolean(word))
  const isEnd = ends.some(([name, own = port]) => name === hostname && own === port)
  const state = shutPort ? 'is shut down' : (getDiagnosis(lead).linkState ?? 'is down')
  const spare = diagnoses.some(({ isSpare }) => isSpare) ? ' (spare port)' : ''
  const named = isEnd ? (far ?? []) : []
  const title = `${hostname} ${port}${named.length > 0 ? ` to ${named.join(' ')}` : ''} ${state}${spare}`
  return { hostname, title, namedNodes: named.slice(0, 1) }
}

/** Names the object of an alert, or the node that its objects have in common. */
export function describeSubject(
  all: readonly Views[],
  cause: ProbableCause | undefined,
  hasAgent: (hostname: string) => boolean,
): AlertSubject {
  // The route that `rp_filter` follows is what an operator must repair.
  const causes = all.filter(([lead]) => !getDiagnosis(lead!).isReversePath)
  const faults = causes.length > 0 ? causes : all
  const { kind, protocol } = getDiagnosis(faults[0]![0]!)
  const alike = faults.filter(([lead]) => getDiagnosis(lead!).kind === kind)
  const subjects = alike.map((views) => describeFault(views, cause?.hostname))
  const shut = subjects.find((_, i) => alike[i]!.some((view) => getDiagnosis(view).isShut))
  const first = shut ?? subjects.find(({ hostname }) => hostname === cause?.hostname) ?? subjects[0]!
  if (alike.length === 1) return first
  const hostnames = [...new Set([first, ...subjects].map(({ hostname }) => hostname))]
  if (kind === 'silent' || kind === 'node-down')
    return {
      ...first,
      namedNodes: selectNamed(hostnames, 3),
      title: `${formatNames(hostnames, 3)} ${kind === 'silent' ? `are ${describeSilence(alike.flat())}` : 'appear to be down'}`,
    }
  const ends = alike.map(
    (views) => new Set(views.flatMap(({ hostname, peer }) => [hostname, peer ?? hostname])),
  )
  const common = ends.reduce((all, next) => all.intersection(next))
  const hub = common.has(first.hostname) ? first.hostname : [...common].find(hasAgent)
  const peers = [...new Set(ends.flatMap((names) => [...names]))].filter((name) => name !== hub)
  if (hub !== undefined && (kind === 'link-down' || (kind === 'session-down' && common.size === 1))) {
    const shared = alike.every(([lead]) => getDiagnosis(lead!).protocol === protocol) ? protocol : undefined
    const noun = kind === 'link-down' ? `${alike.length} links` : `its ${shared ?? 'routing'} sessions`
    const ports = alike.flatMap((views) => views.find(({ hostname }) => hostname === hub)?.interface ?? [])
    const where =
      peers.length > 0
        ? ` to ${formatNames(peers, 2)}`
        : ports.length > 0
          ? ` on ${formatNames(ports, 2, 'other port')}`
          : ''
    return { hostname: hub, title: `${hub} lost ${noun}${where}`, namedNodes: selectNamed(peers, 2) }
  }
  const subject = subjects.find(({ hostname }) => hostname === hub) ?? first
  if (kind === 'host-gap') return subject
  const { namedNodes = [] } = subject
  const others = hostnames.filter((name) => name !== subject.hostname && !namedNodes.includes(name))
  if (others.length > 0)
    return {
      ...subject,
      title: `${subject.title}, also on ${formatNames(others, 1)}`,
      namedNodes: [...namedNodes, ...selectNamed(others, 1)],
    }
  const more =
    new Set(subjects.flatMap(({ hostname, title }) => (hostname === subject.hostname ? title : []))).size - 1
  return more > 0 && common.size < 2 && subject.title.length < LONG_SUBJECT_CHARS
    ? { ...subject, title: `${subject.title}, and ${more} more` }
    : subject
}

/** The colons within an IPv6 address separate no words. */
export const listTitleWords = (title: string): Set<string> => new Set(title.split(/:?\s+|[,()]|:$/))

/** Adds whom a fault affects, unless the title names them already. */
export function formatTitle(
  title: string,
  { affected, isInternetOutage }: Pick<Impact, 'affected' | 'isInternetOutage'>,
  isFlapping: boolean,
): string {
  const words = listTitleWords(title)
  const unnamed = affected.filter((name) => !words.has(name))
  const suffix = isFlapping && !words.has('flapping') ? ' (flapping)' : ''
  const text = `${shortenAtClause(title, MAX_FAULT_CHARS)}${suffix}`
  if (unnamed.length === 0) return text
  const lead = `${text}; affects ${isInternetOutage ? 'Internet access from ' : ''}`
  const full = `${lead}${formatNames(unnamed, 2)}`
  return full.length <= TITLE_CHARS || unnamed.length === 1
    ? full
    : `${lead}${pluralize(affected.length, 'node')}`
}
