/** What a vendor's directory declares: its commands, and pure parsers from their output to rows. */

import type { Row, Table } from '../../tables/core/table.ts'
import type { PollResult, PollScope } from '../driver.ts'

/** One way of asking. `text` is sent as it is, so for SSH it includes the pipe that selects JSON. */
export interface ShowCommand {
  readonly text: `show ${string}`
  /** With `json`, parsers get the decoded value, and otherwise a string. */
  readonly format: 'json' | 'text'
}

export interface CommandDeclaration {
  /** The forms that releases differ in. The first that the device accepts is kept for the session. */
  readonly forms: readonly ShowCommand[]
  /** A `state` command is sent every 15 s, so it must be cheap for the device. */
  readonly scope: PollScope
}

/** The latest output of each command. It is untrusted, and undefined if the device lacks the command. */
export type CommandOutputs<Id extends string> = Readonly<Partial<Record<Id, unknown>>>

export interface ParsedRows {
  /** With exactly the table's fields. */
  readonly rows: readonly Row[]
  /** The number of entries that were malformed. */
  readonly leftOut?: number
}

export interface TableParser<Id extends string> {
  readonly table: Table
  /** The table is not provided if the device lacks one of these. The first decides the table's scope. */
  readonly needs: readonly [Id, ...Id[]]
  /**
   * Commands that add to the rows. If one that has never answered fails, the rows go without it. Those of the
   * other scope give their last output.
   */
  readonly uses?: readonly Id[]
  /** Returns undefined if the table is not provided. Throwing makes it unreadable. */
  parse(outputs: CommandOutputs<Id>): ParsedRows | undefined
}

export interface Vendor<Id extends string = string> {
  readonly transport: 'eapi' | 'ssh'
  readonly commands: Readonly<Record<Id, CommandDeclaration>>
  /** Causes come before effects: links first. */
  readonly tables: readonly TableParser<Id>[]
  /** Returns everything in a poll's result but the tables. Throwing costs only that. */
  parseSystem(outputs: CommandOutputs<Id>, scope: PollScope): Omit<PollResult, 'tables'>
  /**
   * For SSH, where errors are only text. `unsupported` is a command or feature that the device lacks, and
   * `failed` any other error message. Returns undefined for ordinary output.
   */
  classifyError?(text: string): 'unsupported' | 'failed' | undefined
  /** Decodes the text of a `json` command, if JSON.parse cannot. Throws if it is invalid. */
  decodeJson?(text: string): unknown
  /** Masks the secrets in the text of a `text` command. Parsers and recordings see only its result. */
  maskSecrets(text: string): string
}
