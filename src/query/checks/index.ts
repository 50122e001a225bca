import type { CheckDefinition } from '../../detect/check-engine/types.ts'
import { addressesCheck } from '../../detect/checks/addresses.ts'
import { agentsCheck } from '../../detect/checks/agents.ts'
import { bfdCheck } from '../../detect/checks/bfd.ts'
import { bgpCheck } from '../../detect/checks/bgp.ts'
import { clagCheck } from '../../detect/checks/clag.ts'
import { clusterCheck } from '../../detect/checks/cluster.ts'
import { evpnCheck } from '../../detect/checks/evpn.ts'
import { interfacesCheck } from '../../detect/checks/interfaces.ts'
import { isisCheck } from '../../detect/checks/isis.ts'
import { licenseCheck } from '../../detect/checks/license.ts'
import { monitoringCoverageCheck } from '../../detect/checks/monitoring-coverage.ts'
import { mtuCheck } from '../../detect/checks/mtu.ts'
import { ntpCheck } from '../../detect/checks/ntp.ts'
import { osVersionCheck } from '../../detect/checks/os-version.ts'
import { ospfCheck } from '../../detect/checks/ospf.ts'
import { reachabilityCheck } from '../../detect/checks/reachability.ts'
import { redundancyCheck } from '../../detect/checks/redundancy.ts'
import { ripCheck } from '../../detect/checks/rip.ts'
import { sensorsCheck } from '../../detect/checks/sensors.ts'
import { cablingTopologyCheck } from '../../detect/checks/topology.ts'
import { tunnelsCheck } from '../../detect/checks/tunnels.ts'
import { vlanCheck } from '../../detect/checks/vlan.ts'
import { vrrpCheck } from '../../detect/checks/vrrp.ts'
import { vxlanCheck } from '../../detect/checks/vxlan.ts'
import { allCustomChecks } from './custom/check.ts'

/** In the order of the help output. */
export const ALL_CHECKS: readonly CheckDefinition[] = [
  agentsCheck,
  bgpCheck,
  ospfCheck,
  isisCheck,
  ripCheck,
  bfdCheck,
  evpnCheck,
  clagCheck,
  vrrpCheck,
  interfacesCheck,
  mtuCheck,
  vlanCheck,
  vxlanCheck,
  tunnelsCheck,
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
  redundancyCheck,
]
