import type { PartialPath } from '../forwarding/path.ts'

/** One step of a frame between two nodes. With neither `outPort` nor `tunnel`, the path is not known. */
export interface HopLeg {
  readonly from: string
  readonly outPort: string | null
  /** Undefined if the frame leaves the monitored network. */
  readonly to: string | undefined
  readonly inPort: string | null
  /** Set if the step stands for all underlay paths of a VXLAN tunnel. */
  readonly tunnel: { readonly source: string | undefined; readonly destination: string } | undefined
}

export function listLegs({ hops, tunnels }: PartialPath): HopLeg[] {
  return hops.flatMap(({ hostname: from, outPort }, i) => {
    const next = hops[i + 1]
    if (outPort === null && (!next || next.hostname === from)) return []
    const tunnel = outPort === null ? tunnels.find(({ hopIndex }) => hopIndex === i) : undefined
    return { from, outPort, to: next?.hostname, inPort: next?.inPort ?? null, tunnel }
  })
}
