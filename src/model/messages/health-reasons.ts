import { formatAge } from '../../text/format/duration.ts'
import {
  type CatalogValue,
  defineCatalog,
  fixedText,
  numberFact,
  optional,
  safeName,
  safeText,
  template,
} from './catalog.ts'
import { controllerReasons } from './controller-reasons.ts'
import { serverStatuses } from './server-status.ts'

const formatSeconds = (seconds: number) => formatAge(Math.round(seconds * 1000))
/** A server by its address; without one it is that which says so. */
const server = { server: optional(safeName) }
const serverLabel = (f: { readonly server?: string | undefined }) => f.server ?? 'this server'

/**
 * Why a health endpoint answers as it does, and what `netq config ts check` has seen. Words without a full
 * stop.
 */
export const healthReasons = defineCatalog({
  // The control loop.
  'first-round-open': template(
    { seconds: numberFact },
    (f) => `the control loop has not ended its first round, ${formatSeconds(f.seconds)} after the start`,
  ),
  'last-round': template(
    { seconds: numberFact },
    (f) => `the control loop's last round was ${formatSeconds(f.seconds)} ago`,
  ),
  'not-looked': template({ seconds: optional(numberFact) }, (f) => {
    const last = f.seconds === undefined ? '' : `, and last did so ${formatSeconds(f.seconds)} ago`
    return `the control loop has not looked at this server just now${last}`
  }),

  // The Redis of this server.
  'redis-silent': template({ problem: safeText }, (f) => f.problem),
  'redis-stopped': fixedText('Redis is not running'),
  'redis-loading': fixedText('Redis is loading its data'),
  'redis-answers': template({ role: safeName }, (f) => `Redis runs and answers, as a ${f.role}`),
  'is-master': fixedText('this server is the master'),
  'is-replica': template(
    { master: optional(safeName) },
    (f) => `this server is a replica${f.master === undefined ? '' : ` of ${f.master}`}`,
  ),
  'follows-nobody': fixedText('this server is a replica of nobody: no master is known'),
  copying: template(
    { master: safeName, percent: numberFact },
    (f) => `this server is copying the data of ${f.master} (${f.percent}%)`,
  ),
  'link-down': template({ master: safeName }, (f) => `the link to ${f.master} is down`),
  'copy-unmarked': template({ master: safeName }, (f) => `no mark of ${f.master} has arrived here yet`),
  'copy-old': template(
    { seconds: numberFact, allowedSeconds: numberFact },
    (f) => `this server's copy may be ${f.seconds.toFixed(1)} s old, and ${f.allowedSeconds} s are allowed`,
  ),
  'copy-in-time': template(
    { master: safeName, seconds: numberFact },
    (f) => `this server is a replica of ${f.master}; this server's copy may be ${f.seconds.toFixed(1)} s old`,
  ),

  // Whether writes are taken.
  'takes-writes': template(server, (f) => `${serverLabel(f)} is the master and takes writes`),
  'disk-full': template(
    server,
    (f) => `${serverLabel(f)} is the master and takes no writes: its disk is full or fails`,
  ),
  'memory-full': template(
    server,
    (f) => `${serverLabel(f)} is the master and takes no writes: its memory is full`,
  ),
  'replicas-gone': template(
    server,
    (f) => `${serverLabel(f)} is the master and takes no writes: no replica is connected`,
  ),
  'first-mark-due': template(
    server,
    (f) => `${serverLabel(f)} is the master and has not written its first mark yet`,
  ),
  'writes-stopped': template(
    { ...server, seconds: numberFact },
    (f) => `${serverLabel(f)} is the master, but its last write went well ${formatSeconds(f.seconds)} ago`,
  ),
  replaced: template(
    { ...server, by: safeName },
    (f) => `${f.by} is the master, by the word of the Sentinels; ${serverLabel(f)} is not any more`,
  ),
  rival: template({ rival: safeName }, (f) => `${f.rival} says that it is the master too`),
  'no-master': fixedText('no server is the master'),
  'no-master-seen': fixedText(
    'no server that answers is the master; whether another one takes writes is not known here',
  ),

  // Of all servers.
  'nobody-told': template(
    { server: safeName, seconds: numberFact },
    (f) =>
      `nobody is told of anything: netq-notifier on ${f.server}, the master, has been silent for ${formatSeconds(f.seconds)}`,
  ),
  'not-formed': template({ doing: controllerReasons.schema }, (f) => controllerReasons.format(f.doing)),
  'not-ok': template(
    { server: safeName, status: serverStatuses.schema },
    (f) => `${f.server}: ${serverStatuses.format(f.status)}`,
  ),
})

export type HealthReason = CatalogValue<typeof healthReasons>
