import type { Row } from '../../../../tables/core/table.ts'
import {
  hashIptablesService,
  IPTABLES_LISTS,
  writeIptablesRules,
} from '../../../../tables/l3/kube-proxy/iptables.ts'
import { PLACEHOLDER_RULE, type ServiceAddress } from '../../../../tables/l3/kube-proxy/service-rules.ts'
import { foldServices, type KubeProxyRules, listReachedNames, type ServiceEntry } from './fold.ts'

const OWN_CHAIN = 'KUBE-(?:SVC|SVL|EXT|FW|SEP)-[A-Z2-7]{16}'
const OWN_CHAIN_LINE = new RegExp(`^(?::|(?:\\[\\d+:\\d+\\] )?-A )(${OWN_CHAIN}) ?`)
const RULE_LINE = /^(?:\[\d+:\d+\] )?-A (\S+) /
/** These comments are there even in large clusters. */
const ENTRY =
  /^(?:-d (\S+)\/\d+ )?-p (tcp|udp|sctp) -m comment --comment "([a-z\d-]+\/[a-z\d:-]+)[ "].* --dport (\d+) .*-j (\S+)/
const LISTS: readonly string[] = Object.values(IPTABLES_LISTS)

/** The output of `iptables-save`, with the chains of single services apart from the other lines. */
interface SavedRules {
  readonly lines: readonly SavedLine[]
  readonly chains: ReadonlyMap<string, string[]>
}

interface SavedLine {
  readonly line: string
  readonly table: string
  /** Set for a rule in one of `IPTABLES_LISTS`. */
  readonly list?: string
  readonly entry?: ServiceEntry | undefined
}

/** Takes the services out of what `iptables-save` or `ip6tables-save` prints. */
export function foldIptablesSave(
  output: string,
  family: string,
  mode: string,
): { text: string; rows: readonly Row[] } {
  const { lines, chains } = splitOutput(output)
  const entries = lines.flatMap(({ entry }) => entry ?? [])
  const runs = findFirstRuns(lines)
  const findChain = (name: string) => chains.get(name)
  const { rows, removed } = foldServices({
    ...{ mode, entries, findChain, write: writeIptablesRules, normalize },
    describe: (some) => describeAddress(some, family, findChain),
    canRemove: (entry) => runs.has(entry),
  })
  const kept = replaceEntries(lines, removed)
  const texts = kept.map(({ line }) => line)
  const reached = [...listReachedNames(texts, new RegExp(OWN_CHAIN, 'g'), findChain)].filter(findChain)
  const ownLines = [
    ...reached.map((name) => `:${name} - [0:0]`),
    ...reached.flatMap((name) => findChain(name)!.map((text) => `[0:0] -A ${name} ${text}`)),
  ]
  const withChains = ({ line, table }: SavedLine) =>
    line === 'COMMIT' && table === 'nat' ? [...ownLines, line] : line
  return { text: kept.flatMap(withChains).join('\n'), rows }
}

function splitOutput(output: string): SavedRules {
  const lines: SavedLine[] = []
  const chains = new Map<string, string[]>()
  let table = ''
  for (const line of output.split('\n')) {
    if (line.startsWith('*')) table = line.slice(1)
    const own = table === 'nat' && OWN_CHAIN_LINE.exec(line)
    if (own) {
      if (line.startsWith(':')) chains.set(own[1]!, [])
      else chains.get(own[1]!)?.push(line.slice(own[0].length))
      continue
    }
    const [start = '', chain] = RULE_LINE.exec(line) ?? []
    const list = LISTS.find((name) => name === `${table} ${chain}`)
    lines.push(
      list ? { line, table, list, entry: parseEntry(list, line.slice(start.length)) } : { line, table },
    )
  }
  return { lines, chains }
}

function parseEntry(list: string, text: string): ServiceEntry | undefined {
  const [, destination, protocol = '', name, port, target = ''] = ENTRY.exec(text) ?? []
  const address = list === IPTABLES_LISTS.nodePorts ? null : (destination ?? null)
  return name ? { list, text, name, address, protocol, port: Number(port), target } : undefined
}

/** Lists the entries of each chain up to the next other rule, for which one placeholder can stand. */
function findFirstRuns(lines: readonly SavedLine[]): Set<ServiceEntry> {
  const runs = new Set<ServiceEntry>()
  const states = new Map<string, 'started' | 'ended'>()
  for (const { list = '', entry } of lines) {
    if (states.get(list) === 'ended') continue
    if (entry) runs.add(entry)
    if (entry || states.has(list)) states.set(list, entry ? 'started' : 'ended')
  }
  return runs
}

/** Even a chain without entries gets a placeholder, so that a service's change alters only its rows. */
function replaceEntries(lines: readonly SavedLine[], removed: ReadonlySet<ServiceEntry>): SavedLine[] {
  if (removed.size === 0) return [...lines]
  const pending = new Set(LISTS)
  const toPlaceholder = (list: string): SavedLine[] => {
    const [table = '', chain] = list.split(' ')
    return pending.delete(list) ? [{ line: `[0:0] -A ${chain} ${PLACEHOLDER_RULE}`, table }] : []
  }
  return lines.flatMap((saved) => {
    const { line, table, list, entry } = saved
    if (entry) return [...toPlaceholder(list!), ...(removed.has(entry) ? [] : [saved])]
    const ended = line === 'COMMIT' ? LISTS.filter((name) => name.startsWith(`${table} `)) : []
    return [...ended.flatMap(toPlaceholder), saved]
  })
}

/** A C library and JavaScript may round the last digit of a probability differently. */
const normalize = (text: string): string =>
  text
    .replace(/-m comment --comment (?:"[^"\\]*"|[^\s"]+) ?/, '')
    .replace(/(?<=--probability 0\.\d{8})\d+/, '')
    .replace('--nfacct-name  ', '--nfacct-name ')

function describeAddress(
  entries: readonly ServiceEntry[],
  family: string,
  findChain: KubeProxyRules['findChain'],
): ServiceAddress {
  const { name, address, protocol, port } = entries[0]!
  const hash = hashIptablesService(name, protocol)
  const readChain = (kind: string) => findChain(`KUBE-${kind}-${hash}`) ?? []
  const has = (text: string) => entries.some((entry) => entry.text.includes(text))
  const isInternal = has(' cluster IP"') || entries.some(({ list }) => list === IPTABLES_LISTS.internalDrops)
  const externalType = has(' loadbalancer IP"') ? 'load-balancer' : 'external-ip'
  const type = address === null ? 'node-port' : isInternal ? 'cluster-ip' : externalType
  const service = { name, type, family, address, protocol, port }
  if (entries.every(({ target }) => target === 'REJECT'))
    return { ...service, endpoints: [], trafficPolicy: null, localEndpoints: null, shape: {} }
  const isDropped = has(' has no local endpoints"')
  const isLocal =
    isDropped || (isInternal ? has('-j KUBE-SVL-') : readChain('EXT').join().includes(' LOCAL '))
  const localEndpoints = isLocal ? listEndpoints(isDropped ? [] : readChain('SVL'), findChain) : null
  const picking = readChain(isInternal && isLocal ? 'SVL' : 'SVC')
  const [first = ''] = isInternal ? picking : readChain('EXT')
  const pods = /(?:^|! )-[si] (\S+)/.exec(first)?.[1]
  const sources = readChain('FW')
    .filter((text) => text.includes('-j '))
    .map((text) => /^-s (\S+)/.exec(text)?.[1] ?? (family === 'ip' ? '0.0.0.0/0' : '::/0'))
  return {
    ...service,
    endpoints: isInternal && localEndpoints ? localEndpoints : listEndpoints(picking, findChain),
    trafficPolicy: isLocal ? 'local' : 'cluster',
    localEndpoints,
    shape: {
      pods,
      masquerade: isInternal && !pods && first.endsWith('-j KUBE-MARK-MASQ') ? 'all' : undefined,
      affinity: /--rcheck --seconds (\d+)/.exec(picking.slice(0, 2).join())?.[1],
      sources: has('-j KUBE-FW-') ? sources.join() : undefined,
      localhost: has('-m nfacct') ? 'counted' : undefined,
    },
  }
}

function listEndpoints(rules: readonly string[], findChain: KubeProxyRules['findChain']): string[] {
  const endpoints = rules.flatMap((text) => {
    const chain = findChain(text.slice(text.lastIndexOf(' ') + 1)) ?? []
    return /--to-destination (\S+:\d+)/.exec(chain.join(' '))?.[1] ?? / -> (\S+)"/.exec(text)?.[1] ?? []
  })
  return [...new Set(endpoints)]
}
