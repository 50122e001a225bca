/** Grows the rules of one real kube-proxy to those of a large cluster, by repeating its kinds of service. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { writeIptablesRules } from '../../src/tables/l3/kube-proxy/iptables.ts'
import { writeNftablesRules } from '../../src/tables/l3/kube-proxy/nftables.ts'
import type { ServiceAddress } from '../../src/tables/l3/kube-proxy/service-rules.ts'

const SERVICE_COUNT = 5000
const ENDPOINTS_PER_SERVICE = 3
const SERVICES_PER_LOAD_BALANCER = 20

/** Gives one in 20 services a load balancer and a node port. */
export function listServices(toEndpoint: (n: number) => string): ServiceAddress[] {
  return Array.from({ length: SERVICE_COUNT }, (_, i) => i).flatMap((i) => {
    const internal: ServiceAddress = {
      ...{ name: `default/svc-${i}:http`, type: 'cluster-ip', family: 'ip' },
      ...{ address: `10.97.${i >> 8}.${i & 255}`, protocol: 'tcp', port: 80 },
      endpoints: Array.from({ length: ENDPOINTS_PER_SERVICE }, (_, n) =>
        toEndpoint(i * ENDPOINTS_PER_SERVICE + n),
      ),
      ...{ trafficPolicy: 'cluster', localEndpoints: null, shape: { pods: '10.244.0.0/16' } },
    }
    const n = i / SERVICES_PER_LOAD_BALANCER
    if (!Number.isInteger(n)) return internal
    return [
      { ...internal, type: 'load-balancer', address: `203.0.113.${n + 1}` },
      { ...internal, type: 'node-port', address: null, port: 33_000 + n },
      // Its version of the service's chain replaces theirs.
      internal,
    ]
  })
}

/** The bundle of the benchmarks is in `dist`. */
const readRecording = (name: string) =>
  readFileSync(join(import.meta.dirname, '../test/fixtures/kube-proxy', name), 'utf8')

const listChains = (write: typeof writeIptablesRules, services: readonly ServiceAddress[]) => [
  ...new Map(services.flatMap((service) => [...write(service).chains])),
]

/** Returns the lines of `iptables-restore` that create or replace the chains of these services. */
export function formatIptablesChains(services: readonly ServiceAddress[]): string {
  const chains = listChains(writeIptablesRules, services)
  return [
    ...chains.map(([name]) => `:${name} - [0:0]\n`),
    ...chains.flatMap(([name, rules]) => rules.map((text) => `[0:0] -A ${name} ${text}\n`)),
  ].join('')
}

/** Leaves out the rules with `nfacct`, whose counters only kube-proxy creates. */
export function formatIptablesSave(services: readonly ServiceAddress[]): string {
  const entries = services
    .flatMap((service) => writeIptablesRules(service).entries)
    .map(([list, text]) => `[0:0] -A ${list.split(' ')[1]} ${text}\n`)
  return readRecording('iptables-save.txt')
    .replace(/^.*nfacct.*\n/gm, '')
    .replace(/^(?=.*kubernetes service nodeports)/m, () => formatIptablesChains(services) + entries.join(''))
}

/** Returns the commands of `nft -f` that create or replace the chains of these services. */
export function formatNftablesChains(services: readonly ServiceAddress[]): string {
  return listChains(writeNftablesRules, services)
    .flatMap(([name, rules]) => [
      ...['add', 'flush'].map((verb) => `${verb} chain ip kube-proxy ${name}\n`),
      ...rules.map((text) => `add rule ip kube-proxy ${name} ${text}\n`),
    ])
    .join('')
}

export function formatNftablesScript(services: readonly ServiceAddress[]): string {
  const elements = services
    .flatMap((service) => writeNftablesRules(service).entries)
    .map(([list, text]) => `add element ip kube-proxy ${list} { ${text} }\n`)
  return readRecording('nftables-ip.txt') + formatNftablesChains(services) + elements.join('')
}
