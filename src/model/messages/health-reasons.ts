import { formatAge } from '../../text/format/duration.ts'
import { numberFact, optional, safeName, safeText } from '../schemas.ts'
import { type CatalogValue, defineCatalog, fixedText, template } from './catalog.ts'
import { controllerReasons } from './controller-reasons.ts'
import { serverStatuses } from './server-status.ts'

const formatSeconds = (seconds: number) => formatAge(Math.round(seconds * 1000))
/** An absent `server` means the local server. */
const server = { server: optional(safeName) }
const serverLabel = (f: { readonly server?: string | undefined }) => f.server ?? 'this server'
const rejectsWrites = (cause: string) =>
  template(server, (f) => `${serverLabel(f)} is the master but rejects writes: ${cause}`)

/** The reasons given by the health endpoints and `netq config ts check`. Messages have no final period. */
export const healthReasons = defineCatalog({
  // Control loop.
  'first-round-open': template(
    { seconds: numberFact },
    (f) => `the control loop has not completed its first iteration ${formatSeconds(f.seconds)} after startup`,
  ),
  'last-round': template(
    { seconds: numberFact },
    (f) => `the control loop last ran ${formatSeconds(f.seconds)} ago`,
  ),
  'not-looked': template(
    { seconds: optional(numberFact) },
    (f) =>
      `the control loop has no recent status for this server${f.seconds === undefined ? '' : ` (last checked ${formatSeconds(f.seconds)} ago)`}`,
  ),

  // Local Redis.
  'redis-silent': template({ problem: safeText }, (f) => f.problem),
  'redis-stopped': fixedText('Redis is not running'),
  'redis-loading': fixedText('Redis is loading its data'),
  'redis-answers': template({ role: safeName }, (f) => `Redis is up (role: ${f.role})`),
  'is-master': fixedText('this server is the master'),
  'is-replica': template(
    { master: optional(safeName) },
    (f) => `this server is a replica${f.master === undefined ? '' : ` of ${f.master}`}`,
  ),
  'follows-nobody': fixedText('this server is a replica, but no master is known'),
  copying: template(
    { master: safeName, percent: numberFact },
    (f) => `this server is syncing from ${f.master} (${f.percent}%)`,
  ),
  'link-down': template({ master: safeName }, (f) => `the replication link to ${f.master} is down`),
  'copy-unmarked': template(
    { master: safeName },
    (f) => `no heartbeat from the master ${f.master} has been replicated yet`,
  ),
  'copy-old': template(
    { seconds: numberFact, allowedSeconds: numberFact },
    (f) => `replication lag is up to ${f.seconds.toFixed(1)} s, above the limit of ${f.allowedSeconds} s`,
  ),
  'copy-in-time': template(
    { master: safeName, seconds: numberFact },
    (f) => `this server is a replica of ${f.master}; replication lag is at most ${f.seconds.toFixed(1)} s`,
  ),

  // Write availability.
  'takes-writes': template(server, (f) => `${serverLabel(f)} is the master and accepts writes`),
  'disk-full': rejectsWrites('its disk is full or failing'),
  'memory-full': rejectsWrites('its memory is full'),
  'replicas-gone': rejectsWrites('no replica is connected'),
  'first-mark-due': template(
    server,
    (f) => `${serverLabel(f)} is the master but has not written its first heartbeat yet`,
  ),
  'writes-stopped': template(
    { ...server, seconds: numberFact },
    (f) =>
      `${serverLabel(f)} is the master, but its last successful write was ${formatSeconds(f.seconds)} ago`,
  ),
  replaced: template(
    { ...server, by: safeName },
    (f) => `the Sentinels report ${f.by} as the master; ${serverLabel(f)} is no longer the master`,
  ),
  rival: template({ rival: safeName }, (f) => `${f.rival} also claims to be the master`),
  'no-master': fixedText('the cluster has no master'),
  'no-master-seen': fixedText(
    'no reachable server is the master; an unreachable one may or may not be accepting writes',
  ),

  // Whole cluster.
  'nobody-told': template(
    { server: safeName, seconds: numberFact },
    (f) =>
      `notifications are not being sent: netq-notifier on the master ${f.server} has been unresponsive for ${formatSeconds(f.seconds)}`,
  ),
  'not-formed': template({ doing: controllerReasons.schema }, (f) => controllerReasons.format(f.doing)),
  'not-ok': template(
    { server: safeName, status: serverStatuses.schema },
    (f) => `${f.server}: ${serverStatuses.format(f.status)}`,
  ),
})

export type HealthReason = CatalogValue<typeof healthReasons>
