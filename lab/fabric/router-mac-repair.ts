import { statSync } from 'node:fs'
import { BackgroundLoop } from '../../src/base/platform/daemon/background-loop.ts'
import { createLog } from '../../src/base/platform/log.ts'
import type { FabricNetwork } from './network.ts'

/** The time that BGP may take to converge after a fault is healed. */
const REPAIR_PERIOD_MS = 60_000
const REPAIR_INTERVAL_MS = 2000
/** Well below the time for which an alert is pending. */
const QUICK_REPAIR_INTERVAL_MS = 700

/** Prints the node's VTEP address and router MAC. */
const DESCRIBE_SCRIPT = `read -r mac </sys/class/net/br4001/address
exec sed -n "s/^link add vni4001 .* local \\([^ ]*\\) .*/\\1 $mac/p" /etc/lab/ip`

/** Reads each table once, because a repair runs twice a second on every VTEP. */
const READ_SCRIPT = `routes=$(ip route show dev br4001)
neighbors=$(ip neigh show dev br4001)
entries=$(bridge fdb show dev vni4001)
has() { case " $1" in *[[:space:]]"$2"*) ;; *) return 1 ;; esac; }`

const buildRepairScript = (vtep: string, mac: string) => `
if has "$routes" 'via ${vtep} '; then
  has "$neighbors" '${vtep} lladdr' || ip neigh replace ${vtep} dev br4001 lladdr ${mac} nud noarp extern_learn
  has "$entries" '${mac} dst' || bridge fdb replace ${mac} dev vni4001 dst ${vtep} self extern_learn dynamic
fi`

/**
 * Reinstalls missing router MACs of the `evpn` scenario. FRR 8.4.4 can lose one when a route
 * flaps, and clearing BGP only moves the loss to another node.
 */
export async function repairRouterMacs(fabric: FabricNetwork): Promise<void> {
  const vteps = fabric.nodes.filter(({ name }) => /^(leaf|exit)/.test(name))
  const described = await Promise.all(vteps.map((node) => node.script(DESCRIBE_SCRIPT)))
  const script = described
    .map((text) => buildRepairScript(...(text.trim().split(' ') as [string, string])))
    .join('')
  await Promise.all(vteps.map((node) => node.script(READ_SCRIPT + script)))
}

/**
 * Repairs the router MACs for a while each time that `healedFile` is written, so that healing a fault leaves
 * a healthy network.
 */
export function repairRouterMacsAfterHealing(fabric: FabricNetwork, healedFile: string): BackgroundLoop {
  return new BackgroundLoop('router MAC repair', createLog('demo'), async () => {
    const healedAt = statSync(healedFile, { throwIfNoEntry: false })?.mtimeMs ?? 0
    if (Date.now() - healedAt < REPAIR_PERIOD_MS) await repairRouterMacs(fabric)
    return REPAIR_INTERVAL_MS
  })
}

/** Keeps repairing the router MACs during work that changes paths, which their loss would make an outage. */
export async function withRouterMacRepair<T>(fabric: FabricNetwork, work: () => Promise<T>): Promise<T> {
  const loop = new BackgroundLoop('router MAC repair', createLog('lab'), () =>
    repairRouterMacs(fabric).then(() => QUICK_REPAIR_INTERVAL_MS),
  )
  return work().finally(() => loop.stop())
}
