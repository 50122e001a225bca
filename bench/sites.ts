import { join } from 'node:path'
import type { LabCluster } from '../lab/cluster/cluster.ts'
import { enterNetworkNamespace } from '../lab/cluster/enter-namespace.ts'
import { expectSuccess } from '../lab/cluster/form.ts'
import { withImpairedLink } from '../lab/cluster/impaired-link.ts'
import { AGENTS_ADDRESS, findNetworkBlocker, type LabNetwork } from '../lab/cluster/netns.ts'
import type { CommandOutput } from '../lab/cluster/run-cli.ts'
import {
  addSite,
  createNamespacedSites,
  createToken,
  runWithSecret,
  startSite,
} from '../lab/cluster/sites.ts'
import { createLabAgent } from '../lab/cluster/synthetic-agent.ts'
import { until } from '../lab/util/until.ts'
import { macTable } from '../src/tables/l2/mac.ts'
import { PROGRAM, withTempDirectory } from './clusters.ts'
import type { Bench, BenchReport } from './report.ts'

const ROUND_TRIPS_MS = [50, 100]
const MACS_PER_SITE = 4000
const REMOTE_SITES = ['paris', 'oslo'] as const
const LOOKUP = ['show', 'macs', '02:00:00:00:00:2a', '--site', 'all']

type Sites = Record<'london' | (typeof REMOTE_SITES)[number], LabCluster>

export const sites: Bench = {
  usage:
    '  sites [trials]        a MAC lookup over three sites, behind a relay that delays frames (needs root)',
  async run({ trials = 20 }, report) {
    const blocker = findNetworkBlocker()
    if (blocker) throw new Error(`${blocker}; nothing was measured`)
    await withTempDirectory(async (folder) => {
      // The delay is on the link of the asking server, so its site has only that one.
      const sizes = { london: 1, paris: 3, oslo: 3 }
      const lab = createNamespacedSites(`nqb-${process.pid}-`, folder, PROGRAM, sizes)
      const clusters = Object.values(lab.sites)
      lab.network.create()
      const leave = await enterNetworkNamespace(lab.network.namespacePath(AGENTS_ADDRESS))
      const agents = clusters.map(createMacAgent)
      try {
        await Promise.all(clusters.map(startSite))
        for (const agent of agents) agent.start()
        await measure(lab.sites, lab.network, trials, report)
      } finally {
        await Promise.all(agents.map((agent) => agent.stop()))
        await Promise.all(clusters.map((cluster) => cluster.stop()))
        leave()
        lab.network.remove()
      }
    })
  },
}

function createMacAgent({ folder, addresses }: LabCluster) {
  const empty = Object.fromEntries(macTable.fields.map((field) => [field, null]))
  const rows = Array.from({ length: MACS_PER_SITE }, (_, i) => ({
    ...empty,
    macAddress: `02:00:00:00:${i.toString(16).padStart(4, '0').replace(/../, '$&:')}`,
    ...{ vlan: 10, bridge: 'bridge', egressPort: 'swp1', origin: false, remote: false },
  }))
  return createLabAgent({
    ...{ host: 'leaf01', root: join(folder, 'agent'), servers: addresses, heartbeatMs: 10_000, observer: {} },
    createSource({ onRows }) {
      const readAll = () => onRows(macTable, rows)
      return { start: readAll, readAll, stop: async () => {} }
    },
  })
}

const isComplete = ({ status, out }: CommandOutput) => status === 0 && out.match(/ leaf01 /g)?.length === 3

async function measure(clusters: Sites, network: LabNetwork, trials: number, report: BenchReport) {
  const { london, paris } = clusters
  const tokens = new Map<string, string[]>()
  for (const name of REMOTE_SITES) {
    tokens.set(name, [
      await createToken(clusters[name], 'first'),
      await createToken(clusters[name], 'second'),
    ])
    await addSite(london, name, clusters[name], tokens.get(name)![0]!)
  }
  const lookUp = () => london.netq('ts01', ...LOOKUP)
  await until('all sites have the address', async () => isComplete(await lookUp()))
  const time = async (name: string, run: () => Promise<CommandOutput>) => {
    const startedAt = performance.now()
    const output = await run()
    report.addQuietly(name, 'ms', performance.now() - startedAt)
    if (!isComplete(output)) report.fail(`${name}: ${output.err}${output.out}`)
  }
  // With another token, netqd drops its connections to the site.
  const dropConnections = () =>
    Promise.all(
      [...tokens].map(([name, pair]) =>
        expectSuccess(runWithSecret(london, pair.reverse()[0]!, 'set', 'site', name)),
      ),
    )
  for (const roundTripMs of ROUND_TRIPS_MS)
    await withImpairedLink(network, london.addresses[0]!, { delayMs: roundTripMs / 2, loss: 0 }, async () => {
      const label = `round trip ${roundTripMs} ms`
      for (let n = 0; n < trials; n++) {
        await dropConnections()
        await time(`${label}, new connections`, lookUp)
        await time(`${label}, kept connections`, lookUp)
        await time(`${label}, kept, with the start of netq`, () => london.spawnNetq('ts01', ...LOOKUP).done)
      }
      if (roundTripMs !== ROUND_TRIPS_MS.at(-1)) return
      network.silence(paris.addresses[0]!)
      await time(`${label}, first after a server went silent`, lookUp)
      for (let n = 0; n < trials; n++) await time(`${label}, that server still silent`, lookUp)
    })
}
