import { PEER_PORT } from '../../../src/protocol/cluster/peer.ts'
import { REDIS_PORT, SENTINEL_PORT } from '../../../src/store/client/constants.ts'
import { findMajorityMaster } from '../checkers/convergence.ts'
import type { Impairment } from '../checkers/naming.ts'
import type { Random } from '../random.ts'
import type { Testbed } from '../testbed/testbed.ts'
import { activeFault, type Fault } from './fault.ts'

const HOLD_MS = [2000, 20_000] as const
const MAX_PACKET_BYTES = 1400
/** The agents' changes alone take several times this rate, so a replica behind it never catches up. */
const STARVING_KBYTES_PER_S = 16
const SLOW_KBYTES_PER_S = 400

/** Picks a server and, half of the time, the one peer that the fault concerns. */
async function pickPath(testbed: Testbed, random: Random): Promise<{ path: Impairment; on: string }> {
  const { server, label } = await testbed.pickVictim(random)
  if (random.next() < 0.5) return { path: { server: server.address }, on: `${label} and everyone` }
  const peer = random.pick(testbed.memberServers.filter((other) => other !== server))
  return { path: { server: server.address, peer: peer.address }, on: `${label} and ${peer.name}` }
}

function createClosedPortFault(service: string, port: number): Fault {
  return {
    kind: `closed ${service} port`,
    weight: 2,
    hold: HOLD_MS,
    held: 'latent',
    async begin(testbed, random) {
      const { path, on } = await pickPath(testbed, random)
      const verdict = random.pick(['drop', 'drop', 'reject with tcp reset'])
      // A stateful firewall keeps the connections that exist, so nothing is impaired until one is needed.
      const isStateful = random.next() < 0.33
      const rule = [
        ...(path.peer === undefined ? [] : [`ip saddr ${path.peer}`]),
        `tcp dport ${port}`,
        ...(isStateful ? ['tcp flags & (syn | ack) == syn'] : []),
        verdict,
      ]
      return activeFault(
        `between ${on}: ${verdict}${isStateful ? ', new connections only' : ''}`,
        testbed.firewall.add(path.server, rule.join(' ')),
        isStateful ? [] : [path],
      )
    },
  }
}

/** Connects and pings work, and anything larger stalls. */
const mtuBlackHole: Fault = {
  kind: 'MTU black hole',
  weight: 2,
  hold: HOLD_MS,
  held: 'latent',
  async begin(testbed, random) {
    const { path, on } = await pickPath(testbed, random)
    const { server, peer } = path
    const others = peer === undefined ? testbed.network.addresses.filter((ip) => ip !== server) : [peer]
    const drop = (from: readonly string[], to: string) =>
      testbed.firewall.add(to, `ip saddr { ${from.join(', ')} } meta length > ${MAX_PACKET_BYTES} drop`)
    const removals = [drop(others, server), ...others.map((ip) => drop([server], ip))]
    const heal = () => {
      for (const remove of removals) remove()
    }
    return activeFault(`between ${on}`, heal, [path])
  },
}

/** A replica's Redis restarts, and needs a full sync through a rate limit. */
const slowFullSync: Fault = {
  kind: 'slow full sync',
  weight: 2,
  hold: [5000, 30_000],
  held: 'impairment',
  async begin(testbed, random) {
    const master = await findMajorityMaster(testbed.memberServers)
    const server = random.pick(testbed.memberServers.filter(({ address }) => address !== master))
    const rate = random.pick([STARVING_KBYTES_PER_S, SLOW_KBYTES_PER_S])
    await server.services.kill('redis')
    return activeFault(
      `${server.name}: ${rate} kB/s`,
      testbed.firewall.add(
        server.address,
        `tcp sport ${REDIS_PORT} limit rate over ${rate} kbytes/second drop`,
      ),
      rate === STARVING_KBYTES_PER_S ? [{ server: server.address }] : [],
    )
  },
}

export const firewallFaults: readonly Fault[] = [
  createClosedPortFault('Redis', REDIS_PORT),
  createClosedPortFault('Sentinel', SENTINEL_PORT),
  createClosedPortFault('cts-auth', PEER_PORT),
  mtuBlackHole,
  slowFullSync,
]
