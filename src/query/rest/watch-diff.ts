import { toSafeJson } from '../../text/format/safe-json.ts'

type Answered = Readonly<Record<string, unknown>>

/**
 * What became of an answer in JSON, by its members: of a list what is gone from it and what is new, of all
 * else how it is now (null: it is not there any more). A record that changed is gone as it was, and new.
 */
export function diffResults(before: Answered, after: Answered): Answered {
  const names = new Set([...Object.keys(before), ...Object.keys(after)])
  return Object.fromEntries(
    [...names].flatMap((name) => {
      const [was, is] = [before[name], after[name]]
      if (toSafeJson(was ?? null) === toSafeJson(is ?? null)) return []
      if (!Array.isArray(was ?? []) || !Array.isArray(is ?? [])) return [[name, is ?? null]]
      const [old, now] = [textsOf(was), textsOf(is)]
      return [[name, { gone: beyond(old, now), new: beyond(now, old) }]]
    }),
  )
}

const textsOf = (list: unknown) => ((list ?? []) as unknown[]).map((one) => toSafeJson(one))

/** Those of a list that another has not, or not as often. */
function beyond(all: readonly string[], others: readonly string[]): unknown[] {
  const left = new Map<string, number>()
  for (const one of others) left.set(one, (left.get(one) ?? 0) + 1)
  return all
    .filter((one) => {
      const more = left.get(one) ?? 0
      left.set(one, more - 1)
      return more <= 0
    })
    .map((one) => JSON.parse(one))
}
