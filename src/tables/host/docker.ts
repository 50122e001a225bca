import { column, hostname, lastChanged } from '../core/columns.ts'
import { distinct } from '../core/dedupe.ts'
import { nameAsked, THEN, word } from '../core/filters.ts'
import {
  type Item,
  itemsOf,
  jsonOf,
  numberOf,
  objectOf,
  objectsOf,
  textOf,
  textsOf,
  unexpected,
} from '../core/json.ts'
import { EVERY_OTHER, socketSource } from '../core/script.ts'
import type { Arguments, StoredRow, Table } from '../core/table.ts'

/** Without those of programs that are run in a container: a health check is one each few seconds. */
const EVENTS = {
  type: ['container', 'network', 'service'],
  event: [
    ...['create', 'start', 'die', 'destroy', 'remove', 'rename', 'update'],
    ...['pause', 'unpause', 'connect', 'disconnect'],
  ],
}
const newsPath = `/events?filters=${encodeURIComponent(JSON.stringify(EVENTS))}`

const from = (path: string) =>
  socketSource(
    { name: 'docker', path, socket: '/run/docker.sock', pidFile: '/run/docker.pid' },
    { ...EVERY_OTHER, newsPath },
  )
const containerSource = from('/containers/json?all=1')
const networkSource = from('/networks')
const serviceSource = from('/services?status=true')
const infoSource = from('/info')

/** The objects of a list; a Docker that is stopped or not installed has none. */
function listOf(output: string | undefined, argv: readonly string[], needed: readonly string[]): Item[] {
  return output ? itemsOf(output, argv, needed) : []
}

const networksOf = (output: string | undefined) => listOf(output, networkSource.argv, ['Name'])

/** Whether what leaves a network has its host's address: that of a bridge has, unless it is told not to. */
function masquerades(network: Item | undefined): boolean {
  if (!network || textOf(network, 'Driver') !== 'bridge' || network.Internal === true) return false
  return textOf(objectOf(network, 'Options'), 'com.docker.network.bridge.enable_ip_masquerade') !== 'false'
}

/** The networks that a container is in, with what it has there. */
function attachments(container: Item): [string, Item][] {
  const networks = objectOf(objectOf(container, 'NetworkSettings'), 'Networks')
  return Object.keys(networks).map((name) => [name, objectOf(networks, name)])
}

/**
 * Docker's containers, those that are stopped too. `ip` is its addresses in its networks; a container in the
 * host's network has the host's.
 */
const container: Table = {
  name: 'docker-container',
  sources: [containerSource, networkSource],
  fields: ['name', 'state', 'ip', 'ipMasq', 'network', 'serviceName', 'image', 'ports'],
  types: { boolean: ['ipMasq'], list: ['ip', 'network', 'ports'] },
  keys: ['name'],
  parse([containers, networks]) {
    const byName = new Map(networksOf(networks).map((one) => [textOf(one, 'Name')!, one]))
    const rows = listOf(containers, containerSource.argv, ['Id']).map((item) => {
      const inside = attachments(item)
      // `/app/db` is what another container calls it, by --link.
      const first = textsOf(item, 'Names').find((name) => name.lastIndexOf('/') <= 0)
      return {
        name: first?.replace(/^\//, '') || textOf(item, 'Id')!.slice(0, 12),
        state: textOf(item, 'State') ?? null,
        ip: inside.flatMap(([, one]) => addressesIn(one)).sort(),
        ipMasq: inside.some(([name]) => masquerades(byName.get(name))),
        network: inside.map(([name]) => name).sort(),
        serviceName: textOf(objectOf(item, 'Labels'), 'com.docker.swarm.service.name') ?? null,
        image: textOf(item, 'Image') ?? null,
        ports: [...new Set(objectsOf(item, 'Ports').flatMap(portIn))].sort(),
      }
    })
    return distinct(['name'], rows)
  },
  shows: [
    {
      name: 'docker-container',
      usage: `show docker container [name <name>|image <image>|network <network>] ${THEN} [count] [json]`,
      summary: "Docker's containers: their addresses, networks and services",
      columns: [
        hostname,
        column('Name', 'name'),
        column('State', 'state', '-'),
        column('IP', 'ip', '-'),
        column('IP Masq', 'ipMasq'),
        column('Network', 'network', '-'),
        column('Service Name', 'serviceName', '-'),
        column('Image', 'image', '-'),
        column('Ports', 'ports', '-'),
        lastChanged,
      ],
      filter(args) {
        const name = nameAsked(args, 'name')
        const image = nameAsked(args, 'image')
        const network = nameAsked(args, 'network')
        return ({ row }) =>
          name(row.name) &&
          image(row.image) &&
          (word(args, 'network') === undefined || [row.network].flat().some(network))
      },
    },
  ],
}

function addressesIn(attachment: Item): string[] {
  return (
    [
      ['IPAddress', 'IPPrefixLen'],
      ['GlobalIPv6Address', 'GlobalIPv6PrefixLen'],
    ] as const
  ).flatMap(([address, length]) => {
    const text = textOf(attachment, address)
    return text ? [`${text}/${numberOf(attachment, length) ?? ''}`] : []
  })
}

/** `5432->5432/tcp`, as `docker ps` has it; one that is not published has its own number alone. */
function portIn(port: Item): string[] {
  const [inside, outside] = [numberOf(port, 'PrivatePort'), numberOf(port, 'PublicPort')]
  if (inside === undefined) return []
  return [`${outside === undefined ? '' : `${outside}->`}${inside}/${textOf(port, 'Type') ?? 'tcp'}`]
}

const network: Table = {
  name: 'docker-network',
  sources: [networkSource, containerSource],
  fields: ['name', 'driver', 'scope', 'subnets', 'ipMasq', 'containers'],
  types: { integer: ['containers'], boolean: ['ipMasq'], list: ['subnets'] },
  keys: ['name'],
  parse([networks, containers]) {
    const running = listOf(containers, containerSource.argv, ['Id']).filter(
      (one) => textOf(one, 'State') === 'running',
    )
    const inside = running.flatMap((one) => attachments(one).map(([name]) => name))
    const rows = networksOf(networks).map((item) => ({
      name: textOf(item, 'Name')!,
      driver: textOf(item, 'Driver') ?? null,
      scope: textOf(item, 'Scope') ?? null,
      subnets: objectsOf(objectOf(item, 'IPAM'), 'Config').flatMap((one) => textOf(one, 'Subnet') ?? []),
      ipMasq: masquerades(item),
      containers: inside.filter((name) => name === textOf(item, 'Name')).length,
    }))
    return distinct(['name'], rows)
  },
  shows: [
    {
      name: 'docker-network',
      usage: `show docker network [<name>] ${THEN} [count] [json]`,
      summary: "Docker's networks, and how many containers run in each",
      columns: [
        hostname,
        column('Name', 'name'),
        column('Driver', 'driver', '-'),
        column('Scope', 'scope', '-'),
        column('Subnets', 'subnets', '-'),
        column('IP Masq', 'ipMasq'),
        column('Containers', 'containers', '0'),
        lastChanged,
      ],
      filter: named,
    },
  ],
}

function named(args: Arguments): (stored: StoredRow) => boolean {
  const name = nameAsked(args, 'name')
  return ({ row }) => name(row.name)
}

/** Services of a swarm, as its managers know them; `running` is null where an older Docker does not tell. */
const service: Table = {
  name: 'docker-service',
  sources: [serviceSource],
  fields: ['name', 'mode', 'running', 'wanted', 'image', 'ports'],
  types: { integer: ['running', 'wanted'], list: ['ports'] },
  keys: ['name'],
  parse([services]) {
    if (!services || isNoManager(services)) return []
    const rows = itemsOf(services, serviceSource.argv, ['ID']).map((item) => {
      const spec = objectOf(item, 'Spec')
      const status = objectOf(item, 'ServiceStatus')
      const [mode = null] = Object.keys(objectOf(spec, 'Mode'))
      const replicas = numberOf(objectOf(objectOf(spec, 'Mode'), 'Replicated'), 'Replicas')
      const ports = objectsOf(objectOf(item, 'Endpoint'), 'Ports').flatMap((port) => {
        const [inside, outside] = [numberOf(port, 'TargetPort'), numberOf(port, 'PublishedPort')]
        return inside === undefined
          ? []
          : [`${outside ?? ''}->${inside}/${textOf(port, 'Protocol') ?? 'tcp'}`]
      })
      return {
        name: textOf(spec, 'Name') ?? textOf(item, 'ID')!,
        mode: mode?.toLowerCase() ?? null,
        running: numberOf(status, 'RunningTasks') ?? null,
        wanted: numberOf(status, 'DesiredTasks') ?? replicas ?? null,
        image:
          textOf(objectOf(objectOf(spec, 'TaskTemplate'), 'ContainerSpec'), 'Image')?.split('@')[0] ?? null,
        ports: ports.sort(),
      }
    })
    return distinct(['name'], rows)
  },
  shows: [
    {
      name: 'docker-service',
      usage: `show docker service [<name>] ${THEN} [count] [json]`,
      summary: 'services of Docker swarms, and how much of each runs',
      columns: [
        hostname,
        column('Name', 'name'),
        column('Mode', 'mode', '-'),
        { head: 'Replicas', cell: ({ row }) => `${row.running ?? '?'}/${row.wanted ?? '?'}` },
        column('Image', 'image', '-'),
        column('Ports', 'ports', '-'),
        lastChanged,
      ],
      filter: named,
    },
  ],
}

/** A Docker that manages no swarm says that in a sentence. */
function isNoManager(output: string): boolean {
  const answer = jsonOf(output, serviceSource.argv)
  const message = typeof answer === 'object' && answer !== null && 'message' in answer && answer.message
  return typeof message === 'string' && message.includes('swarm manager')
}

const summary: Table = {
  name: 'docker-summary',
  sources: [infoSource],
  fields: ['version', 'installed', 'running', 'images', 'swarm'],
  types: { integer: ['installed', 'running', 'images'] },
  keys: ['version'],
  parse([info]) {
    if (!info) return []
    const item = objectOf({ info: jsonOf(info, infoSource.argv) }, 'info')
    const version = textOf(item, 'ServerVersion')
    if (version === undefined) throw unexpected(infoSource.argv, `no version but "${info.slice(0, 60)}"`)
    const swarm = objectOf(item, 'Swarm')
    const role = swarm.ControlAvailable === true ? 'manager' : 'worker'
    return [
      {
        version,
        installed: numberOf(item, 'Containers') ?? null,
        running: numberOf(item, 'ContainersRunning') ?? null,
        images: numberOf(item, 'Images') ?? null,
        swarm: textOf(swarm, 'LocalNodeState') === 'active' ? role : null,
      },
    ]
  },
  shows: [
    {
      name: 'docker-summary',
      usage: `show docker summary ${THEN} [count] [json]`,
      summary: 'hosts with Docker: its version, and how many containers they have',
      columns: [
        hostname,
        column('Version', 'version'),
        column('Installed', 'installed', '-'),
        column('Running', 'running', '-'),
        column('Images', 'images', '-'),
        column('Swarm', 'swarm', '-'),
        lastChanged,
      ],
    },
  ],
}

/** What Docker runs on the hosts, as it says on its socket. */
export const docker: readonly Table[] = [summary, container, network, service]
