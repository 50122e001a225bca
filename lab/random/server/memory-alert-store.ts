import type { AlertCheckpoint } from '../../../src/alerts/alert-store.ts'
import type { AlertEngineStore } from '../../../src/alerts/engine.ts'
import type { AlertingStatus, AlertMember } from '../../../src/protocol/alerts/alert.ts'
import type { BindingEdit } from '../../../src/protocol/checks/continuous-checks.ts'
import type { Acceptance } from '../../../src/settings/acceptances/schema.ts'
import type { MemoryStore } from './memory-store.ts'

/** A fake of the alert engine's Redis. */
export class MemoryAlertStore implements AlertEngineStore {
  readonly notifier = { isMaster: async () => true }
  saved: AlertCheckpoint = {
    revision: '',
    cursor: '0-0',
    state: { nextId: 1, alerts: new Map(), conditions: new Map(), pastFaults: new Map() },
    record: { outages: new Map(), gaps: new Map(), recordedUntil: undefined },
    verdicts: { records: new Map() },
  }
  acceptances: Acceptance[] = []
  private readonly store: MemoryStore

  constructor(store: MemoryStore) {
    this.store = store
  }

  async save(_previous: AlertCheckpoint, next: AlertCheckpoint, status: AlertingStatus): Promise<void> {
    this.saved = next
    const alerts = [...next.state.alerts.values()]
    this.store.alertOverview = { alerts, live: { status } }
  }

  async saveBindings(edits: readonly BindingEdit[]): Promise<void> {
    this.acceptances = this.acceptances.map((stored) => {
      const edit = edits.find(({ previous }) => previous === JSON.stringify(stored))
      return edit ? (JSON.parse(edit.text) as Acceptance) : stored
    })
  }

  listCheckMembers(selection: 'all' | 'accepted'): AlertMember[] {
    return [...this.saved.state.conditions.values()].filter(
      ({ condition, clearedAt, isAccepted }) =>
        condition.source === 'check' && clearedAt === undefined && (selection === 'all' || isAccepted),
    )
  }

  readonly load = async () => this.saved
  readonly readRevision = async () => this.saved.revision
  readonly readStatus = async () => this.store.alertOverview.live?.status
  readonly readAcknowledged = async () => new Map()
  readonly readAcceptances = async () => this.acceptances
  readonly readRestoreTime = async () => 0
  readonly readHosts = async () => this.store.hostnames
  readonly readRowKeys = async (table: string, host: string) => [...this.store.getTable(host, table).keys()]

  readonly readRows: AlertEngineStore['readRows'] = async (addresses) =>
    addresses.map(({ hostname, table, key }) => this.store.getTable(hostname, table).get(key)?.row)

  readonly log: AlertEngineStore['log'] = {
    readAfter: async (after, count) => {
      const first = this.store.log.findLastIndex(({ id }) => id === after) + 1
      return this.store.log.slice(first, first + count)
    },
  }
}
