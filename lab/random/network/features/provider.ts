import { getVersion, toDefaultPrefix } from '../draft.ts'
import { formatKernelRoute } from '../next-hops.ts'
import type { Feature } from './feature.ts'

export const UPLINK_PREFIXES = ['192.0.2.0/23', '2001:db8::/56'] as const

/** A router of another operator, without an agent. Its loopback stands for the Internet. */
export const provider: Feature = {
  name: 'provider',
  // The seed decides.
  share: 0,
  apply(draft) {
    const [router] = draft.shuffle('exit', draft.routers)
    const node = draft.addNode('isp', 99, 'provider', ['198.51.100.1', '2001:db8:1::1'])
    const { members } = draft.addSubnet('uplink', 'uplink', UPLINK_PREFIXES, [
      [router!, 'swp50'],
      [node, 'eth1'],
    ])
    const inner = members[0]!
    const outer = members[1]!
    for (const prefix of draft.selectVersions(['10.0.0.0/10', 'fd00::/16'])) {
      const version = getVersion(prefix)
      router!.routes.push(formatKernelRoute(toDefaultPrefix(version), [{ near: inner, far: outer }]))
      if (version === 6 || !draft.has('nat'))
        node.routes.push(formatKernelRoute(prefix, [{ near: outer, far: inner }]))
    }
  },
}
