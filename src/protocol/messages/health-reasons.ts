import { z } from 'zod'
import { formatAge } from '../../base/text/format/duration.ts'
import { blockedPathsSchema, formatBlockedPaths } from '../values/blocked-paths.ts'
import { formatEngine, storeEngineSchema } from '../values/engine.ts'
import { numberFactSchema, optionalField, safeNameSchema, safeTextSchema } from '../values/schemas.ts'
import { type CatalogValue, defineCatalog, defineMessage, fixedMessage } from './catalog.ts'
import { controllerReasons } from './controller-reasons.ts'
import { describeLostSecret, secretOwnerFields } from './lost-secrets.ts'
import { formatSyncProgress, serverStatuses } from './server-status.ts'

/** Says what to do about a channel that no server can deliver to. */
export const adviseOnChannel = (name: string): string =>
  `repair the receiver or the channel's settings, then run: netq test channel ${name}`

const formatSeconds = (seconds: number) => formatAge(Math.round(seconds * 1000))
/** An absent `server` means the local server. */
const server = { server: optionalField(safeNameSchema) }
const serverLabel = (f: { readonly server?: string | undefined }) => f.server ?? 'this server'
const rejectsWrites = (cause: string) =>
  defineMessage(server, (f) => `${serverLabel(f)} is the master but rejects writes: ${cause}`)

/** The reasons given by the health endpoints and `netq config ts check`. Messages have no final period. */
export const healthReasons = defineCatalog({
  // Control loop.
  'first-round-open': defineMessage(
    { seconds: numberFactSchema },
    (f) => `the control loop has not completed its first iteration ${formatSeconds(f.seconds)} after startup`,
  ),
  'last-round': defineMessage(
    { seconds: numberFactSchema },
    (f) => `the control loop last ran ${formatSeconds(f.seconds)} ago`,
  ),
  'not-looked': defineMessage(
    { seconds: optionalField(numberFactSchema) },
    (f) =>
      `the control loop has no recent status for this server${f.seconds === undefined ? '' : ` (last checked ${formatSeconds(f.seconds)} ago)`}`,
  ),

  // Local Redis.
  'redis-silent': defineMessage({ problem: safeTextSchema }, (f) => f.problem),
  'redis-stopped': fixedMessage('Redis is not running'),
  'redis-loading': fixedMessage('Redis is loading its data'),
  'redis-answers': defineMessage({ role: safeNameSchema }, (f) => `Redis is up (role: ${f.role})`),
  'is-master': fixedMessage('this server is the master'),
  'is-replica': defineMessage(
    { master: optionalField(safeNameSchema) },
    (f) => `this server is a replica${f.master === undefined ? '' : ` of ${f.master}`}`,
  ),
  'follows-nobody': fixedMessage('this server is a replica, but no master is known'),
  copying: defineMessage(
    { master: safeNameSchema, percent: numberFactSchema, bytes: optionalField(numberFactSchema) },
    (f) => `this server is syncing from ${f.master} (${formatSyncProgress(f.percent, f.bytes)})`,
  ),
  'sync-failed': defineMessage(
    server,
    (f) =>
      `${serverLabel(f)} cannot load the master's full sync. If the master runs a newer Redis or Valkey, install that version on ${serverLabel(f)}. Its Redis log has the cause`,
  ),
  'link-down': defineMessage(
    { master: safeNameSchema },
    (f) => `the replication link to ${f.master} is down`,
  ),
  'copy-unmarked': defineMessage(
    { master: safeNameSchema },
    (f) => `no heartbeat from the master ${f.master} has been replicated yet`,
  ),
  'copy-old': defineMessage(
    { seconds: numberFactSchema, allowedSeconds: numberFactSchema },
    (f) => `replication lag is up to ${f.seconds.toFixed(1)} s, above the limit of ${f.allowedSeconds} s`,
  ),
  'copy-in-time': defineMessage(
    { master: safeNameSchema, seconds: numberFactSchema },
    (f) => `this server is a replica of ${f.master}; replication lag is at most ${f.seconds.toFixed(1)} s`,
  ),

  // Write availability.
  'takes-writes': defineMessage(server, (f) => `${serverLabel(f)} is the master and accepts writes`),
  'disk-full': rejectsWrites('its disk is full or failing'),
  'memory-full': rejectsWrites('its memory is full'),
  'replicas-gone': rejectsWrites('no replica is connected'),
  'first-mark-due': defineMessage(
    server,
    (f) => `${serverLabel(f)} is the master but has not written its first heartbeat yet`,
  ),
  'writes-stopped': defineMessage(
    { ...server, seconds: numberFactSchema },
    (f) =>
      `${serverLabel(f)} is the master, but its last successful write was ${formatSeconds(f.seconds)} ago`,
  ),
  replaced: defineMessage(
    { ...server, by: safeNameSchema },
    (f) => `the Sentinels report ${f.by} as the master; ${serverLabel(f)} is no longer the master`,
  ),
  rival: defineMessage({ rival: safeNameSchema }, (f) => `${f.rival} also claims to be the master`),
  'no-master': fixedMessage('the cluster has no master'),
  'no-master-seen': fixedMessage(
    'no reachable server is the master; an unreachable one may or may not be accepting writes',
  ),

  // Whole cluster.
  'holds-drill': fixedMessage(
    'this server holds a restore drill, and contacts nothing. To end it: netq config ts del drill',
  ),
  'migration-failed': defineMessage(
    { server: safeNameSchema, problem: safeTextSchema },
    (f) => `${f.server} cannot migrate the store, so settings cannot be changed: ${f.problem}`,
  ),
  'replica-cannot-page': defineMessage(
    { server: safeNameSchema, seconds: numberFactSchema },
    (f) =>
      `${f.server} would not page as the master: its netq-notifier has been unresponsive for ${formatSeconds(f.seconds)}`,
  ),
  'replica-checks-cold': defineMessage(
    { server: safeNameSchema, seconds: numberFactSchema },
    (f) =>
      `${f.server} may page late as the master: its netqd has not completed the checks for ${formatSeconds(f.seconds)}`,
  ),
  'nobody-told': defineMessage(
    { server: safeNameSchema, seconds: numberFactSchema },
    (f) =>
      `notifications are not being sent: netq-notifier on the master ${f.server} has been unresponsive for ${formatSeconds(f.seconds)}`,
  ),
  'master-cannot-page': defineMessage(
    { server: safeNameSchema, seconds: numberFactSchema, by: safeNameSchema },
    (f) =>
      `netq-notifier on the master ${f.server} has been unresponsive for ${formatSeconds(f.seconds)}, and ${f.by} has taken over`,
  ),
  'alerts-handed-over': defineMessage(
    { server: safeNameSchema, why: safeTextSchema },
    (f) => `${f.server} evaluates the alerts, because ${f.why}`,
  ),
  'channel-fails-on-master': defineMessage(
    { name: safeNameSchema, problem: safeTextSchema, server: optionalField(safeNameSchema) },
    (f) =>
      `the master's latest attempt to deliver to the channel ${f.name} failed (${f.problem})${f.server ? `, so ${f.server} delivers` : ''}`,
  ),
  'channel-unreachable': defineMessage(
    { name: safeNameSchema, seconds: numberFactSchema, problem: safeTextSchema },
    (f) =>
      `no server has been able to deliver to the channel ${f.name} for ${formatSeconds(f.seconds)}: ${f.problem}; ${adviseOnChannel(f.name)}`,
  ),
  'channel-secret-lost': defineMessage(secretOwnerFields, describeLostSecret),
  'secret-lost': defineMessage(secretOwnerFields, describeLostSecret),
  /** `upgrade` is in the order of the steps. */
  'engines-mixed': defineMessage(
    {
      target: storeEngineSchema,
      upgrade: z
        .array(z.object({ server: safeNameSchema, engine: storeEngineSchema }))
        .max(10)
        .readonly(),
    },
    (f) =>
      `the servers run different Redis versions, and not all can load a full sync from ${formatEngine(f.target)}. Install that version on ${f.upgrade.map(({ server, engine }) => `${server} (now ${formatEngine(engine)})`).join(', then on ')}, and restart one server at a time`,
  ),
  'path-blocked': defineMessage(
    { server: safeNameSchema, paths: blockedPathsSchema },
    (f) => `${f.server} is ${formatBlockedPaths(f.paths)}`,
  ),
  'not-formed': defineMessage({ doing: controllerReasons.schema }, (f) => controllerReasons.format(f.doing)),
  'not-ok': defineMessage(
    { server: safeNameSchema, status: serverStatuses.schema },
    (f) => `${f.server}: ${serverStatuses.format(f.status)}`,
  ),
})

export type HealthReason = CatalogValue<typeof healthReasons>
