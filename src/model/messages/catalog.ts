import { z } from 'zod'
import { toPrintable } from '../../text/format/table.ts'

/**
 * What can be said about one matter, as values: a code, and the facts that belong to it. The sentence is made
 * from them where people read it, and nothing is ever read out of a sentence. On a wire a value is checked
 * like all else; what it says is made fit for a terminal.
 */

/** One code: which facts belong to it, and how they read. */
interface Kind<S extends z.ZodRawShape = z.ZodRawShape> {
  readonly facts: z.ZodObject<S>
  readonly words: (facts: never) => string
}

type Kinds = Readonly<Record<string, Kind>>
type FactsOf<K extends Kinds, C extends keyof K> = z.infer<K[C]['facts']>

/** The values that these kinds allow: a union over `code`. */
type ValueOf<K extends Kinds> = {
  [C in keyof K & string]: { readonly code: C; readonly facts: FactsOf<K, C> }
}[keyof K & string]

/** The values of a vocabulary. Inferred from one method: from all of it took the compiler seconds. */
export type Value<V> = V extends { words(value: infer T): string } ? T : never

/** Facts are left out where a code has none, and may be where each is optional. */
type FactsGiven<F> =
  Record<string, never> extends F ? (string extends keyof F ? [] : [facts?: F]) : [facts: F]

/** A value with its sentence, as JSON has it. */
export interface Said {
  readonly code: string
  readonly facts: object
  readonly sentence: string
}

export interface Vocabulary<K extends Kinds> {
  /**
   * A value of this code. Its type is that of all values: the compiler compared each narrower one with all of
   * them, for ten seconds of a processor in all.
   */
  of<C extends keyof K & string>(code: C, ...facts: FactsGiven<FactsOf<K, C>>): ValueOf<K>
  /** How a value reads, word for word. */
  words(value: ValueOf<K>): string
  /** A value for programs: its code and facts, and what people read. */
  json(value: ValueOf<K>): Said
  /** The value without facts that reads so: for one upgrade, where a former version sends words only. */
  ofWords(words: string): ValueOf<K> | undefined
  readonly codes: readonly (keyof K & string)[]
  /** A value as it came over a wire. A code of a newer version does not fit. */
  readonly schema: z.ZodType<ValueOf<K>>
}

/** A code whose facts have these schemas. */
export function kind<S extends z.ZodRawShape>(
  facts: S,
  words: (facts: z.infer<z.ZodObject<S>>) => string,
): Kind<S> {
  return { facts: z.object(facts), words }
}

/** A code without facts. */
export function plain(words: string): Kind<Record<never, never>> {
  return kind({}, () => words)
}

export function vocabulary<K extends Kinds>(kinds: K): Vocabulary<K> {
  const choices = Object.entries(kinds).map(([code, { facts }]) => z.object({ code: z.literal(code), facts }))
  const schema = z.discriminatedUnion('code', choices as never) as unknown as z.ZodType<ValueOf<K>>
  const constant = new Map(
    Object.entries(kinds)
      .filter(([, { facts }]) => Object.keys(facts.shape).length === 0)
      .map(([code, { words }]) => [words({} as never), { code, facts: {} } as ValueOf<K>]),
  )
  const words = ({ code, facts }: ValueOf<K>) => kinds[code]!.words(facts as never)
  return {
    of: (code, ...[facts = {}]) => ({ code, facts }) as ValueOf<K>,
    words,
    json: (value) => ({ code: value.code, facts: value.facts, sentence: words(value).trim() }),
    ofWords: (words) => constant.get(words),
    codes: Object.keys(kinds),
    schema,
  }
}

/** The kinds of facts. Texts and names are shown on terminals as they are. */
export const text = z.string().max(2000).transform(toPrintable)
export const name = z.string().max(100).transform(toPrintable)
export const names = z.array(name).max(10).readonly()
export const amount = z.number()
/** A fact that may be absent. */
export const optional = <T extends z.ZodType>(schema: T) => z.exactOptional(schema)
export const flag = z.boolean()
export const list = z.array(text).max(1000).readonly()
