import { pluralize } from '../../../src/base/text/format/plurals-and-periods.ts'
import { ENDPOINT_LEVELS, type EndpointRow, parseAttachment } from '../../lib/endpoints.ts'
import {
  describeCabling,
  isEdge,
  locateMac,
  MAX_LOOKUPS,
  type MacLocation,
  toMacEvidence,
} from './attachment.ts'
import { findServiceAddress } from './find-service.ts'
import {
  type Answer,
  type Evidence,
  type Finding,
  joinPhrases,
  linkHost,
  linkPort,
  linkQuery,
  linkSearch,
  listPhrases,
  listUnique,
  type Phrase,
  phrase,
  toPortSubject,
} from './finding.ts'
import { dropNeighborAging, listEventMacs, toAddressEntry, toChangeEntries } from './history.ts'
import {
  type AddressRow,
  getIpFamily,
  type InterfaceRef,
  type NeighborRow,
  type RouteRow,
  readBothFamilies,
  type SearchReader,
} from './reader.ts'

/** An interface that has the address, with its place in the network. */
interface Owner {
  readonly port: InterfaceRef
  readonly location: MacLocation | undefined
  readonly isDown: boolean
  readonly text: Phrase
}

const NO_MAC = '00:00:00:00:00:00'
/** Each costs one scan of the history. */
const MAX_MAC_HISTORIES = 2

const isSamePort = (a: InterfaceRef, b: InterfaceRef) =>
  a.hostname === b.hostname && a.interface === b.interface
const isLinkLocal = (ip: string) => /^(fe[89ab][\da-f]:|169\.254\.)/.test(ip)

const stripLength = (address: string) => address.split('/')[0]!
const getLength = (prefix: string) => Number.parseInt(prefix.split('/')[1] ?? '0', 10)

async function readOwner(port: InterfaceRef, reader: SearchReader): Promise<Owner> {
  const links = await reader.read('interfaces', { hostname: port.hostname })
  const link = links.find((row) => isSamePort(row, port))
  const mac = link?.macAddress
  const location = mac && mac !== NO_MAC ? await locateMac(mac, [port], reader) : undefined
  const attachment = location?.attachment.length ? location.attachment : await describeCabling(port, reader)
  const isDown = link !== undefined && link.state !== 'up'
  return {
    port,
    location,
    isDown,
    text: joinPhrases([phrase`${linkPort(port)}${isDown ? ` (${link.state})` : ''}`, attachment]),
  }
}

export async function findIp(ip: string, reader: SearchReader): Promise<Finding> {
  const family = getIpFamily(ip)
  const [addresses, neighbors] = await Promise.all([
    reader.read(`${family}-addresses`, { ip }),
    reader.read(`${family}-neighbors`, { ip }),
  ])
  const isRouted = !isLinkLocal(ip)
  const [owners, routes, endpoints, services] = await Promise.all([
    readDistinctOwners(addresses, reader),
    addresses.length === 0 && isRouted
      ? reader.read(`${family}-routes`, { ip }).then(selectLongestPrefixes)
      : [],
    addresses.length === 0 && isRouted ? reader.read('endpoints', { ip }) : [],
    addresses.length === 0 && isRouted ? findServiceAddress(ip, reader) : [],
  ])
  const owned = owners.flatMap(({ location }) => location ?? [])
  // An unknown MAC address may be that of an owner that was not read. And a node answers ARP for its loopback
  // address with the MAC address of any port.
  const foreignMacs =
    owners.length === MAX_LOOKUPS || owned.length < owners.length
      ? []
      : listUnique(neighbors.map(({ macAddress }) => macAddress)).filter(
          (mac) => !owned.some((location) => location.mac === mac),
        )
  const foreign = await Promise.all(
    foreignMacs.slice(0, MAX_LOOKUPS).map((mac) => locateMac(mac, [], reader)),
  )
  const describeForeign = ({ mac, attachment }: MacLocation) => {
    const seers = neighbors.filter(({ macAddress, remote }) => macAddress === mac && !remote).map(linkPort)
    const seen = seers.length > 0 ? phrase`seen on ${listPhrases(seers)}` : []
    return joinPhrases([linkSearch(mac), attachment.length > 0 ? attachment : seen])
  }
  const foreignTexts = foreign.map(describeForeign)
  const locations = [...new Map([...owned, ...foreign].map((location) => [location.mac, location])).values()]
  return {
    answers:
      addresses.length > 0
        ? [answerOwned(ip, addresses, owners, foreignTexts)]
        : [
            ...services,
            ...endpoints.flatMap(answerEndpoint),
            ...answerUnowned(ip, foreignMacs.length, foreignTexts),
          ],
    evidence: [
      toAddressEvidence('Configured on', addresses, linkQuery(`${family}-addresses`, { ip })),
      ...locations.map(toMacEvidence),
      toNeighborEvidence(neighbors, linkQuery(`${family}-neighbors`, { ip })),
      toRouteEvidence('Longest-prefix routes', routes, linkQuery(`${family}-routes`, { ip })),
    ],
    subjects: [
      { kind: 'address', address: ip, hostnames: listUnique(addresses.map(({ hostname }) => hostname)) },
      ...addresses.map(toPortSubject),
    ],
    links: isRouted
      ? [
          { text: 'Trace to it', path: '/trace', params: { to: ip } },
          linkQuery(`${family}-routes`, { ip }, 'Routes to it'),
          ...(addresses.length > 1
            ? [{ text: 'Check for duplicate addresses', path: '/validation/addresses', params: {} }]
            : []),
        ]
      : [],
    async readHistory(past) {
      const events = await past.read('address-history', { ip })
      // That query omits remote entries, the only trace of a host behind a VTEP without an agent.
      if (events.length + addresses.length + neighbors.length === 0)
        return toChangeEntries(
          await past.readChanges(`${family}-neighbors`, { ip }),
          (row) => phrase`ARP/ND entry with ${linkSearch(row.macAddress)} on ${linkPort(row)}`,
        )
      // A move to another port changes only the bridge entries.
      const macs = listUnique([...locations.map(({ mac }) => mac), ...listEventMacs(events)]).slice(
        0,
        MAX_MAC_HISTORIES,
      )
      const moves = await Promise.all(
        macs.map(async (mac) =>
          (await past.read('mac-history', { mac })).map((event) =>
            toAddressEntry(event, phrase`MAC ${linkSearch(mac)}`),
          ),
        ),
      )
      return [...dropNeighborAging(events).map((event) => toAddressEntry(event)), ...moves.flat()]
    },
  }
}

/** Reads the first few owners, but only one of those that share the first owner's MAC address. */
async function readDistinctOwners(addresses: readonly AddressRow[], reader: SearchReader): Promise<Owner[]> {
  if (addresses.length === 0) return []
  const first = await readOwner(addresses[0]!, reader)
  const sharing =
    first.location && addresses.length > 1
      ? await reader.read('resolve', { addresses: first.location.mac })
      : []
  const others = addresses.slice(1).filter((row) => !sharing.some((port) => isSamePort(port, row)))
  return [
    first,
    ...(await Promise.all(others.slice(0, MAX_LOOKUPS - 1).map((row) => readOwner(row, reader)))),
  ]
}

/** @param foreign the MAC addresses in ARP and ND entries that belong to no owner */
function answerOwned(
  ip: string,
  addresses: readonly AddressRow[],
  owners: readonly Owner[],
  foreign: readonly Phrase[],
): Answer {
  const first = owners[0]!
  const conflicts = isLinkLocal(ip) ? [] : foreign
  const conflictDetails = conflicts.map(
    (text) => phrase`An ARP/ND entry points to another MAC address: ${text}`,
  )
  const level = owners.some(({ isDown }) => isDown) ? 'bad' : conflicts.length > 0 ? 'warning' : undefined
  const macDetails = first.location ? [phrase`MAC address ${linkSearch(first.location.mac)}`] : []
  if (addresses.length === 1)
    return { level, headline: phrase`${ip} is ${first.text}`, details: [...macDetails, ...conflictDetails] }
  const ports = listPhrases(addresses.map(linkPort))
  if (owners.length === 1)
    return {
      level,
      headline: phrase`${ip} is shared by ${ports}`,
      details: [phrase`All have the ${macDetails[0]!}`, ...conflictDetails],
    }
  const isConflict = !isLinkLocal(ip) && listUnique(addresses.map(({ vrf }) => vrf)).length < addresses.length
  return {
    level: level ?? (isConflict ? 'warning' : undefined),
    headline: phrase`${ip} has ${addresses.length} owners: ${ports}`,
    details: [
      ...(isConflict
        ? [['It is a duplicate, unless it is an anycast address or the networks are separate.']]
        : []),
      ...owners.map(({ text }) => text),
      ...conflictDetails,
    ],
  }
}

/** netq remembers such a host after its ARP or ND entry has aged out. */
function answerEndpoint({
  kind,
  address,
  attachedTo,
  state,
  paths,
  verifiedPaths,
  reason,
}: EndpointRow): Answer | [] {
  if (kind !== 'host without agent') return []
  const ports = listPhrases(attachedTo.map((text) => linkPort(parseAttachment(text))))
  const level = ENDPOINT_LEVELS[state] ?? 'unknown'
  const counts = `${verifiedPaths} of ${pluralize(paths, 'path')} to it verified`
  return {
    level: level === 'good' ? undefined : level,
    headline: phrase`${address} is a host without an agent, behind ${ports}`,
    details: [[`State: ${state}, with ${counts}.`], ...(reason ? [[reason]] : [])],
  }
}

function answerUnowned(ip: string, macCount: number, macs: readonly Phrase[]): Answer[] {
  if (macCount === 0) return []
  const source = ['No agent reports this address as its own. The answer comes from ARP/ND entries.']
  return macCount === 1
    ? [{ headline: phrase`${ip} is at ${macs[0]!}`, details: [source] }]
    : [
        {
          level: isLinkLocal(ip) ? undefined : 'warning',
          headline: phrase`${ip} resolves to ${macCount} MAC addresses`,
          details: [...macs, source],
        },
      ]
}

/** Keeps the most specific routes of each host and VRF, with the longest prefixes first. */
function selectLongestPrefixes(routes: readonly RouteRow[]): RouteRow[] {
  const sorted = routes.toSorted(
    (a, b) => getLength(b.prefix) - getLength(a.prefix) || Number(b.origin) - Number(a.origin),
  )
  const byTable = Map.groupBy(sorted, ({ hostname, vrf }) => `${hostname} ${vrf}`)
  return [...byTable.values()].flatMap((rows) => rows.filter(({ prefix }) => prefix === rows[0]!.prefix))
}

export async function findMac(mac: string, reader: SearchReader): Promise<Finding> {
  const owners = await reader.read('resolve', { addresses: mac })
  const location = await locateMac(mac, owners, reader)
  const { entries } = location
  const isOnOneHost = listUnique(owners.map(({ hostname }) => hostname)).length === 1
  const readNeighbors = (scope: { hostname?: string }) =>
    readBothFamilies((family) => reader.read(`${family}-neighbors`, { ...scope, mac }))
  // No index serves neighbors by MAC address, so all hosts are read only as a last resort.
  const edgeHosts = listUnique(entries.filter(isEdge).map(({ hostname }) => hostname)).slice(0, MAX_LOOKUPS)
  const scopes = owners.length + entries.length === 0 ? [{}] : edgeHosts.map((hostname) => ({ hostname }))
  const [neighbors, addresses, cabling] = await Promise.all([
    Promise.all(scopes.map(readNeighbors)).then((lists) => lists.flat()),
    owners[0]
      ? readBothFamilies((family) => reader.read(`${family}-addresses`, { hostname: owners[0]!.hostname }))
      : [],
    isOnOneHost && location.attachment.length === 0 ? describeCabling(owners[0]!, reader) : [],
  ])
  const ips = listUnique([
    ...addresses
      .filter((row) => owners.some((port) => isSamePort(port, row)))
      .map(({ address }) => stripLength(address)),
    ...neighbors.map(({ ipAddress }) => ipAddress),
  ])
  const known = joinPhrases([
    owners.length === 0 ? '' : phrase`${isOnOneHost ? '' : 'shared by '}${listPhrases(owners.map(linkPort))}`,
    location.attachment,
    cabling,
  ])
  const seers = listUnique([...entries, ...neighbors].map(({ hostname }) => hostname))
  const place =
    known.length > 0 ? known : phrase`known to ${listPhrases(seers.map(linkHost))}, but on no access port`
  const details =
    ips.length > 0
      ? [
          phrase`IP ${ips.length > 1 ? 'addresses' : 'address'} ${listPhrases(
            ips.map((ip) => linkSearch(ip)),
            8,
          )}`,
        ]
      : []
  if (owners.length === 0)
    details.push(['No agent reports this address as its own. A learned entry remains until it ages out.'])
  const isFound = owners.length + seers.length > 0
  const traceTarget = ips.find((ip) => !isLinkLocal(ip))
  return {
    answers: isFound ? [{ headline: phrase`${mac} is ${place}`, details }] : [],
    evidence: [
      {
        title: 'Configured on',
        headers: ['Interface'],
        rows: owners.length > 1 ? owners.map((port) => [linkPort(port)]) : [],
        source: linkQuery('resolve', { addresses: mac }),
      },
      toMacEvidence(location),
      toNeighborEvidence(
        neighbors,
        linkQuery('ip-neighbors', { mac }),
        edgeHosts.length > 0 ? ' on the access switch' : '',
      ),
    ],
    subjects: [
      ...(isOnOneHost ? [owners[0]!.hostname] : []).map(
        (hostname) => ({ kind: 'address', hostnames: [hostname] }) as const,
      ),
      ...(owners.length === 0 ? ips : []).map(
        (address) => ({ kind: 'address', address, hostnames: [] }) as const,
      ),
      ...owners.map(toPortSubject),
    ],
    links: traceTarget
      ? [{ text: `Trace to ${traceTarget}`, path: '/trace', params: { to: traceTarget } }]
      : [],
    async readHistory(past) {
      const events = await past.read('mac-history', { mac })
      if (events.length > 0 || isFound) return events.map((event) => toAddressEntry(event))
      // That query omits remote entries, and the address of a routed port is in no bridge.
      const remote = await past.readChanges('macs', { mac })
      if (remote.length > 0)
        return toChangeEntries(
          remote,
          ({ hostname, vtep }) =>
            phrase`Remote entry on ${linkHost(hostname)}${vtep ? ` (VTEP ${vtep})` : ''}`,
        )
      const changes = (await past.readChanges('interfaces', {})).filter(({ before, after }) =>
        [before, after].some((row) => row?.macAddress === mac),
      )
      return toChangeEntries(changes, (row) => [linkPort(row)], { macAddress: 'MAC address' })
    },
  }
}

export async function findPrefix(prefix: string, reader: SearchReader): Promise<Finding> {
  const family = getIpFamily(prefix)
  const network = stripLength(prefix)
  const [routes, addresses] = await Promise.all([
    reader.read(`${family}-routes`, { ip: prefix }),
    reader.read(`${family}-addresses`, { ip: prefix }),
  ])
  const isRouted = !isLinkLocal(network)
  const matching =
    routes.length === 0 && isRouted ? await reader.read(`${family}-routes`, { ip: network }) : []
  const covering = selectLongestPrefixes(
    matching.filter((route) => getLength(route.prefix) < getLength(prefix)),
  )
  const listHosts = (rows: readonly RouteRow[]) =>
    listUnique(rows.map(({ hostname }) => hostname)).map(linkHost)
  const origins = listHosts(routes.filter(({ origin }) => origin))
  const discarding = listHosts(
    routes.filter(({ type }) => ['blackhole', 'unreachable', 'prohibit'].includes(type)),
  )
  const routed = `routed on ${pluralize(listHosts(routes).length, 'node')}`
  const contents = pluralize(addresses.length, 'interface address', 'interface addresses')
  const headline =
    origins.length > 0
      ? phrase`${prefix} is connected to ${listPhrases(origins)}, and ${routed}`
      : routes.length > 0
        ? phrase`${prefix} is ${routed}; no agent reports it as connected`
        : phrase`${prefix} contains ${contents}; no agent reports a route to exactly this prefix`
  const details = [
    ...(discarding.length > 0 ? [phrase`A route on ${listPhrases(discarding)} discards its traffic.`] : []),
    ...(routes.length > 0 ? [[`It contains ${contents}.`]] : []),
  ]
  return {
    answers:
      routes.length + addresses.length > 0
        ? [{ level: discarding.length > 0 ? 'warning' : undefined, headline, details }]
        : [],
    evidence: [
      toRouteEvidence(
        'Routes',
        routes.toSorted((a, b) => Number(b.origin) - Number(a.origin)),
        linkQuery(`${family}-routes`, { ip: prefix }),
      ),
      toRouteEvidence('Covering routes', covering, linkQuery(`${family}-routes`, { ip: network })),
      toAddressEvidence(
        'Addresses in the prefix',
        addresses,
        linkQuery(`${family}-addresses`, { ip: prefix }),
      ),
    ],
    subjects: [{ kind: 'address', address: prefix, hostnames: [] }],
    links: [],
    async readHistory(past) {
      const [routeChanges, addressChanges] = await Promise.all([
        past.readChanges(`${family}-routes`, { ip: prefix }),
        past.readChanges(`${family}-addresses`, { ip: prefix }),
      ])
      const describeRoute = ({ hostname, vrf, type }: RouteRow) =>
        phrase`${type === 'unicast' ? 'Route' : `Route (${type})`} on ${linkHost(hostname)}${vrf === 'default' ? '' : ` in VRF ${vrf}`}`
      return [
        ...toChangeEntries(routeChanges, describeRoute, { nexthops: 'next hops', protocol: 'protocol' }),
        ...toChangeEntries(addressChanges, describeAddress),
      ]
    },
  }
}

const linkAddress = (address: string) => linkSearch(stripLength(address), address)

export const describeAddress = (row: AddressRow) =>
  phrase`Address ${linkAddress(row.address)} on ${linkPort(row)}`

export const toAddressEvidence = (
  title: string,
  rows: readonly AddressRow[],
  source: Evidence['source'],
): Evidence => ({
  title,
  headers: ['Interface', 'Address', 'VRF'],
  rows: rows.map((row) => [linkPort(row), linkAddress(row.address), row.vrf]),
  source,
})

const toNeighborEvidence = (
  rows: readonly NeighborRow[],
  source: Evidence['source'],
  scope = '',
): Evidence => ({
  title: `ARP/ND entries${scope}`,
  headers: ['Interface', 'IP address', 'MAC address', 'VRF', 'Learned'],
  rows: rows
    .toSorted((a, b) => Number(a.remote) - Number(b.remote))
    .map((row) => [
      linkPort(row),
      linkSearch(row.ipAddress),
      linkSearch(row.macAddress),
      row.vrf,
      row.remote ? 'From another switch' : 'Locally',
    ]),
  source,
})

const toRouteEvidence = (title: string, rows: readonly RouteRow[], source: Evidence['source']): Evidence => ({
  title,
  headers: ['Host', 'Prefix', 'Next hops', 'VRF', 'Protocol'],
  rows: rows.map(({ hostname, prefix, type, nexthops, vrf, origin, protocol }) => [
    linkHost(hostname),
    linkSearch(prefix.split(' ')[0]!, prefix),
    joinPhrases([type === 'unicast' ? '' : type, ...nexthops]),
    vrf,
    origin ? 'connected' : (protocol ?? ''),
  ]),
  source,
})
