import { z } from 'zod'
import type { CommandResult } from '../../protocol/messages/command-results.ts'
import type { ErrorValue } from '../../protocol/messages/errors.ts'
import { SETTING_NAME_PATTERN, safeTextSchema } from '../../protocol/values/schemas.ts'
import type { RecordRoutes } from './routes.ts'

/** The fields that every record of a named setting has. */
export interface NamedSettingRecord {
  readonly name: string
  /** In epoch milliseconds, by the clock of the server that created it. */
  readonly created: number
  /** The user and server that created it: `alice on 10.0.0.5`. */
  readonly by: string
}

/** Starts the `by` of a record that an API token has written: `token ci on 10.0.0.5`. */
export const TOKEN_AUTHOR_PREFIX = 'token '

export const namedRecordSchema = z.object({
  name: z.string().regex(SETTING_NAME_PATTERN),
  created: z.number(),
  by: safeTextSchema,
})

type CodeWithName<Value extends { code: string }> = Extract<Value, { facts: { name: string } }>['code']

/** How the hash of another setting holds some records, in its own form. */
export interface ForeignStorage<T extends NamedSettingRecord> {
  readonly hash: string
  /** A record's field is this, followed by its name. */
  readonly fieldPrefix: string
  /** Returns undefined for a record that belongs in its setting's own hash. */
  toStored(record: T): object | undefined
  listRecords(hash: Readonly<Record<string, string>>): T[]
}

/** Declares how the named records of a replicated setting are stored and forwarded to the master. */
export interface SettingStorage<T extends NamedSettingRecord = NamedSettingRecord> {
  /** The word in `netq add|show|del <noun>`. */
  readonly noun: string
  /** The command that lists the records, if it is not `netq show <noun>`. */
  readonly showCommand?: string
  /** Names the Redis hash `c:<key>` and, unless there is a `jsonKey`, the list in JSON output. */
  readonly key: string
  readonly jsonKey?: string
  /**
   * Whether a restore may take it from a backup (settings/restore-rules.ts). Access control is never
   * restored.
   */
  readonly restore: 'adopt' | 'never'
  /** Validates a record that a peer forwards to the master. */
  readonly schema: z.ZodType<T>
  /** The message of `codes.full` states this number too. */
  readonly maxRecords: number
  /** If true, adding a record generates an API token, and the record is stored under the token's digest. */
  readonly hasToken?: true
  /** The records of both hashes share their names and `maxRecords`. */
  readonly foreign?: ForeignStorage<T>
  /** The order of the listing. */
  compare(a: T, b: T): number
}

/** A named setting that has its own routes for adding records, and the usual ones to list and delete them. */
export type NamedSettingView<T extends NamedSettingRecord = NamedSettingRecord> = Omit<
  NamedSettingDefinition<T>,
  'routes' | 'parseRequest' | 'describeAdded'
> & { readonly routes: Omit<RecordRoutes, 'add'> }

/**
 * Declares a replicated setting whose records operators add, list and delete by name. Its store access, admin
 * routes and access rules all derive from this declaration, once index.ts lists it.
 */
export interface NamedSettingDefinition<T extends NamedSettingRecord = NamedSettingRecord>
  extends SettingStorage<T> {
  readonly routes: RecordRoutes
  /** Returns the record's hostname patterns, which may be label selectors. */
  listHostPatterns?(record: T): readonly string[]
  readonly codes: {
    readonly taken: CodeWithName<ErrorValue>
    readonly full: ErrorValue['code']
    readonly unknown: CodeWithName<ErrorValue>
    readonly deleted: CodeWithName<CommandResult>
  }
  /** Builds a record from the body of an add request. Throws ApiError if the request is invalid. */
  parseRequest(base: NamedSettingRecord, body: object): T
  describeAdded(record: T, token: string): CommandResult
  /** Adds records that are listed although they are not stored. */
  withBuiltins?(stored: readonly T[]): T[]
  toJson(record: T): object
  /** The text listing: one cell per header. */
  readonly columns: readonly { readonly header: string; cell(record: T, now: number): string }[]
  /** Printed instead of an empty listing. */
  readonly emptyText?: string
}

/** A setting that expires is not in effect while it is dated further ahead: a wrong clock has created it. */
export const MAX_CREATION_LEAD_MS = 300_000
