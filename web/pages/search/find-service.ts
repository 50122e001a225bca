import { pluralize } from '../../../src/base/text/format/plurals-and-periods.ts'
import {
  type Answer,
  type Finding,
  linkHost,
  linkQuery,
  linkSearch,
  listPhrases,
  listUnique,
  phrase,
} from './finding.ts'
import { toChangeEntries } from './history.ts'
import type { KubeServiceRow, SearchReader } from './reader.ts'

/** Finds a Kubernetes service. Without a port's name, it finds all its ports. */
export async function findService(text: string, reader: SearchReader): Promise<Finding> {
  const params = { name: text.includes(':') ? text : `${text}*` }
  const isWanted = ({ name }: KubeServiceRow) => name === text || name.startsWith(`${text}:`)
  const rows = (await reader.read('kube-services', params)).filter(isWanted)
  const names = listUnique(rows.map(({ name }) => name))
  return {
    answers: names.map((name) => answerService(rows.filter((row) => row.name === name))),
    evidence: [
      {
        title: 'Rules of kube-proxy',
        headers: ['Node', 'Service', 'Type', 'Address', 'Port', 'Endpoints'],
        rows: rows.map(({ hostname, name, type, address, protocol, port, endpoints }) => [
          linkHost(hostname),
          name,
          type,
          address === null ? '' : linkSearch(address),
          `${protocol}/${port}`,
          listPhrases(endpoints),
        ]),
        source: linkQuery('kube-services', params),
      },
    ],
    links: names.map((to) => ({ text: `Trace to ${to}`, path: '/trace', params: { to } })),
    async readHistory(past) {
      const changes = await past.readChanges('kube-services', params)
      return toChangeEntries(
        changes.filter(({ before, after }) => isWanted((after ?? before)!)),
        ({ hostname, name, type }) => phrase`${name} (${type}) on ${linkHost(hostname)}`,
        { endpoints: 'endpoints', port: 'port' },
      )
    },
  }
}

/** @param rows those of one port */
function answerService(rows: readonly KubeServiceRow[]): Answer {
  const addresses = listUnique(rows.flatMap(({ address }) => address ?? [])).map((ip) => linkSearch(ip))
  const endpoints = listUnique(rows.flatMap((row) => row.endpoints))
  const nodes = pluralize(listUnique(rows.map(({ hostname }) => hostname)).length, 'node')
  const served = endpoints.length > 0 ? pluralize(endpoints.length, 'endpoint') : 'no endpoints'
  return {
    level: endpoints.length > 0 ? undefined : 'warning',
    headline: phrase`${rows[0]!.name} is a Kubernetes service with ${served}`,
    details: [phrase`${nodes} with rules for ${listPhrases(addresses)}`],
  }
}

/** Names the services that have an IP address, or an endpoint on it. */
export async function findServiceAddress(ip: string, reader: SearchReader): Promise<Answer[]> {
  const owners = await reader.read('resolve', { addresses: ip })
  return owners.flatMap(({ service, role }) =>
    service
      ? {
          headline: phrase`${ip} is an ${role!} of the Kubernetes service ${linkSearch(service)}`,
          details: [],
        }
      : [],
  )
}
