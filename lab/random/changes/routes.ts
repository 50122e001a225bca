import { appendVrf, getVersion, offsetIp, toHostPrefix } from '../network/draft.ts'
import type { IpVersion } from '../network/plan.ts'
import { type Candidate, type ChangeFamily, type NodeInspector, readJson } from './candidate.ts'

interface KernelHop {
  readonly gateway?: string
  readonly via?: { readonly host: string }
  readonly dev?: string
  readonly flags?: readonly string[]
}

interface KernelRoute extends KernelHop {
  readonly dst: string
  readonly type?: string
  readonly table?: string
  readonly protocol?: string
  readonly metric?: number
  readonly prefsrc?: string
  readonly nexthops?: readonly KernelHop[]
}

/** A VRF's table also holds the routes that are otherwise in the table `local`. */
const LOCAL_TYPES = ['local', 'broadcast', 'anycast', 'multicast']

function formatHop({ gateway, via, dev, flags = [] }: KernelHop): string {
  const target = via ? `via inet6 ${via.host} ` : gateway ? `via ${gateway} ` : ''
  return `${target}dev ${dev}${flags.includes('onlink') ? ' onlink' : ''}`
}

export const routeChanges: ChangeFamily = {
  name: 'route',
  weight: 22,
  async list(inspector) {
    const remoteVersions = inspector.remoteEndpoints.map(getVersion)
    const versions = inspector.node.endpoints.map(getVersion).filter((one) => remoteVersions.includes(one))
    return (await Promise.all(versions.map((version) => listRouteChanges(inspector, version)))).flat()
  },
}

async function listRouteChanges(inspector: NodeInspector, version: IpVersion): Promise<Candidate[]> {
  const { random, remoteEndpoints } = inspector
  const ip = `ip -${version} route`
  const routes = (await readJson<KernelRoute>(inspector, `ip -j -${version} route show table all`)).filter(
    ({ table, type = '', dst, dev }) =>
      table !== 'local' && !LOCAL_TYPES.includes(type) && dev !== 'eth0' && !dst.startsWith('fe80:'),
  )
  const hops = routes.flatMap((route) => route.nexthops ?? (route.gateway || route.via ? [route] : []))
  const pickHop = () => (hops.length > 0 ? [formatHop(random.pick(hops))] : [])
  const toScript = (verb: string, key: string, target: string) =>
    /^\w+$/.test(target) ? `${ip} ${verb} ${target} ${key}` : `${ip} ${verb} ${key} ${target}`
  const add = (key: string, target: string) => ({
    apply: toScript('add', key, target),
    undo: toScript('del', key, target),
  })
  const changes = routes.flatMap((route): Candidate[] => {
    const { dst, type, table, protocol = 'boot', metric = 0, prefsrc, nexthops } = route
    const place = table ? `${dst} table ${table}` : dst
    const key = metric ? `${place} metric ${metric}` : place
    const hop = nexthops?.[0] ?? route
    const targets = [
      random.pick(['blackhole', 'unreachable', 'prohibit']),
      ...pickHop().filter((other) => other !== formatHop(route)),
      ...(hop.gateway ? [`dev ${hop.dev}`, formatHop({ ...hop, gateway: offsetIp(hop.gateway, 7) })] : []),
    ]
    // FRR would put its route back, so a better one goes in front of it.
    if (protocol !== 'boot' && protocol !== 'kernel')
      return targets.map((one) => add(`${place} metric 1`, one))
    const original = type ?? nexthops?.map((one) => `nexthop ${formatHop(one)}`).join(' ') ?? formatHop(route)
    const undo = toScript('replace', `${key} proto ${protocol}${prefsrc ? ` src ${prefsrc}` : ''}`, original)
    const scripts = [`${ip} del ${key}`, ...targets.map((target) => toScript('replace', key, target))]
    return scripts.map((apply) => ({ apply, undo }))
  })
  const remote = toHostPrefix(random.pick(remoteEndpoints.filter((one) => getVersion(one) === version)))
  return [
    ...changes,
    ...['blackhole', ...pickHop()].map((target) =>
      add(appendVrf(`${remote} metric 1`, inspector.node), target),
    ),
  ]
}
