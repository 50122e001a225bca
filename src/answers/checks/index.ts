import { addresses } from './addresses.ts'
import { agents } from './agents.ts'
import { bfd } from './bfd.ts'
import { bgp } from './bgp.ts'
import type { Check } from './check.ts'
import { clag } from './clag.ts'
import { cluster } from './cluster.ts'
import { coverage } from './coverage.ts'
import { evpn } from './evpn.ts'
import { interfaces } from './interfaces.ts'
import { license } from './license.ts'
import { mtu } from './mtu.ts'
import { ntp } from './ntp.ts'
import { os } from './os.ts'
import { ospf } from './ospf.ts'
import { own } from './own.ts'
import { sensors } from './sensors.ts'
import { topology } from './topology.ts'
import { vlan } from './vlan.ts'
import { vxlan } from './vxlan.ts'

/** Every check, in the order of the help. */
export const checks: readonly Check[] = [
  agents,
  bgp,
  ospf,
  bfd,
  evpn,
  clag,
  interfaces,
  mtu,
  vlan,
  vxlan,
  addresses,
  ntp,
  sensors,
  topology,
  os,
  license,
  own,
  coverage,
  cluster,
]
