import type { FabricNetwork } from './network.ts'

/** Prints the node's VTEP address and router MAC. */
const DESCRIBE_SCRIPT = `echo $(sed -n 's/^link add vni4001 .* local \\([^ ]*\\) .*/\\1/p' /etc/lab/ip) $(cat /sys/class/net/br4001/address)`

const buildRepairScript = (vtep: string, mac: string) => `
if ip route show dev br4001 | grep -q 'via ${vtep} '; then
  ip neigh show ${vtep} dev br4001 | grep -q lladdr || ip neigh replace ${vtep} dev br4001 lladdr ${mac} nud noarp extern_learn
  bridge fdb show dev vni4001 | grep -q '^${mac} dst' || bridge fdb replace ${mac} dev vni4001 dst ${vtep} self extern_learn dynamic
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
  await Promise.all(vteps.map((node) => node.script(script)))
}
