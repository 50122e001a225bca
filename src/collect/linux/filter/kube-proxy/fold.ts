import type { Row } from '../../../../tables/core/table.ts'
import {
  formatShape,
  type ServiceAddress,
  type ServiceRules,
} from '../../../../tables/l3/kube-proxy/service-rules.ts'

/** A rule or an element of a list that all services share. */
export interface ServiceEntry {
  readonly list: string
  readonly text: string
  readonly name: string
  readonly address: string | null
  readonly protocol: string
  readonly port: number
  /** A chain, or a verdict. */
  readonly target: string
}

/** kube-proxy's rules for one IP version. */
export interface KubeProxyRules {
  readonly mode: string
  readonly entries: readonly ServiceEntry[]
  /** Returns the rules of a chain of services or endpoints. */
  findChain(name: string): readonly string[] | undefined
  /** Guesses what made kube-proxy write the entries of one address. */
  describe(entries: readonly ServiceEntry[]): ServiceAddress
  write(service: ServiceAddress): ServiceRules
  /** Removes from a rule what has no effect, and what kube-proxy omits in large clusters. */
  normalize(text: string): string
  /** False if an entry has to stay a rule, such as one behind a rule that someone inserted. */
  canRemove(entry: ServiceEntry): boolean
}

export interface FoldedServices {
  readonly rows: readonly Row[]
  /** The entries that the rows replace. */
  readonly removed: ReadonlySet<ServiceEntry>
}

/** Keeps a row well below the 1 MiB that the store accepts. It is the most that Kubernetes is tested with. */
const MAX_ENDPOINTS = 10_000

const toSocket = ({ address, protocol, port }: ServiceEntry) => `${address} ${protocol} ${port}`

/**
 * Lists the services, and replaces the rules of those for which the rows give exactly the same rules again.
 * A wrong guess, a later kube-proxy or a rule that someone changed thus costs space, but never the truth.
 */
export function foldServices(rules: KubeProxyRules): FoldedServices {
  const rows: Row[] = []
  const removed = new Set<ServiceEntry>()
  const contested = listContestedSockets(rules.entries)
  for (const entries of Map.groupBy(rules.entries, ({ name }) => name).values()) {
    const services = [...Map.groupBy(entries, ({ address }) => address).values()].map(rules.describe)
    const isFolded =
      entries.every((entry) => rules.canRemove(entry) && !contested.has(toSocket(entry))) &&
      services.every(({ endpoints }) => endpoints.length <= MAX_ENDPOINTS) &&
      matchesRules(services, entries, rules)
    if (isFolded) for (const entry of entries) removed.add(entry)
    // The chain of an external address may be the only one that knows the endpoints on other nodes.
    const known = services.find(({ type }) => type !== 'cluster-ip')?.endpoints
    for (const { shape, ...service } of services) {
      const endpoints = service.localEndpoints ? (known ?? service.endpoints) : service.endpoints
      rows.push({
        ...service,
        endpoints: endpoints.slice(0, MAX_ENDPOINTS),
        mode: rules.mode,
        shape: isFolded ? formatShape(shape) : null,
      })
    }
  }
  return { rows, removed }
}

/** Where two services claim one address and port, the order of their rules decides. */
function listContestedSockets(entries: readonly ServiceEntry[]): Set<string> {
  const owners = new Map<string, string>()
  const contested = new Set<string>()
  for (const entry of entries) {
    const socket = toSocket(entry)
    if ((owners.get(socket) ?? entry.name) !== entry.name) contested.add(socket)
    owners.set(socket, entry.name)
  }
  return contested
}

function matchesRules(
  services: readonly ServiceAddress[],
  entries: readonly ServiceEntry[],
  { write, findChain, normalize }: KubeProxyRules,
): boolean {
  const isEqual = (a: readonly string[], b: readonly string[] | undefined) =>
    a.length === b?.length && a.every((text, i) => text === b[i] || normalize(text) === normalize(b[i]!))
  // The cluster IP's version of a chain has one more rule, and so comes last.
  const isInternal = ({ type }: ServiceAddress) => Number(type === 'cluster-ip')
  const written = services.toSorted((a, b) => isInternal(a) - isInternal(b)).map(write)
  const chains = new Map(written.flatMap((one) => [...one.chains]))
  const expected = written.flatMap((one) => one.entries).map(([list, text]) => `${list} ${normalize(text)}`)
  const actual = entries.map(({ list, text }) => `${list} ${normalize(text)}`)
  return (
    isEqual(expected.sort(), actual.sort()) &&
    chains.entries().every(([name, texts]) => isEqual(texts, findChain(name)))
  )
}

/**
 * Returns the chains and sets that these texts lead to. The others are folded, or kube-proxy has yet to
 * delete them.
 * @param pattern matches the name of a chain or a set that belongs to one service
 */
export function listReachedNames(
  texts: readonly string[],
  pattern: RegExp,
  findChain: KubeProxyRules['findChain'],
): Set<string> {
  const reached = new Set<string>()
  const follow = (rules: readonly string[] = []) => {
    for (const text of rules) for (const name of text.match(pattern) ?? []) reached.add(name)
  }
  follow(texts)
  for (const name of reached) follow(findChain(name))
  return reached
}
