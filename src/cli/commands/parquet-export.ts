import { closeSync, lstatSync, openSync, readSync } from 'node:fs'
import { dirname } from 'node:path'
import { replaceFile } from '../../base/platform/files.ts'
import { errorMessage } from '../../base/platform/log.ts'
import { pluralize } from '../../base/text/format/plurals-and-periods.ts'
import { UserError } from '../../protocol/messages/exit-status.ts'
import type { SqlColumn, SqlColumnType } from '../../protocol/query/sql-column.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import type { CommandContext } from '../core/command.ts'
import { printResult } from '../core/io.ts'
import { fetchQueryJson } from '../core/remote-command.ts'

interface SqlResponse {
  readonly columns: readonly SqlColumn[]
  readonly query: readonly Readonly<Record<string, unknown>>[]
  readonly truncatedResult: boolean
}

/** The first bytes of every Parquet file (parquet.apache.org/docs/file-format). */
const PARQUET_MAGIC = 'PAR1'

/** The Parquet type and JSON value converter for each column type. */
const PARQUET_TYPES = {
  text: { type: 'STRING', convert: String },
  integer: { type: 'INT64', convert: (value) => BigInt(value as number) },
  real: { type: 'DOUBLE', convert: Number },
  boolean: { type: 'BOOLEAN', convert: Boolean },
  list: { type: 'JSON', convert: (value) => value },
  time: { type: 'TIMESTAMP', convert: (value) => new Date(value as string) },
} as const satisfies Record<SqlColumnType, { type: string; convert(value: unknown): unknown }>

/**
 * `netq query <sql> parquet <file>`: writes the result atomically, with its warnings under the metadata key
 * `netq.notes`. Fails if the result is truncated, which readers of the file could not detect, or if the path
 * holds something other than a Parquet file.
 */
export async function runParquetExport(
  { file, parquet: _, ...args }: QueryArguments,
  context: CommandContext,
): Promise<number> {
  const path = String(file)
  const toError = (reason: string, advice: string) =>
    new UserError(`${reason}. Nothing was written. ${advice}`)
  const guardWrite = <T>(write: () => T): T => {
    try {
      return write()
    } catch (error) {
      throw toError(`cannot write ${path} (${errorMessage(error)})`, 'Choose another path.')
    }
  }
  if (!guardWrite(() => isSafeToOverwrite(path)))
    throw toError(`${path} exists and is not a Parquet file`, 'Choose another path.')
  const response = await fetchQueryJson<SqlResponse>('query', args, context)
  if (typeof response === 'number') return response
  const { columns, query: rows, truncatedResult, notes = [] } = response
  if (truncatedResult)
    throw toError('the query result is truncated', 'Select fewer hosts or fields, or a shorter time range.')
  const { parquetWriteBuffer } = await import('hyparquet-writer')
  const bytes = parquetWriteBuffer({
    columnData: columns.map(({ name, type }) => ({
      name,
      type: PARQUET_TYPES[type].type,
      data: rows.map((row) => (row[name] === null ? null : PARQUET_TYPES[type].convert(row[name]))),
    })),
    kvMetadata: [{ key: 'netq.notes', value: notes.map(({ sentence }) => sentence).join('\n') }],
  })
  guardWrite(() => replaceFile(path, new Uint8Array(bytes), 0o666 & ~process.umask()))
  return printResult(context.io, `Wrote ${pluralize(rows.length, 'row')} to ${path}.\n`)
}

/** Checks that the path is unused, empty or a Parquet file. Throws if its directory does not exist. */
function isSafeToOverwrite(path: string): boolean {
  lstatSync(dirname(path))
  const stats = lstatSync(path, { throwIfNoEntry: false })
  if (!stats?.isFile()) return !stats
  const file = openSync(path, 'r')
  const header = Buffer.alloc(PARQUET_MAGIC.length)
  try {
    return readSync(file, header) === 0 || header.toString() === PARQUET_MAGIC
  } finally {
    closeSync(file)
  }
}
