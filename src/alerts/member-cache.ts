import type { TrackedCondition } from './tracked-condition.ts'

type Members = readonly TrackedCondition[]

const isSameList = (a: readonly unknown[], b: readonly unknown[]): boolean =>
  a.length === b.length && a.every((item, i) => item === b[i])

/**
 * Keeps the last result for the members of each alert. Every step describes every open alert, and a member
 * that has not changed keeps its identity.
 * @param compute must depend on nothing but its arguments. Its callers share the result.
 */
export function memoizeByMembers<Args extends readonly unknown[], T>(
  compute: (members: Members, ...args: Args) => T,
): (members: Members, ...args: Args) => T {
  let byFirstMember = new WeakMap<TrackedCondition, { members: Members; result: T }>()
  let lastArgs: readonly unknown[] = []
  return (members, ...args) => {
    // All alerts share the other arguments, so an entry need not keep an old graph alive.
    if (!isSameList(lastArgs, args)) byFirstMember = new WeakMap()
    lastArgs = args
    const [first] = members
    const last = first && byFirstMember.get(first)
    if (last && isSameList(last.members, members)) return last.result
    const result = compute(members, ...args)
    if (first) byFirstMember.set(first, { members: [...members], result })
    return result
  }
}
