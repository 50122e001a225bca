import { anycast } from './anycast.ts'
import type { Design } from './design.ts'
import { vrrp } from './vrrp.ts'

export const designs: readonly Design[] = [anycast, vrrp]
