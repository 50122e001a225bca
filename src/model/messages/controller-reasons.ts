import { z } from 'zod'
import { pluralize } from '../../text/format/plural.ts'
import { stripPeriod } from '../../text/format/punctuate.ts'
import {
  type CatalogValue,
  defineCatalog,
  fixedText,
  nameList,
  numberFact,
  safeName,
  safeText,
  template,
} from './catalog.ts'
import { unreachableReasons } from './unreachable.ts'

const server = { server: safeName }

/** What the control loop of a server does or waits for, and why; and how a change ends that is not made. */
export const controllerReasons = defineCatalog({
  starting: fixedText('starting'),
  /** What keeps the last action from being done; the words are those of whatever failed. */
  failed: template({ problem: safeText }, (f) => f.problem),
  /** The words of a server whose version sends no codes, or one that is not known here. */
  said: template({ sentence: safeText }, (f) => f.sentence),

  // The processes of this server.
  'redis-loading': fixedText('Redis is loading its data'),
  'redis-loaded': fixedText('Redis has loaded its data: agents may come'),
  /** It runs, and must not be started a second time. */
  'redis-silent': template({ problem: safeText }, (f) => f.problem),
  'redis-outdated': fixedText('Redis has the settings of another version: it restarts'),
  'settings-outdated': template(
    { service: z.enum(['redis', 'sentinel']) },
    (f) =>
      `${f.service === 'redis' ? 'Redis' : 'the Sentinel'} here has the settings of another version: it restarts`,
  ),
  'sentinel-slow': fixedText(
    'the Sentinel here was started by somebody else: it is to read the roles as often as the others',
  ),
  'former-let-in': template(
    server,
    (f) => `${f.server} runs build f0105f5 (protocol 1): it is let in here, to hand over if it is the master`,
  ),
  'former-shut-out': fixedText('no server runs build f0105f5 (protocol 1) any more: its log-in ends'),

  // A single server.
  'lost-cluster': template(
    { cluster: safeName },
    (f) =>
      `the data here belong to the cluster ${f.cluster}, and what it knew of that is lost: run netq config ts add server with the servers of the cluster`,
  ),
  'sentinel-unneeded': fixedText('HA is off: a Sentinel has nothing to watch'),
  'alone-stopped': fixedText('HA is off and Redis is not running'),
  'alone-replica': fixedText('HA is off: the only server is the master'),
  'alone-settings': fixedText('Redis here gets the settings of a single server'),
  alone: fixedText('a single server, and in order'),

  // A server that has a list, and no cluster yet.
  'own-data': template(
    { server: safeName, self: safeName },
    (f) =>
      `${f.server} is in a cluster of this list already, and ${f.self} holds data of its own: put ${f.server} first`,
  ),
  joining: template(server, (f) => `${f.server} is in the cluster already`),
  'waiting-for-server': template(
    { server: safeName, why: unreachableReasons.schema },
    (f) => `waiting for ${f.server}: ${unreachableReasons.format(f.why)}`,
  ),
  'waiting-for-operator': template(
    { server: safeName, order: nameList },
    (f) => `waiting for ${f.server}: run netq config ts add server ${f.order.join(' ')} there too`,
  ),
  'other-list': template(
    { server: safeName, theirs: nameList, ours: nameList },
    (f) => `${f.server} was given another list, ${f.theirs.join(' ')}; this server has ${f.ours.join(' ')}`,
  ),
  'data-elsewhere': template(
    { server: safeName, self: safeName },
    (f) => `${f.server} holds data and ${f.self} holds none: put ${f.server} first in the list`,
  ),
  forming: fixedText('all three servers were given the same list'),
  'waiting-for-first': template(server, (f) => `waiting for ${f.server} to begin`),

  // A member.
  idle: fixedText('this server is the master'),
  replica: template(server, (f) => `a replica of ${f.server}`),
  'waiting-for-link': template(server, (f) => `waiting for the link to ${f.server}`),
  following: template(server, (f) => `${f.server} is the master`),
  'next-master': fixedText('this server is to be the next master'),
  'equal-priority': fixedText('all servers have equal priority again'),
  'rival-master': template(server, (f) => `${f.server} says that it is the master too; looking again`),
  'giving-way': template(server, (f) => `${f.server} is the master by a newer decision than this server's`),
  'sentinels-learning': fixedText('the Sentinels are told of the switchover'),
  'took-over': template(server, (f) => `${f.server} has handed over to this server; the Sentinels are told`),
  'watching-replicas': fixedText('the master has its replicas'),
  'watching-master': template(server, (f) => `${f.server} is the master and this server follows it`),
  'master-settings': fixedText('Redis here gets the settings of a master'),
  'ended-elsewhere': template(server, (f) => `HA was turned off: ${f.server} goes on alone`),
  'ended-here': fixedText('HA is turned off: this server goes on alone'),
  ending: fixedText('HA is to be turned off: waiting until a replica knows it too'),
  replaced: fixedText('this server was replaced: it is in the cluster no more'),
  'new-list': template({ order: nameList }, (f) => `the servers are ${f.order.join(' ')} now`),
  'sentinel-astray': template(
    { watches: safeName, master: safeName },
    (f) => `the Sentinel here still watches ${f.watches}, and ${f.master} is the master: it is restarted`,
  ),
  strangers: template(
    { servers: nameList },
    (f) => `the Sentinel here still knows ${f.servers.join(' and ')}, which is no member: it restarts`,
  ),
  'stopped-replica': template(server, (f) => `Redis is not running; ${f.server} is the master`),
  'copy-damaged': template(
    server,
    (f) =>
      `what Redis here has on its disk is damaged: it is put aside, and ${f.server}, the master, is copied again`,
  ),
  'stopped-leaderless': fixedText('Redis is not running, and no other server is the master'),
  'master-died': fixedText('the master process here has died; leaving it to the Sentinels'),
  'asking-failover': fixedText('the master here has died; a replica takes over'),

  // No master.
  'sentinels-choosing': fixedText('no master; the Sentinels are choosing one'),
  'former-master': template(
    server,
    (f) => `${f.server} is a master from before; the Sentinels are choosing one`,
  ),
  leaderless: fixedText('no master is seen; looking again'),
  'waiting-for-majority': template(
    { present: numberFact, servers: numberFact },
    (f) => `no master, and ${f.present} of ${f.servers} servers are here: waiting for one more`,
  ),
  electing: fixedText(
    'no master, and no replica that the Sentinels could promote: the servers choose the newest copy',
  ),
  'waiting-for-sentinels': fixedText('waiting until the other Sentinels are set aside'),
  'waiting-for-third': fixedText(
    'no master; waiting a moment for the third server, which may have the newest copy',
  ),
  'no-copy': fixedText(
    'no master, and none of those present has a copy of the cluster yet: waiting for the others',
  ),
  'newest-elsewhere': template(server, (f) => `${f.server} has the newest copy and is to be the master`),
  'newest-here': fixedText('this server has the newest copy of those present'),
  'replacing-there': template(
    { server: safeName, by: safeName },
    (f) => `${f.server} is lost; the Sentinel of ${f.by} replaces it`,
  ),
  'replacing-here': template(
    { server: safeName, seenBy: nameList },
    (f) => `${f.server} is lost: ${f.seenBy.join(' and ')} cannot reach it`,
  ),
  promoted: template(server, (f) => `the Sentinels have promoted ${f.server}`),

  // A change that an operator asked for: what it waits for, and how it ends.
  'waiting-for-confirmation': fixedText('waiting for a replica that can confirm the new list'),
  committing: template({ order: nameList }, (f) => `the servers are to be ${f.order.join(' ')}`),
  'waiting-for-cts-auth': template(server, (f) => `waiting for ${f.server}: its cts-auth does not answer`),
  'waiting-for-replica': template(server, (f) => `waiting until ${f.server} is a replica that is online`),
  'waiting-for-lag': template(server, (f) => `waiting until ${f.server} has caught up`),
  'waiting-for-calm': fixedText('waiting until the Sentinels are calm'),
  'waiting-for-quorum': fixedText('waiting until the Sentinels have a quorum'),
  preparing: template(server, (f) => `${f.server} prepares to be the master`),
  'switching-over': template(server, (f) => `${f.server} is to be the master`),
  'changed-before': template(
    { order: nameList },
    (f) =>
      `The servers were changed meanwhile, to ${f.order.join(' ')}. Look at them and run the command again`,
  ),
  overtaken: template(
    { order: nameList },
    (f) => `The servers are ${f.order.join(' ')} now: they were changed meanwhile`,
  ),
  'several-new': fixedText('Only one server can be replaced at a time. Nothing was changed'),
  'new-first': template(
    server,
    (f) =>
      `${f.server} is new and cannot be the first: put it second or third, and change the order after. Nothing was changed`,
  ),
  'taken-back': template(
    server,
    (f) => `It was taken back on ${f.server}. The servers and their list stay as they are`,
  ),
  'given-up': fixedText('The change was not possible within an hour and is given up'),

  // What servers that do what they should are not all agreed on yet.
  'not-here-yet': template(server, (f) => `${f.server} is in no cluster yet, or does not answer`),
  'list-not-everywhere': template(server, (f) => `${f.server} does not have the list yet`),
  'no-master-yet': fixedText('no server is the master yet'),
  'not-following': template(
    { server: safeName, master: safeName },
    (f) => `${f.server} is not a replica of ${f.master} that is linked to it yet`,
  ),
  'not-settled': template(server, (f) => `${f.server} does not have the settings of a master yet`),
  'no-sentinel': template(server, (f) => `the Sentinel of ${f.server} does not answer yet`),
  'sentinel-elsewhere': template(
    { server: safeName, watches: safeName },
    (f) => `the Sentinel of ${f.server} still watches ${f.watches}`,
  ),
  'sentinel-knows': template(
    { server: safeName, sentinels: numberFact, replicas: numberFact, strangers: nameList },
    (f) =>
      `the Sentinel of ${f.server} sees ${pluralize(f.sentinels, 'other Sentinel')} and ${pluralize(f.replicas, 'replica')}${f.strangers.length > 0 ? `, and knows ${f.strangers.join(' and ')} of before` : ''}`,
  ),
  'sentinel-quorum': template(server, (f) => `the Sentinel of ${f.server} has no quorum yet`),

  // Clear text and TLS.
  'refusing-clear-text': fixedText('clear text is refused: Redis here speaks over TLS only from now on'),
  'allowing-clear-text': fixedText('clear text is allowed: Redis here speaks so, too, from now on'),
  'sentinel-other-way': fixedText(
    'Redis here speaks as was chosen for clear text, and the Sentinel does not yet: it is restarted',
  ),

  // A restore.
  'looking-at-staged': template(
    { name: safeText },
    (f) => `${f.name} is to be restored: looking again whether all of it is there`,
  ),
  'staged-lost': fixedText(
    'What was read of the backup is not in the store any more, because the master was lost meanwhile. Nothing was changed: run the command again',
  ),
  fencing: template({ name: safeText }, (f) => `${f.name} is to be restored: agents wait`),
  'aside-failed': template(
    { server: safeName, problem: safeText },
    (f) =>
      `${f.server} could not put aside what it holds: ${stripPeriod(f.problem)}. Nothing was changed: run the command again`,
  ),
  'waiting-for-aside': template(
    { servers: nameList },
    (f) => `waiting until ${f.servers.join(' and ')} put aside what they hold`,
  ),
  'putting-aside': fixedText('a backup is being restored: what this server holds is put aside first'),
  swapping: template({ name: safeText }, (f) => `${f.name} takes the place of what is stored`),
  'dropping-staged': fixedText('a restore has ended halfway: all stays as it was'),
})

export type ControllerReason = CatalogValue<typeof controllerReasons>

/** What a command that follows a restore tells of it. */
export const RESTORE_REASON_CODES: ReadonlySet<ControllerReason['code']> = new Set([
  'fencing',
  'aside-failed',
  'waiting-for-aside',
  'putting-aside',
  'swapping',
])
