import type { Row } from '../../../../tables/core/table.ts'
import {
  hashNftablesService,
  NFTABLES_LISTS,
  writeNftablesRules,
} from '../../../../tables/l3/kube-proxy/nftables.ts'
import { PLACEHOLDER_ELEMENT, type ServiceAddress } from '../../../../tables/l3/kube-proxy/service-rules.ts'
import { foldServices, type KubeProxyRules, listReachedNames, type ServiceEntry } from './fold.ts'

const OWN_NAME = /\b(?:service|local|external|firewall|endpoint|affinity)-[A-Z2-7]{8}-[\w./-]+/g
const BLOCK_HEAD = /^\t(chain|set|map) (\S+) \{\n/
const ELEMENTS = /^\t\telements = \{([^}]*)\}\n/m
const ELEMENT = /^(?:(\S+) \. )?(tcp|udp|sctp) \. (\d+)(?: comment "([^"]*)")? : (?:goto )?(\S+)$/
const SERVICE_CHAIN = /^\w+-[A-Z2-7]{8}-([a-z\d-]+\/[a-z\d-]+)\/\w+\/([a-z\d-]*)$/
const LISTS: readonly string[] = Object.values(NFTABLES_LISTS)

/** A chain, a set or any other part of the table's listing. */
interface Block {
  readonly text: string
  readonly name: string
  /** Set for one of `NFTABLES_LISTS`. */
  readonly elements?: readonly string[]
}

/** Takes the services out of what `nft list table` prints for one of kube-proxy's tables. */
export function foldNftablesTable(output: string, family: string): { text: string; rows: readonly Row[] } {
  const { blocks, own } = splitListing(output)
  const findChain = (name: string) => listRules(own.get(name))
  const listElements = (list: string) => blocks.find(({ name }) => name === list)?.elements ?? []
  const clusterIps = new Set(listElements(NFTABLES_LISTS.clusterIps))
  const entries = LISTS.flatMap((list) => listElements(list).flatMap((text) => parseEntry(list, text) ?? []))
  const { rows, removed } = foldServices({
    ...{ mode: 'nftables', entries, findChain, canRemove: () => true },
    normalize: (text) => text.replace(/ comment "[^"]*"/, ''),
    describe: (some) => describeAddress(some, family, clusterIps, findChain),
    write(service) {
      // An address has its type because it is in the set, so there is nothing to compare.
      const { entries, chains } = writeNftablesRules(service)
      return { entries: entries.filter(([list]) => list !== NFTABLES_LISTS.clusterIps), chains }
    },
  })
  const gone = Map.groupBy(removed, ({ list }) => list)
  const listGone = (list: string) =>
    list === NFTABLES_LISTS.clusterIps
      ? rows.flatMap(({ type, shape, address }) => (type === 'cluster-ip' && shape !== null ? address : []))
      : gone.get(list)?.map(({ text }) => text)
  const texts = blocks.map((block) =>
    block.elements && removed.size > 0 ? replaceElements(block, new Set(listGone(block.name))) : block.text,
  )
  const reached = [...listReachedNames(texts, OWN_NAME, findChain)].map((name) => own.get(name) ?? '')
  return { text: [...texts.slice(0, -1), ...reached, texts.at(-1)].join(''), rows }
}

/** The last block is the end of the table. */
function splitListing(output: string): { blocks: Block[]; own: Map<string, string> } {
  const blocks: Block[] = []
  const own = new Map<string, string>()
  for (const text of output.split(/^(?=\t\w+ \S+ \{$|\}$)/m)) {
    const [, kind, name = ''] = BLOCK_HEAD.exec(text) ?? []
    if (name.match(OWN_NAME)?.[0] === name && !text.includes(' hook ')) own.set(name, text)
    else if (kind === 'chain' || !LISTS.includes(name)) blocks.push({ text, name: '' })
    else {
      const elements = ELEMENTS.exec(text)?.[1]?.split(',') ?? []
      blocks.push({ text, name, elements: elements.map((element) => element.trim()) })
    }
  }
  return { blocks, own }
}

const listRules = (block: string | undefined): string[] | undefined =>
  block
    ?.split('\n')
    .filter((line) => line.startsWith('\t\t'))
    .map((line) => line.trim())

function replaceElements({ text, elements = [] }: Block, gone: ReadonlySet<unknown>): string {
  const kept = [PLACEHOLDER_ELEMENT, ...elements.filter((element) => !gone.has(element))]
  return text.replace(ELEMENTS, '').replace(/^\t\}$/m, () => `\t\telements = { ${kept.join(', ')} }\n\t}`)
}

/** The name is in the chain's, or for a service without endpoints in a comment. */
function parseEntry(list: string, text: string): ServiceEntry | undefined {
  const [, address = null, protocol = '', port, comment = '', target = ''] = ELEMENT.exec(text) ?? []
  const [, service, portName] = SERVICE_CHAIN.exec(target) ?? []
  const name = service ? service + (portName && `:${portName}`) : comment
  return /^[a-z\d-]+\/[a-z\d:-]+$/.test(name)
    ? { list, text, name, address, protocol, port: Number(port), target }
    : undefined
}

function describeAddress(
  entries: readonly ServiceEntry[],
  family: string,
  clusterIps: ReadonlySet<string>,
  findChain: KubeProxyRules['findChain'],
): ServiceAddress {
  const { name, address, protocol, port } = entries[0]!
  const suffix = hashNftablesService(name, protocol)
  const readChain = (kind: string) => findChain(`${kind}-${suffix}`) ?? []
  const leadsTo = (start: string) => entries.some(({ target }) => target.startsWith(start))
  const isInternal = clusterIps.has(address ?? '') && !leadsTo('external-')
  const externalType = leadsTo('firewall-') ? 'load-balancer' : 'external-ip'
  const type = address === null ? 'node-port' : isInternal ? 'cluster-ip' : externalType
  const service = { name, type, family, address, protocol, port }
  const allowed = leadsTo('firewall-') ? / != \{?([^}]*)\}? drop$/.exec(readChain('firewall')[0] ?? '') : null
  const sources = allowed?.[1]?.replaceAll(' ', '')
  if (leadsTo('reject-chain') && entries.every(({ target }) => /^(reject|firewall)-/.test(target)))
    return { ...service, endpoints: [], trafficPolicy: null, localEndpoints: null, shape: { sources } }
  const isDropped = leadsTo('drop')
  const isLocal =
    isDropped || (isInternal ? leadsTo('local-') : readChain('external').join().includes('fib saddr type'))
  const localEndpoints = isLocal ? listEndpoints(isDropped ? [] : readChain('local')) : null
  const picking = readChain(isInternal && isLocal ? 'local' : 'service')
  const [first = ''] = isInternal ? picking : readChain('external')
  const pods = /(?:ip6? saddr|iifname) (?:!= )?"?([^\s"@]+)/.exec(first.replace(/ @\S+.*/, ''))?.[1]
  return {
    ...service,
    endpoints: isInternal && localEndpoints ? localEndpoints : listEndpoints(picking),
    trafficPolicy: isLocal ? 'local' : 'cluster',
    localEndpoints,
    shape: {
      pods,
      masquerade: isInternal && !pods && first.endsWith(' jump mark-for-masquerade') ? 'all' : undefined,
      affinity: picking.some((text) => text.includes(' @affinity-')) ? 'on' : undefined,
      sources,
    },
  }
}

/** The name of an endpoint's chain has dots for the colons of an IPv6 address. */
function listEndpoints(rules: readonly string[]): string[] {
  const names = rules.join(' ').matchAll(/goto endpoint-\S+__([\da-f.]+)\/(\d+)/g)
  const endpoints = names.map(([, ip = '', port]) =>
    /^\d+(\.\d+){3}$/.test(ip) ? `${ip}:${port}` : `[${ip.replaceAll('.', ':')}]:${port}`,
  )
  return [...new Set(endpoints)]
}
