import type { Redis } from 'ioredis'
import type { RestoreMode } from '../../protocol/cluster/restore-staging.ts'
import type { RestoreAction } from '../../protocol/messages/restore-steps.ts'
import { POLLED_OWNER } from '../../protocol/poller/poll-status.ts'
import { listUsedCredentials } from '../../settings/devices/schema.ts'
import type { ScalarSetting } from '../../settings/framework/scalar-setting.ts'
import { listRestoreItems, type RestoreItem, selectPart } from '../../settings/restore-rules.ts'
import { buildStoreKeys } from '../../store/client/keys.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { isScalarChosen, readScalarSetting } from '../../store/settings/scalar.ts'
import { compareRecords, formatRecordNames, toSettingRecords } from './setting-records.ts'

/** A store, or a loaded backup. */
interface PrefixedStore {
  readonly redis: Redis
  readonly prefix: string
}

export interface PlanRequest {
  readonly current: PrefixedStore
  readonly backup: PrefixedStore
  readonly mode: RestoreMode
}

export interface PlanEntry {
  readonly name: string
  readonly action: RestoreAction
  /** The value or the records that the action concerns, or ''. */
  readonly detail: string
  /** True if `replace-settings` would take something from the backup that this restore leaves out. */
  readonly isPassedOver?: boolean
}

type Outcome = Omit<PlanEntry, 'name'>
type StoredHash = Readonly<Record<string, string>>

const FIXED_ACTIONS = { replace: 'restored', merge: 'merged', keep: 'kept', never: 'never' } as const

/** Predicts what store/lua/restore.lua does with each item. It omits those that neither side has. */
export async function planRestore(request: PlanRequest): Promise<PlanEntry[]> {
  const entries = new Map<string, PlanEntry>()
  for (const item of listRestoreItems()) {
    const outcome = await planItem(request, item)
    if (outcome) entries.set(item.name, { name: item.name, ...outcome })
  }
  return [...entries.values()]
}

async function planItem(request: PlanRequest, item: RestoreItem): Promise<Outcome | undefined> {
  const { rule, key, scalar } = item
  if (rule === 'adopt') return scalar ? planScalar(request, scalar) : planSetting(request, item)
  if (rule !== 'fill' && key !== 'c:baseline') return { action: FIXED_ACTIONS[rule], detail: '' }
  const [isHere, isSaved] = await Promise.all([hasKey(request.current, key), hasKey(request.backup, key)])
  if (rule === 'replace' && isSaved) return { action: 'restored', detail: '' }
  if (isHere) return { action: 'kept', detail: '' }
  return isSaved && request.mode !== 'drill' ? { action: 'adopted', detail: '' } : undefined
}

const toHandle = ({ redis, prefix }: PrefixedStore): StoreHandle => ({ redis, keys: buildStoreKeys(prefix) })

async function planScalar(request: PlanRequest, setting: ScalarSetting): Promise<Outcome> {
  const { current, backup, mode } = request
  const here = await readScalarSetting(toHandle(current), setting)
  const saved = await readScalarSetting(toHandle(backup), setting)
  if (here === saved) return { action: 'kept', detail: here }
  if (mode !== 'data') return { action: 'replaced', detail: `from ${here} to ${saved}` }
  return (await isScalarChosen(toHandle(current), setting))
    ? { action: 'kept', detail: `${here}; the backup has ${saved}`, isPassedOver: true }
    : { action: 'adopted', detail: `from ${here} to ${saved}` }
}

async function planSetting(request: PlanRequest, item: RestoreItem): Promise<Outcome | undefined> {
  const { current, backup, mode } = request
  const hash = await readHash(current, item)
  const savedHash = item.key === 'c:devices' ? await readUsableDevices(request) : await readHash(backup, item)
  const here = toSettingRecords(item, hash)
  const saved = toSettingRecords(item, savedHash)
  const { added, changed, removed } = compareRecords(here, saved)
  // The blueprint is one record, whose name says nothing.
  const describe: typeof formatRecordNames = item.key === 'c:blueprint' ? () => '' : formatRecordNames
  if (here.size + saved.size === 0) return undefined
  if (Object.keys(hash).length === 0) return { action: 'adopted', detail: describe({ '': added }) }
  if (mode !== 'data' && saved.size === 0) return { action: 'deleted', detail: describe({ '': removed }) }
  if (mode !== 'data' && added.length + changed.length + removed.length > 0)
    return { action: 'replaced', detail: describe({ adds: added, changes: changed, deletes: removed }) }
  const needed = item.key === 'c:credentials' ? await listAdoptedCredentials(request) : []
  const carried = await listCarriedByBaseline(backup, item)
  const merged = added.filter((name) => needed.includes(name) || carried.has(name))
  const replaced = changed.filter((name) => carried.has(name))
  const differing = changed.filter((name) => !carried.has(name))
  const missing = added.filter((name) => !merged.includes(name))
  return {
    action: merged.length + replaced.length > 0 ? 'merged' : 'kept',
    detail: describe({
      adds: merged,
      changes: replaced,
      'the backup also has': missing,
      'the backup differs in': differing,
    }),
    isPassedOver: missing.length + differing.length > 0,
  }
}

/** Reads the backup's devices, without those whose name belongs to an agent here. */
async function readUsableDevices({ current, backup }: PlanRequest): Promise<StoredHash> {
  const keys = buildStoreKeys(current.prefix)
  const [devices, owners, hosts] = await Promise.all([
    backup.redis.hgetall(buildStoreKeys(backup.prefix).devices),
    current.redis.hgetall(keys.owners),
    current.redis.smembers(keys.hosts),
  ])
  const agents = new Set([...hosts, ...Object.keys(owners)].filter((name) => owners[name] !== POLLED_OWNER))
  return Object.fromEntries(Object.entries(devices).filter(([name]) => !agents.has(name)))
}

/** Lists the credentials of the devices that the restore adopts. */
async function listAdoptedCredentials(request: PlanRequest): Promise<string[]> {
  if (await hasKey(request.current, 'c:devices')) return []
  const devices = Object.values(await readUsableDevices(request))
  return devices.flatMap((text) => listUsedCredentials(JSON.parse(text)))
}

/** Lists the names of the records that come with the backup's baseline. */
async function listCarriedByBaseline(
  backup: PrefixedStore,
  { baselinePrefix }: RestoreItem,
): Promise<Set<string>> {
  if (baselinePrefix === undefined) return new Set()
  const rows = await backup.redis.hkeys(buildStoreKeys(backup.prefix).baseline)
  return new Set(
    rows.flatMap((row) => (row.startsWith(baselinePrefix) ? row.slice(baselinePrefix.length) : [])),
  )
}

async function readHash({ redis, prefix }: PrefixedStore, item: RestoreItem): Promise<StoredHash> {
  const { key } = item
  const hash = await redis.hgetall(prefix + key)
  // A restore neither adopts nor replaces this limit.
  if (key === 'c:limits') delete hash['audit-days']
  return selectPart(item, hash)
}

const hasKey = async ({ redis, prefix }: PrefixedStore, key: string) =>
  (await redis.exists(prefix + key)) === 1
