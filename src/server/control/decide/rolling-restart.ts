import { controllerReasons } from '../../../model/messages/controller-reasons.ts'
import { PROTOCOL } from '../../../model/protocol/version.ts'
import type { Reports } from './cluster-facts.ts'
import type { Decision, View } from './types.ts'

/**
 * What runs here with the settings of another version is restarted with those of this one, as is a
 * Sentinel that was started by somebody else. Only while all servers are there and in order, and one server
 * after the other: an upgrade of the packages costs no failover and no write. A master's Redis goes on until
 * another is the master.
 */
export function renew(
  { mine, self }: View,
  members: Reports,
  order: readonly string[],
): Decision | undefined {
  if (mine.sentinel?.slow) {
    return {
      action: { do: 'hasten-sentinel' },
      why: controllerReasons.create('sentinel-slow'),
    }
  }
  const due = (ip: string) => {
    const report = members.get(ip)
    if (report?.outdated?.includes('sentinel')) return 'sentinel'
    return report?.outdated?.includes('redis') && report.redis?.role === 'replica' ? 'redis' : undefined
  }
  const what = due(self)
  if (what === undefined || order.find((ip) => due(ip) !== undefined) !== self) return undefined
  if (!order.every((ip) => isInOrder(members, order, ip))) return undefined
  const why = controllerReasons.create('settings-outdated', { service: what })
  return { action: { do: what === 'redis' ? 'stop-redis' : 'stop-sentinel' }, why }
}

/**
 * A master of build f0105f5 hands over by logging in to its successor's Redis, so in an upgrade the servers
 * that are new already let it, and no longer than that: once all members are there, and none is so old, it
 * may not.
 */
export function letFormerIn(
  { mine }: View,
  members: Reports,
  order: readonly string[],
): Decision | undefined {
  // What f0105f5 started knows that log-in as its administrator's.
  if (mine.outdated?.includes('redis')) return undefined
  const former = [...members.values()].find(({ protocol }) => protocol < PROTOCOL.localAdministration)
  const lets = mine.redis?.letsFormerIn === true
  if (former && !lets) {
    const why = controllerReasons.create('former-let-in', { server: former.ip })
    return { action: { do: 'let-former-in', really: true }, why }
  }
  if (former || !lets || members.size < order.length) return undefined
  const why = controllerReasons.create('former-shut-out')
  return { action: { do: 'let-former-in', really: false }, why }
}

function isInOrder(members: Reports, order: readonly string[], ip: string): boolean {
  const { redis, sentinel } = members.get(ip) ?? {}
  if (!redis || redis.loading || redis.staged || !sentinel?.quorum) return false
  if (sentinel.failover || sentinel.masterDown || sentinel.tilt) return false
  return redis.role === 'master' ? redis.replicas.length === order.length - 1 : redis.linkUp
}
