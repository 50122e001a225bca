import { IS_IN_GUEST } from '../guest/environment.ts'
import { getVersion } from '../network/draft.ts'
import type { Candidate, ChangeFamily, NodeInspector } from './candidate.ts'
import { toAddedRule } from './ruleset.ts'

/** Each reaches some of the endpoints of a network, and the last usually all. */
const LOW_TTLS = [2, 3, 4, 8]
const DEFAULT_TTL = 64

/** Lowers the TTL that a node sends with, or drops the packets that have come far. */
export const ttlChanges: ChangeFamily = {
  name: 'ttl',
  weight: 5,
  isExtended: true,
  async list(inspector) {
    const versions = [...new Set(inspector.node.endpoints.map(getVersion))]
    const lists = versions.map(async (version) => [
      ...listSettingChanges(version),
      ...(await listRouteChanges(inspector, version)),
      ...(IS_IN_GUEST ? [] : [createFilter(version)]),
    ])
    return (await Promise.all(lists)).flat()
  },
}

function listSettingChanges(version: 4 | 6): Candidate[] {
  const files = `/proc/sys/net/${version === 4 ? 'ipv4/ip_default_ttl' : 'ipv6/conf/*/hop_limit'}`
  const set = (ttl: number) => `for file in ${files}; do echo ${ttl} >$file; done`
  return LOW_TTLS.map((ttl) => ({
    summary: `set ${files} to ${ttl}`,
    apply: set(ttl),
    undo: set(DEFAULT_TTL),
  }))
}

async function listRouteChanges({ read }: NodeInspector, version: 4 | 6): Promise<Candidate[]> {
  const routes = await read(`ip -${version} route show default proto boot`)
  const route = /^default via \S+ dev (?!eth0)\S+/.exec(routes)?.[0]
  if (route === undefined) return []
  return LOW_TTLS.map((ttl) => ({ apply: `ip -${version} route replace ${route} hoplimit ${ttl}`, undo: '' }))
}

function createFilter(version: 4 | 6): Candidate {
  const rule = `${version === 4 ? 'ip ttl' : 'ip6 hoplimit'} < ${DEFAULT_TTL - 1} drop`
  return toAddedRule('forward', rule)
}
