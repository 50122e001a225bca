import { UNDO_KEY_PREFIX } from '../protocol/checks/baseline.ts'
import { acceptanceSetting } from './acceptances/schema.ts'
import type { ScalarSetting } from './framework/scalar-setting.ts'
import { TRACE_RULE_PREFIX } from './intent/schema.ts'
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
  /** Set if two settings share the hash. This one has the values that contain `marker`, or the others. */
  readonly part?: { readonly marker: string; readonly isMarked: boolean }
  /** A record comes with the backup's baseline if that has a row under this prefix and the record's name. */
  readonly baselinePrefix?: string
}

/** Returns the fields of an item's hash that belong to the item. */
export function selectPart({ part }: RestoreItem, hash: Record<string, string>): Record<string, string> {
  if (!part) return hash
  return Object.fromEntries(
    Object.entries(hash).filter(([, text]) => text.includes(part.marker) === part.isMarked),
  )
}

const declare = (rule: RestoreRule, name: string, ...keys: string[]): RestoreItem[] =>
  keys.map((key) => ({ name, rule, key }))

/** Declares two settings in one hash, each of which is adopted whether or not the cluster has the other. */
const share = (
  key: string,
  marker: string,
  marked: string,
  other: Pick<RestoreItem, 'name' | 'baselinePrefix'>,
): RestoreItem[] => [
  { ...other, rule: 'adopt', key, part: { marker, isMarked: false } },
  { name: marked, rule: 'adopt', key, part: { marker, isMarked: true } },
]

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
    ...share('c:intent', `"name":"${TRACE_RULE_PREFIX}`, 'scheduled traces', { name: 'intent' }),
    ...declare('adopt', 'limits', 'c:limits'),
    ...declare('adopt', 'blueprint', 'c:blueprint'),
    ...STORED_SETTINGS.flatMap(({ restore, noun, key }) =>
      key === acceptanceSetting.key
        ? share(`c:${key}`, '"kind":"pattern"', 'suppression', {
            name: noun,
            baselinePrefix: UNDO_KEY_PREFIX,
          })
        : declare(restore, noun, `c:${key}`),
    ),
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
