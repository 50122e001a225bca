import { anycast } from './anycast.ts'
import type { Design } from './design.ts'
import { hostBridges } from './host-bridges.ts'
import { passiveOspf } from './passive-ospf.ts'
import { vrrp } from './vrrp.ts'

export const designs: readonly Design[] = [passiveOspf, anycast, hostBridges, vrrp]
