import type { CommandOutput } from '../../cluster/run-cli.ts'

/** Covers the rounding of timestamps, and the conversion from the monotonic clock. */
const TOLERANCE_MS = 1000

/** A change of an interface. It was made at `from` and acknowledged at `to`, in ms since the epoch. */
export interface TimedChange {
  readonly host: string
  readonly name: string
  /** Unique among the host's changes. */
  readonly mtu: number
  readonly from: number
  readonly to: number
}

interface ChangesJson {
  readonly changes?: readonly {
    readonly after?: { readonly mtu?: number } | null
    readonly lastChanged: number
  }[]
}

/**
 * Looks for a change as an operator would: among the changes of its period, and in the state at its time.
 * @param netq runs a command on one server
 * @returns what is wrong, or undefined
 */
export async function findTimeError(
  { host, name, mtu, from, to }: TimedChange,
  netq: (...words: string[]) => Promise<CommandOutput>,
): Promise<string | undefined> {
  const start = from - TOLERANCE_MS
  const end = to + TOLERANCE_MS
  const toIso = (ms: number) => new Date(ms).toISOString()
  const describe = (words: string[], { out, err }: CommandOutput) =>
    `netq ${words.join(' ')} lacks the MTU ${mtu} of ${name}: ${`${err}${out}`.replaceAll(/\s+/g, ' ').slice(0, 400)}`

  const period = [host, 'show', 'changes', 'between', toIso(start), 'and', toIso(end), 'link', 'json']
  const listing = await netq(...period)
  const { changes = [] } = JSON.parse(listing.out || '{}') as ChangesJson
  const found = changes.find(({ after }) => after?.mtu === mtu)
  if (!found) return describe(period, listing)
  const time = Math.round(found.lastChanged * 1000)
  if (time < start || time > end) return `the change of ${toIso(from)} is dated ${toIso(time)}`

  // The change is the interface's last one, because the agents are paused.
  const moment = [host, 'show', 'interfaces', name, 'around', toIso(end), 'json']
  const state = await netq(...moment)
  return new RegExp(`"mtu":\\s*${mtu}\\b`).test(state.out) ? undefined : describe(moment, state)
}
