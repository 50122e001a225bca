import { shortenAtClause } from '../base/text/format/clauses.ts'
import { naturalCompare } from '../base/text/format/natural-sort.ts'
import { parsePrefix } from '../base/text/net/ip.ts'
import type { AlertCondition } from '../protocol/alerts/condition.ts'
import type { FaultKind } from '../protocol/alerts/diagnosis.ts'
import type { AlertHeadline, AlertLoss } from '../protocol/alerts/headline.ts'
import { findPagedLoss, type Impact } from './impact.ts'
import type { NetworkGraph } from './network-graph.ts'
import { type AlertSubject, listTitleWords, MAX_FAULT_CHARS } from './titles.ts'
import { getDiagnosis, getKind, type TrackedCondition } from './tracked-condition.ts'

const MAX_STORED_VICTIMS = 3
const MAX_NAMED_PEERS = 2
/** The model finds that these lose every packet of a path. Other kinds are measured, and may lose a few. */
const TOTAL_LOSS_KINDS: readonly FaultKind[] = [
  'node-down',
  'link-down',
  'drop',
  'loopback-gap',
  'prefix-gap',
  'host-gap',
  'overlay-gap',
]
/** The worst first. */
const LOST_SERVICES = ['connectivity', 'some connections', 'some packets', 'large packets'] as const

/** @param faults the conditions of the alert's own faults, the most significant first */
export function createHeadline(
  { title, sessionPort }: AlertSubject,
  faults: readonly AlertCondition[],
  isFlapping: boolean,
): AlertHeadline {
  const [, second = ''] = title.split(' ')
  const isPort = faults.some((view) =>
    [view.interface, view.diagnosis?.shutPort?.interface, view.diagnosis?.peerInterface].includes(second),
  )
  const named = faults
    .map(getDiagnosis)
    .flatMap(({ places, titleNode }) => places?.map(({ name }) => name) ?? titleNode ?? [])
  const places = [...new Set(named)]
  return {
    fault: shortenAtClause(title, MAX_FAULT_CHARS),
    ...(places.length === 1 && { place: places[0]! }),
    kind: getDiagnosis(faults[0]!).kind,
    sessionPort: sessionPort ?? null,
    ...(/^[a-z]+$/.test(second) && !isPort && { isAboutNode: true }),
    ...(isFlapping && !listTitleWords(title).has('flapping') && { isFlapping: true }),
  }
}

function nameLostService({ condition }: TrackedCondition): (typeof LOST_SERVICES)[number] {
  const { kind, isSizeDependent, isUnanswered, isSevered, hasPorts } = getDiagnosis(condition)
  if (isSizeDependent) return 'large packets'
  if (hasPorts) return 'some connections'
  return isUnanswered || isSevered || TOTAL_LOSS_KINDS.includes(kind) ? 'connectivity' : 'some packets'
}

const toVictims = (names: readonly string[]): Pick<AlertLoss, 'victims' | 'victimCount'> => ({
  victims: names.slice(0, MAX_STORED_VICTIMS),
  victimCount: names.length,
})

/**
 * Says who lost what, if anyone did.
 * @param fault the wording of the failed object, whose switches need no second mention beside their hosts
 */
export function describeLoss(
  members: readonly TrackedCondition[],
  { affected, isInternetOutage }: Impact,
  fault: string,
  graph: NetworkGraph,
): AlertLoss | undefined {
  if (affected.length === 0) return describeLostRedundancy(members)
  const named = listTitleWords(fault)
  const isHost = (name: string) => graph.endHosts.has(name) || parsePrefix(name) !== undefined
  const others = affected.filter((name) => graph.endHosts.has(name) || !named.has(name))
  const victims = toVictims(others.some(isHost) ? others : affected)
  const lossy = members.filter((member) => findPagedLoss(member, graph))
  const services = new Set(lossy.map(nameLostService))
  const service = LOST_SERVICES.find((one) => services.has(one))!
  // Packets may be lost in one direction only, which `to <peer>` would get wrong.
  if (service !== 'connectivity') return { ...victims, service }
  if (isInternetOutage) return { ...victims, service: 'Internet access' }
  const losses = lossy.flatMap((member) => findPagedLoss(member, graph) ?? [])
  const ends = new Set(losses.flatMap(({ from, to }) => [...from, ...to]))
  const peers = [...ends.difference(new Set(affected))]
  const arePeersNews = peers.length <= MAX_NAMED_PEERS && peers.some((name) => !named.has(name))
  return { ...victims, service, ...(arePeersNews && { peers: peers.sort(naturalCompare) }) }
}

/** As the alert's own fault, lost redundancy already names its node. */
function describeLostRedundancy(members: readonly TrackedCondition[]): AlertLoss | undefined {
  const exposed = members.filter((member) => getKind(member) === 'single-path')
  if (exposed.length === 0 || exposed.some(({ isOriginal }) => isOriginal)) return undefined
  const hostnames = new Set(exposed.map(({ condition }) => condition.hostname))
  return { ...toVictims([...hostnames].sort(naturalCompare)), service: 'redundancy' }
}
