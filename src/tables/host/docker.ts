import {
  fieldColumn,
  fieldColumns,
  hostnameColumn,
  lastChangedColumn,
  optionalColumns,
} from '../core/columns.ts'
import { createNameFilter, stringArgument, TIME_ARGS_USAGE } from '../core/filters.ts'
import type { QueryArguments, StoredRow, Table } from '../core/table.ts'

/**
 * Docker containers, including stopped ones. `ip` lists the addresses in the container's networks; with host
 * networking, the container uses the host's addresses.
 */
export const dockerContainerTable: Table = {
  name: 'docker-container',
  fields: ['name', 'state', 'ip', 'ipMasq', 'network', 'serviceName', 'image', 'ports'],
  types: { boolean: ['ipMasq'], list: ['ip', 'network', 'ports'] },
  keys: ['name'],
  shows: [
    {
      name: 'docker-container',
      usage: `show docker container [name <name>|image <image>|network <network>] ${TIME_ARGS_USAGE} [count] [json]`,
      summary: 'Docker containers with their addresses, networks and services',
      columns: [
        hostnameColumn,
        ...fieldColumns('Name'),
        ...optionalColumns('State', 'IP'),
        ...fieldColumns('IP Masq'),
        ...optionalColumns('Network', 'Service Name', 'Image', 'Ports'),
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

export const dockerNetworkTable: Table = {
  name: 'docker-network',
  fields: ['name', 'driver', 'scope', 'subnets', 'ipMasq', 'containers'],
  types: { integer: ['containers'], boolean: ['ipMasq'], list: ['subnets'] },
  keys: ['name'],
  shows: [
    {
      name: 'docker-network',
      usage: `show docker network [<name>] ${TIME_ARGS_USAGE} [count] [json]`,
      summary: 'Docker networks and the number of running containers in each',
      columns: [
        hostnameColumn,
        ...fieldColumns('Name'),
        ...optionalColumns('Driver', 'Scope', 'Subnets'),
        ...fieldColumns('IP Masq'),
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
export const dockerServiceTable: Table = {
  name: 'docker-service',
  fields: ['name', 'mode', 'running', 'wanted', 'image', 'ports'],
  types: { integer: ['running', 'wanted'], list: ['ports'] },
  keys: ['name'],
  shows: [
    {
      name: 'docker-service',
      usage: `show docker service [<name>] ${TIME_ARGS_USAGE} [count] [json]`,
      summary: 'Docker Swarm services with their running and desired replicas',
      columns: [
        hostnameColumn,
        ...fieldColumns('Name'),
        ...optionalColumns('Mode'),
        { header: 'Replicas', cell: ({ row }) => `${row.running ?? '?'}/${row.wanted ?? '?'}` },
        ...optionalColumns('Image', 'Ports'),
        lastChangedColumn,
      ],
      filter: buildNameFilter,
    },
  ],
}

export const dockerSummaryTable: Table = {
  name: 'docker-summary',
  fields: ['version', 'installed', 'running', 'images', 'swarm'],
  types: { integer: ['installed', 'running', 'images'] },
  keys: ['version'],
  shows: [
    {
      name: 'docker-summary',
      usage: `show docker summary ${TIME_ARGS_USAGE} [count] [json]`,
      summary: 'Docker version and container counts per host',
      columns: [
        hostnameColumn,
        ...fieldColumns('Version'),
        ...optionalColumns('Installed', 'Running', 'Images', 'Swarm'),
        lastChangedColumn,
      ],
    },
  ],
}

export const dockerTables = [dockerSummaryTable, dockerContainerTable, dockerNetworkTable, dockerServiceTable]
