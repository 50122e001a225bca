import type { ApiRow } from './columns.ts'

/** The levels of `StatusBadge`. */
export type CellLevel = 'good' | 'warning' | 'bad' | 'unknown' | 'unused'

const toLevels = (wordsByLevel: Partial<Record<CellLevel, readonly string[]>>) =>
  new Map(
    Object.entries(wordsByLevel).flatMap(([level, words]) => words.map((word) => [word, level as CellLevel])),
  )

/** The states of agents, checks, sessions, links, services, sensors, probes, alerts and deliveries. */
const STATE_LEVELS = toLevels({
  good: [
    ...['fresh', 'passed', 'established', 'up', 'ok', 'full', 'running', 'forwarding', 'resolved'],
    ...['sent', 'succeeded', 'delivered', 'verified'],
  ],
  warning: [
    ...['waiting', 'warning', 'lossy', 'high', 'absent', 'dormant', 'testing', 'restarting', 'partial'],
    ...['init', 'initializing', 'attempt', 'exstart', 'exchange', 'loading', 'no neighbor'],
    ...['pending', 'acknowledged', 'high warning', 'low warning', 'degraded', 'poller-down'],
    ...['partly lost', 'reconvergence', 'no endpoints'],
  ],
  bad: [
    ...['rotten', 'failed', 'down', 'error', 'fail', 'crit', 'bad', 'missing', 'invalid', 'dead', 'dropped'],
    ...['failing', 'fault', 'firing', 'refused', 'denied', 'high alarm', 'low alarm'],
    ...['unreachable', 'login-refused', 'held', 'lost', 'lost outside', 'not listening', 'cut', 'ongoing'],
  ],
  unknown: ['unknown', 'unverified', 'not verified', 'partly verified'],
  unused: ['shut down', 'shutdown', 'skipped', 'silenced', 'stopped', 'exited', 'gone'],
})
const SEVERITY_LEVELS = toLevels({ bad: ['critical', 'error'], warning: ['warning'] })

export const HEALTH_FIELDS = ['state', 'status', 'verdict', 'outcome', 'result']

const LEVELS_BY_FIELD = new Map([
  ...[...HEALTH_FIELDS, 'backup', 'lacp', 'bfd'].map((field) => [field, STATE_LEVELS] as const),
  ['ntpSync', toLevels({ good: ['yes'], bad: ['no'], unknown: ['unknown'] })],
  ['drops', toLevels({ bad: ['all'], warning: ['some'] })],
  ['inKernel', toLevels({ bad: ['false'] })],
  ['current', toLevels({ unknown: ['false'] })],
  ['severity', SEVERITY_LEVELS],
])

/** From worst to best. Status columns sort in this order. */
export const LEVEL_ORDER: readonly (CellLevel | undefined)[] = [
  ...(['bad', 'warning', 'unknown', 'unused'] as const),
  undefined,
  'good',
]

/** These lists name faults: MLAG bonds that are held down or attached once, and duplicate EVPN addresses. */
const LEVEL_BY_LIST_FIELD = new Map<string, CellLevel>([
  ['down', 'bad'],
  ['single', 'warning'],
  ['duplicates', 'bad'],
])

/** The fields that say whether the object of a row is healthy. The others qualify that, or are no verdict. */
const VERDICT_FIELDS = [
  ...[...HEALTH_FIELDS, 'backup', 'ntpSync', 'drops', 'inKernel', 'current'],
  ...LEVEL_BY_LIST_FIELD.keys(),
]

/** Returns the status that a field reports, if any. */
export function findLevel(row: ApiRow, field: string): CellLevel | undefined {
  const levels = LEVELS_BY_FIELD.get(field)
  const value = row[field]
  // A removed row has no state any more. The severity of a rule or a resolved alert is no present problem.
  if (row.dbState === 'Del') return undefined
  if (!levels) return Array.isArray(value) && value.length > 0 ? LEVEL_BY_LIST_FIELD.get(field) : undefined
  if (field === 'severity' && (row.state === 'resolved' || 'thresholdType' in row)) return undefined
  // Unlike a stopped service, a stopped VRRP router always fails its check.
  if (value === 'stopped' && 'vrid' in row) return 'bad'
  if (field === 'ntpSync' && row.lacksTimeDaemon === true) return 'unused'
  // An OSPF interface lists the states of all its neighbors.
  const found = String(value)
    .toLowerCase()
    .split(', ')
    .map((word) => levels.get(word))
  const level = found.length === 1 ? found[0] : LEVEL_ORDER.find((candidate) => found.includes(candidate))
  if (level === 'bad' && (row.adminState === 'down' || row.module === 'empty')) return 'unused'
  const isStale = row.current === false || (field !== 'status' && isSilentAgent(row))
  return level === 'good' && isStale ? 'unknown' : level
}

/** The other fields of such an agent are those of its last heartbeat. */
export const isSilentAgent = ({ status }: ApiRow): boolean => status === 'Rotten' || status === 'Waiting'

/** Returns the worst status of a row that needs attention, or undefined. */
export function findProblemLevel(row: ApiRow): CellLevel | undefined {
  // This runs for every row of a result, and the large tables have no such field.
  if (!VERDICT_FIELDS.some((field) => field in row)) return undefined
  const levels = VERDICT_FIELDS.filter((field) => field in row).map((field) => findLevel(row, field))
  return (['bad', 'warning', 'unknown'] as const).find((level) => levels.includes(level))
}
