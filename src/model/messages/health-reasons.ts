import { formatAge } from '../../text/format/duration.ts'
import { amount, kind, name, optional, plain, text, type Value, vocabulary } from './catalog.ts'
import { reasons } from './controller-reasons.ts'
import { statuses } from './server-status.ts'

const lasting = (seconds: number) => formatAge(Math.round(seconds * 1000))
/** A server by its address; without one it is that which says so. */
const server = { server: optional(name) }
const called = (f: { readonly server?: string | undefined }) => f.server ?? 'this server'

/**
 * Why a health endpoint answers as it does, and what `netq config ts check` has seen. Words without a full
 * stop.
 */
export const findings = vocabulary({
  // The control loop.
  'first-round-open': kind(
    { seconds: amount },
    (f) => `the control loop has not ended its first round, ${lasting(f.seconds)} after the start`,
  ),
  'last-round': kind(
    { seconds: amount },
    (f) => `the control loop's last round was ${lasting(f.seconds)} ago`,
  ),
  'not-looked': kind({ seconds: optional(amount) }, (f) => {
    const last = f.seconds === undefined ? '' : `, and last did so ${lasting(f.seconds)} ago`
    return `the control loop has not looked at this server just now${last}`
  }),

  // The Redis of this server.
  'redis-silent': kind({ problem: text }, (f) => f.problem),
  'redis-stopped': plain('Redis is not running'),
  'redis-loading': plain('Redis is loading its data'),
  'redis-answers': kind({ role: name }, (f) => `Redis runs and answers, as a ${f.role}`),
  'is-master': plain('this server is the master'),
  'is-replica': kind(
    { master: optional(name) },
    (f) => `this server is a replica${f.master === undefined ? '' : ` of ${f.master}`}`,
  ),
  'follows-nobody': plain('this server is a replica of nobody: no master is known'),
  copying: kind(
    { master: name, percent: amount },
    (f) => `this server is copying the data of ${f.master} (${f.percent}%)`,
  ),
  'link-down': kind({ master: name }, (f) => `the link to ${f.master} is down`),
  'copy-unmarked': kind({ master: name }, (f) => `no mark of ${f.master} has arrived here yet`),
  'copy-old': kind(
    { seconds: amount, allowedSeconds: amount },
    (f) => `this server's copy may be ${f.seconds.toFixed(1)} s old, and ${f.allowedSeconds} s are allowed`,
  ),
  'copy-in-time': kind(
    { master: name, seconds: amount },
    (f) => `this server is a replica of ${f.master}; this server's copy may be ${f.seconds.toFixed(1)} s old`,
  ),

  // Whether writes are taken.
  'takes-writes': kind(server, (f) => `${called(f)} is the master and takes writes`),
  'disk-full': kind(
    server,
    (f) => `${called(f)} is the master and takes no writes: its disk is full or fails`,
  ),
  'memory-full': kind(server, (f) => `${called(f)} is the master and takes no writes: its memory is full`),
  'replicas-gone': kind(
    server,
    (f) => `${called(f)} is the master and takes no writes: no replica is connected`,
  ),
  'first-mark-due': kind(server, (f) => `${called(f)} is the master and has not written its first mark yet`),
  'writes-stopped': kind(
    { ...server, seconds: amount },
    (f) => `${called(f)} is the master, but its last write went well ${lasting(f.seconds)} ago`,
  ),
  replaced: kind(
    { ...server, by: name },
    (f) => `${f.by} is the master, by the word of the Sentinels; ${called(f)} is not any more`,
  ),
  rival: kind({ rival: name }, (f) => `${f.rival} says that it is the master too`),
  'no-master': plain('no server is the master'),
  'no-master-seen': plain(
    'no server that answers is the master; whether another one takes writes is not known here',
  ),

  // Of all servers.
  'nobody-told': kind(
    { server: name, seconds: amount },
    (f) =>
      `nobody is told of anything: netq-notifier on ${f.server}, the master, has been silent for ${lasting(f.seconds)}`,
  ),
  'not-formed': kind({ doing: reasons.schema }, (f) => reasons.words(f.doing)),
  'not-ok': kind(
    { server: name, status: statuses.schema },
    (f) => `${f.server}: ${statuses.words(f.status)}`,
  ),
})

export type Finding = Value<typeof findings>
