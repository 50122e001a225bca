import type { AuditArguments } from '../../protocol/access/audit-events.ts'
import type { ObjectChange } from '../../settings/framework/configuration.ts'
import { maskArguments } from './mask-arguments.ts'
import { MAX_LIST_CHARS } from './recorder.ts'

export const APPLIED_CHANGE_ACTION = 'netq apply change'

/**
 * Returns the arguments of the audit entries that name each changed object. Objects with the same action and
 * section share entries, because one entry each would let a large file displace the rest of the log.
 */
export function describeAppliedChanges(changes: readonly ObjectChange[]): AuditArguments[] {
  const groups = Map.groupBy(changes, ({ action, section }) => `${action} ${section}`)
  return [...groups.values()].flatMap((group) => {
    const { action, section } = group[0]!
    const names = group.map(({ name }) => String(maskArguments({ name }).name))
    return joinIntoLists(names).map((list) => ({ action, section, names: list }))
  })
}

function joinIntoLists(names: readonly string[]): string[] {
  const lists: string[] = []
  for (const name of names) {
    const last = lists.at(-1)
    if (last !== undefined && last.length + name.length < MAX_LIST_CHARS)
      lists[lists.length - 1] += `,${name}`
    else lists.push(name)
  }
  return lists
}
