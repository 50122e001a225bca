export type IpVersion = 4 | 6
export const SHAPES = ['ring', 'clos', 'hub'] as const

/** The choices that make up a network. Names and addresses follow from the numbers, so parts can go. */
export interface NetworkPlan {
  readonly seed: number
  readonly shape: (typeof SHAPES)[number]
  readonly versions: readonly IpVersion[]
  readonly routers: readonly number[]
  readonly links: readonly (readonly [number, number])[]
  /** `lan` is 0 or 1, because a router has up to two. */
  readonly hosts: readonly { readonly id: number; readonly router: number; readonly lan: number }[]
  readonly withoutAgent: readonly string[]
  readonly withoutLldpd: readonly string[]
  readonly features: readonly string[]
}
