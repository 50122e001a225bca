import { z } from 'zod'
import { pluralize, stripPeriod } from '../../base/text/format/plurals-and-periods.ts'
import { joinWithAnd } from '../../base/text/format/short-list.ts'
import { engineConflictSchema, formatEngineConflict } from '../values/engine.ts'
import {
  nameListSchema,
  numberFactSchema,
  optionalField,
  safeNameSchema,
  safeTextSchema,
} from '../values/schemas.ts'
import { type CatalogValue, defineCatalog, defineMessage, fixedMessage, serverMessage } from './catalog.ts'
import { unreachableReasons } from './unreachable-reasons.ts'

const server = { server: safeNameSchema }

/** The reasons for the control loop's decisions, and for rejecting a proposal. */
export const controllerReasons = defineCatalog({
  starting: fixedMessage('starting'),
  /** The error from the last action, verbatim. */
  failed: defineMessage({ problem: safeTextSchema }, (f) => f.problem),
  /** Verbatim text from a peer that sent no code, or an unknown one. */
  said: defineMessage({ sentence: safeTextSchema }, (f) => f.sentence),

  // Local processes.
  'redis-loading': fixedMessage('Redis is loading its data'),
  'redis-loaded': fixedMessage('Redis has loaded its data; accepting agent connections'),
  /** Redis is running but unresponsive, so it must not be started again. */
  'redis-silent': defineMessage({ problem: safeTextSchema }, (f) => f.problem),
  'redis-outdated': fixedMessage('restarting Redis: its configuration is from another netq version'),
  'settings-outdated': defineMessage(
    { service: z.enum(['redis', 'sentinel']) },
    (f) =>
      `restarting ${f.service === 'redis' ? 'Redis' : 'Sentinel'}: its configuration is from another netq version`,
  ),
  'sentinel-slow': fixedMessage(
    'Sentinel was not started by cts-auth; setting its role polling interval to match the other Sentinels',
  ),

  // Standalone server.
  'lost-cluster': defineMessage(
    { cluster: safeNameSchema },
    (f) =>
      `the local data belongs to cluster ${f.cluster}, but the cluster configuration is missing; run netq config ts add server with the addresses of that cluster`,
  ),
  'sentinel-unneeded': fixedMessage('HA is off; stopping Sentinel'),
  'alone-stopped': fixedMessage('HA is off and Redis is not running; starting Redis'),
  'alone-replica': fixedMessage('HA is off; promoting this server to master'),
  'alone-settings': fixedMessage('applying the standalone configuration to Redis'),
  alone: fixedMessage('running as a standalone server'),

  // Cluster formation.
  joining: serverMessage((f) => `joining the cluster that ${f.server} already belongs to`),
  'waiting-for-server': defineMessage(
    { ...server, why: unreachableReasons.schema },
    (f) => `waiting for ${f.server}: ${unreachableReasons.format(f.why)}`,
  ),
  'waiting-for-operator': defineMessage(
    { ...server, order: nameListSchema },
    (f) => `waiting for ${f.server}: run netq config ts add server ${f.order.join(' ')} there too`,
  ),
  'other-list': defineMessage(
    { ...server, theirs: nameListSchema, ours: nameListSchema },
    (f) => `server lists differ: ${f.server} has ${f.theirs.join(' ')}, this server has ${f.ours.join(' ')}`,
  ),
  /** `channels` counts those that the other store lacks. `order` is a list that would lose nothing. */
  'server-in-use': defineMessage(
    {
      ...server,
      hosts: numberFactSchema,
      devices: numberFactSchema,
      channels: numberFactSchema,
      order: optionalField(nameListSchema),
    },
    (f) => {
      const uses = [
        {
          count: f.hosts,
          noun: 'host',
          command: "netq decommission '*' yes (once their agents are stopped)",
        },
        { count: f.devices, noun: 'device', command: 'netq del device <name>' },
        { count: f.channels, noun: 'channel', command: 'netq del channel <name>' },
      ].filter(({ count }) => count > 0)
      const lost = joinWithAnd(uses.map(({ count, noun }) => pluralize(count, noun)))
      const keep = f.order
        ? ` To form a new cluster with that data, run on all three servers: netq config ts add server ${f.order.join(' ')}.`
        : ''
      return `${f.server} is in use: joining would discard its ${lost}.${keep} To discard that data on purpose, run on ${f.server}: ${joinWithAnd(uses.map(({ command }) => command))}, then repeat the command`
    },
  ),
  'store-unread': serverMessage((f) => `waiting for the Redis of ${f.server} to load its data`),
  forming: fixedMessage('all three servers have the same server list; forming the cluster'),
  'waiting-for-first': serverMessage((f) => `waiting for ${f.server} to form the cluster`),

  // Cluster member.
  idle: fixedMessage('this server is the master'),
  replica: serverMessage((f) => `replicating from ${f.server}`),
  'waiting-for-link': serverMessage((f) => `waiting for the replication link to ${f.server}`),
  following: serverMessage((f) => `${f.server} is the master; starting replication from it`),
  'next-master': fixedMessage('this server is the switchover candidate; raising its replica priority'),
  'equal-priority': fixedMessage('restoring the default replica priority'),
  'rival-master': serverMessage((f) => `${f.server} also claims to be the master; checking again`),
  'giving-way': serverMessage((f) => `${f.server} was elected master more recently; demoting this server`),
  'sentinels-learning': fixedMessage('waiting for the Sentinels to register the switchover'),
  'took-over': serverMessage(
    (f) => `switchover from ${f.server} to this server is complete; updating the Sentinels`,
  ),
  'watching-replicas': fixedMessage('replicas are connected to this master; starting Sentinel'),
  'watching-master': serverMessage((f) => `replicating from the master ${f.server}; starting Sentinel`),
  'master-settings': fixedMessage('applying the master configuration to Redis'),
  'ended-elsewhere': serverMessage((f) => `HA was turned off; ${f.server} continues as a standalone server`),
  'ended-here': fixedMessage('HA is turned off; this server continues as a standalone server'),
  ending: fixedMessage('turning HA off; waiting for a replica to acknowledge the change'),
  replaced: fixedMessage('this server was replaced and is no longer a cluster member'),
  'new-list': defineMessage({ order: nameListSchema }, (f) => `the server list is now ${f.order.join(' ')}`),
  'sentinel-astray': defineMessage(
    { watches: safeNameSchema, master: safeNameSchema },
    (f) => `restarting Sentinel: it still monitors ${f.watches}, but the master is ${f.master}`,
  ),
  strangers: defineMessage(
    { servers: nameListSchema },
    (f) =>
      `restarting Sentinel: it still tracks removed ${f.servers.length === 1 ? 'server' : 'servers'} ${joinWithAnd(f.servers)}`,
  ),
  'stopped-replica': serverMessage((f) => `Redis is not running; starting it as a replica of ${f.server}`),
  'copy-damaged': serverMessage(
    (f) => `the local Redis data cannot be loaded; archiving it and resyncing from ${f.server}`,
  ),
  'damaged-running': fixedMessage('Redis was started on damaged data; stopping it'),
  'stopped-leaderless': fixedMessage(
    'Redis is not running, and no other server is the master; starting Redis',
  ),
  'master-died': fixedMessage('the local Redis master has exited; waiting for a failover'),
  'asking-failover': fixedMessage('the local Redis master has exited; requesting a failover'),

  // Failover and election.
  'sentinels-choosing': fixedMessage('no master; the Sentinels are electing one'),
  'confirmed-data-missing': serverMessage(
    (f) =>
      `no master; no running server has the data that ${f.server} lost to damage. Start any server that is down, or run netq config ts repair data`,
  ),
  'former-master': serverMessage(
    (f) => `${f.server} is a stale master; the Sentinels are electing a new one`,
  ),
  leaderless: fixedMessage('no master found; checking again'),
  'waiting-for-majority': defineMessage(
    { present: numberFactSchema, servers: numberFactSchema },
    (f) => `no master, and only ${f.present} of ${f.servers} servers reachable; waiting for a majority`,
  ),
  electing: fixedMessage(
    'no master and no replica eligible for promotion; electing the server with the newest data',
  ),
  'waiting-for-sentinels': fixedMessage('waiting for the other Sentinels to stop'),
  'waiting-for-third': fixedMessage(
    'no master; waiting briefly for the third server, which may have the newest data',
  ),
  'no-copy': fixedMessage(
    "no master, and no reachable server has the cluster's data; waiting for the other servers",
  ),
  'newest-elsewhere': serverMessage(
    (f) => `${f.server} has the newest data; waiting for it to become the master`,
  ),
  'newest-here': fixedMessage(
    'this server has the newest data among the reachable servers; starting an election',
  ),
  'replacing-there': defineMessage(
    { ...server, by: safeNameSchema },
    (f) => `the master ${f.server} is down; ${f.by} is starting a failover`,
  ),
  'replacing-here': defineMessage(
    { ...server, seenBy: nameListSchema },
    (f) => `the master ${f.server} is unreachable from ${joinWithAnd(f.seenBy)}; starting a failover`,
  ),
  promoted: serverMessage((f) => `${f.server} has been promoted to master`),

  // Servers with different engines.
  'engine-incompatible': defineMessage(
    engineConflictSchema.shape,
    (f) =>
      `${formatEngineConflict(f)}: install that version on ${f.server}, or put ${f.server} first in the list`,
  ),
  'engine-too-old': defineMessage(
    engineConflictSchema.shape,
    (f) => `${formatEngineConflict(f)}: waiting until that version is installed on ${f.server}`,
  ),
  'handing-back': serverMessage(
    (f) =>
      `no replica could load a full sync from this server's Redis version; switching over to ${f.server}`,
  ),
  'sync-paused': fixedMessage('full syncs keep failing; waiting before the next attempt'),
  'sync-resumed': fixedMessage('trying the full sync again'),
  'rewrite-retried': fixedMessage('the last rewrite of the append-only file failed; trying again'),
  'rewriting-lost-files': fixedMessage('the append-only files lack data; writing them again from memory'),
  'directory-gone': fixedMessage('the data directory of Redis is gone; restarting Redis to copy the master'),
  'sentinel-bypassed': fixedMessage(
    'a path between the servers is blocked; they will choose the next master without Sentinel',
  ),
  relaying: serverMessage(
    (f) => `cannot connect to the Redis of the master ${f.server}; copying its data through cts-auth`,
  ),
  'relay-syncing': fixedMessage('stopping Sentinel while a replica copies the data through cts-auth'),
  'master-unreachable': serverMessage(
    (f) => `no other server can connect to this server's Redis; handing the master role to ${f.server}`,
  ),
  'successor-behind': serverMessage(
    (f) =>
      `${f.server} cannot connect to this server on port 6379 or 9001, and lacks acknowledged changes; open one of these ports`,
  ),
  'successor-blocked': defineMessage(
    { ...server, from: safeNameSchema },
    (f) => `waiting until ${f.from} can connect to the Redis of ${f.server}`,
  ),
  'sync-failed': fixedMessage('the full sync could not be loaded; excluding this server from failovers'),
  'behind-confirmed': serverMessage(
    (f) => `this server lacks data that ${f.server} lost to damage; excluding it from failovers`,
  ),
  reloading: serverMessage(
    (f) =>
      `no master; restarting the Redis on ${f.server} to reload the data that a failed sync removed from memory`,
  ),

  // Progress and rejection of proposals.
  'waiting-for-confirmation': fixedMessage(
    'waiting for a replica to be available to acknowledge the new server list',
  ),
  committing: defineMessage(
    { order: nameListSchema },
    (f) => `changing the server list to ${f.order.join(' ')}`,
  ),
  'waiting-for-cts-auth': serverMessage((f) => `waiting for ${f.server}: its cts-auth is not responding`),
  'waiting-for-replica': serverMessage((f) => `waiting for ${f.server} to become an online replica`),
  'waiting-for-lag': serverMessage((f) => `waiting for ${f.server} to catch up`),
  'waiting-for-calm': fixedMessage('waiting for the Sentinels to stabilize'),
  'waiting-for-quorum': fixedMessage('waiting for the Sentinels to reach a quorum'),
  preparing: serverMessage((f) => `${f.server} is preparing to become the master`),
  'switching-over': serverMessage((f) => `switching over to ${f.server}`),
  'changed-before': defineMessage(
    { order: nameListSchema },
    (f) =>
      `The server list was changed to ${f.order.join(' ')} in the meantime. Review it and run the command again`,
  ),
  overtaken: defineMessage(
    { order: nameListSchema },
    (f) => `The server list was changed in the meantime and is now ${f.order.join(' ')}`,
  ),
  'several-new': fixedMessage('Only one server can be replaced at a time. Nothing was changed'),
  'new-first': serverMessage(
    (f) =>
      `${f.server} is a new server and cannot be listed first. List it second or third, then change the order afterward. Nothing was changed`,
  ),
  'taken-back': serverMessage((f) => `The change was canceled on ${f.server}. The server list is unchanged`),
  'given-up': fixedMessage('The change could not be applied within an hour and was abandoned'),

  // Convergence after a change.
  'not-here-yet': serverMessage((f) => `${f.server} has not joined the cluster yet, or is not responding`),
  'list-not-everywhere': serverMessage((f) => `${f.server} has not received the server list yet`),
  'no-master-yet': fixedMessage('no master has been elected yet'),
  'not-following': defineMessage(
    { ...server, master: safeNameSchema },
    (f) => `${f.server} is not replicating from ${f.master} yet`,
  ),
  'not-settled': serverMessage((f) => `${f.server} has not applied the master configuration yet`),
  'no-sentinel': serverMessage((f) => `the Sentinel on ${f.server} is not responding yet`),
  'sentinel-elsewhere': defineMessage(
    { ...server, watches: safeNameSchema },
    (f) => `the Sentinel on ${f.server} still monitors ${f.watches}`,
  ),
  'sentinel-knows': defineMessage(
    { ...server, sentinels: numberFactSchema, replicas: numberFactSchema, strangers: nameListSchema },
    (f) =>
      `the Sentinel on ${f.server} sees ${pluralize(f.sentinels, 'other Sentinel')} and ${pluralize(f.replicas, 'replica')}${f.strangers.length > 0 ? `, and still tracks ${joinWithAnd(f.strangers)} (removed)` : ''}`,
  ),
  'sentinel-quorum': serverMessage((f) => `the Sentinel on ${f.server} has no quorum yet`),

  // TLS mode.

  // Rotation of the cluster key.
  'key-creating': defineMessage({ exposedTo: nameListSchema }, (f) =>
    f.exposedTo.length > 0
      ? `generated a new cluster key, because the former ${joinWithAnd(f.exposedTo)} may know the old one`
      : 'generated a new cluster key, as requested',
  ),
  'key-fetching': serverMessage((f) => `fetched a newer cluster key from ${f.server}`),
  'key-applying': fixedMessage('updated the credentials of the running Redis and Sentinel'),
  'key-using': fixedMessage('all servers accept the new cluster key; now using it'),
  'key-dropping': fixedMessage('all servers use the new cluster key; the old one is no longer accepted'),
  'key-removed-servers': defineMessage(
    { ...server, removedServers: nameListSchema },
    (f) => `waiting for the Sentinel on ${f.server} to forget ${joinWithAnd(f.removedServers)}`,
  ),
  'key-unhealthy': serverMessage((f) => `waiting for Redis and Sentinel on ${f.server} to be healthy`),
  'key-step-failed': defineMessage(
    { ...server, problem: safeTextSchema },
    (f) => `${f.server} cannot update its key: ${f.problem}`,
  ),

  // Restore.
  'looking-at-staged': defineMessage(
    { name: safeTextSchema },
    (f) => `restoring ${f.name}: verifying that the staged data is complete`,
  ),
  'staged-lost': fixedMessage(
    'The staged backup data was lost in a failover. Nothing was changed. Run the command again',
  ),
  fencing: defineMessage({ name: safeTextSchema }, (f) => `restoring ${f.name}: pausing agent writes`),
  'aside-failed': defineMessage(
    { ...server, problem: safeTextSchema },
    (f) =>
      `${f.server} could not archive its current data: ${stripPeriod(f.problem)}. Nothing was changed. Run the command again`,
  ),
  'waiting-for-aside': defineMessage(
    { servers: nameListSchema },
    (f) => `waiting for ${joinWithAnd(f.servers)} to archive the current data`,
  ),
  'putting-aside': fixedMessage('archiving the current data before restoring a backup'),
  swapping: defineMessage({ name: safeTextSchema }, (f) => `replacing the current data with ${f.name}`),
  'dropping-staged': fixedMessage('discarding an interrupted restore; the current data is unchanged'),

  // Migration of the store.
  'waiting-for-upgrade': defineMessage(
    { servers: nameListSchema },
    (f) => `waiting for ${joinWithAnd(f.servers)} to run this release, before migrating the store`,
  ),
  migrating: fixedMessage('backing up the store, and then migrating it to the format of this release'),
  'migration-failed': defineMessage(
    { problem: safeTextSchema },
    (f) =>
      `the store could not be migrated and is unchanged; retrying every 30 s (${stripPeriod(f.problem)})`,
  ),
  'release-too-old': serverMessage(
    (f) => `${f.server} runs an earlier release, which cannot read this store: upgrade it`,
  ),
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
