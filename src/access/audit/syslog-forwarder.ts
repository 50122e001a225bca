import { errorMessage, isProgrammingError, type Logger } from '../../base/platform/log.ts'
import { truncatePrintable } from '../../base/text/format/table.ts'
import { AUDIT_CATEGORIES } from '../../protocol/access/audit-events.ts'
import type { AuditSyslog } from '../../protocol/access/audit-syslog.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { type AuditState, readAuditPage, readAuditState } from '../../store/read/audit-log.ts'
import { sendAuditEntries } from './syslog-sender.ts'

const RETRY_INTERVAL_MS = 1000
const MAX_PROBLEM_CHARS = 300

/**
 * Forwards the audit log from the master. The cursors are in the store and advance after each delivery, so a
 * new master may repeat entries, but skips none.
 */
export class AuditForwarder {
  private readonly openMasterStore: () => Promise<StoreHandle | undefined>
  private readonly log: Logger
  private previous: AuditSyslog | undefined

  /** @param openMasterStore returns undefined unless this server is the master */
  constructor(openMasterStore: () => Promise<StoreHandle | undefined>, log: Logger) {
    this.openMasterStore = openMasterStore
    this.log = log
  }

  /** Forwards one page of each category, and returns the pause in ms. */
  async poll(signal: AbortSignal): Promise<number> {
    const store = await this.openMasterStore()
    const { previous } = this
    this.previous = undefined
    // The control loop reports a Redis that does not respond.
    const state = store && (await readAuditState(store).catch(() => undefined))
    if (!store || !state) return Infinity
    const { syslog } = state
    this.previous = syslog
    if (!syslog && !previous) return Infinity
    const { entries, cursors } = await readUnforwarded(store, state)
    if (entries.length === 0) return Infinity
    // A server that is replaced or removed still learns who did that.
    if (previous && JSON.stringify(previous) !== JSON.stringify(syslog))
      await sendAuditEntries(previous, entries, signal).catch(() => {})
    if (!syslog) return Infinity
    const problem = await sendAuditEntries(syslog, entries, signal).then(
      () => undefined,
      (error: unknown) => {
        if (isProgrammingError(error) || signal.aborted) throw error
        return truncatePrintable(errorMessage(error), MAX_PROBLEM_CHARS)
      },
    )
    const saveState = (...fields: string[]) => store.redis.call('FCALL', 'netq_audit_state', 0, ...fields)
    if (problem === undefined) {
      await saveState('problem', '', 'failing-since', '', ...cursors)
      if (state.problem !== undefined) this.log.info('forwarding of the audit log has resumed')
      return 0
    }
    const failingSince = state.problem === undefined ? undefined : state.failingSince
    if (problem !== state.problem || failingSince === undefined) {
      this.log.warning(`cannot forward the audit log to ${syslog.host}: ${problem}`)
      await saveState('problem', problem, 'failing-since', String(failingSince ?? Date.now()))
    }
    return RETRY_INTERVAL_MS
  }
}

/** Returns the next entries by time, and the fields and values that move the cursors past them. */
export async function readUnforwarded(store: StoreHandle, { cursors }: AuditState, count?: number) {
  const pages = await Promise.all(
    AUDIT_CATEGORIES.map((name) => readAuditPage(store, name, cursors[name], count)),
  )
  return {
    entries: pages
      .flat()
      .map(({ entry }) => entry)
      .sort((a, b) => a.time - b.time),
    cursors: AUDIT_CATEGORIES.flatMap((name, i) => [
      `cursor:${name}`,
      pages[i]!.at(-1)?.streamId ?? cursors[name],
    ]),
  }
}
