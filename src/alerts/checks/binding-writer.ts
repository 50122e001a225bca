import { NotifierStore } from '../../notifier/store/notifier-store.ts'
import type { BindingEdit } from '../../protocol/checks/continuous-checks.ts'
import { BOUND_SUPPRESSIONS_KEY } from '../../protocol/events/system-events.ts'
import { acceptanceSetting } from '../../settings/acceptances/schema.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { readOldFormat } from '../../store/migrations/read.ts'
import { applySettingEdit } from '../../store/settings/write.ts'

/**
 * Stores the findings of suppressions on the master, because netqd cannot write. It offers an edit again that
 * is outdated or lost in a failover, so this waits for no replica.
 */
export async function saveBindings(store: StoreHandle, edits: readonly BindingEdit[]): Promise<void> {
  if ((await readOldFormat(store)) !== undefined) return
  const records = edits.map(({ name, previous, text }) => ({
    hash: acceptanceSetting.key,
    field: name,
    text,
    requires: { is: 'unchanged' as const, previous },
  }))
  const { outcome } = await applySettingEdit(store.redis, 1, 'configuration', { records })
  const bound = edits.flatMap(({ name, boundCount }) =>
    boundCount === undefined ? [] : `${name} (${boundCount})`,
  )
  if (outcome !== 'OK' || bound.length === 0) return
  const row = { list: bound.join(', '), at: Date.now() }
  await new NotifierStore(store).writeObservations([
    { table: 'cluster', host: 'cluster', key: BOUND_SUPPRESSIONS_KEY, row },
  ])
}
