import { z } from 'zod'
import { toPrintable } from '../../text/format/table.ts'

/**
 * What can be said about one matter, as values: a code, and the facts that belong to it. The sentence is made
 * from them where people read it, and nothing is ever read out of a sentence. On a wire a value is checked
 * like all else; what it says is made fit for a terminal.
 */

/** One code: which facts belong to it, and how they read. */
interface Template<S extends z.ZodRawShape = z.ZodRawShape> {
  readonly facts: z.ZodObject<S>
  readonly format: (facts: never) => string
}

type Templates = Readonly<Record<string, Template>>
type Facts<K extends Templates, C extends keyof K> = z.infer<K[C]['facts']>

/** The values that these kinds allow: a union over `code`. */
type CodedValue<K extends Templates> = {
  [C in keyof K & string]: { readonly code: C; readonly facts: Facts<K, C> }
}[keyof K & string]

/** The values of a vocabulary. Inferred from one method: from all of it took the compiler seconds. */
export type CatalogValue<V> = V extends { format(value: infer T): string } ? T : never

/** Facts are left out where a code has none, and may be where each is optional. */
type FactsArgument<F> =
  Record<string, never> extends F ? (string extends keyof F ? [] : [facts?: F]) : [facts: F]

/** A value with its sentence, as JSON has it. */
export interface Message {
  readonly code: string
  readonly facts: object
  readonly sentence: string
}

export interface Catalog<K extends Templates> {
  /**
   * A value of this code. Its type is that of all values: the compiler compared each narrower one with all of
   * them, for ten seconds of a processor in all.
   */
  create<C extends keyof K & string>(code: C, ...facts: FactsArgument<Facts<K, C>>): CodedValue<K>
  /** How a value reads, word for word. */
  format(value: CodedValue<K>): string
  /** A value for programs: its code and facts, and what people read. */
  toMessage(value: CodedValue<K>): Message

  readonly codes: readonly (keyof K & string)[]
  /** A value as it came over a wire. A code of a newer version does not fit. */
  readonly schema: z.ZodType<CodedValue<K>>
}

/** A code whose facts have these schemas. */
export function template<S extends z.ZodRawShape>(
  facts: S,
  words: (facts: z.infer<z.ZodObject<S>>) => string,
): Template<S> {
  return { facts: z.object(facts), format: words }
}

/** A code without facts. */
export function fixedText(words: string): Template<Record<never, never>> {
  return template({}, () => words)
}

export function defineCatalog<K extends Templates>(templates: K): Catalog<K> {
  const choices = Object.entries(templates).map(([code, { facts }]) =>
    z.object({ code: z.literal(code), facts }),
  )
  const schema = z.discriminatedUnion('code', choices as never) as unknown as z.ZodType<CodedValue<K>>
  const format = ({ code, facts }: CodedValue<K>) => templates[code]!.format(facts as never)
  return {
    create: (code, ...[facts = {}]) => ({ code, facts }) as CodedValue<K>,
    format,
    toMessage: (value) => ({ code: value.code, facts: value.facts, sentence: format(value).trim() }),
    codes: Object.keys(templates),
    schema,
  }
}

/** The kinds of facts. Texts and names are shown on terminals as they are. */
export const safeText = z.string().max(2000).transform(toPrintable)
export const safeName = z.string().max(100).transform(toPrintable)
export const nameList = z.array(safeName).max(10).readonly()
export const numberFact = z.number()
/** A fact that may be absent. */
export const optional = <T extends z.ZodType>(schema: T) => z.exactOptional(schema)
export const booleanFact = z.boolean()
export const textList = z.array(safeText).max(1000).readonly()
