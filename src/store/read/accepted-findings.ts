import type { AlertMember } from '../../protocol/alerts/alert.ts'
import { UNDO_KEY_PREFIX } from '../../protocol/checks/baseline.ts'
import { BASELINE_QUERY_TIMEOUT_MS } from '../../protocol/checks/baseline-commands.ts'
import {
  type Acceptance,
  type AcceptanceUse,
  acceptanceSetting,
  isAcceptanceActive,
} from '../../settings/acceptances/schema.ts'
import type { StoreHandle } from '../client/local-connection.ts'
import { scanControlHash } from '../migrations/read.ts'
import { readNamedRecords } from '../settings/read.ts'

/** Reads every acceptance, oldest first, with what it does at present. */
export async function readAcceptanceUses(store: StoreHandle, now: number): Promise<AcceptanceUse[]> {
  const acceptances = await readNamedRecords(store, acceptanceSetting)
  if (acceptances.length === 0) return []
  const members: AlertMember[] = []
  for await (const [, text] of scanControlHash(store, 'alert-conditions'))
    members.push(JSON.parse(text) as AlertMember)
  const open = members.filter(({ clearedAt }) => clearedAt === undefined)
  const byName = Map.groupBy(open, ({ condition }) => condition.acceptedBy)
  const byAlert = Map.groupBy(open, ({ alertId }) => alertId)
  const countFindings = ({ name, selector, findings }: Acceptance) => {
    if (selector.kind === 'removal') return open.filter(({ acceptedBy }) => acceptedBy === name).length
    if (selector.kind !== 'alert') return (findings ?? byName.get(name) ?? []).length
    return byAlert.get(selector.id)?.length ?? 0
  }
  const baselineKeys = new Set(await store.redis.hkeys(store.keys.baseline))
  return acceptances.map((acceptance) => {
    const isActive = isAcceptanceActive(acceptance, now)
    const findings = isActive ? countFindings(acceptance) : 0
    const canRestore = baselineKeys.has(UNDO_KEY_PREFIX + acceptance.name)
    const isInEffect = canRestore || findings > 0 || (isActive && mayCoverMore(acceptance, now))
    return { acceptance, findings, canRestore, isInEffect }
  })
}

/** The notifier and the baseline soon follow a new acceptance of an alert, a loss or a removal. */
function mayCoverMore({ selector: { kind }, findings, created }: Acceptance, now: number): boolean {
  if (kind === 'alert' || kind === 'loss' || kind === 'removal')
    return now - created < BASELINE_QUERY_TIMEOUT_MS
  return findings === undefined
}

/** Counts what `netq show acceptances` lists. */
export async function countAcceptances(store: StoreHandle, now: number): Promise<number> {
  return (await readAcceptanceUses(store, now)).filter(({ isInEffect }) => isInEffect).length
}
