import { type EventBuilder, formatFieldForEvent } from '../../tables/core/event-builder.ts'
import type { EventDraft, TableChange } from '../../tables/core/table.ts'

/** The key of the `cluster` row that follows the latest change of the server list. */
export const SERVER_LIST_KEY = 'list'

/** Addresses are separated by spaces. */
export interface ServerListRow {
  /** `none`: a standalone server has another address, or has given up forming a cluster. */
  readonly change: 'growth' | 'replacement' | 'ha-off' | 'none'
  /** `forming`: not all servers have the list. `joining`: the new members are not `ok` yet. */
  readonly state: 'forming' | 'joining' | 'done'
  readonly servers: string
  readonly joining?: string
  readonly left?: string
  readonly master?: string
  /** When this state began, in epoch milliseconds. */
  readonly at: number
}

/** The one notification of a planned change of the server list, at its end. */
export function toServerListEvent(buildEvent: EventBuilder, { after }: TableChange): EventDraft | undefined {
  if (after?.state !== 'done') return undefined
  const read = (field: keyof ServerListRow) => formatFieldForEvent(after, field)?.replaceAll(' ', ', ')
  const master = `${read('master')} is the master`
  switch (after.change) {
    case 'growth':
      return buildEvent('INFO', `HA mode is on: ${read('joining')} have joined, and ${master}`)
    case 'replacement':
      return buildEvent('INFO', `${read('joining')} has replaced ${read('left')}, and ${master}`)
    case 'ha-off':
      return buildEvent('INFO', `HA mode is off: ${read('servers')} continues alone`)
    default:
      return undefined
  }
}
