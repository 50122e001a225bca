import type { z } from 'zod'
import { ApiError } from '../../../protocol/messages/errors.ts'
import type { ConfigurationEdit, EditResult, RecordWrite } from '../../../settings/configuration-edit.ts'
import { withField } from '../../../settings/framework/field-errors.ts'
import type { ScalarSettingName } from '../../../settings/scalar-settings.ts'
import type { SecretStoreHandle } from '../../../store/secrets/records.ts'
import type { MasterForwardDeps, SettingView } from '../../core/forward-to-master.ts'

/** A Redis hash of the store, secrets included. */
export type StoredHash = Readonly<Record<string, string>>
/** The hashes from which a configuration file derives, by name. */
export type StoredConfiguration = Readonly<Record<string, StoredHash>>
/** The objects of one section by name, as a file has them, but with their secrets. */
export type Objects<T = unknown> = ReadonlyMap<string, T>
export type Fields = Readonly<Record<string, unknown>>
export type Configuration = <T>(section: Section<T>) => Objects<T>

/** What cts-auth knows about a request and its cluster. */
export interface PlanInputs {
  readonly stored: StoredConfiguration
  readonly agentHosts: readonly string[]
  readonly by: string
  readonly now: number
  /** False for an API token. */
  readonly isAdministrator: boolean
}

export interface PlanContext extends Omit<PlanInputs, 'stored'> {
  /** Returns the hash of a section, as it was read. */
  stored(section: Section): StoredHash
  readonly before: Configuration
  readonly after: Configuration
  /** Lists the objects that are added, changed or deleted. */
  listChanged(section: Section): string[]
  isListed(section: Section, name: string): boolean
  /** True if the request has the object with all of its secrets. */
  hasSecrets(section: Section, name: string): boolean
}

/** A mistake in one object, as a lowercase clause. */
export type Problem = readonly [name: string, problem: string, field?: string]

/**
 * Declares one kind of object. Its part of `netq export`, `netq apply`, the JSON Schema, the REST API and
 * the console's forms derives from this, if a setting's section.ts exports it.
 */
export interface Section<T = unknown> {
  readonly key: string
  readonly noun: string
  readonly summary: string
  /** The Redis hash that stores it, without the prefix `c:`. */
  readonly hash: string
  /** Its fields, if the hash also has others. */
  readonly fields?: readonly string[]
  /** An object for settings with fixed names, a record by name, or an array of entries that have a `name`. */
  readonly schema: z.ZodObject | z.ZodRecord | z.ZodArray
  /** It does not count the built-in objects. */
  readonly maxObjects?: number
  readonly builtInCount?: number
  readonly isOrdered?: true
  /** Set if an API token can neither export nor change it. */
  readonly isForAdministrators?: true
  /** @param stored for objects that are in the hash of another section */
  read(hash: StoredHash, stored: StoredConfiguration): Objects<T>
  /** Returns a value that the schema accepts as `read` will return it. Calls `refuse` if it is invalid. */
  normalize?(value: T, name: string, context: PlanContext): T | Promise<T>
  /** Names a mistake that the schema would misdescribe. */
  findMistake?(written: unknown, name: string): string | undefined
  /** Warns of what a valid object may not mean. */
  listDoubts?(written: T): [key: string, doubt: string][]
  /** True for an object that has no effect any more. It gives way if its name or its place is needed. */
  hasExpired?(value: T, now: number): boolean
  /** Restores what cannot be deleted, and drops what is redundant. */
  complete?(objects: Map<string, T>, before: Objects<T>): void
  /** @param key empty for a value without fields */
  isSecret?(key: string, value: T): boolean
  /** A stored secret is kept only while this stays the same, because it decides who sees it. */
  getDestination?(value: T, configuration: Configuration): unknown
  /** Checks the result against the other objects. */
  listProblems?(context: PlanContext): Problem[]
  listWarnings?(context: PlanContext): string[]
  /** Sections that are stored together share this function, which then runs once. */
  write(context: PlanContext): RecordWrite[] | Promise<RecordWrite[]>
}

/** What a command can do while it edits a section. Only edit-loop.ts creates one. */
export interface EditContext {
  /** Opens the local replica, which may lag behind the master. */
  openStore(): Promise<SecretStoreHandle>
  /** Sends an edit to the master, which stores all of its records or none. */
  write(edit: ConfigurationEdit): Promise<EditResult>
}

/** The master refused an edit because what it had read is outdated. Nothing was stored. */
export class EditConflictError extends ApiError {}

class InvalidObjectError extends Error {}

/** @param field where a form shows the problem. By default, at a key in backticks with which it begins */
export function refuse(problem: string, field?: string): never {
  throw withField(new InvalidObjectError(problem), field)
}

/** Returns why a section, or a check that it shares with a command, has refused. Rethrows other errors. */
export function describeRefusal(error: unknown): string {
  if (!(error instanceof InvalidObjectError || error instanceof ApiError)) throw error
  return error.message.replace(' Nothing was changed.', '')
}

export const parseRecords = <T>(hash: StoredHash): Map<string, T> =>
  new Map(Object.entries(hash).map(([name, text]) => [name, JSON.parse(text) as T]))

export const mapObjects = <A, B>(objects: Objects<A>, convert: (value: A) => B): Map<string, B> =>
  new Map(objects.entries().map(([name, value]) => [name, convert(value)]))

export const omitEmpty = <T extends object>(fields: T): T =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined && value !== null)) as T

/** For a scalar setting that depends on the state of the cluster, or shows more than its value. */
export interface ScalarSettingHooks {
  readonly name: ScalarSettingName
  /** Replaces the output of `show`. */
  fetchView?(deps: MasterForwardDeps): Promise<SettingView>
}
