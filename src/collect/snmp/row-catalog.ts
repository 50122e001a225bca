import { compileGlob } from '../../base/text/parse/glob.ts'
import type { SensorSource } from '../../settings/devices/profile.ts'
import type { MibReader } from './mib-reader.ts'
import type { SnmpColumn } from './reader.ts'
import { type MaybeValue, toInteger, toText } from './values.ts'

/** The tables are walked at every fifth `tables` poll. */
const DISCOVERY_PERIOD = 5
const MAX_ROWS = 20_000

type Source = Pick<SensorSource, 'where'>
type Oids = readonly (string | undefined)[]

/** What one entry of a profile reads. */
export interface SourceColumns {
  /** Read at each poll. A row exists if one of them has it. */
  readonly live: Oids
  /** Read with the list of rows. */
  readonly fixed?: Oids
  /** Whole OIDs that are read at each poll. */
  readonly objects?: readonly string[] | undefined
}

export interface CatalogRow<S> {
  readonly source: S
  readonly index: string
}

/** Some agents send a number as text, such as `41.5` or `20C`. Returns NaN for anything else. */
export const toMeasurement = (value: MaybeValue): number =>
  toInteger(value) ?? Number.parseFloat(toText(value) ?? '')

export const toLowercaseText = (value: MaybeValue): string =>
  (toText(value) ?? String(value ?? '')).toLowerCase()

const listGiven = (oids: Oids = []) => oids.filter((oid) => oid !== undefined)

/**
 * Reads the rows that the entries of a profile select. A vendor's table may have thousands of rows for a few
 * sensors, so it is walked rarely, and most polls get only the rows that were found.
 */
export class RowCatalog<S extends Source> {
  rows: readonly CatalogRow<S>[] = []
  private readonly sources: ReadonlyMap<S, SourceColumns>
  private values = new Map<string, MaybeValue>()
  private pollsLeft = 0
  /** A row that has vanished may return at any time, so the next polls all look for it. */
  private watchfulPolls = 0

  constructor(sources: readonly S[], describe: (source: S) => SourceColumns) {
    this.sources = new Map(sources.map((source) => [source, describe(source)]))
  }

  getCell({ index }: CatalogRow<S>, column: string | undefined): MaybeValue {
    return column === undefined ? undefined : this.getObject(`${column}.${index}`)
  }

  getObject(oid: string): MaybeValue {
    return this.values.get(oid)
  }

  /** Lists the rows anew, if that is due. Returns whether it was. */
  async discover(mib: MibReader): Promise<boolean> {
    if (--this.pollsLeft > 0 && --this.watchfulPolls < 0) return false
    const walked = new Map<string, SnmpColumn>()
    const walk = async (columns: Oids) => {
      const missing = listGiven(columns).filter((oid) => !walked.has(oid))
      const found = await mib.walk(Object.fromEntries(missing.map((oid) => [oid, oid])), {
        maxRows: MAX_ROWS,
      })
      for (const oid of missing) walked.set(oid, found[oid]!)
    }
    await walk([...this.sources.values()].flatMap(({ live }) => live))
    const listIndexes = (source: S) => [
      ...new Set(listGiven(this.sources.get(source)!.live).flatMap((oid) => [...walked.get(oid)!.keys()])),
    ]
    const present = [...this.sources.keys()].filter((source) => listIndexes(source).length > 0)
    await walk(present.flatMap(({ where = [] }) => where.map(({ oid }) => oid)))
    const rows = present.flatMap((source) =>
      listIndexes(source)
        .filter(compileConditions(source, walked))
        .map((index) => ({ source, index })),
    )
    this.values = await readObjects(mib, this.listOids(rows, 'fixed'))
    this.replaceRows(rows)
    this.pollsLeft = DISCOVERY_PERIOD
    return true
  }

  /** Reads the current values, and drops the rows that have vanished. */
  async refresh(mib: MibReader): Promise<void> {
    const { rows } = this
    const objects = rows.flatMap(({ source }) => this.sources.get(source)!.objects ?? [])
    for (const [oid, value] of await readObjects(mib, [...this.listOids(rows, 'live'), ...objects]))
      this.values.set(oid, value)
    // The other kind of poll has listed the rows meanwhile.
    if (rows !== this.rows) return
    this.replaceRows(
      rows.filter((row) =>
        this.sources.get(row.source)!.live.some((oid) => this.getCell(row, oid) !== undefined),
      ),
    )
  }

  private replaceRows(rows: readonly CatalogRow<S>[]): void {
    if (rows.length < this.rows.length) this.watchfulPolls = 2 * DISCOVERY_PERIOD
    this.rows = rows
  }

  private listOids(rows: readonly CatalogRow<S>[], kind: 'live' | 'fixed'): string[] {
    return rows.flatMap(({ source, index }) =>
      listGiven(this.sources.get(source)![kind]).map((column) => `${column}.${index}`),
    )
  }
}

async function readObjects(mib: MibReader, wanted: readonly string[]): Promise<Map<string, MaybeValue>> {
  const oids = [...new Set(wanted)]
  return new Map((await mib.getMany(oids)).map((value, i) => [oids[i]!, value]))
}

function compileConditions(
  { where = [] }: Source,
  columns: ReadonlyMap<string, SnmpColumn>,
): (index: string) => boolean {
  const tests = where.map(({ oid, is = ['*'], not = [] }) => {
    const wanted = is.map((glob) => compileGlob(glob.toLowerCase()))
    const unwanted = not.map((glob) => compileGlob(glob.toLowerCase()))
    return (index: string) => {
      const text = oid === undefined ? index : toLowercaseText(columns.get(oid)!.get(index))
      return wanted.some((matches) => matches(text)) && !unwanted.some((matches) => matches(text))
    }
  })
  return (index) => tests.every((test) => test(index))
}
