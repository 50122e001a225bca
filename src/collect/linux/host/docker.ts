import { isJsonObject } from '../../../base/text/parse/json.ts'
import {
  type JsonObject,
  POLL_EVERY_OTHER_CYCLE,
  type TableSource,
  type UnixHttpSource,
} from '../../../tables/core/source-definitions.ts'
import {
  dockerContainerTable,
  dockerNetworkTable,
  dockerServiceTable,
  dockerSummaryTable,
} from '../../../tables/host/docker.ts'
import { parseJsonObjects, parseJsonOutput, unexpectedOutputError } from '../core/json.ts'
import { getNumber, getObject, getObjectList, getString, getStringList } from '../core/json-getters.ts'
import { defineLinuxTable, whenAllSilent } from '../core/linux-table.ts'

/** Excludes exec events, which health checks cause every few seconds. */
const EVENT_FILTERS = {
  type: ['container', 'network', 'service'],
  event: [
    ...['create', 'start', 'die', 'destroy', 'remove', 'rename', 'update'],
    ...['pause', 'unpause', 'connect', 'disconnect'],
  ],
}
const eventsPath = `/events?filters=${encodeURIComponent(JSON.stringify(EVENT_FILTERS))}`

const dockerSource = (path: string): UnixHttpSource => ({
  kind: 'socket',
  name: 'docker',
  socket: '/run/docker.sock',
  pidFile: '/run/docker.pid',
  path,
  eventsPath,
  triggers: [],
  ...POLL_EVERY_OTHER_CYCLE,
})
const containerSource = dockerSource('/containers/json?all=1')
const networkSource = dockerSource('/networks')
const serviceSource = dockerSource('/services?status=true')
const infoSource = dockerSource('/info')

/** Parses a Docker list response. The list is empty if Docker is stopped or not installed. */
function parseList(output: string | undefined, source: TableSource, requiredField: string): JsonObject[] {
  // Go encodes an empty list that was never allocated as null.
  return output && output.trim() !== 'null' ? parseJsonObjects(output, source, [requiredField]) : []
}

const parseNetworks = (output: string | undefined) => parseList(output, networkSource, 'Name')

/** Bridge networks masquerade outgoing traffic unless they are internal or have the option disabled. */
function isMasqueraded(network: JsonObject | undefined): boolean {
  if (!network || getString(network, 'Driver') !== 'bridge' || network.Internal === true) return false
  return getObject(network, 'Options')['com.docker.network.bridge.enable_ip_masquerade'] !== 'false'
}

/** Returns a container's networks, each with its endpoint settings. */
function getAttachments(container: JsonObject): [string, JsonObject][] {
  const networks = getObject(getObject(container, 'NetworkSettings'), 'Networks')
  return Object.keys(networks).map((name) => [name, getObject(networks, name)])
}

const containerTable = defineLinuxTable(dockerContainerTable, {
  sources: [containerSource, networkSource],
  findUnanswered: whenAllSilent('host'),
  parse([containers, networks]) {
    const byName = new Map(parseNetworks(networks).map((entry) => [getString(entry, 'Name')!, entry]))
    return parseList(containers, containerSource, 'Id').map((item) => {
      const attached = getAttachments(item)
      // Skip `--link` aliases such as `/app/db`.
      const primaryName = getStringList(item, 'Names').find((name) => name.lastIndexOf('/') <= 0)
      return {
        name: primaryName?.replace(/^\//, '') || getString(item, 'Id')!.slice(0, 12),
        state: getString(item, 'State') ?? null,
        ip: attached.flatMap(([, entry]) => formatAddresses(entry)).sort(),
        ipMasq: attached.some(([name]) => isMasqueraded(byName.get(name))),
        network: attached.map(([name]) => name).sort(),
        serviceName: getString(getObject(item, 'Labels'), 'com.docker.swarm.service.name') ?? null,
        image: getString(item, 'Image') ?? null,
        ports: [...new Set(getObjectList(item, 'Ports').flatMap(formatPort))].sort(),
      }
    })
  },
})

function formatAddresses(attachment: JsonObject): string[] {
  const fields = { IPAddress: 'IPPrefixLen', GlobalIPv6Address: 'GlobalIPv6PrefixLen' }
  return Object.entries(fields).flatMap(([address, length]) => {
    const text = getString(attachment, address)
    return text ? [`${text}/${getNumber(attachment, length) ?? ''}`] : []
  })
}

/** Formats a port as `docker ps` does: `5432->5432/tcp`, or `5432/tcp` if it is not published. */
function formatPort(port: JsonObject): string[] {
  const privatePort = getNumber(port, 'PrivatePort')
  const publicPort = getNumber(port, 'PublicPort')
  if (privatePort === undefined) return []
  const published = publicPort === undefined ? '' : `${publicPort}->`
  return [`${published}${privatePort}/${getString(port, 'Type') ?? 'tcp'}`]
}

const networkTable = defineLinuxTable(dockerNetworkTable, {
  sources: [networkSource, containerSource],
  findUnanswered: whenAllSilent('host'),
  parse([networks, containers]) {
    const running = parseList(containers, containerSource, 'Id').filter(({ State }) => State === 'running')
    const attachedNetworks = running.flatMap((entry) => getAttachments(entry).map(([name]) => name))
    return parseNetworks(networks).map((item) => ({
      name: getString(item, 'Name')!,
      driver: getString(item, 'Driver') ?? null,
      scope: getString(item, 'Scope') ?? null,
      subnets: getObjectList(getObject(item, 'IPAM'), 'Config').flatMap(
        (ip) => getString(ip, 'Subnet') ?? [],
      ),
      ipMasq: isMasqueraded(item),
      containers: attachedNetworks.filter((name) => name === getString(item, 'Name')).length,
    }))
  },
})

const serviceTable = defineLinuxTable(dockerServiceTable, {
  sources: [serviceSource],
  findUnanswered: whenAllSilent('host'),
  parse([services]) {
    if (!services || isNotManagerResponse(services)) return []
    return parseList(services, serviceSource, 'ID').map((item) => {
      const spec = getObject(item, 'Spec')
      const status = getObject(item, 'ServiceStatus')
      const [mode = null] = Object.keys(getObject(spec, 'Mode'))
      const replicas = getNumber(getObject(getObject(spec, 'Mode'), 'Replicated'), 'Replicas')
      const image = getString(getObject(getObject(spec, 'TaskTemplate'), 'ContainerSpec'), 'Image')
      const ports = getObjectList(getObject(item, 'Endpoint'), 'Ports').flatMap((port) => {
        const targetPort = getNumber(port, 'TargetPort')
        const publicPort = getNumber(port, 'PublishedPort')
        if (targetPort === undefined) return []
        return [`${publicPort ?? ''}->${targetPort}/${getString(port, 'Protocol') ?? 'tcp'}`]
      })
      return {
        name: getString(spec, 'Name') ?? getString(item, 'ID')!,
        mode: mode?.toLowerCase() ?? null,
        running: getNumber(status, 'RunningTasks') ?? null,
        wanted: getNumber(status, 'DesiredTasks') ?? replicas ?? null,
        image: image?.split('@')[0] ?? null,
        ports: ports.sort(),
      }
    })
  },
})

/** A node that is not a swarm manager returns an error message instead of a list. */
function isNotManagerResponse(output: string): boolean {
  const response = parseJsonOutput(output, serviceSource)
  return isJsonObject(response) && (getString(response, 'message') ?? '').includes('swarm manager')
}

const summaryTable = defineLinuxTable(dockerSummaryTable, {
  sources: [infoSource],
  findUnanswered: whenAllSilent('host'),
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
})

export const linuxDockerTables = [summaryTable, containerTable, networkTable, serviceTable]
