import type { ClusterHealth } from '../../../src/protocol/cluster/health.ts'

/** The output of `netq config ts check json` on one server. */
export interface StatusView extends Pick<ClusterHealth, 'state'> {
  /** The address of the server that was asked. */
  readonly server: string
  readonly reasons: readonly { readonly code: string; readonly sentence: string }[]
}

export const formatView = ({ server, state, reasons }: StatusView): string =>
  `${server} says ${state}: ${reasons.map(({ sentence }) => sentence).join('; ')}`

/** What each server's `config ts check` has said. Times are monotonic. */
export class StatusLog {
  /** The views that differ from the server's previous one by more than a duration or an amount. */
  readonly changes: { readonly time: number; readonly text: string }[] = []
  private readonly latest = new Map<
    string,
    { readonly view: StatusView; readonly time: number; readonly inOrderSince: number | undefined }
  >()

  record(view: StatusView, time: number): void {
    const previous = this.latest.get(view.server)
    const inOrderSince = view.state === 'in order' ? (previous?.inOrderSince ?? time) : undefined
    this.latest.set(view.server, { view, time, inOrderSince })
    if (!previous || toShape(previous.view) !== toShape(view))
      this.changes.push({ time, text: formatView(view) })
  }

  /** Returns the latest views of these servers, except those from before a time. */
  listViews(servers: readonly string[], since: number): StatusView[] {
    return servers.flatMap((server) => {
      const latest = this.latest.get(server)
      return latest && latest.time >= since ? [latest.view] : []
    })
  }

  /** Returns for how long after `since` the server has said `in order`, up to its latest view. */
  measureInOrderMs(server: string, since: number): number {
    const { time = 0, inOrderSince } = this.latest.get(server) ?? {}
    return inOrderSince === undefined ? 0 : Math.max(0, time - Math.max(inOrderSince, since))
  }
}

/** Removes the numbers, but not the addresses. */
function toShape(view: StatusView): string {
  return formatView(view).replaceAll(/[\d.]+/g, (digits) => (digits.split('.').length > 3 ? digits : ''))
}
