import { z } from 'zod'
import { pluralize } from '../../text/format/plural.ts'
import { stripPeriod } from '../../text/format/punctuate.ts'
import { amount, kind, name, names, plain, text, type Value, vocabulary } from './catalog.ts'
import { unreachable } from './unreachable.ts'

const server = { server: name }

/** What the control loop of a server does or waits for, and why; and how a change ends that is not made. */
export const reasons = vocabulary({
  starting: plain('starting'),
  /** What keeps the last action from being done; the words are those of whatever failed. */
  failed: kind({ problem: text }, (f) => f.problem),
  /** The words of a server whose version sends no codes, or one that is not known here. */
  said: kind({ sentence: text }, (f) => f.sentence),

  // The processes of this server.
  'redis-loading': plain('Redis is loading its data'),
  'redis-loaded': plain('Redis has loaded its data: agents may come'),
  /** It runs, and must not be started a second time. */
  'redis-silent': kind({ problem: text }, (f) => f.problem),
  'redis-outdated': plain('Redis has the settings of another version: it restarts'),
  'settings-outdated': kind(
    { service: z.enum(['redis', 'sentinel']) },
    (f) =>
      `${f.service === 'redis' ? 'Redis' : 'the Sentinel'} here has the settings of another version: it restarts`,
  ),
  'sentinel-slow': plain(
    'the Sentinel here was started by somebody else: it is to read the roles as often as the others',
  ),
  'former-let-in': kind(
    server,
    (f) => `${f.server} runs build f0105f5 (protocol 1): it is let in here, to hand over if it is the master`,
  ),
  'former-shut-out': plain('no server runs build f0105f5 (protocol 1) any more: its log-in ends'),

  // A single server.
  'lost-cluster': kind(
    { cluster: name },
    (f) =>
      `the data here belong to the cluster ${f.cluster}, and what it knew of that is lost: run netq config ts add server with the servers of the cluster`,
  ),
  'sentinel-unneeded': plain('HA is off: a Sentinel has nothing to watch'),
  'alone-stopped': plain('HA is off and Redis is not running'),
  'alone-replica': plain('HA is off: the only server is the master'),
  'alone-settings': plain('Redis here gets the settings of a single server'),
  alone: plain('a single server, and in order'),

  // A server that has a list, and no cluster yet.
  'own-data': kind(
    { server: name, self: name },
    (f) =>
      `${f.server} is in a cluster of this list already, and ${f.self} holds data of its own: put ${f.server} first`,
  ),
  joining: kind(server, (f) => `${f.server} is in the cluster already`),
  'waiting-for-server': kind(
    { server: name, why: unreachable.schema },
    (f) => `waiting for ${f.server}: ${unreachable.words(f.why)}`,
  ),
  'waiting-for-operator': kind(
    { server: name, order: names },
    (f) => `waiting for ${f.server}: run netq config ts add server ${f.order.join(' ')} there too`,
  ),
  'other-list': kind(
    { server: name, theirs: names, ours: names },
    (f) => `${f.server} was given another list, ${f.theirs.join(' ')}; this server has ${f.ours.join(' ')}`,
  ),
  'data-elsewhere': kind(
    { server: name, self: name },
    (f) => `${f.server} holds data and ${f.self} holds none: put ${f.server} first in the list`,
  ),
  forming: plain('all three servers were given the same list'),
  'waiting-for-first': kind(server, (f) => `waiting for ${f.server} to begin`),

  // A member.
  idle: plain('this server is the master'),
  replica: kind(server, (f) => `a replica of ${f.server}`),
  'waiting-for-link': kind(server, (f) => `waiting for the link to ${f.server}`),
  following: kind(server, (f) => `${f.server} is the master`),
  'next-master': plain('this server is to be the next master'),
  'equal-priority': plain('all servers have equal priority again'),
  'rival-master': kind(server, (f) => `${f.server} says that it is the master too; looking again`),
  'giving-way': kind(server, (f) => `${f.server} is the master by a newer decision than this server's`),
  'sentinels-learning': plain('the Sentinels are told of the switchover'),
  'took-over': kind(server, (f) => `${f.server} has handed over to this server; the Sentinels are told`),
  'watching-replicas': plain('the master has its replicas'),
  'watching-master': kind(server, (f) => `${f.server} is the master and this server follows it`),
  'master-settings': plain('Redis here gets the settings of a master'),
  'ended-elsewhere': kind(server, (f) => `HA was turned off: ${f.server} goes on alone`),
  'ended-here': plain('HA is turned off: this server goes on alone'),
  ending: plain('HA is to be turned off: waiting until a replica knows it too'),
  replaced: plain('this server was replaced: it is in the cluster no more'),
  'new-list': kind({ order: names }, (f) => `the servers are ${f.order.join(' ')} now`),
  'sentinel-astray': kind(
    { watches: name, master: name },
    (f) => `the Sentinel here still watches ${f.watches}, and ${f.master} is the master: it is restarted`,
  ),
  strangers: kind(
    { servers: names },
    (f) => `the Sentinel here still knows ${f.servers.join(' and ')}, which is no member: it restarts`,
  ),
  'stopped-replica': kind(server, (f) => `Redis is not running; ${f.server} is the master`),
  'copy-damaged': kind(
    server,
    (f) =>
      `what Redis here has on its disk is damaged: it is put aside, and ${f.server}, the master, is copied again`,
  ),
  'stopped-leaderless': plain('Redis is not running, and no other server is the master'),
  'master-died': plain('the master process here has died; leaving it to the Sentinels'),
  'asking-failover': plain('the master here has died; a replica takes over'),

  // No master.
  'sentinels-choosing': plain('no master; the Sentinels are choosing one'),
  'former-master': kind(server, (f) => `${f.server} is a master from before; the Sentinels are choosing one`),
  leaderless: plain('no master is seen; looking again'),
  'waiting-for-majority': kind(
    { present: amount, servers: amount },
    (f) => `no master, and ${f.present} of ${f.servers} servers are here: waiting for one more`,
  ),
  electing: plain(
    'no master, and no replica that the Sentinels could promote: the servers choose the newest copy',
  ),
  'waiting-for-sentinels': plain('waiting until the other Sentinels are set aside'),
  'waiting-for-third': plain(
    'no master; waiting a moment for the third server, which may have the newest copy',
  ),
  'no-copy': plain(
    'no master, and none of those present has a copy of the cluster yet: waiting for the others',
  ),
  'newest-elsewhere': kind(server, (f) => `${f.server} has the newest copy and is to be the master`),
  'newest-here': plain('this server has the newest copy of those present'),
  'replacing-there': kind(
    { server: name, by: name },
    (f) => `${f.server} is lost; the Sentinel of ${f.by} replaces it`,
  ),
  'replacing-here': kind(
    { server: name, seenBy: names },
    (f) => `${f.server} is lost: ${f.seenBy.join(' and ')} cannot reach it`,
  ),
  promoted: kind(server, (f) => `the Sentinels have promoted ${f.server}`),

  // A change that an operator asked for: what it waits for, and how it ends.
  'waiting-for-confirmation': plain('waiting for a replica that can confirm the new list'),
  committing: kind({ order: names }, (f) => `the servers are to be ${f.order.join(' ')}`),
  'waiting-for-cts-auth': kind(server, (f) => `waiting for ${f.server}: its cts-auth does not answer`),
  'waiting-for-replica': kind(server, (f) => `waiting until ${f.server} is a replica that is online`),
  'waiting-for-lag': kind(server, (f) => `waiting until ${f.server} has caught up`),
  'waiting-for-calm': plain('waiting until the Sentinels are calm'),
  'waiting-for-quorum': plain('waiting until the Sentinels have a quorum'),
  preparing: kind(server, (f) => `${f.server} prepares to be the master`),
  'switching-over': kind(server, (f) => `${f.server} is to be the master`),
  'changed-before': kind(
    { order: names },
    (f) =>
      `The servers were changed meanwhile, to ${f.order.join(' ')}. Look at them and run the command again`,
  ),
  overtaken: kind(
    { order: names },
    (f) => `The servers are ${f.order.join(' ')} now: they were changed meanwhile`,
  ),
  'several-new': plain('Only one server can be replaced at a time. Nothing was changed'),
  'new-first': kind(
    server,
    (f) =>
      `${f.server} is new and cannot be the first: put it second or third, and change the order after. Nothing was changed`,
  ),
  'taken-back': kind(
    server,
    (f) => `It was taken back on ${f.server}. The servers and their list stay as they are`,
  ),
  'given-up': plain('The change was not possible within an hour and is given up'),

  // What servers that do what they should are not all agreed on yet.
  'not-here-yet': kind(server, (f) => `${f.server} is in no cluster yet, or does not answer`),
  'list-not-everywhere': kind(server, (f) => `${f.server} does not have the list yet`),
  'no-master-yet': plain('no server is the master yet'),
  'not-following': kind(
    { server: name, master: name },
    (f) => `${f.server} is not a replica of ${f.master} that is linked to it yet`,
  ),
  'not-settled': kind(server, (f) => `${f.server} does not have the settings of a master yet`),
  'no-sentinel': kind(server, (f) => `the Sentinel of ${f.server} does not answer yet`),
  'sentinel-elsewhere': kind(
    { server: name, watches: name },
    (f) => `the Sentinel of ${f.server} still watches ${f.watches}`,
  ),
  'sentinel-knows': kind(
    { server: name, sentinels: amount, replicas: amount, strangers: names },
    (f) =>
      `the Sentinel of ${f.server} sees ${pluralize(f.sentinels, 'other Sentinel')} and ${pluralize(f.replicas, 'replica')}${f.strangers.length > 0 ? `, and knows ${f.strangers.join(' and ')} of before` : ''}`,
  ),
  'sentinel-quorum': kind(server, (f) => `the Sentinel of ${f.server} has no quorum yet`),

  // Clear text and TLS.
  'refusing-clear-text': plain('clear text is refused: Redis here speaks over TLS only from now on'),
  'allowing-clear-text': plain('clear text is allowed: Redis here speaks so, too, from now on'),
  'sentinel-other-way': plain(
    'Redis here speaks as was chosen for clear text, and the Sentinel does not yet: it is restarted',
  ),

  // A restore.
  'looking-at-staged': kind(
    { name: text },
    (f) => `${f.name} is to be restored: looking again whether all of it is there`,
  ),
  'staged-lost': plain(
    'What was read of the backup is not in the store any more, because the master was lost meanwhile. Nothing was changed: run the command again',
  ),
  fencing: kind({ name: text }, (f) => `${f.name} is to be restored: agents wait`),
  'aside-failed': kind(
    { server: name, problem: text },
    (f) =>
      `${f.server} could not put aside what it holds: ${stripPeriod(f.problem)}. Nothing was changed: run the command again`,
  ),
  'waiting-for-aside': kind(
    { servers: names },
    (f) => `waiting until ${f.servers.join(' and ')} put aside what they hold`,
  ),
  'putting-aside': plain('a backup is being restored: what this server holds is put aside first'),
  swapping: kind({ name: text }, (f) => `${f.name} takes the place of what is stored`),
  'dropping-staged': plain('a restore has ended halfway: all stays as it was'),
})

export type Reason = Value<typeof reasons>

/** What a command that follows a restore tells of it. */
export const RESTORE_STEPS: ReadonlySet<Reason['code']> = new Set([
  'fencing',
  'aside-failed',
  'waiting-for-aside',
  'putting-aside',
  'swapping',
])
