import { defineScriptSource, type ExecSource } from '../../../tables/core/source-definitions.ts'

/** Bounds the cost on a router with a full Internet table. */
const MAX_ROUTE_LINES = 100_000

/**
 * Prints the on-link next hops of BGP routes (protocol 186) that have no neighbor entry, as `interface
 * address`. On the SVI of an L3 VNI, that entry holds the router MAC of a remote VTEP. The kernel is the only
 * witness: when zebra loses a router MAC, it forgets the VTEP as well. A second pass rules out a route that
 * was added between the dumps.
 */
export const unresolvedNexthopSource: ExecSource = {
  ...defineScriptSource(
    'router MACs',
    `for port in /sys/class/net/*/uevent; do
  read -r type 2>/dev/null <"$port" && [ "$type" = DEVTYPE=vxlan ] && break
done
[ "$type" = DEVTYPE=vxlan ] || exit 0
list() {
  { ip neigh show nud all && for family in 4 6; do ip -$family route show table all proto 186; done; } 2>/dev/null |
  awk '$4 == "lladdr" { seen[$3 " " $1] = 1; next }
    ++lines > ${MAX_ROUTE_LINES} { exit }
    / onlink/ && !/ dead/ {
      for (i = 3; i < NF; i++) if ($i == "dev" && !seen[$(i + 1) " " $(i - 1)]++) print $(i + 1), $(i - 1)
    }'
}
first=$(list)
[ -z "$first" ] || list | grep -Fx -e "$first" || :`,
  ),
  subject: 'vxlan',
}

/** Returns the VTEPs without a router MAC, by SVI. IPv6 routes name a VTEP by its IPv4-mapped address. */
export function parseUnresolvedNexthops(output: string): ReadonlyMap<string, ReadonlySet<string>> {
  const bySvi = new Map<string, Set<string>>()
  for (const [, svi = '', vtep = ''] of output.matchAll(/^(\S+) (?:::ffff:(?=\d+\.))?(\S+)$/gm))
    bySvi.set(svi, (bySvi.get(svi) ?? new Set()).add(vtep))
  return bySvi
}
