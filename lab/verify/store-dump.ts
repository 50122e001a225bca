import type { Redis } from 'ioredis'
import { isEntryBefore } from '../../src/protocol/core/entry-id.ts'
import { buildStoreKeys } from '../../src/store/client/keys.ts'
import { type RawLogEntry, readLog } from './read-log.ts'

export interface StoreDump {
  readonly server: string
  /** Number of entries in the whole log. */
  readonly length: number
  /** The entries after the requested ID. */
  readonly log: readonly RawLogEntry[]
  /** Total number of applied batches. */
  readonly applied: number
  /** The last applied sequence number by host. */
  readonly appliedSeqs: ReadonlyMap<string, number>
  /** By host, then by "<table>\t<key>": "<server time> <agent time> <row>". */
  readonly states: ReadonlyMap<string, ReadonlyMap<string, string>>
}

/** The tables of the synthetic agents. */
const TABLES = ['link'] as const

/**
 * Reads a server's data from its local Redis.
 * @param after ID of the last log entry to skip; '' for none
 */
export async function dumpStore(
  server: string,
  redis: Redis,
  prefix: string,
  hosts: readonly string[],
  after: string,
): Promise<StoreDump> {
  const keys = buildStoreKeys(prefix)
  // Read the counter first: with the agents paused, a server that has caught up by now is complete in all
  // later reads.
  const applied = Number((await redis.get(keys.applied)) ?? 0)
  const appliedSeqs = new Map<string, number>()
  const states = new Map<string, ReadonlyMap<string, string>>()
  for (const host of hosts) {
    appliedSeqs.set(host, Number((await redis.hget(keys.agent(host), 'mark')) ?? 0))
    const rows = new Map<string, string>()
    for (const table of TABLES) {
      const stored = await redis.hgetall(keys.state(table, host))
      for (const [key, row] of Object.entries(stored)) rows.set(`${table}\t${key}`, row)
    }
    states.set(host, rows)
  }
  return {
    server,
    ...(await readLogSnapshot(redis, keys.log, after)),
    applied,
    appliedSeqs,
    states,
  }
}

/** The notifier writes while a long log is read, so the entries end where the length was taken. */
async function readLogSnapshot(
  redis: Redis,
  key: string,
  after: string,
): Promise<Pick<StoreDump, 'length' | 'log'>> {
  if (!(await redis.exists(key))) return { length: 0, log: [] }
  const info = (await redis.xinfo('STREAM', key)) as unknown[]
  const readField = (name: string) => info[info.indexOf(name) + 1]
  const length = Number(readField('length'))
  const endId = String(readField('last-generated-id'))
  const log = await readLog(redis, key, after)
  return { length, log: log.filter(({ id }) => !isEntryBefore(endId, id)) }
}

/** Returns one message per difference between two servers. */
export function diffDumps(first: StoreDump, second: StoreDump): string[] {
  const differences: string[] = []
  const both = `${first.server} and ${second.server}`
  if (first.length !== second.length)
    differences.push(`the logs of ${both} have ${first.length} and ${second.length} entries`)
  const index = first.log.findIndex(
    ({ id, raw }, i) => second.log[i]?.id !== id || second.log[i]?.raw !== raw,
  )
  const at = index >= 0 ? first.log[index] : second.log[first.log.length]
  if (at) differences.push(`the logs of ${both} differ from entry ${at.id} on (${at.host}, batch ${at.seq})`)
  if (first.applied !== second.applied)
    differences.push(`${both} have applied ${first.applied} and ${second.applied} batches`)
  for (const [host, state] of first.states) {
    const others = second.states.get(host)!
    const keys = new Set([...state.keys(), ...others.keys()])
    const differing = [...keys].filter((key) => state.get(key) !== others.get(key))
    if (differing.length > 0)
      differences.push(`the states of ${host} on ${both} differ in ${differing.length} rows`)
  }
  return differences
}
