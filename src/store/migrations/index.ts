import { acceptanceMigration } from './acceptances.ts'
import { migrateAlertMember } from './alert-conditions.ts'
import { jumpCredentialMigration } from './jump-credentials.ts'
import { type ControlHashes, defineMigration, type HashFields, type Migration } from './migration.ts'
import { pagerDutySeverityMigration } from './pagerduty-severity.ts'
import { scheduledTraceMigration } from './scheduled-traces.ts'
import { changeSilenceMigration, thresholdSilenceMigration } from './silences.ts'

/** Returns a hash with this one field, or an empty one if there is no value. */
const toField = (name: string, value: string | undefined): HashFields =>
  value === undefined ? {} : { [name]: value }

/** The settings that a restore adopts unless an operator chose them. */
const UNMARKED_CHOICES = ['probes', 'flow-learning', 'passive-loss']

/** Leads from every stored format to the newest, in order. Never change the steps of a released format. */
const MIGRATIONS: readonly Migration[] = [
  defineMigration({
    from: 1,
    description: 'Hostnames are lowercase, without a trailing dot',
    hashes: [],
    migrate: (hashes) => hashes,
    luaFunction: 'netq_names',
  }),
  defineMigration({
    from: 1,
    description: 'Snapshots and enrollment tokens are stored under those names',
    hashes: ['moments', 'snapshots', 'enrolment-tokens', 'enrollment-tokens'],
    migrate: (hashes) => ({
      moments: {},
      snapshots: hashes.moments,
      'enrolment-tokens': {},
      'enrollment-tokens': hashes['enrolment-tokens'],
    }),
  }),
  defineMigration({
    from: 1,
    description: 'The enrollment mode joins the other scalar settings',
    hashes: ['enrolment', 'cluster'],
    migrate: ({ enrolment, cluster }) => ({
      enrolment: {},
      cluster: {
        ...cluster,
        ...toField('enrollment', enrolment.choice),
        ...toField('enrollment-chosen', enrolment['choice-chosen']),
      },
    }),
  }),
  defineMigration({
    from: 1,
    description: "Every scalar setting that an operator has changed has the mark 'chosen'",
    hashes: ['cluster'],
    migrate({ cluster }) {
      const marks = UNMARKED_CHOICES.filter((name) => name in cluster).map((name) => [`${name}-chosen`, '1'])
      return { cluster: { ...cluster, ...Object.fromEntries(marks) } }
    },
  }),
  defineMigration({
    from: 1,
    description: 'The blueprint leaves the custom checks',
    hashes: ['checks', 'blueprint'],
    migrate: ({ checks: { blueprint, ...checks } }) => ({ checks, blueprint: toField('cables', blueprint) }),
  }),
  defineMigration({
    from: 1,
    description: 'The limit audit-days joins the other limits',
    hashes: ['audit-state', 'limits'],
    migrate: ({ 'audit-state': { 'min-days': days, ...auditState }, limits }) => ({
      'audit-state': auditState,
      limits: { ...limits, ...toField('audit-days', days) },
    }),
  }),
  defineMigration({
    from: 1,
    description: 'The members of alerts are stored as the alert engine holds them',
    hashes: ['alert-conditions'],
    migrate({ 'alert-conditions': members }) {
      const migrated = Object.entries(members).map(([id, text]) => [id, migrateAlertMember(text)])
      return { 'alert-conditions': Object.fromEntries(migrated) }
    },
  }),
  acceptanceMigration,
  jumpCredentialMigration,
  defineMigration({
    from: 1,
    description: 'Every cluster notifies of alerts in the same way',
    hashes: ['cluster'],
    migrate({ cluster }) {
      const deleted = /^(alert-notifications|alert-severity|flap-hold)(-chosen)?$/
      const kept = Object.entries(cluster).filter(([field]) => !deleted.test(field))
      return { cluster: Object.fromEntries(kept) }
    },
  }),
  pagerDutySeverityMigration,
  scheduledTraceMigration,
  defineMigration({
    from: 1,
    description: 'Queries need an accepted node or a token, and a host without a secret is unaccepted',
    hashes: ['cluster'],
    migrate: ({ cluster }) => ({
      cluster:
        (cluster['read-access'] ?? 'open') === 'open' ? { ...cluster, 'read-access': 'enrolled' } : cluster,
    }),
    luaFunction: 'netq_mark_unaccepted',
  }),
  defineMigration({
    from: 1,
    description: 'Validations show what the continuous checks record, and have no runs of their own',
    hashes: [],
    migrate: (hashes) => hashes,
    luaFunction: 'netq_retire_runs',
  }),
  thresholdSilenceMigration,
  changeSilenceMigration,
  defineMigration({
    from: 1,
    description: 'Each receiver has a ledger of the alerts, which the notifier fills from its cursor',
    hashes: ['cursors'],
    migrate({ cursors }) {
      const receivers = Object.keys(cursors).filter((field) => !field.includes(' '))
      const ledgers = receivers.map((name) => [`${name} alerts`, '{"followsCursor":true}'])
      return { cursors: { ...cursors, ...Object.fromEntries(ledgers) } }
    },
  }),
]

/** Lists the steps that a store of this format still needs. */
export const listMigrations = (format: number): Migration[] => MIGRATIONS.filter(({ from }) => from >= format)

/** Runs the steps in order. `stored` must have all of their hashes. */
export function applyMigrations(migrations: readonly Migration[], stored: ControlHashes): ControlHashes {
  const hashes = { ...stored }
  for (const { migrate } of migrations) Object.assign(hashes, migrate(hashes))
  return hashes
}
