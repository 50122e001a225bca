import { z } from 'zod'
import { safeNameSchema } from '../values/schemas.ts'

/**
 * A catalog defines related messages as values: a stable code and its facts. Text is rendered only for
 * display, and programs never parse it. Values from the network are validated and made safe for a terminal.
 */

/** The schemas of the facts and the formatter of one code. */
interface Template<S extends z.ZodRawShape = z.ZodRawShape> {
  readonly facts: S
  readonly format: (facts: never) => string
}

type Templates = Readonly<Record<string, Template>>
type Facts<K extends Templates, C extends keyof K> = z.infer<z.ZodObject<K[C]['facts']>>

/** The union of all values of these templates, discriminated by `code`. */
type CodedValue<K extends Templates> = {
  [C in keyof K & string]: { readonly code: C; readonly facts: Facts<K, C> }
}[keyof K & string]

/** The value type of a catalog. Inferring it from more than one method adds seconds to type checking. */
export type CatalogValue<V> = V extends { format(value: infer T): string } ? T : never

/** The facts argument is omitted if a code has no facts, and optional if all of them are. */
type FactsArgument<F> =
  Record<string, never> extends F ? (string extends keyof F ? [] : [facts?: F]) : [facts: F]

/** The JSON form of a value: its code, its facts and the rendered text. */
export interface MessageJson {
  readonly code: string
  readonly facts: object
  readonly sentence: string
}

interface Catalog<K extends Templates> {
  /** Returns the whole union, because narrower types cost ten CPU seconds of type checking in total. */
  create<C extends keyof K & string>(code: C, ...facts: FactsArgument<Facts<K, C>>): CodedValue<K>
  format(value: CodedValue<K>): string
  toMessage(value: CodedValue<K>): MessageJson
  readonly codes: readonly (keyof K & string)[]
  /** Validates a value from the network. Codes that a newer version added are rejected. */
  readonly schema: z.ZodType<CodedValue<K>>
}

/** Defines a message with the given facts. */
export function defineMessage<S extends z.ZodRawShape>(
  facts: S,
  format: (facts: z.infer<z.ZodObject<S>>) => string,
): Template<S> {
  return { facts, format }
}

/** Defines a message without facts. */
export function fixedMessage(text: string): Template<Record<never, never>> {
  return defineMessage({}, () => text)
}

/** Defines a message whose only fact is a server's address. */
export const serverMessage = (format: (facts: { server: string }) => string) =>
  defineMessage({ server: safeNameSchema }, format)

type ErrorTemplates<K extends Templates> = { readonly [C in keyof K]: K[C] & { readonly status: number } }

/** Gives errors the HTTP status with which they are sent. */
export function withHttpStatus<K extends Templates>(status: number, templates: K): ErrorTemplates<K> {
  const entries = Object.entries(templates).map(([code, template]) => [code, { ...template, status }])
  return Object.fromEntries(entries) as ErrorTemplates<K>
}

export function defineCatalog<K extends Templates>(templates: K): Catalog<K> {
  // Building the schemas of all catalogs takes a sixth of a daemon's load time, and few are ever used.
  const schema = z.lazy(() => {
    const choices = Object.entries(templates).map(([code, { facts }]) =>
      z.object({ code: z.literal(code), facts: z.object(facts) }),
    )
    return z.discriminatedUnion('code', choices as never)
  }) as unknown as z.ZodType<CodedValue<K>>
  const format = ({ code, facts }: CodedValue<K>) => templates[code]!.format(facts as never)
  return {
    create: (code, ...[facts = {}]) => ({ code, facts }) as CodedValue<K>,
    format,
    toMessage: (value) => ({ code: value.code, facts: value.facts, sentence: format(value).trim() }),
    codes: Object.keys(templates),
    schema,
  }
}
