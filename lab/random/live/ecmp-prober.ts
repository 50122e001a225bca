import { existsSync } from 'node:fs'
import { HASH_SEED } from '../network/build.ts'
import { type NetworkFacts, type NodeFacts, type Probe, parseProbe } from '../recording.ts'
import { isEndpointPing, listProbes } from '../score/packets.ts'
import type { NodeClient } from './node-client.ts'
import { HASH_SEED_PATH } from './prober.ts'

/** A ping then misses one of two equal paths with a probability of 1 in 256, counting the usual round. */
const ROUNDS = 7

/**
 * Pings along the ECMP paths that the usual probes do not take. The kernel picks a path by a hash of the two
 * addresses, so 10.1.0.2 may always reach 10.2.0.2 through r1, and never meet a filter on r2. With another
 * hash seed, the same ping goes through r2.
 */
export class EcmpProber {
  private readonly facts: NetworkFacts
  private readonly clients: ReadonlyMap<string, NodeClient>

  constructor(facts: NetworkFacts, clients: ReadonlyMap<string, NodeClient>) {
    this.facts = facts
    this.clients = clients
  }

  /** Lists the small and large pings that are lost with some seed. Linux has the setting since 6.11. */
  async listLost(): Promise<Probe[]> {
    if (!existsSync(HASH_SEED_PATH) || !(await this.hasMultipathRoutes())) return []
    const lost: Probe[] = []
    try {
      for (let round = 1; round <= ROUNDS; round++) {
        // Routers with the same seed would all make the same choice.
        await this.setSeeds((position) => 100 * round + position)
        lost.push(...(await Promise.all(this.facts.nodes.map((node) => this.pingFrom(node)))).flat())
      }
    } finally {
      await this.setSeeds(() => HASH_SEED)
    }
    return [...new Set(lost)]
  }

  private async hasMultipathRoutes(): Promise<boolean> {
    const routers = this.facts.nodes.filter(({ isHost }) => !isHost)
    const collections = await Promise.all(
      routers.map(({ name }) => this.clients.get(name)!.call('collect', ['route'])),
    )
    return collections.some(({ rows }) =>
      rows.route?.some(({ nexthops }) => Array.isArray(nexthops) && nexthops.length > 1),
    )
  }

  private async setSeeds(chooseSeed: (position: number) => number): Promise<void> {
    await Promise.all(this.clients.values().map((client, i) => client.call('setHashSeed', chooseSeed(i))))
  }

  /** A loss counts only if it repeats, because a busy machine can delay a reply past the timeout. */
  private async pingFrom(node: NodeFacts): Promise<Probe[]> {
    const send = (probes: Probe[]) => this.clients.get(node.name)!.call('probe', { probes, vrf: node.vrf })
    const pings = listProbes(this.facts, node).filter(
      (probe) => isEndpointPing(this.facts, probe) || parseProbe(probe).kind === 'large',
    )
    return send(await send(pings))
  }
}
