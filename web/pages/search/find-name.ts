import { pluralize } from '../../../src/base/text/format/plurals-and-periods.ts'
import { normalizeHostname } from '../../../src/base/text/net/hostname.ts'
import { describeCabling, linkPeer } from './attachment.ts'
import { describeAddress, toAddressEvidence } from './find-address.ts'
import {
  type Evidence,
  type Finding,
  joinPhrases,
  type Link,
  linkHost,
  linkPort,
  linkQuery,
  linkSearch,
  listPhrases,
  listUnique,
  phrase,
  toPortSubject,
} from './finding.ts'
import { toCableEntries, toChangeEntries } from './history.ts'
import { matchHostnames, toHostSearch } from './query.ts'
import { type AgentRow, type LinkRow, type LldpRow, readBothFamilies, type SearchReader } from './reader.ts'

/** Part of a name, such as `swp`, can match every port of the network. */
const MAX_PARTIAL_MATCHES = 1000
const LINK_LABELS = {
  state: 'state',
  adminState: 'admin state',
  mtu: 'MTU',
  master: 'master',
  macAddress: 'MAC address',
  vlans: 'VLANs',
  vrf: 'VRF',
}

const NOTHING: Finding = { answers: [], evidence: [], links: [], readHistory: async () => [] }

const canBeHostname = (text: string) => /^[\w*.-]+$/.test(text)

/** The server compares interface names in their exact case. */
const toCaselessGlob = (name: string) =>
  name.replace(/[a-z]/gi, (letter) => `[${letter.toLowerCase()}${letter.toUpperCase()}]`)

/** Returns the one exact match, or else all partial matches. */
function selectHosts(hostnames: readonly string[], text: string): string[] {
  const matches = matchHostnames(hostnames, text)
  return matches[0] === normalizeHostname(text) ? matches.slice(0, 1) : matches
}

const listHostnames = (agents: readonly AgentRow[]) => agents.map(({ hostname }) => hostname)

export const mergeFindings = (findings: readonly Finding[]): Finding => ({
  answers: findings.flatMap(({ answers }) => answers),
  evidence: findings.flatMap(({ evidence }) => evidence),
  links: findings.flatMap(({ links }) => links),
  subjects: findings.flatMap(({ subjects = [] }) => subjects),
  async readHistory(past) {
    const found = findings.filter(({ answers }) => answers.length > 0)
    return (
      await Promise.all((found.length > 0 ? found : findings).map((finding) => finding.readHistory(past)))
    ).flat()
  },
})

/** Finds the hosts and the interfaces that a single word can mean. */
export async function findName(
  text: string,
  agents: readonly AgentRow[],
  reader: SearchReader,
): Promise<Finding> {
  const hosts = selectHosts(listHostnames(agents), text)
  if (hosts[0] === normalizeHostname(text)) return findHost(text, agents, reader)
  const interfaces = await findInterfaces({}, text, hosts.length === 0, reader)
  if (interfaces.answers.length > 0 && hosts.length === 0) return interfaces
  return mergeFindings([interfaces, await findHost(text, agents, reader)])
}

export async function findHost(
  text: string,
  agents: readonly AgentRow[],
  reader: SearchReader,
): Promise<Finding> {
  if (!canBeHostname(text)) return NOTHING
  const hosts = selectHosts(listHostnames(agents), text)
  if (hosts.length === 0) return findHostWithoutAgent(text, undefined, reader)
  const statuses = new Map(agents.map(({ hostname, status }) => [hostname, status]))
  if (hosts.length === 1) return describeHost(hosts[0]!, statuses.get(hosts[0]!)!, reader)
  const hostname = `*${text}*`
  return {
    answers: [{ headline: phrase`${hosts.length} hosts match ${text}`, details: [] }],
    evidence: [
      {
        title: 'Hosts',
        headers: ['Host', 'Agent', 'More'],
        rows: hosts.map((host) => [
          linkHost(host),
          statuses.get(host)!,
          linkSearch(toHostSearch(host), 'Cables and addresses'),
        ]),
        source: linkQuery('agents', { hostname }),
      },
    ],
    links: [],
    readHistory: async (past) => toCableEntries(await past.readChanges('lldp', { hostname })),
  }
}

async function describeHost(hostname: string, status: string, reader: SearchReader): Promise<Finding> {
  const [cables, addresses] = await Promise.all([
    reader.read('lldp', { hostname }),
    readBothFamilies((family) => reader.read(`${family}-addresses`, { hostname })),
  ])
  const place =
    cables.length > 0
      ? phrase`is cabled to ${listPhrases(cables.map(linkPeer))}`
      : 'reports no LLDP neighbors'
  const isGlobal = (row: { address: string } | null) => !row?.address.startsWith('fe80:')
  return {
    answers: [{ headline: phrase`${linkHost(hostname)} ${place}`, details: [[`Agent status: ${status}`]] }],
    evidence: [
      toCableEvidence(cables, { hostname }),
      toAddressEvidence('Addresses', addresses.filter(isGlobal), linkQuery('ip-addresses', { hostname })),
    ],
    subjects: [{ kind: 'node', hostname }],
    links: [
      { ...linkHost(hostname), text: 'Open node' },
      { text: 'Show in topology', path: '/topology', params: { find: hostname } },
      { text: 'Trace from it', path: '/trace', params: { from: hostname } },
    ],
    async readHistory(past) {
      const [cableChanges, addressChanges] = await Promise.all([
        past.readChanges('lldp', { hostname }),
        readBothFamilies((family) => past.readChanges(`${family}-addresses`, { hostname })),
      ])
      const globalChanges = addressChanges.filter(({ before, after }) => isGlobal(after ?? before))
      return [...toCableEntries(cableChanges), ...toChangeEntries(globalChanges, describeAddress)]
    },
  }
}

/** Finds a host that only its LLDP neighbors report, or that was decommissioned. */
async function findHostWithoutAgent(
  text: string,
  port: string | undefined,
  reader: SearchReader,
): Promise<Finding> {
  const createFilter = (rows: readonly LldpRow[]) => {
    const names = new Set(selectHosts(listUnique(rows.map(({ peerHostname }) => peerHostname)), text))
    return ({ peerHostname, peerInterface }: LldpRow) =>
      names.has(peerHostname) && (port === undefined || peerInterface.toLowerCase() === port.toLowerCase())
  }
  const all = await reader.read('lldp')
  const cables = all.filter(createFilter(all))
  const hosts = listUnique(cables.map(({ peerHostname }) => peerHostname))
  const headline =
    hosts.length === 1
      ? phrase`${port === undefined ? linkHost(hosts[0]!) : linkPeer(cables[0]!)} is cabled to ${listPhrases(cables.map(linkPort))}`
      : phrase`${hosts.length} hosts match ${text}: ${listPhrases(hosts.map(linkHost))}`
  return {
    answers:
      hosts.length > 0
        ? [{ headline, details: [['No agent has this name. The answer comes from LLDP.']] }]
        : [],
    evidence: [toCableEvidence(cables, {})],
    subjects: hosts.length === 1 ? cables.map(toPortSubject) : [],
    links: [],
    async readHistory(past) {
      const [cableChanges, addressChanges] = await Promise.all([
        past.readChanges('lldp', {}),
        port === undefined ? past.readChanges('ip-addresses', { hostname: `*${text}*` }) : [],
      ])
      const isWanted = createFilter(cableChanges.map(({ before, after }) => (after ?? before)!))
      return [
        ...toCableEntries(cableChanges.filter(({ before, after }) => isWanted((after ?? before)!))),
        ...toChangeEntries(addressChanges, describeAddress),
      ]
    },
  }
}

export async function findHostInterface(
  host: string,
  name: string,
  agents: readonly AgentRow[],
  reader: SearchReader,
): Promise<Finding> {
  if (!canBeHostname(host)) return NOTHING
  const hosts = selectHosts(listHostnames(agents), host)
  const found = await findInterfaces(
    { hostname: hosts.length === 1 ? hosts[0]! : `*${host}*` },
    name,
    true,
    reader,
  )
  return hosts.length > 0 ? found : mergeFindings([found, await findHostWithoutAgent(host, name, reader)])
}

/** @param allowsPartial whether to try a partial match if no name is equal */
async function findInterfaces(
  scope: Link['params'],
  name: string,
  allowsPartial: boolean,
  reader: SearchReader,
): Promise<Finding> {
  const exact = toCaselessGlob(name)
  const equal = await reader.read('interfaces', { ...scope, 'remote-interface': exact })
  const pattern = equal.length === 0 && allowsPartial ? `*${exact}*` : exact
  const params = { ...scope, 'remote-interface': pattern }
  const links =
    pattern === exact
      ? equal
      : await reader.read('interfaces', { ...params, limit: `${MAX_PARTIAL_MATCHES}` })
  const readHistory: Finding['readHistory'] = async (past) => {
    const [linkChanges, cableChanges] = await Promise.all([
      past.readChanges('interfaces', params),
      past.readChanges('lldp', { ...scope, 'remote-physical-interface': pattern }),
    ])
    return [
      ...toChangeEntries(linkChanges, (row) => [linkPort(row)], LINK_LABELS),
      ...toCableEntries(cableChanges),
    ]
  }
  // A similar name must not pass for the one that was asked for.
  const caveat = pattern === exact ? [] : [[`No agent reports an interface named exactly ${name}.`]]
  if (links.length === 0) return { ...NOTHING, readHistory }
  if (links.length === 1) return { ...(await describeInterface(links[0]!, caveat, reader)), readHistory }
  const down = links.filter(({ state }) => state !== 'up')
  const count = `${reader.isTruncated ? 'At least ' : ''}${pluralize(links.length, 'interface')}`
  return {
    answers: [
      {
        level: down.length > 0 ? 'warning' : undefined,
        headline: phrase`${count} match ${name}${down.length > 0 ? `; ${down.length} not up` : ''}`,
        details: caveat,
      },
    ],
    evidence: [
      {
        title: 'Interfaces',
        headers: ['Interface', 'State', 'MTU', 'More'],
        rows: [...down, ...links.filter(({ state }) => state === 'up')].map((link) => [
          linkPort(link),
          describeState(link),
          link.mtu ?? '',
          linkSearch(linkPort(link).text, 'Cable and addresses'),
        ]),
        source: linkQuery('interfaces', params),
      },
    ],
    links: [],
    readHistory,
  }
}

const describeState = ({ state, adminState }: LinkRow) =>
  adminState === 'down' ? 'administratively down' : state

async function describeInterface(
  link: LinkRow,
  caveat: readonly string[][],
  reader: SearchReader,
): Promise<Omit<Finding, 'readHistory'>> {
  const { hostname, interface: name, macAddress, master, mtu, vni } = link
  const addressParams = { hostname, 'remote-interface': name }
  const macParams = { hostname, 'egress-port': name }
  const [cabling, addresses, macs] = await Promise.all([
    describeCabling(link, reader),
    readBothFamilies((family) => reader.read(`${family}-addresses`, addressParams)),
    master === null ? [] : reader.read('macs', macParams),
  ])
  const settings = joinPhrases([
    mtu === null ? '' : `MTU ${mtu}`,
    macAddress === null ? '' : phrase`MAC address ${linkSearch(macAddress)}`,
    master === null ? '' : phrase`member of ${linkSearch(`${hostname} ${master}`, master)}`,
    vni === null ? '' : linkSearch(`vni ${vni}`, `VNI ${vni}`),
  ])
  return {
    answers: [
      {
        level: link.state === 'up' ? undefined : 'bad',
        headline: joinPhrases([phrase`${linkPort(link)} is ${describeState(link)}`, cabling]),
        details: [...caveat, settings],
      },
    ],
    evidence: [
      toAddressEvidence(
        'Addresses',
        addresses,
        linkQuery(addresses[0]?.address.includes(':') ? 'ipv6-addresses' : 'ip-addresses', addressParams),
      ),
      {
        title: 'Learned MAC addresses',
        headers: ['MAC address', 'VLAN or bridge'],
        rows: macs
          .filter(({ origin }) => !origin)
          .map((row) => [linkSearch(row.macAddress), row.vlan ?? row.bridge ?? '']),
        source: linkQuery('macs', macParams),
      },
    ],
    subjects: [toPortSubject(link)],
    links: [
      { ...linkPort(link), text: 'Open interface' },
      { text: 'Show in topology', path: '/topology', params: { find: hostname } },
    ],
  }
}

const toCableEvidence = (cables: readonly LldpRow[], params: Link['params']): Evidence => ({
  title: 'LLDP neighbors',
  headers: ['Port', 'Neighbor'],
  rows: cables.map((cable) => [linkPort(cable), linkPeer(cable)]),
  source: linkQuery('lldp', params),
})
