/** Sums up the rules of the nodes as clusters and services, without asking an API server. */

import { KUBE_API_SERVICE, kubeServiceTable } from '../../../tables/l3/kube-service.ts'
import { SourceSet } from '../../graph/source-set.ts'
import type { NetworkState } from '../../state/network-state.ts'
import { type ServiceAddress, type ServiceVersion, ServiceVersions } from './service-versions.ts'

/** One port of a service, as most nodes of its cluster have it. */
export interface KubeService {
  readonly name: string
  readonly addresses: readonly ServiceAddress[]
  readonly endpoints: readonly string[]
  readonly hasEndpoints: boolean
  /** True if some nodes have other endpoints. */
  readonly isDisputed: boolean
  /** The nodes of its cluster. */
  readonly nodes: ReadonlySet<string>
  /** Lists the nodes that have its endpoints, if its traffic policy is local. */
  listLocalNodes(): string[]
}

/** A service on which a node disagrees with most of its cluster. */
export interface ServiceLag {
  readonly hostname: string
  readonly name: string
  readonly kind: 'missing' | 'deleted' | 'outdated'
  /** When the service last changed, in epoch milliseconds. A deletion leaves no time. */
  readonly since: number
}

export interface KubeClusters {
  readonly services: readonly KubeService[]
  readonly nodes: ReadonlySet<string>
  readonly lags: readonly ServiceLag[]
}

const NO_CLUSTERS: KubeClusters = { services: [], nodes: new Set(), lags: [] }

/** Returns the same object for as long as the rules, and the nodes with current ones, are the same. */
export function findClusters(snapshot: NetworkState): KubeClusters {
  snapshot.noteRead(kubeServiceTable, '')
  if (snapshot.identifyHeldTable(kubeServiceTable).size === 0) return NO_CLUSTERS
  return snapshot.keep(ClusterFinder).find(snapshot)
}

class ClusterFinder {
  private readonly index = new ServiceVersions()
  private current = new SourceSet()
  private found = NO_CLUSTERS

  find(snapshot: NetworkState): KubeClusters {
    const { index } = this
    const isChanged = index.update(snapshot)
    const current = SourceSet.of(
      index.hostnames,
      (name) => name !== undefined && snapshot.identifyRows(kubeServiceTable, name) !== undefined,
    )
    if (!isChanged && current.equals(this.current)) return this.found
    const clusters = groupNodes(index).map((members) => new Cluster(index, members, current))
    this.current = current
    this.found = {
      services: clusters.flatMap(({ services }) => services),
      nodes: new Set(clusters.flatMap(({ nodes }) => [...nodes])),
      lags: clusters.flatMap(({ lags }) => lags),
    }
    return this.found
  }
}

/** Nodes that share an API server are one cluster. The others join it, if there is only one. */
function groupNodes({ byName }: ServiceVersions): SourceSet[] {
  const others = new SourceSet()
  for (const versions of byName.values()) for (const { holders } of versions.values()) others.addAll(holders)
  let groups: Pick<ServiceVersion, 'endpoints' | 'holders'>[] = []
  for (const { endpoints, holders } of byName.get(KUBE_API_SERVICE)?.values() ?? []) {
    const joined = groups.filter((group) => group.endpoints.some((ip) => endpoints.includes(ip)))
    const merged = {
      endpoints: [...endpoints, ...joined.flatMap((group) => group.endpoints)],
      holders: joined.reduce((all, group) => all.addAll(group.holders), holders.clone()),
    }
    groups = [...groups.filter((group) => !joined.includes(group)), merged]
    others.removeAll(holders)
  }
  if (groups.length === 1) return [groups[0]!.holders.addAll(others)]
  return [...groups.map(({ holders }) => holders), others].filter(({ isEmpty }) => !isEmpty)
}

/** A version, and those of its holders that count. */
interface Vote {
  readonly version: ServiceVersion
  readonly voters: SourceSet
}

class Cluster {
  readonly services: KubeService[] = []
  readonly lags: ServiceLag[] = []
  readonly nodes: ReadonlySet<string>
  private readonly index: ServiceVersions
  private readonly voters: SourceSet
  /** The number of nodes that are a majority. */
  private readonly quorum: number
  /** If no node has current rules, the last ones count, so that a service does not seem deleted. */
  private readonly isSilent: boolean

  constructor(index: ServiceVersions, members: SourceSet, current: SourceSet) {
    this.index = index
    this.nodes = new Set(this.listNames(members))
    this.isSilent = members.findFirst(current) === undefined
    this.voters = this.isSilent ? members : members.intersect(current)
    this.quorum = Math.floor(this.voters.size / 2) + 1
    for (const [name, versions] of index.byName) {
      const votes = [...versions.values()]
        .map((version) => ({ version, voters: version.holders.intersect(this.voters) }))
        .filter(({ voters }) => !voters.isEmpty)
      if (votes.length > 0) this.addService(name, votes)
    }
  }

  private addService(name: string, votes: Vote[]): void {
    votes.sort((a, b) => b.voters.size - a.voters.size || b.version.since - a.version.since)
    const lacking = votes.reduce((rest, { voters }) => rest.removeAll(voters), this.voters.clone())
    const { version: leading, voters } = votes[0]!
    if (lacking.size >= this.quorum) {
      // A node that has it alone may also be the first to know of it.
      for (const vote of votes)
        this.addLags(vote.voters, { name, kind: 'deleted', since: vote.version.since })
      return
    }
    const isAgreed = voters.size >= this.quorum && !votes.some(({ version }) => version.isNodeLocal)
    this.services.push({
      name,
      addresses: leading.addresses,
      endpoints: isAgreed ? leading.endpoints : votes.flatMap(({ version }) => version.endpoints),
      hasEndpoints: isAgreed ? leading.hasEndpoints : votes.some(({ version }) => version.hasEndpoints),
      isDisputed: isAgreed && votes.length > 1,
      nodes: this.nodes,
      listLocalNodes: () =>
        votes.flatMap((vote) => this.listNames(vote.version.localHolders.intersect(vote.voters))),
    })
    const { since } = leading
    if (this.voters.size - lacking.size >= this.quorum)
      this.addLags(lacking, { name, kind: 'missing', since })
    for (const vote of isAgreed ? votes.slice(1) : [])
      this.addLags(this.selectOutdated(vote, leading), { name, kind: 'outdated', since })
  }

  /** With topology-aware routing, each zone has other endpoints, and its nodes go on applying changes. */
  private selectOutdated({ version, voters }: Vote, leading: ServiceVersion): SourceSet {
    if (version.addressText !== leading.addressText) return voters
    const isApart = ({ endpoints }: ServiceVersion, other: ServiceVersion) =>
      endpoints.length > 0 && !endpoints.some((ip) => other.endpoints.includes(ip))
    if (voters.size > 1 && isApart(version, leading) && isApart(leading, version)) return new SourceSet()
    const { hostnames, nodes } = this.index
    return voters.without(
      voters.list().filter((i) => nodes.get(hostnames[i]!)!.newestRowTime > leading.since),
    )
  }

  private addLags(nodes: SourceSet, lag: Omit<ServiceLag, 'hostname'>): void {
    if (!this.isSilent) for (const hostname of this.listNames(nodes)) this.lags.push({ ...lag, hostname })
  }

  private listNames(nodes: SourceSet): string[] {
    return nodes.list().map((i) => this.index.hostnames[i]!)
  }
}
