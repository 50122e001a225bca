import { z } from 'zod'
import { pluralize, stripPeriod } from '../../text/format/prose.ts'
import { nameList, numberFact, safeName, safeText } from '../schemas.ts'
import { type CatalogValue, defineCatalog, fixedText, serverText, template } from './catalog.ts'
import { unreachableReasons } from './unreachable.ts'

const server = { server: safeName }

/**
 * The reasons for the control loop's decisions, and for rejecting a proposal. Peers of build f0105f5 match
 * some of this text; see protocol/legacy-reasons.ts.
 */
export const controllerReasons = defineCatalog({
  starting: fixedText('starting'),
  /** The error from the last action, verbatim. */
  failed: template({ problem: safeText }, (f) => f.problem),
  /** Verbatim text from a peer that sent no code, or an unknown one. */
  said: template({ sentence: safeText }, (f) => f.sentence),

  // Local processes.
  'redis-loading': fixedText('Redis is loading its data'),
  'redis-loaded': fixedText('Redis has loaded its data; accepting agent connections'),
  /** Redis is running but unresponsive, so it must not be started again. */
  'redis-silent': template({ problem: safeText }, (f) => f.problem),
  'redis-outdated': fixedText('restarting Redis: its configuration is from another netq version'),
  'settings-outdated': template(
    { service: z.enum(['redis', 'sentinel']) },
    (f) =>
      `restarting ${f.service === 'redis' ? 'Redis' : 'Sentinel'}: its configuration is from another netq version`,
  ),
  'sentinel-slow': fixedText(
    'Sentinel was not started by cts-auth; setting its role polling interval to match the other Sentinels',
  ),
  'former-let-in': serverText(
    (f) =>
      `${f.server} runs build f0105f5 (protocol 1); enabling the legacy Redis login that it needs for a switchover`,
  ),
  'former-shut-out': fixedText(
    'no server runs build f0105f5 (protocol 1) any longer; disabling the legacy Redis login',
  ),

  // Standalone server.
  'lost-cluster': template(
    { cluster: safeName },
    (f) =>
      `the local data belongs to cluster ${f.cluster}, but the cluster configuration is missing; run netq config ts add server with the addresses of that cluster`,
  ),
  'sentinel-unneeded': fixedText('HA is off; stopping Sentinel'),
  'alone-stopped': fixedText('HA is off and Redis is not running; starting Redis'),
  'alone-replica': fixedText('HA is off; promoting this server to master'),
  'alone-settings': fixedText('applying the standalone configuration to Redis'),
  alone: fixedText('running as a standalone server'),

  // Cluster formation.
  'own-data': template(
    { ...server, self: safeName },
    (f) =>
      `${f.server} has already formed a cluster with this server list, but ${f.self} has its own data: put ${f.server} first in the list`,
  ),
  joining: serverText((f) => `joining the cluster that ${f.server} already belongs to`),
  'waiting-for-server': template(
    { ...server, why: unreachableReasons.schema },
    (f) => `waiting for ${f.server}: ${unreachableReasons.format(f.why)}`,
  ),
  'waiting-for-operator': template(
    { ...server, order: nameList },
    (f) => `waiting for ${f.server}: run netq config ts add server ${f.order.join(' ')} there too`,
  ),
  'other-list': template(
    { ...server, theirs: nameList, ours: nameList },
    (f) => `server lists differ: ${f.server} has ${f.theirs.join(' ')}, this server has ${f.ours.join(' ')}`,
  ),
  'data-elsewhere': template(
    { ...server, self: safeName },
    (f) => `${f.server} holds data and ${f.self} is empty: put ${f.server} first in the list`,
  ),
  forming: fixedText('all three servers have the same server list; forming the cluster'),
  'waiting-for-first': serverText((f) => `waiting for ${f.server} to form the cluster`),

  // Cluster member.
  idle: fixedText('this server is the master'),
  replica: serverText((f) => `replicating from ${f.server}`),
  'waiting-for-link': serverText((f) => `waiting for the replication link to ${f.server}`),
  following: serverText((f) => `${f.server} is the master; starting replication from it`),
  'next-master': fixedText('this server is the switchover candidate; raising its replica priority'),
  'equal-priority': fixedText('restoring the default replica priority'),
  'rival-master': serverText((f) => `${f.server} also claims to be the master; checking again`),
  'giving-way': serverText((f) => `${f.server} was elected master more recently; demoting this server`),
  'sentinels-learning': fixedText('waiting for the Sentinels to register the switchover'),
  'took-over': serverText(
    (f) => `switchover from ${f.server} to this server is complete; updating the Sentinels`,
  ),
  'watching-replicas': fixedText('replicas are connected to this master; starting Sentinel'),
  'watching-master': serverText((f) => `replicating from the master ${f.server}; starting Sentinel`),
  'master-settings': fixedText('applying the master configuration to Redis'),
  'ended-elsewhere': serverText((f) => `HA was turned off; ${f.server} continues as a standalone server`),
  'ended-here': fixedText('HA is turned off; this server continues as a standalone server'),
  ending: fixedText('turning HA off; waiting for a replica to acknowledge the change'),
  replaced: fixedText('this server was replaced and is no longer a cluster member'),
  'new-list': template({ order: nameList }, (f) => `the server list is now ${f.order.join(' ')}`),
  'sentinel-astray': template(
    { watches: safeName, master: safeName },
    (f) => `restarting Sentinel: it still monitors ${f.watches}, but the master is ${f.master}`,
  ),
  strangers: template(
    { servers: nameList },
    (f) =>
      `restarting Sentinel: it still tracks removed ${f.servers.length === 1 ? 'server' : 'servers'} ${f.servers.join(' and ')}`,
  ),
  'stopped-replica': serverText((f) => `Redis is not running; starting it as a replica of ${f.server}`),
  'copy-damaged': serverText(
    (f) => `the local Redis data is corrupt; archiving it and resyncing from the master ${f.server}`,
  ),
  'stopped-leaderless': fixedText('Redis is not running, and no other server is the master; starting Redis'),
  'master-died': fixedText('the local Redis master has exited; waiting for the Sentinels to fail over'),
  'asking-failover': fixedText('the local Redis master has exited; requesting a failover'),

  // Failover and election.
  'sentinels-choosing': fixedText('no master; the Sentinels are electing one'),
  'former-master': serverText((f) => `${f.server} is a stale master; the Sentinels are electing a new one`),
  leaderless: fixedText('no master found; checking again'),
  'waiting-for-majority': template(
    { present: numberFact, servers: numberFact },
    (f) => `no master, and only ${f.present} of ${f.servers} servers reachable; waiting for a majority`,
  ),
  electing: fixedText(
    'no master, and no replica that the Sentinels can promote; electing the server with the newest data',
  ),
  'waiting-for-sentinels': fixedText('waiting for the other Sentinels to stop'),
  'waiting-for-third': fixedText(
    'no master; waiting briefly for the third server, which may have the newest data',
  ),
  'no-copy': fixedText(
    "no master, and no reachable server has the cluster's data; waiting for the other servers",
  ),
  'newest-elsewhere': serverText(
    (f) => `${f.server} has the newest data; waiting for it to become the master`,
  ),
  'newest-here': fixedText(
    'this server has the newest data among the reachable servers; running for election',
  ),
  'replacing-there': template(
    { ...server, by: safeName },
    (f) => `the master ${f.server} is down; the Sentinel on ${f.by} is failing over`,
  ),
  'replacing-here': template(
    { ...server, seenBy: nameList },
    (f) => `the master ${f.server} is unreachable from ${f.seenBy.join(' and ')}; starting a failover`,
  ),
  promoted: serverText((f) => `the Sentinels have promoted ${f.server}`),

  // Progress and rejection of proposals.
  'waiting-for-confirmation': fixedText('waiting for a replica that can acknowledge the new server list'),
  committing: template({ order: nameList }, (f) => `changing the server list to ${f.order.join(' ')}`),
  'waiting-for-cts-auth': serverText((f) => `waiting for ${f.server}: its cts-auth is not responding`),
  'waiting-for-replica': serverText((f) => `waiting for ${f.server} to become an online replica`),
  'waiting-for-lag': serverText((f) => `waiting for ${f.server} to catch up`),
  'waiting-for-calm': fixedText('waiting for the Sentinels to stabilize'),
  'waiting-for-quorum': fixedText('waiting for the Sentinels to reach a quorum'),
  preparing: serverText((f) => `${f.server} is preparing to become the master`),
  'switching-over': serverText((f) => `switching over to ${f.server}`),
  'changed-before': template(
    { order: nameList },
    (f) =>
      `The server list was changed to ${f.order.join(' ')} in the meantime. Review it and run the command again`,
  ),
  overtaken: template(
    { order: nameList },
    (f) => `The server list was changed in the meantime and is now ${f.order.join(' ')}`,
  ),
  'several-new': fixedText('Only one server can be replaced at a time. Nothing was changed'),
  'new-first': serverText(
    (f) =>
      `${f.server} is a new server and cannot be listed first. List it second or third, then change the order afterward. Nothing was changed`,
  ),
  'taken-back': serverText((f) => `The change was canceled on ${f.server}. The server list is unchanged`),
  'given-up': fixedText('The change could not be applied within an hour and was abandoned'),

  // Convergence after a change.
  'not-here-yet': serverText((f) => `${f.server} has not joined the cluster yet, or is not responding`),
  'list-not-everywhere': serverText((f) => `${f.server} has not received the server list yet`),
  'no-master-yet': fixedText('no master has been elected yet'),
  'not-following': template(
    { ...server, master: safeName },
    (f) => `${f.server} is not replicating from ${f.master} yet`,
  ),
  'not-settled': serverText((f) => `${f.server} has not applied the master configuration yet`),
  'no-sentinel': serverText((f) => `the Sentinel on ${f.server} is not responding yet`),
  'sentinel-elsewhere': template(
    { ...server, watches: safeName },
    (f) => `the Sentinel on ${f.server} still monitors ${f.watches}`,
  ),
  'sentinel-knows': template(
    { ...server, sentinels: numberFact, replicas: numberFact, strangers: nameList },
    (f) =>
      `the Sentinel on ${f.server} sees ${pluralize(f.sentinels, 'other Sentinel')} and ${pluralize(f.replicas, 'replica')}${f.strangers.length > 0 ? `, and still tracks ${f.strangers.join(' and ')} (removed)` : ''}`,
  ),
  'sentinel-quorum': serverText((f) => `the Sentinel on ${f.server} has no quorum yet`),

  // TLS mode.
  'refusing-clear-text': fixedText('clear text is refused; switching Redis to TLS only'),
  'allowing-clear-text': fixedText('clear text is allowed; enabling unencrypted connections to Redis'),
  'sentinel-other-way': fixedText(
    'restarting Sentinel to apply the clear-text setting that Redis already uses',
  ),

  // Restore.
  'looking-at-staged': template(
    { name: safeText },
    (f) => `restoring ${f.name}: verifying that the staged data is complete`,
  ),
  'staged-lost': fixedText(
    'The staged backup data was lost in a failover. Nothing was changed. Run the command again',
  ),
  fencing: template({ name: safeText }, (f) => `restoring ${f.name}: pausing agent writes`),
  'aside-failed': template(
    { ...server, problem: safeText },
    (f) =>
      `${f.server} could not archive its current data: ${stripPeriod(f.problem)}. Nothing was changed. Run the command again`,
  ),
  'waiting-for-aside': template(
    { servers: nameList },
    (f) => `waiting for ${f.servers.join(' and ')} to archive the current data`,
  ),
  'putting-aside': fixedText('archiving the current data before a backup is restored'),
  swapping: template({ name: safeText }, (f) => `replacing the current data with ${f.name}`),
  'dropping-staged': fixedText('discarding an interrupted restore; the current data is unchanged'),
})

export type ControllerReason = CatalogValue<typeof controllerReasons>

/** The reasons that `netq config ts restore` prints as progress. */
export const RESTORE_REASON_CODES: ReadonlySet<ControllerReason['code']> = new Set([
  'fencing',
  'aside-failed',
  'waiting-for-aside',
  'putting-aside',
  'swapping',
])
