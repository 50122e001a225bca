/** The rules of kube-proxy's iptables mode, as `iptables-save` prints them. */
import { getEndpointIp, hashName, type ServiceAddress, type ServiceRules } from './service-rules.ts'

/** The chains with rules for all services, each after its table. */
export const IPTABLES_LISTS = {
  services: 'nat KUBE-SERVICES',
  nodePorts: 'nat KUBE-NODEPORTS',
  internalDrops: 'filter KUBE-SERVICES',
  externalDrops: 'filter KUBE-EXTERNAL-SERVICES',
  firewall: 'filter KUBE-PROXY-FIREWALL',
} as const

const HASH_CHARS = 16
const MASQUERADE = '-j KUBE-MARK-MASQ'
const TYPE_NAMES: Readonly<Record<string, string>> = {
  'cluster-ip': 'cluster IP',
  'external-ip': 'external IP',
  'load-balancer': 'loadbalancer IP',
}

export const hashIptablesService = (name: string, protocol: string): string =>
  hashName(name + protocol, HASH_CHARS)

export const writeIptablesRules = (service: ServiceAddress): ServiceRules => new RuleWriter(service).write()

const comment = (text: string) => `-m comment --comment "${text}"`
const toHost = (ip: string) => `${ip}/${ip.includes(':') ? 128 : 32}`
const joinWords = (...words: readonly (string | false | undefined)[]) => words.filter(Boolean).join(' ')

/** The kernel keeps a probability in 31 bits. */
const formatShare = (count: number) =>
  (Math.round(2 ** 31 * Number((1 / count).toFixed(10))) / 2 ** 31).toFixed(11)

class RuleWriter {
  private readonly service: ServiceAddress
  private readonly hash: string
  private readonly rules: ServiceRules = { entries: [], chains: new Map() }

  constructor(service: ServiceAddress) {
    this.service = service
    this.hash = hashIptablesService(service.name, service.protocol)
  }

  write(): ServiceRules {
    const { type, family, trafficPolicy, localEndpoints } = this.service
    const isInternal = type === 'cluster-ip'
    const drops = isInternal ? IPTABLES_LISTS.internalDrops : IPTABLES_LISTS.externalDrops
    const ownAddress = type === 'node-port' && '-m addrtype --dst-type LOCAL'
    if (trafficPolicy === null) {
      const reject = `-j REJECT --reject-with ${family === 'ip' ? 'icmp' : 'icmp6'}-port-unreachable`
      this.addEntry(drops, 'has no endpoints', reject, ownAddress)
      return this.rules
    }
    const isDropped = localEndpoints?.length === 0
    if (isDropped) this.addEntry(drops, 'has no local endpoints', '-j DROP', ownAddress)
    if (!isInternal) this.writeExternalEntries()
    else if (!isDropped)
      this.addEntry(IPTABLES_LISTS.services, 'cluster IP', `-j ${this.writePolicyChain(trafficPolicy)}`)
    return this.rules
  }

  private addEntry(list: string, note: string | undefined, target: string, match?: string | false): void {
    this.rules.entries.push([list, joinWords(this.matchService(note, match), target)])
  }

  private matchService(note: string | undefined, match?: string | false, input?: string | false): string {
    const { name, address, protocol, port } = this.service
    return joinWords(
      address !== null && `-d ${toHost(address)}`,
      input,
      `-p ${protocol} ${comment(joinWords(name, note))}`,
      match,
      `-m ${protocol} --dport ${port}`,
    )
  }

  private writeExternalEntries(): void {
    const { name, type, shape } = this.service
    const external = `-j ${this.writeExternalChain()}`
    if (type === 'node-port') {
      const counter = '-m nfacct --nfacct-name  localhost_nps_accepted_pkts'
      const localhost = `-d 127.0.0.0/8 ${this.matchService(undefined)} ${counter} ${external}`
      if (shape.localhost) this.rules.entries.push([IPTABLES_LISTS.nodePorts, localhost])
      this.addEntry(IPTABLES_LISTS.nodePorts, undefined, external)
    } else if (shape.sources === undefined) this.addEntry(IPTABLES_LISTS.services, TYPE_NAMES[type], external)
    else {
      const firewall = `KUBE-FW-${this.hash}`
      const allow = (source: string) =>
        joinWords(!source.endsWith('/0') && `-s ${source}`, comment(`${name} loadbalancer IP`), external)
      this.rules.chains.set(firewall, [
        ...shape.sources.split(',').map(allow),
        comment(`other traffic to ${name} will be dropped by KUBE-PROXY-FIREWALL`),
      ])
      this.addEntry(IPTABLES_LISTS.services, TYPE_NAMES[type], `-j ${firewall}`)
      this.addEntry(IPTABLES_LISTS.firewall, `traffic not accepted by ${firewall}`, '-j DROP')
    }
  }

  private writeExternalChain(): string {
    const { name, localEndpoints, shape } = this.service
    const { pods } = shape
    const chain = `KUBE-EXT-${this.hash}`
    const cluster = `-j ${this.writePolicyChain('cluster')}`
    const describe = (what: string) => comment(`${what} traffic for ${name} external destinations`)
    this.rules.chains.set(
      chain,
      localEndpoints === null
        ? [`${describe('masquerade')} ${MASQUERADE}`, cluster]
        : [
            ...(pods ? [`${pods.includes('/') ? '-s' : '-i'} ${pods} ${describe('pod')} ${cluster}`] : []),
            `${describe('masquerade LOCAL')} -m addrtype --src-type LOCAL ${MASQUERADE}`,
            `${describe('route LOCAL')} -m addrtype --src-type LOCAL ${cluster}`,
            ...(localEndpoints.length > 0 ? [`-j ${this.writePolicyChain('local')}`] : []),
          ],
    )
    return chain
  }

  /** Writes the chain that picks an endpoint, without the rule that only the cluster IP can match. */
  private writePolicyChain(policy: string): string {
    const { name, type, shape } = this.service
    const endpoints = policy === 'local' ? (this.service.localEndpoints ?? []) : this.service.endpoints
    const targets = endpoints.map((endpoint) => this.writeEndpointChain(endpoint))
    const pick = (i: number, match: string | false) =>
      joinWords(comment(`${name} -> ${endpoints[i]}`), match, `-j ${targets[i]}`)
    const recall = (target: string) => this.matchRecent(`--rcheck --seconds ${shape.affinity} --reap`, target)
    const draw = (left: number) => left > 1 && `-m statistic --mode random --probability ${formatShare(left)}`
    const chain = `KUBE-${policy === 'local' ? 'SVL' : 'SVC'}-${this.hash}`
    this.rules.chains.set(chain, [
      ...(type === 'cluster-ip' ? this.listMasqueradeRules() : []),
      ...(shape.affinity ? targets.map((target, i) => pick(i, recall(target))) : []),
      ...targets.map((_, i) => pick(i, draw(targets.length - i))),
    ])
    return chain
  }

  private listMasqueradeRules(): string[] {
    const { pods, masquerade } = this.service.shape
    if (masquerade) return [`${this.matchService('cluster IP')} ${MASQUERADE}`]
    if (!pods) return []
    return pods.includes('/')
      ? [`! -s ${pods} ${this.matchService('cluster IP')} ${MASQUERADE}`]
      : [`${this.matchService('cluster IP', false, `! -i ${pods}`)} ${MASQUERADE}`]
  }

  private writeEndpointChain(endpoint: string): string {
    const { name, protocol, shape } = this.service
    const chain = `KUBE-SEP-${hashName(name + protocol + endpoint, HASH_CHARS)}`
    this.rules.chains.set(chain, [
      `-s ${toHost(getEndpointIp(endpoint))} ${comment(name)} ${MASQUERADE}`,
      joinWords(
        `-p ${protocol} ${comment(name)}`,
        shape.affinity && this.matchRecent('--set', chain),
        `-m ${protocol} -j DNAT --to-destination ${endpoint}`,
      ),
    ])
    return chain
  }

  private matchRecent(options: string, chain: string): string {
    const mask = this.service.family === 'ip' ? '255.255.255.255' : Array(8).fill('ffff').join(':')
    return `-m recent ${options} --name ${chain} --mask ${mask} --rsource`
  }
}
