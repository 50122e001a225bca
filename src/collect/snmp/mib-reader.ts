import { DeviceUnreachableError, LoginRefusedError } from '../driver.ts'
import type { SnmpColumn, SnmpReader } from './reader.ts'
import type { MaybeValue } from './values.ts'

/** The OIDs of scalars or of columns, by a name of ours. */
export type ObjectList = Readonly<Record<string, string>>
export type Columns<List extends ObjectList> = { readonly [Name in keyof List]: SnmpColumn }
export type Scalars<List extends ObjectList> = { readonly [Name in keyof List]: MaybeValue }
type WalkOptions = Parameters<SnmpReader['walk']>[2]

/** The prefix of the standard MIBs. */
export const MIB_2 = '1.3.6.1.2.1'
export const ENTERPRISES = '1.3.6.1.4.1'
export const SYS_UP_TIME = `${MIB_2}.1.3.0`

/** An absent table is walked again at every fifth occasion. */
const SKIPPED_WALKS = 4
/** Keeps a response within one packet. */
const MAX_OIDS_PER_GET = 24

const TOO_SLOW = 'the device answered too slowly'

/** Names the columns of one table. */
export function defineColumns<Name extends string>(entry: string, numbers: Record<Name, number>) {
  const columns = Object.entries(numbers).map(([name, number]) => [name, `${entry}.${number}`])
  return Object.fromEntries(columns) as Readonly<Record<Name, string>>
}

const nameValues = <T>(list: ObjectList, getValue: (position: number) => unknown) =>
  Object.fromEntries(Object.keys(list).map((name, position) => [name, getValue(position)])) as T

export const createEmptyColumns = <List extends ObjectList>(list: List): Columns<List> =>
  nameValues(list, () => new Map())

/** For each optional table: how many more walks are skipped, or `present` once it has had a row. */
export type TablePresence = Map<ObjectList, number | 'present'>

interface TimeLimits {
  /** The end of the poll, by `performance.now()`. */
  readonly deadline: number
  readonly partMs: number
}

/** Reads objects by name, during one poll. */
export class MibReader {
  private readonly reader: SnmpReader
  private readonly signal: AbortSignal
  private readonly presence: TablePresence
  private readonly limits: TimeLimits

  constructor(reader: SnmpReader, signal: AbortSignal, presence: TablePresence, limits: TimeLimits) {
    this.reader = reader
    this.signal = signal
    this.presence = presence
    this.limits = limits
  }

  async get<List extends ObjectList>(list: List): Promise<Scalars<List>> {
    this.signal.throwIfAborted()
    const values = await this.reader.get(Object.values(list), this.signal)
    return nameValues(list, (position) => values[position])
  }

  /**
   * Rejects if a scalar has vanished. A daemon that leaves the agent during a walk, as one does after an
   * AgentX timeout, looks like the end of its table.
   */
  async confirm(oid: string): Promise<void> {
    if ((await this.get({ oid })).oid === undefined) throw new Error('it vanished during the poll')
  }

  async getMany(oids: readonly string[]): Promise<MaybeValue[]> {
    const values: MaybeValue[] = []
    for (let start = 0; start < oids.length; start += MAX_OIDS_PER_GET) {
      this.signal.throwIfAborted()
      values.push(...(await this.reader.get(oids.slice(start, start + MAX_OIDS_PER_GET), this.signal)))
    }
    return values
  }

  /** Reads a few rows of a table that is too large to walk for them. */
  async getRows<List extends ObjectList>(list: List, indexes: readonly string[]): Promise<Columns<List>> {
    const oids = Object.values(list).flatMap((column) => indexes.map((index) => `${column}.${index}`))
    const values = await this.getMany(oids)
    return nameValues(list, (position) => {
      const cells = indexes.map((index, i) => [index, values[position * indexes.length + i]] as const)
      return new Map(cells.filter(([, value]) => value !== undefined))
    })
  }

  async walk<List extends ObjectList>(list: List, options?: WalkOptions): Promise<Columns<List>> {
    this.signal.throwIfAborted()
    const columns = await this.reader.walk(Object.values(list), this.signal, options)
    return nameValues(list, (position) => columns[position])
  }

  /** Reads the columns that repeat a table's index, but only if an agent has numbered the rows instead. */
  async walkIndexColumns<List extends ObjectList>(list: List, rows: SnmpColumn): Promise<Columns<List>> {
    const isNumbered = rows.keys().some((index) => /^\d+(\.\d+)?$/.test(index))
    return isNumbered ? this.walk(list) : createEmptyColumns(list)
  }

  /** Determines whether a column has more than one row, without walking it. */
  hasRows(column: string): Promise<boolean> {
    const walk = async (mib: MibReader) => (await mib.walk({ column }, { maxRows: 1 })).column.size > 1
    return this.attempt(walk, () => true)
  }

  /** Walks a table that many devices lack. */
  async walkOptional<List extends ObjectList>(list: List): Promise<Columns<List>> {
    const walk = async () => {
      const columns = await this.walk(list)
      return Object.values<SnmpColumn>(columns).some(({ size }) => size > 0) ? columns : undefined
    }
    return (await this.readOptional(list, walk)) ?? createEmptyColumns(list)
  }

  /** Notes whether a table is present. Returns true if it is not, but has been. */
  hasVanished(list: ObjectList, isPresent: boolean): boolean {
    if (isPresent) this.presence.set(list, 'present')
    return !isPresent && this.presence.get(list) === 'present'
  }

  /** Skips most calls of `read` while it has never found anything. */
  async readOptional<T>(list: ObjectList, read: () => Promise<T | undefined>): Promise<T | undefined> {
    const known = this.presence.get(list) ?? 0
    if (known !== 'present' && known > 0) {
      this.presence.set(list, known - 1)
      return undefined
    }
    const result = await read()
    this.presence.set(list, result !== undefined || known === 'present' ? 'present' : SKIPPED_WALKS)
    return result
  }

  /**
   * Runs a part of a poll, and returns `recover`'s result if only that part fails. An agent may stay silent
   * about one MIB, so a timeout ends the poll only if the device no longer reports its uptime either.
   */
  async attempt<T>(read: (mib: MibReader) => Promise<T>, recover: (reason: string) => T): Promise<T> {
    const timeMs = Math.min(this.limits.partMs, this.limits.deadline - performance.now())
    if (timeMs <= 0 || this.signal.aborted) return recover(TOO_SLOW)
    const part = new AbortController()
    const abort = () => part.abort()
    const timer = setTimeout(abort, timeMs)
    this.signal.addEventListener('abort', abort)
    try {
      return await read(new MibReader(this.reader, part.signal, this.presence, this.limits))
    } catch (error) {
      if (error instanceof LoginRefusedError || error instanceof DeviceLostError) throw error
      if (part.signal.aborted) return recover(TOO_SLOW)
      if (!(error instanceof DeviceUnreachableError))
        return recover(error instanceof Error ? error.message : String(error))
      await this.reader.get([SYS_UP_TIME], this.signal).catch((again: unknown) => {
        if (again instanceof DeviceUnreachableError) throw new DeviceLostError(again.message)
        if (again instanceof LoginRefusedError) throw again
      })
      return recover('the device did not answer the request for this table')
    } finally {
      clearTimeout(timer)
      this.signal.removeEventListener('abort', abort)
    }
  }
}

/** The device stopped answering in the middle of a poll. */
class DeviceLostError extends DeviceUnreachableError {}
