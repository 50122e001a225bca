import { fieldColumn, toColumns } from '../core/columns.ts'
import { COMMON_QUERY_USAGE, createNameFilter, filterByName, getStringArgument } from '../core/filters.ts'
import type { Table } from '../core/table.ts'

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
      usage: `show docker container [name <name>|image <image>|network <network>] ${COMMON_QUERY_USAGE}`,
      summary: 'Docker containers with their addresses, networks and services',
      columns: toColumns(
        'Hostname',
        'Name',
        'State?',
        'IP?',
        'IP Masq',
        'Network?',
        'Service Name?',
        'Image?',
        'Ports?',
        'Last Changed',
      ),
      filter(args) {
        const name = createNameFilter(args, 'name')
        const image = createNameFilter(args, 'image')
        const network = createNameFilter(args, 'network')
        return ({ row }) =>
          name(row.name) &&
          image(row.image) &&
          (getStringArgument(args, 'network') === undefined || [row.network].flat().some(network))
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
      usage: `show docker network [<name>] ${COMMON_QUERY_USAGE}`,
      summary: 'Docker networks and the number of running containers in each',
      columns: toColumns(
        'Hostname',
        'Name',
        'Driver?',
        'Scope?',
        'Subnets?',
        'IP Masq',
        fieldColumn('Containers', 'containers', '0'),
        'Last Changed',
      ),
      filter: filterByName('name', 'name'),
    },
  ],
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
      usage: `show docker service [<name>] ${COMMON_QUERY_USAGE}`,
      summary: 'Docker Swarm services with their running and desired replicas',
      columns: toColumns(
        'Hostname',
        'Name',
        'Mode?',
        { header: 'Replicas', cell: ({ row }) => `${row.running ?? '?'}/${row.wanted ?? '?'}` },
        'Image?',
        'Ports?',
        'Last Changed',
      ),
      filter: filterByName('name', 'name'),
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
      usage: `show docker summary ${COMMON_QUERY_USAGE}`,
      summary: 'Docker version and container counts per host',
      columns: toColumns(
        'Hostname',
        'Version',
        'Installed?',
        'Running?',
        'Images?',
        'Swarm?',
        'Last Changed',
      ),
    },
  ],
}

export const dockerTables = [dockerSummaryTable, dockerContainerTable, dockerNetworkTable, dockerServiceTable]
