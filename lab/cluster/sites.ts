import { join } from 'node:path'
import { until } from '../util/until.ts'
import { LabCluster } from './cluster.ts'
import { expectSuccess } from './form.ts'
import { AGENTS_ADDRESS, LabNetwork } from './netns.ts'
import { type CommandOutput, runNetqInProcess } from './run-cli.ts'

/**
 * Creates independent clusters and a host for their agents, on one network that the caller must create.
 * @param sizes the number of servers by site name: 1 or 3
 */
export function createNamespacedSites<Name extends string>(
  prefix: string,
  folder: string,
  program: string,
  sizes: Readonly<Record<Name, number>>,
): { sites: Record<Name, LabCluster>; network: LabNetwork } {
  const layout = Object.entries<number>(sizes).map(([name, size], site) => ({
    name,
    hosts: Array.from({ length: size }, (_, i) => ({
      name: `s${site}ts${i}`,
      address: `10.99.1.${site + 1}${i + 5}`,
    })),
  }))
  const agents = { name: 'agents', address: AGENTS_ADDRESS }
  const network = new LabNetwork(prefix, [...layout.flatMap(({ hosts }) => hosts), agents])
  const clusters = layout.map(({ name, hosts }) => {
    const addresses = hosts.map(({ address }) => address)
    return [
      name,
      new LabCluster(join(folder, name), addresses, program, (address) => network.inside(address)),
    ]
  })
  return { sites: Object.fromEntries(clusters), network }
}

/** Starts a site, and waits until each of its servers is healthy. */
export async function startSite(cluster: LabCluster): Promise<void> {
  await cluster.start()
  if (cluster.servers.length > 1) await cluster.enableHa()
  for (const server of cluster.servers) await until(`${server.address} is ok`, () => cluster.allOk(server))
}

/** Runs `netq` on the first server, with a line on its standard input. */
export const runWithSecret = (
  cluster: LabCluster,
  secret: string,
  ...args: string[]
): Promise<CommandOutput> =>
  runNetqInProcess(['--on', 'ts01', ...args], { NETQ_DEMO: cluster.targetsFile }, [secret])

export async function createToken(
  cluster: LabCluster,
  name: string,
  scope = 'show,check,history',
): Promise<string> {
  return (await expectSuccess(cluster.netq('ts01', 'add', 'api-token', name, 'scope', scope))).trim()
}

/** Adds `other` as a site of `home`, once all its servers answer. Returns the command's output. */
export async function addSite(
  home: LabCluster,
  name: string,
  other: LabCluster,
  token: string,
): Promise<string> {
  let output = ''
  await until(`site ${name} is added`, async () => {
    const words = ['add', 'site', name, 'server', other.addresses.join(','), 'yes']
    output = await expectSuccess(runWithSecret(home, token, ...words))
    return true
  })
  return output
}
