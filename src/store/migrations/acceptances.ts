import type { AlertAcknowledgment, AlertMember, StoredAlert } from '../../protocol/alerts/alert.ts'
import { defineMigration, type HashFields } from './migration.ts'

const ALERT_FIELD = 'cluster\tcluster\talert '
const ACKNOWLEDGMENT_FIELD = 'cluster\tcluster\talert-ack '

/** Only the checks know what a suppression without an end matches, so the monitor binds it afterward. */
export const acceptanceMigration = defineMigration({
  from: 1,
  description: 'Suppressions and accepted alerts are acceptances',
  hashes: ['suppressions', 'acceptances', 'alert-conditions', 'observed'],
  migrate({ suppressions, 'alert-conditions': members, observed }) {
    const acceptances = new Map<string, string>()
    for (const [name, text] of Object.entries(suppressions)) {
      const { check, tests, hostname, about, ...record } = JSON.parse(text) as Record<string, unknown>
      const selector = { kind: 'pattern', check, tests, hostname, about }
      acceptances.set(name, JSON.stringify({ ...record, selector }))
    }
    for (const [id, record] of listAcceptedAlerts(members, observed, suppressions)) {
      let name = `alert-${id}`
      for (let number = 2; acceptances.has(name); number++) name = `alert-${id}.${number}`
      acceptances.set(name, JSON.stringify({ name, ...record }))
    }
    return {
      suppressions: {},
      acceptances: Object.fromEntries(acceptances),
      'alert-conditions': members,
      observed,
    }
  },
})

/** The rows of a closed alert are soon deleted, and with them the name of who accepted it. */
function listAcceptedAlerts(
  members: HashFields,
  observed: HashFields,
  suppressions: HashFields,
): [id: string, record: object][] {
  // During a rolling upgrade, a new notifier also closes alerts under a suppression, which may be gone.
  const isByOwnAlert = ({ alertId, acceptedBy: name }: AlertMember) =>
    name === undefined || (name.split('.')[0] === `alert-${alertId}` && !Object.hasOwn(suppressions, name))
  const read = <T>(field: string) => JSON.parse(observed[field] ?? '{}') as Partial<T>
  const accepted = Object.values(members)
    .map((text) => JSON.parse(text) as AlertMember & { readonly detectedAt: number })
    .filter(({ isAccepted, alertId, clearedAt }) => isAccepted && alertId !== '' && clearedAt === undefined)
    .filter(isByOwnAlert)
  const byAlert = Map.groupBy(accepted, ({ alertId }) => alertId)
  const closing = Object.keys(observed)
    .filter(
      (field) => field.startsWith(ACKNOWLEDGMENT_FIELD) && read<AlertAcknowledgment>(field).isAcceptance,
    )
    .map((field) => field.slice(ACKNOWLEDGMENT_FIELD.length))
    .filter((id) => read<StoredAlert>(ALERT_FIELD + id).state === 'firing')
  return [...new Set([...byAlert.keys(), ...closing])].map((id) => {
    const [first] = byAlert.get(id) ?? []
    const { firedAt, summary = first?.condition.message } = read<StoredAlert>(ALERT_FIELD + id)
    const {
      user = 'unknown',
      time = first?.detectedAt,
      comment,
    } = read<AlertAcknowledgment>(ACKNOWLEDGMENT_FIELD + id)
    return [id, { created: time, by: user, comment, selector: { kind: 'alert', id, firedAt, summary } }]
  })
}
