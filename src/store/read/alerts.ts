import {
  ACKNOWLEDGMENT_KEY_PREFIX,
  ALERT_KEY_PREFIX,
  type Alert,
  type AlertingStatus,
  type AlertMember,
  type StoredAlert,
  withAcknowledgment,
} from '../../protocol/alerts/alert.ts'
import { formatClusterField } from '../client/keys.ts'
import type { StoreHandle } from '../client/local-connection.ts'
import { scanControlHash } from '../migrations/read.ts'

/** Large enough that one call, and so one state of the store, covers a few thousand nodes. */
const SCAN_COUNT = 10_000

/** Extracts the alerts, oldest first, from the fields of the `observed` hash. */
export function parseStoredAlerts(observed: Readonly<Record<string, string>>): StoredAlert[] {
  return Object.entries(observed)
    .filter(([field]) => field.startsWith(formatClusterField(ALERT_KEY_PREFIX)))
    .map(([, text]) => JSON.parse(text) as StoredAlert)
    .sort((a, b) => Number(a.id) - Number(b.id))
}

/** Like `parseStoredAlerts`, with the acknowledgments. */
function parseAlerts(observed: Readonly<Record<string, string>>): Alert[] {
  return parseStoredAlerts(observed).map((alert) => {
    const text = observed[formatClusterField(`${ACKNOWLEDGMENT_KEY_PREFIX}${alert.id}`)]
    return withAcknowledgment(alert, text === undefined ? undefined : JSON.parse(text))
  })
}

/** Like `parseAlerts`, for the rows of the history. Of several rows with one key, the last counts. */
export const parseAlertRows = (rows: readonly (readonly [key: string, text: string])[]): Alert[] =>
  parseAlerts(Object.fromEntries(rows.map(([key, text]) => [formatClusterField(key), text])))

/** Reads the open and the recently resolved alerts. */
export async function readAlerts(store: StoreHandle): Promise<Alert[]> {
  // The prefix covers the acknowledgments too.
  return parseAlerts(await scanObserved(store, formatClusterField('alert*')))
}

/** Reads the matching fields of the `observed` hash, which also has rows for every agent. */
export async function scanObserved(
  { redis, keys }: StoreHandle,
  pattern: string,
): Promise<Record<string, string>> {
  const observed: Record<string, string> = {}
  let cursor = '0'
  do {
    const [next, flat] = await redis.hscan(keys.observed, cursor, 'MATCH', pattern, 'COUNT', SCAN_COUNT)
    for (let i = 0; i < flat.length; i += 2) observed[flat[i]!] = flat[i + 1]!
    cursor = next
  } while (cursor !== '0')
  return observed
}

/** Reads the conditions of the checks that have not cleared. An alert's row lists only the first ones. */
export async function readCheckMembers(
  store: StoreHandle,
  selection: 'all' | 'accepted',
): Promise<AlertMember[]> {
  const members: AlertMember[] = []
  for await (const [, text] of scanControlHash(store, 'alert-conditions')) {
    // An outage has thousands, which need not be parsed for every check.
    if (selection === 'all' || text.includes('"isAccepted"')) members.push(JSON.parse(text) as AlertMember)
  }
  return members.filter(({ condition, clearedAt }) => condition.source === 'check' && clearedAt === undefined)
}

/** Resolves to undefined if alerts were never evaluated. */
export async function readAlertingStatus({ redis, keys }: StoreHandle): Promise<AlertingStatus | undefined> {
  const text = await redis.hget(keys.alerting, 'status')
  return text === null ? undefined : (JSON.parse(text) as AlertingStatus)
}
