import { fieldColumn, hostnameColumn, lastChangedColumn } from '../core/columns.ts'
import { uniqueRows } from '../core/dedupe.ts'
import { createNameFilter, stringArgument, TIME_ARGS_USAGE } from '../core/filters.ts'
import {
  getNumber,
  getObject,
  getObjects,
  getString,
  getStrings,
  parseJsonObjects,
  parseJsonOutput,
  unexpectedOutputError,
} from '../core/json.ts'
import { EVERY_SECOND_POLL, type SocketSource, type TableSource } from '../core/source.ts'
import type { JsonObject, QueryArguments, StoredRow, Table } from '../core/table.ts'

/** Excludes exec events, which health checks cause every few seconds. */
const EVENT_FILTERS = {
  type: ['container', 'network', 'service'],
  event: [
    ...['create', 'start', 'die', 'destroy', 'remove', 'rename', 'update'],
    ...['pause', 'unpause', 'connect', 'disconnect'],
  ],
}
const eventsPath = `/events?filters=${encodeURIComponent(JSON.stringify(EVENT_FILTERS))}`

const dockerSource = (path: string): SocketSource => ({
  ...{ kind: 'socket', name: 'docker', socket: '/run/docker.sock', pidFile: '/run/docker.pid' },
  ...{ path, eventsPath, triggers: [], ...EVERY_SECOND_POLL },
})
const containerSource = dockerSource('/containers/json?all=1')
const networkSource = dockerSource('/networks')
const serviceSource = dockerSource('/services?status=true')
const infoSource = dockerSource('/info')

/** Parses a Docker list response. The list is empty if Docker is stopped or not installed. */
function parseList(
  output: string | undefined,
  source: TableSource,
  requiredFields: readonly string[],
): JsonObject[] {
  return output ? parseJsonObjects(output, source, requiredFields) : []
}

const parseNetworks = (output: string | undefined) => parseList(output, networkSource, ['Name'])

/** Bridge networks masquerade outgoing traffic unless they are internal or have the option disabled. */
function isMasqueraded(network: JsonObject | undefined): boolean {
  if (!network || getString(network, 'Driver') !== 'bridge' || network.Internal === true) return false
  return (
    getString(getObject(network, 'Options'), 'com.docker.network.bridge.enable_ip_masquerade') !== 'false'
  )
}

/** Returns a container's networks, each with its endpoint settings. */
function getAttachments(container: JsonObject): [string, JsonObject][] {
  const networks = getObject(getObject(container, 'NetworkSettings'), 'Networks')
  return Object.keys(networks).map((name) => [name, getObject(networks, name)])
}

/**
 * Docker containers, including stopped ones. `ip` lists the addresses in the container's networks; with host
 * networking, the container uses the host's addresses.
 */
const container: Table = {
  name: 'docker-container',
  sources: [containerSource, networkSource],
  fields: ['name', 'state', 'ip', 'ipMasq', 'network', 'serviceName', 'image', 'ports'],
  types: { boolean: ['ipMasq'], list: ['ip', 'network', 'ports'] },
  keys: ['name'],
  parse([containers, networks]) {
    const byName = new Map(parseNetworks(networks).map((entry) => [getString(entry, 'Name')!, entry]))
    const rows = parseList(containers, containerSource, ['Id']).map((item) => {
      const attached = getAttachments(item)
      // Skip `--link` aliases such as `/app/db`.
      const primaryName = getStrings(item, 'Names').find((name) => name.lastIndexOf('/') <= 0)
      return {
        name: primaryName?.replace(/^\//, '') || getString(item, 'Id')!.slice(0, 12),
        state: getString(item, 'State') ?? null,
        ip: attached.flatMap(([, entry]) => formatAddresses(entry)).sort(),
        ipMasq: attached.some(([name]) => isMasqueraded(byName.get(name))),
        network: attached.map(([name]) => name).sort(),
        serviceName: getString(getObject(item, 'Labels'), 'com.docker.swarm.service.name') ?? null,
        image: getString(item, 'Image') ?? null,
        ports: [...new Set(getObjects(item, 'Ports').flatMap(formatPort))].sort(),
      }
    })
    return uniqueRows(['name'], rows)
  },
  shows: [
    {
      name: 'docker-container',
      usage: `show docker container [name <name>|image <image>|network <network>] ${TIME_ARGS_USAGE} [count] [json]`,
      summary: 'Docker containers with their addresses, networks and services',
      columns: [
        hostnameColumn,
        fieldColumn('Name', 'name'),
        fieldColumn('State', 'state', '-'),
        fieldColumn('IP', 'ip', '-'),
        fieldColumn('IP Masq', 'ipMasq'),
        fieldColumn('Network', 'network', '-'),
        fieldColumn('Service Name', 'serviceName', '-'),
        fieldColumn('Image', 'image', '-'),
        fieldColumn('Ports', 'ports', '-'),
        lastChangedColumn,
      ],
      filter(args) {
        const name = createNameFilter(args, 'name')
        const image = createNameFilter(args, 'image')
        const network = createNameFilter(args, 'network')
        return ({ row }) =>
          name(row.name) &&
          image(row.image) &&
          (stringArgument(args, 'network') === undefined || [row.network].flat().some(network))
      },
    },
  ],
}

function formatAddresses(attachment: JsonObject): string[] {
  return (
    [
      ['IPAddress', 'IPPrefixLen'],
      ['GlobalIPv6Address', 'GlobalIPv6PrefixLen'],
    ] as const
  ).flatMap(([address, length]) => {
    const text = getString(attachment, address)
    return text ? [`${text}/${getNumber(attachment, length) ?? ''}`] : []
  })
}

/** Formats a port as `docker ps` does: `5432->5432/tcp`, or `5432/tcp` if it is not published. */
function formatPort(port: JsonObject): string[] {
  const [privatePort, publicPort] = [getNumber(port, 'PrivatePort'), getNumber(port, 'PublicPort')]
  if (privatePort === undefined) return []
  return [
    `${publicPort === undefined ? '' : `${publicPort}->`}${privatePort}/${getString(port, 'Type') ?? 'tcp'}`,
  ]
}

const network: Table = {
  name: 'docker-network',
  sources: [networkSource, containerSource],
  fields: ['name', 'driver', 'scope', 'subnets', 'ipMasq', 'containers'],
  types: { integer: ['containers'], boolean: ['ipMasq'], list: ['subnets'] },
  keys: ['name'],
  parse([networks, containers]) {
    const running = parseList(containers, containerSource, ['Id']).filter(
      (entry) => getString(entry, 'State') === 'running',
    )
    const attachedNetworks = running.flatMap((entry) => getAttachments(entry).map(([name]) => name))
    const rows = parseNetworks(networks).map((item) => ({
      name: getString(item, 'Name')!,
      driver: getString(item, 'Driver') ?? null,
      scope: getString(item, 'Scope') ?? null,
      subnets: getObjects(getObject(item, 'IPAM'), 'Config').flatMap(
        (entry) => getString(entry, 'Subnet') ?? [],
      ),
      ipMasq: isMasqueraded(item),
      containers: attachedNetworks.filter((name) => name === getString(item, 'Name')).length,
    }))
    return uniqueRows(['name'], rows)
  },
  shows: [
    {
      name: 'docker-network',
      usage: `show docker network [<name>] ${TIME_ARGS_USAGE} [count] [json]`,
      summary: 'Docker networks and the number of running containers in each',
      columns: [
        hostnameColumn,
        fieldColumn('Name', 'name'),
        fieldColumn('Driver', 'driver', '-'),
        fieldColumn('Scope', 'scope', '-'),
        fieldColumn('Subnets', 'subnets', '-'),
        fieldColumn('IP Masq', 'ipMasq'),
        fieldColumn('Containers', 'containers', '0'),
        lastChangedColumn,
      ],
      filter: buildNameFilter,
    },
  ],
}

function buildNameFilter(args: QueryArguments): (stored: StoredRow) => boolean {
  const name = createNameFilter(args, 'name')
  return ({ row }) => name(row.name)
}

/** Swarm services, as reported by managers. `running` is null with older Docker versions. */
const dockerServiceTable: Table = {
  name: 'docker-service',
  sources: [serviceSource],
  fields: ['name', 'mode', 'running', 'wanted', 'image', 'ports'],
  types: { integer: ['running', 'wanted'], list: ['ports'] },
  keys: ['name'],
  parse([services]) {
    if (!services || isNotManagerResponse(services)) return []
    const rows = parseJsonObjects(services, serviceSource, ['ID']).map((item) => {
      const spec = getObject(item, 'Spec')
      const status = getObject(item, 'ServiceStatus')
      const [mode = null] = Object.keys(getObject(spec, 'Mode'))
      const replicas = getNumber(getObject(getObject(spec, 'Mode'), 'Replicated'), 'Replicas')
      const ports = getObjects(getObject(item, 'Endpoint'), 'Ports').flatMap((port) => {
        const [targetPort, publicPort] = [getNumber(port, 'TargetPort'), getNumber(port, 'PublishedPort')]
        return targetPort === undefined
          ? []
          : [`${publicPort ?? ''}->${targetPort}/${getString(port, 'Protocol') ?? 'tcp'}`]
      })
      return {
        name: getString(spec, 'Name') ?? getString(item, 'ID')!,
        mode: mode?.toLowerCase() ?? null,
        running: getNumber(status, 'RunningTasks') ?? null,
        wanted: getNumber(status, 'DesiredTasks') ?? replicas ?? null,
        image:
          getString(getObject(getObject(spec, 'TaskTemplate'), 'ContainerSpec'), 'Image')?.split('@')[0] ??
          null,
        ports: ports.sort(),
      }
    })
    return uniqueRows(['name'], rows)
  },
  shows: [
    {
      name: 'docker-service',
      usage: `show docker service [<name>] ${TIME_ARGS_USAGE} [count] [json]`,
      summary: 'Docker Swarm services with their running and desired replicas',
      columns: [
        hostnameColumn,
        fieldColumn('Name', 'name'),
        fieldColumn('Mode', 'mode', '-'),
        { header: 'Replicas', cell: ({ row }) => `${row.running ?? '?'}/${row.wanted ?? '?'}` },
        fieldColumn('Image', 'image', '-'),
        fieldColumn('Ports', 'ports', '-'),
        lastChangedColumn,
      ],
      filter: buildNameFilter,
    },
  ],
}

/** A node that is not a swarm manager returns an error message instead of a list. */
function isNotManagerResponse(output: string): boolean {
  const response = parseJsonOutput(output, serviceSource)
  const message =
    typeof response === 'object' && response !== null && 'message' in response && response.message
  return typeof message === 'string' && message.includes('swarm manager')
}

const dockerSummaryTable: Table = {
  name: 'docker-summary',
  sources: [infoSource],
  fields: ['version', 'installed', 'running', 'images', 'swarm'],
  types: { integer: ['installed', 'running', 'images'] },
  keys: ['version'],
  parse([info]) {
    if (!info) return []
    const item = getObject({ info: parseJsonOutput(info, infoSource) }, 'info')
    const version = getString(item, 'ServerVersion')
    if (version === undefined)
      throw unexpectedOutputError(infoSource, `expected a server version, got "${info.slice(0, 60)}"`)
    const swarm = getObject(item, 'Swarm')
    const role = swarm.ControlAvailable === true ? 'manager' : 'worker'
    return [
      {
        version,
        installed: getNumber(item, 'Containers') ?? null,
        running: getNumber(item, 'ContainersRunning') ?? null,
        images: getNumber(item, 'Images') ?? null,
        swarm: getString(swarm, 'LocalNodeState') === 'active' ? role : null,
      },
    ]
  },
  shows: [
    {
      name: 'docker-summary',
      usage: `show docker summary ${TIME_ARGS_USAGE} [count] [json]`,
      summary: 'Docker version and container counts per host',
      columns: [
        hostnameColumn,
        fieldColumn('Version', 'version'),
        fieldColumn('Installed', 'installed', '-'),
        fieldColumn('Running', 'running', '-'),
        fieldColumn('Images', 'images', '-'),
        fieldColumn('Swarm', 'swarm', '-'),
        lastChangedColumn,
      ],
    },
  ],
}

export const dockerTables: readonly Table[] = [dockerSummaryTable, container, network, dockerServiceTable]
