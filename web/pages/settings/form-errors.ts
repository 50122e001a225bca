/** Places the server's validation errors at the fields of a form. */

import { ensurePeriod } from '../../../src/base/text/format/plurals-and-periods.ts'
import { capitalize } from '../../../src/settings/framework/section-form.ts'
import type { FormField } from './form-model.ts'

export interface FormErrors {
  readonly byField: ReadonlyMap<string, string>
  /** Those that concern no single field. */
  readonly general: readonly string[]
}

/** The facts of the error `mistakes`. Each line is the object, a colon and the problem. */
interface Mistakes {
  readonly mistakes?: readonly string[]
  readonly fields?: readonly { readonly field: string; readonly problem: string }[]
}

export const NO_ERRORS: FormErrors = { byField: new Map(), general: [] }

/** The server may name a field without its parent, or name one of its items. */
function findField(fields: readonly FormField[], path: string): FormField | undefined {
  return (
    fields.find(({ key }) => key === path || path.startsWith(`${key}.`)) ??
    fields.find(({ key }) => key.endsWith(`.${path}`))
  )
}

/** Replaces the keys in a problem by their labels. */
function toSentence(problem: string, fields: readonly FormField[]): string {
  const text = problem.replace(/`([^`]*)`/g, (_, key: string) => {
    const label = fields.find((field) => field.key.split('.').at(-1) === key)?.form.label
    return `"${label ?? key}"`
  })
  return ensurePeriod(capitalize(text))
}

/** @param subject how the server's lines begin, such as `channels slack` */
export function placeErrors(
  { message, facts }: { readonly message: string; readonly facts: object | undefined },
  fields: readonly FormField[],
  subject: string,
): FormErrors {
  const { mistakes, fields: fieldMistakes = [] } = (facts ?? {}) as Mistakes
  if (!mistakes) return { ...NO_ERRORS, general: message.split('\n') }
  const byField = new Map<string, string>()
  const general = new Set<string>()
  for (const line of mistakes) {
    const isOwn = line.startsWith(`${subject}: `)
    const placed = fieldMistakes.find(({ problem }) => line.endsWith(`: ${problem}`))
    const text = toSentence(placed?.problem ?? (isOwn ? line.slice(subject.length + 2) : line), fields)
    // A value without fields is the only thing besides the name that can be wrong.
    const field =
      (placed && findField(fields, placed.field)) ?? fields.find(({ key }) => key === '' && (isOwn || placed))
    if (!field) general.add(text)
    else if (!byField.has(field.key)) byField.set(field.key, text)
  }
  return { byField, general: [...general] }
}
