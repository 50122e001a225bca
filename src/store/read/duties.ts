import { parseJsonObject } from '../../base/text/parse/json.ts'
import {
  ALERTS_DUTY,
  type DutyRecord,
  type DutyStatus,
  dutyRecordSchema,
} from '../../protocol/alerts/duties.ts'
import type { StoreHandle } from '../client/local-connection.ts'
import { RedisInfo } from '../client/redis-info.ts'

const RECEIVER_DUTY_SUFFIX = ' duty'

/** A receiver's duty is stored beside its cursor, so that both are deleted with the receiver. */
export const locateDuty = (name: string) =>
  name === ALERTS_DUTY
    ? ({ hash: 'alerting', field: 'duty' } as const)
    : ({ hash: 'cursors', field: `${name}${RECEIVER_DUTY_SUFFIX}` } as const)

/** Returns undefined if there is no record, or it is not readable. */
export const parseDutyRecord = (text: string): DutyRecord | undefined =>
  dutyRecordSchema.safeParse(parseJsonObject(text)).data

/** Reads the stored text of each duty; '' for one that nobody has held. */
export async function readDutyTexts(
  { redis, keys }: StoreHandle,
  names: readonly string[],
): Promise<Map<string, string>> {
  const readText = async (name: string) => {
    const { hash, field } = locateDuty(name)
    return [name, (await redis.hget(keys[hash], field)) ?? ''] as const
  }
  return new Map(await Promise.all(names.map(readText)))
}

/** Lists the duties under the current master, and those that failed under the last: a failover cures none. */
export async function readDuties(store: StoreHandle): Promise<DutyStatus[]> {
  const [fields, info] = await Promise.all([
    store.redis.hkeys(store.keys.cursors),
    store.redis.info('replication'),
  ])
  const receivers = fields
    .filter((field) => field.endsWith(RECEIVER_DUTY_SUFFIX))
    .map((field) => field.slice(0, -RECEIVER_DUTY_SUFFIX.length))
  const reign = new RedisInfo(info).text('master_replid')
  const texts = await readDutyTexts(store, [ALERTS_DUTY, ...receivers.toSorted()])
  return [...texts].flatMap(([name, text]) => {
    const record = parseDutyRecord(text)
    if (!record) return []
    const { server, failures, failingSince } = record
    const isCurrent = record.reign === reign
    if (!isCurrent && failingSince === undefined) return []
    const cause = isCurrent ? record.cause : undefined
    return { name, server, failures, ...(cause && { cause }), ...(failingSince && { failingSince }) }
  })
}
