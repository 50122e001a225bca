import { z } from 'zod'
import { listQuerySpecs } from '../contracts/queries/specs.ts'
import { deriveQueryParameters, type RestParameter } from '../grammar/rest-parameters.ts'
import type { QuerySpec } from '../tables/core/table.ts'
import { tables } from '../tables/index.ts'

/** Allows a long SQL statement. netqd applies its own limits. */
const MAX_VALUE_CHARS = 20_000

/** The queries that can be typed, by name. netqd's internal queries are not among them. */
export const queryCatalog: ReadonlyMap<string, QuerySpec> = new Map(
  listQuerySpecs(tables).map((spec) => [spec.name, spec]),
)

const valueSchema = z.union([z.string().max(MAX_VALUE_CHARS), z.number()])

/** The parameters of any query. Its grammar validates them further. */
export const anyParametersSchema = z.record(
  z.string().max(100),
  z.union([...valueSchema.options, z.boolean()]),
)

function toValueSchema({ values, choices }: RestParameter): z.ZodType {
  if (values.length > 0) return valueSchema
  return choices.length > 0 ? z.enum(choices) : z.boolean()
}

/** The schema is strict, because an ignored filter would answer another question than the one asked. */
export function buildParametersSchema(spec: QuerySpec): z.ZodObject {
  const entries = deriveQueryParameters(spec).list.map((parameter) => {
    const schema = toValueSchema(parameter).describe(parameter.description)
    return [parameter.name, parameter.required ? schema : schema.optional()]
  })
  return z.strictObject(Object.fromEntries(entries))
}

export function describeQuery(spec: QuerySpec): object {
  const parameters = z.toJSONSchema(buildParametersSchema(spec))
  return { query: spec.name, summary: spec.summary, command: `netq [<hostname>] ${spec.usage}`, parameters }
}

export const summarizeQueries = (): Record<string, string> =>
  Object.fromEntries([...queryCatalog].map(([name, { summary }]) => [name, summary]))
