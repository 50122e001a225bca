import { addresses } from './builtin/addresses.ts'
import { agents } from './builtin/agents.ts'
import { bfd } from './builtin/bfd.ts'
import { bgp } from './builtin/bgp.ts'
import { clag } from './builtin/clag.ts'
import { cluster } from './builtin/cluster.ts'
import { coverage } from './builtin/coverage.ts'
import { evpn } from './builtin/evpn.ts'
import { interfaces } from './builtin/interfaces.ts'
import { license } from './builtin/license.ts'
import { mtu } from './builtin/mtu.ts'
import { ntp } from './builtin/ntp.ts'
import { os } from './builtin/os.ts'
import { ospf } from './builtin/ospf.ts'
import { sensors } from './builtin/sensors.ts'
import { topology } from './builtin/topology.ts'
import { vlan } from './builtin/vlan.ts'
import { vxlan } from './builtin/vxlan.ts'
import { own } from './custom/check.ts'
import type { Check } from './engine/types.ts'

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
