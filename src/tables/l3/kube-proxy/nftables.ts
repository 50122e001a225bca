/** The rules of kube-proxy's nftables mode, as `nft` prints them. */
import { getEndpointIp, hashName, type ServiceAddress, type ServiceRules } from './service-rules.ts'

/** The maps and the set with elements for all services. */
export const NFTABLES_LISTS = {
  clusterIps: 'cluster-ips',
  services: 'service-ips',
  nodePorts: 'service-nodeports',
  drops: 'no-endpoint-services',
  nodePortDrops: 'no-endpoint-nodeports',
  firewall: 'firewall-ips',
} as const

const HASH_CHARS = 8
const MASQUERADE = 'jump mark-for-masquerade'

const addHash = (name: string) => `${hashName(name, HASH_CHARS)}-${name}`

function toPath(name: string, protocol: string): string {
  const [service, portName = ''] = name.split(':')
  return `${service}/${protocol}/${portName}`
}

/** Returns what the names of a service's chains end with. */
export const hashNftablesService = (name: string, protocol: string): string => addHash(toPath(name, protocol))

export const writeNftablesRules = (service: ServiceAddress): ServiceRules => new RuleWriter(service).write()

class RuleWriter {
  private readonly service: ServiceAddress
  private readonly suffix: string
  private readonly rules: ServiceRules = { entries: [], chains: new Map() }

  constructor(service: ServiceAddress) {
    this.service = service
    this.suffix = hashNftablesService(service.name, service.protocol)
  }

  write(): ServiceRules {
    const { type, address, trafficPolicy, localEndpoints, shape } = this.service
    const services = address === null ? NFTABLES_LISTS.nodePorts : NFTABLES_LISTS.services
    const drops = address === null ? NFTABLES_LISTS.nodePortDrops : NFTABLES_LISTS.drops
    const isInternal = type === 'cluster-ip'
    if (isInternal) this.rules.entries.push([NFTABLES_LISTS.clusterIps, String(address)])
    if (shape.sources !== undefined) this.addElement(NFTABLES_LISTS.firewall, `goto ${this.writeFirewall()}`)
    if (trafficPolicy === null) {
      this.addElement(drops, 'goto reject-chain')
      return this.rules
    }
    const isDropped = localEndpoints?.length === 0
    if (isDropped) this.addElement(drops, 'drop')
    if (!isInternal) this.addElement(services, `goto ${this.writeExternalChain()}`)
    else if (!isDropped) this.addElement(services, `goto ${this.writePolicyChain(trafficPolicy)}`)
    return this.rules
  }

  private addElement(list: string, verdict: string): void {
    const { address, protocol, port } = this.service
    const key = `${address === null ? '' : `${address} . `}${protocol} . ${port}`
    this.rules.entries.push([list, `${key} : ${verdict}`])
  }

  private addChain(name: string, rules: readonly string[]): string {
    this.rules.chains.set(name, rules)
    return name
  }

  private matchPods(operator: '' | '!= '): string {
    const { family, shape } = this.service
    return shape.pods?.includes('/')
      ? `${family} saddr ${operator}${shape.pods}`
      : `iifname ${operator}"${shape.pods}"`
  }

  private writeFirewall(): string {
    const { family, shape } = this.service
    const sources = shape.sources!.split(',')
    const set = sources.length === 1 ? sources[0] : `{ ${sources.join(', ')} }`
    return this.addChain(`firewall-${this.suffix}`, [`${family} saddr != ${set} drop`])
  }

  private writeExternalChain(): string {
    const { localEndpoints, shape } = this.service
    const cluster = `goto ${this.writePolicyChain('cluster')}`
    return this.addChain(
      `external-${this.suffix}`,
      localEndpoints === null
        ? [MASQUERADE, cluster]
        : [
            ...(shape.pods ? [`${this.matchPods('')} ${cluster} comment "short-circuit pod traffic"`] : []),
            `fib saddr type local ${MASQUERADE} comment "masquerade local traffic"`,
            `fib saddr type local ${cluster} comment "short-circuit local traffic"`,
            ...(localEndpoints.length > 0 ? [`goto ${this.writePolicyChain('local')}`] : []),
          ],
    )
  }

  /** Writes the chain that picks an endpoint, without the rule that only the cluster IP can match. */
  private writePolicyChain(policy: string): string {
    const { type, family, shape } = this.service
    const endpoints = policy === 'local' ? (this.service.localEndpoints ?? []) : this.service.endpoints
    const suffixes = endpoints.map((endpoint) => this.writeEndpointChain(endpoint))
    const choices = suffixes.map((suffix, i) => `${i} : goto endpoint-${suffix}`)
    const recall = (suffix: string) => `${family} saddr @affinity-${suffix} goto endpoint-${suffix}`
    return this.addChain(`${policy === 'local' ? 'local' : 'service'}-${this.suffix}`, [
      ...(type === 'cluster-ip' ? this.listMasqueradeRules() : []),
      ...(shape.affinity ? suffixes.map(recall) : []),
      `numgen random mod ${choices.length} vmap { ${choices.join(', ')} }`,
    ])
  }

  private listMasqueradeRules(): string[] {
    const { family, address, shape } = this.service
    if (shape.masquerade) return [`${family} daddr ${address} ${MASQUERADE}`]
    return shape.pods ? [`${family} daddr ${address} ${this.matchPods('!= ')} ${MASQUERADE}`] : []
  }

  /** Returns what the names of the endpoint's chain and set end with. */
  private writeEndpointChain(endpoint: string): string {
    const { name, family, protocol, shape } = this.service
    const ip = getEndpointIp(endpoint)
    const port = endpoint.slice(endpoint.lastIndexOf(':') + 1)
    const suffix = addHash(`${toPath(name, protocol)}__${ip.replaceAll(':', '.')}/${port}`)
    this.addChain(`endpoint-${suffix}`, [
      `${family} saddr ${ip} ${MASQUERADE}`,
      ...(shape.affinity ? [`update @affinity-${suffix} { ${family} saddr }`] : []),
      `meta l4proto ${protocol} dnat to ${endpoint}`,
    ])
    return suffix
  }
}
