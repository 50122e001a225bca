import { addressesCheck } from './builtin/addresses.ts'
import { agentsCheck } from './builtin/agents.ts'
import { bfdCheck } from './builtin/bfd.ts'
import { bgpCheck } from './builtin/bgp.ts'
import { clagCheck } from './builtin/clag.ts'
import { clusterCheck } from './builtin/cluster.ts'
import { evpnCheck } from './builtin/evpn.ts'
import { interfacesCheck } from './builtin/interfaces.ts'
import { licenseCheck } from './builtin/license.ts'
import { monitoringCoverageCheck } from './builtin/monitoring-coverage.ts'
import { mtuCheck } from './builtin/mtu.ts'
import { ntpCheck } from './builtin/ntp.ts'
import { osVersionCheck } from './builtin/os-version.ts'
import { ospfCheck } from './builtin/ospf.ts'
import { reachabilityCheck } from './builtin/reachability.ts'
import { sensorsCheck } from './builtin/sensors.ts'
import { cablingTopologyCheck } from './builtin/topology.ts'
import { vlanCheck } from './builtin/vlan.ts'
import { vxlanCheck } from './builtin/vxlan.ts'
import { allCustomChecks } from './custom/check.ts'
import type { CheckDefinition } from './engine/types.ts'

/** In the order of the help output. */
export const ALL_CHECKS: readonly CheckDefinition[] = [
  agentsCheck,
  bgpCheck,
  ospfCheck,
  bfdCheck,
  evpnCheck,
  clagCheck,
  interfacesCheck,
  mtuCheck,
  vlanCheck,
  vxlanCheck,
  addressesCheck,
  ntpCheck,
  sensorsCheck,
  cablingTopologyCheck,
  osVersionCheck,
  licenseCheck,
  allCustomChecks,
  monitoringCoverageCheck,
  clusterCheck,
  reachabilityCheck,
]
