/** The fields of a Redis hash. A hash that does not exist has none. */
export type HashFields = Readonly<Record<string, string>>

/** Control hashes by name, without the prefix `c:`. */
export type ControlHashes<Name extends string = string> = Readonly<Record<Name, HashFields>>

/**
 * One step from a store format to the next. It spells out the names and values that it uses, because it must
 * keep its meaning when the declarations of the settings change.
 */
export interface Migration<Name extends string = string> {
  /** The format that it converts. */
  readonly from: number
  readonly description: string
  /** The hashes that it reads and writes. */
  readonly hashes: readonly Name[]
  /** Returns the new content of those hashes. It must be pure, because readers also call it (read.ts). */
  migrate(hashes: ControlHashes<Name>): ControlHashes<Name>
  /** A function of the new library that converts the agents' data, which is too large to read. */
  readonly luaFunction?: string
}

/** Infers the names of the hashes, so that `migrate` must return each of them. */
export const defineMigration = <const Name extends string>(migration: Migration<Name>): Migration =>
  migration as Migration
