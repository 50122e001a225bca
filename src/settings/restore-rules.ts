import type { ScalarSetting } from './framework/scalar-setting.ts'
import { STORED_SETTINGS } from './registry.ts'
import { SCALAR_SETTINGS } from './scalar-settings.ts'

/**
 * What a restore does with one thing in the store:
 * - `replace`: the backup's takes its place.
 * - `merge`: the backup adds what is missing.
 * - `adopt`: a setting. The backup's is used if the cluster has none, or with `replace-settings`.
 * - `fill`: the backup's is used if the cluster has none, except in a drill.
 * - `keep`: it describes this cluster, so the backup's is dropped.
 * - `never`: the backup's is dropped, because it could grant access that has since been revoked.
 */
type RestoreRule = 'replace' | 'merge' | 'adopt' | 'fill' | 'keep' | 'never'

export interface RestoreItem {
  /** Its name in the plan. Several keys may share one. */
  readonly name: string
  readonly rule: RestoreRule
  /** Without the cluster's prefix. A final `*` matches the keys that no other item names. */
  readonly key: string
  /** Set if the item is this setting's field of the hash. */
  readonly scalar?: ScalarSetting
}

const declare = (rule: RestoreRule, name: string, ...keys: string[]): RestoreItem[] =>
  keys.map((key) => ({ name, rule, key }))

/** Lists everything in the store. Both the plan of a restore and store/lua/restore.lua follow this list. */
export function listRestoreItems(): RestoreItem[] {
  return [
    ...declare('replace', 'current state and change log', 'd:*', 'c:observed'),
    ...declare('replace', 'baseline', 'c:baseline'),
    ...declare('merge', 'hostname ownership', 'd:owners', 'd:unaccepted'),
    ...declare('merge', 'audit log', 'c:audit:*'),
    ...declare('adopt', 'notifier', 'c:settings'),
    ...declare('adopt', 'devices', 'c:devices'),
    ...declare('adopt', 'credentials', 'c:credentials'),
    ...declare('adopt', 'profiles', 'c:profiles'),
    ...declare('adopt', 'labels', 'c:labels'),
    ...declare('adopt', 'intent', 'c:intent'),
    ...declare('adopt', 'limits', 'c:limits'),
    ...declare('adopt', 'blueprint', 'c:blueprint'),
    ...STORED_SETTINGS.flatMap(({ restore, noun, key }) => declare(restore, noun, `c:${key}`)),
    ...SCALAR_SETTINGS.map((scalar) => ({
      name: scalar.name,
      rule: scalar.restore,
      key: 'c:cluster',
      scalar,
    })),
    ...declare('fill', 'recent statistics', 'd:stats'),
    ...declare('fill', 'notification log', 'c:notifications'),
    ...declare('fill', 'probe assignments', 'c:probes'),
    ...declare('fill', 'agent revocations', 'c:revoked'),
    ...declare('fill', "records of the servers' agents", 'c:server-agents'),
    ...declare('keep', 'servers and roles', 'c:cluster', 'c:roles', 'c:server-hosts'),
    ...declare('keep', 'failover history', 'c:events'),
    ...declare('keep', 'alerts and outages', 'c:alerting', 'c:alert-conditions'),
    ...declare('keep', 'delivery progress', 'c:cursors', 'c:audit-senders'),
    ...declare('keep', 'pollers', 'c:poller-key', 'd:pollers', 'd:triggers', 'd:reach', 'd:login-attempts'),
    ...declare('keep', 'custom checks', 'c:checks'),
    ...declare('never', 'enrollment-token', 'c:enrollment-tokens'),
    ...declare('never', 'audit-syslog', 'c:audit-state'),
    ...declare('never', 'agent logins and approvals', 'd:logins', 'd:asking', 'd:asking-n', 'c:departed'),
  ]
}
