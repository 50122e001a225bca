import { formatAge } from '../../base/text/format/duration.ts'
import { ensurePeriod, pluralize, stripPeriod } from '../../base/text/format/plurals-and-periods.ts'
import { joinWithAnd } from '../../base/text/format/short-list.ts'
import { formatSiUnits } from '../../base/text/format/units.ts'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import { engineConflictSchema, formatEngineConflict } from '../values/engine.ts'
import {
  booleanFactSchema,
  nameListSchema,
  numberFactSchema,
  optionalField,
  safeNameSchema,
  safeTextSchema,
  textListSchema,
} from '../values/schemas.ts'
import { type CatalogValue, defineCatalog, defineMessage, fixedMessage, serverMessage } from './catalog.ts'
import { changeBlockers } from './change-blockers.ts'
import { controllerReasons } from './controller-reasons.ts'
import { apiErrors, noMasterMessage } from './errors.ts'
import { restoreSteps } from './restore-steps.ts'
import { deviceSteps } from './settings/device-steps.ts'
import { siteSteps } from './settings/sites.ts'
import { unreachableReasons } from './unreachable-reasons.ts'

const server = { server: safeNameSchema }
const reason = { reason: controllerReasons.schema }
const seconds = optionalField(numberFactSchema)
/** The suffix of a waiting message, which is repeated every few seconds. */
const elapsed = (f: { readonly seconds?: number | undefined }) =>
  f.seconds === undefined ? '' : ` (${f.seconds} s so far)`
/** The first few hostnames, and the number of hosts omitted. */
const hosts = { hosts: textListSchema, more: numberFactSchema }
interface HostSample {
  readonly hosts: readonly string[]
  readonly more: number
}
const formatHosts = ({ hosts, more }: HostSample) =>
  [...hosts, ...(more > 0 ? [`${more} more`] : [])].join(', ').replace(/, ([^,]+)$/, ' and $1')
const inflect = ({ hosts, more }: HostSample, singular: string, plural: string) =>
  hosts.length + more === 1 ? singular : plural
const unfinished = (summary: string) =>
  defineMessage(reason, (f) => `${summary}: ${controllerReasons.format(f.reason)}.`)
const addServerCommand = (order: readonly string[]) => `netq config ts add server ${order.join(' ')}`

/** The output of long-running commands: the plan, the progress (indented) and the outcome. */
export const progressSteps = defineCatalog({
  // All commands.
  /** The latest decision of the master or the local server. */
  doing: defineMessage(
    { ...server, ...reason, seconds },
    (f) => `  ${f.server}: ${controllerReasons.format(f.reason)}${elapsed(f)}`,
  ),
  'waiting-for-master': defineMessage(
    { seconds },
    (f) => `  waiting for a master to be elected${elapsed(f)}`,
  ),
  refused: defineMessage(
    { why: changeBlockers.schema },
    (f) => `${changeBlockers.format(f.why)}. Nothing was changed.`,
  ),
  'not-made': defineMessage(reason, (f) => `${controllerReasons.format(f.reason)}.`),
  'not-done-yet': unfinished('The operation has not finished yet'),
  'goes-on': fixedMessage(
    'The operation continues in the background. To monitor progress: netq config ts show server',
  ),
  'goes-on-or-back': fixedMessage(
    'The change continues in the background; monitor it with netq config ts show server. To cancel it: netq config ts cancel',
  ),
  declined: defineMessage({ why: apiErrors.schema }, (f) => ensurePeriod(apiErrors.format(f.why))),
  /** An unexpected error, verbatim. */
  failed: defineMessage({ problem: safeTextSchema }, (f) => ensurePeriod(f.problem)),
  'not-known': fixedMessage(
    'The change may or may not have been applied. To check: netq config ts show server',
  ),

  // add server: forming a cluster.
  'cluster-told': fixedMessage("This server is already in the cluster's server list; joining the cluster."),
  configured: defineMessage(
    { told: numberFactSchema, servers: numberFactSchema },
    (f) => `${f.told} of ${f.servers} servers are configured.`,
  ),
  'in-another-cluster': defineMessage(
    { ...server, order: nameListSchema },
    (f) =>
      `${f.server} belongs to the cluster ${f.order.join(' ')}. Run the same command there; this server then joins automatically.`,
  ),
  'other-list': defineMessage(
    { ...server, order: nameListSchema },
    (f) =>
      `${f.server} has a different server list: ${f.order.join(' ')}. The cluster forms once all three lists match.`,
  ),
  'not-believed': defineMessage(
    { ...server, why: unreachableReasons.schema },
    (f) => `${f.server}: ${unreachableReasons.format(f.why)}`,
  ),
  'join-lines-made': defineMessage(
    { servers: nameListSchema, until: safeTextSchema },
    (f) =>
      `${f.servers.length > 1 ? 'Each line below' : 'The line below'} installs netq on one new server, and joins it. It works once, only on that server, until ${f.until}.`,
  ),
  'join-line': defineMessage(
    { ...server, line: safeTextSchema },
    (f) => `\nPaste this line on ${f.server}:\n${f.line}`,
  ),
  'no-join-lines': fixedMessage(
    'This server lacks netq-downloads in its version, so it cannot install the other servers. Install netq on them by hand, and use this command there, followed by the same addresses: netq config ts add server',
  ),
  'run-on-others': defineMessage(
    { servers: nameListSchema },
    (f) =>
      `Now run the same command on ${joinWithAnd(f.servers)}, in any order. You do not need to wait between servers.`,
  ),
  forming: defineMessage(
    { servers: numberFactSchema },
    (f) => `${f.servers} of ${f.servers} servers are configured; forming the cluster.`,
  ),
  unformable: defineMessage(reason, (f) => `${controllerReasons.format(f.reason)}. Nothing was changed.`),
  follows: defineMessage(
    { ...server, master: safeNameSchema },
    (f) => `  ${f.server} is replicating from ${f.master}`,
  ),
  copies: serverMessage((f) => `  ${f.server} is syncing`),
  'ha-on': defineMessage(
    { master: safeNameSchema, replicas: nameListSchema },
    (f) => `HA mode is on: ${f.master} is the master, ${joinWithAnd(f.replicas)} are its replicas.`,
  ),
  'cluster-incomplete': unfinished('The cluster is not fully formed yet'),

  // add server: reconfiguring a cluster.
  'list-kept': defineMessage(
    { order: nameListSchema, master: optionalField(safeNameSchema) },
    (f) =>
      `The server list is already ${f.order.join(' ')}; ${f.master === undefined ? 'there is no master' : `${f.master} is the master`}. Nothing was changed.` +
      (f.master === undefined || f.master === f.order[0]
        ? ''
        : ` To switch the master, run on ${f.master}: netq config ts step-down`),
  ),
  'ha-to-be-on': defineMessage(
    { master: safeNameSchema, replicas: nameListSchema },
    (f) =>
      `HA would be turned on with ${f.master} as the master and ${joinWithAnd(f.replicas)} as its replicas.`,
  ),
  'master-to-be': defineMessage(
    { from: optionalField(safeNameSchema), to: safeNameSchema, lagSeconds: optionalField(numberFactSchema) },
    (f) =>
      `${f.from === undefined ? 'There is no master' : `The current master is ${f.from}`}; the new master will be ${f.to}${f.lagSeconds === undefined ? '' : ` (replication lag: ${f.lagSeconds} s)`}.`,
  ),
  'takes-place': defineMessage({ ...server, of: safeNameSchema }, (f) => `${f.server} replaces ${f.of}.`),
  'keeps-data': serverMessage(
    (f) => `${f.server} has its own data, which will be archived in /var/lib/cts/archive.`,
  ),
  'order-only': defineMessage(
    { master: safeNameSchema },
    (f) => `${f.master} remains the master; only the order of the server list changes.`,
  ),
  'run-there': defineMessage(
    { ...server, order: nameListSchema },
    (f) => `Now run the same command on ${f.server}: ${addServerCommand(f.order)}`,
  ),
  'made-later': fixedMessage('The change is then applied automatically. You do not need to wait for it.'),
  'change-lost': fixedMessage('This server is no longer a cluster member: another change was applied first.'),
  agreed: defineMessage(
    { master: safeNameSchema, replicas: nameListSchema },
    (f) => `${f.master} is the master, ${joinWithAnd(f.replicas)} are its replicas; all three agree.`,
  ),
  'agreed-but': defineMessage(
    { master: safeNameSchema, replicas: nameListSchema, absent: nameListSchema },
    (f) =>
      `${f.master} is the master, ${joinWithAnd(f.replicas)} is its replica, and both agree. ${joinWithAnd(f.absent)} is unreachable and will apply the change when it returns.`,
  ),
  incomplete: unfinished('The change is not complete yet'),

  // Decommissioning hosts.
  'no-such-host': defineMessage(
    { hostname: safeTextSchema },
    (f) => `Unknown host ${f.hostname}. Nothing was changed. To list the hosts: netq show agents`,
  ),
  'hosts-heard': defineMessage(
    hosts,
    (f) =>
      `${formatHosts(f)} ${inflect(f, 'is still reporting and cannot', 'are still reporting and cannot')} be decommissioned. To avoid a page, first run netq silence <hostname> for 1h. Power the node off or stop its agent (netq config stop agent), then wait until netq show agents lists it as Rotten.`,
  ),
  'hosts-polled': defineMessage(
    hosts,
    (f) =>
      `${formatHosts(f)} ${inflect(f, 'is a polled device', 'are polled devices')}, which this command does not change. To remove a device: netq del device ${f.hosts.length + f.more === 1 ? f.hosts[0] : '<name>'}`,
  ),
  'heard-and-full': defineMessage(
    { hostname: safeTextSchema },
    (f) =>
      `${f.hostname} is still reporting, but can be decommissioned because the store's memory is full. Its agent will report again, within its quota.`,
  ),
  'hosts-to-go': defineMessage(
    hosts,
    (f) =>
      `${formatHosts(f)} would be removed, with all of ${inflect(f, 'its', 'their')} current data. The history is retained.`,
  ),
  'hosts-gone': defineMessage(hosts, (f) => `Decommissioned ${formatHosts(f)}.`),
  'none-to-remove-at': noMasterMessage('decommission'),

  // Approving agents.
  'nobody-asks': defineMessage(
    { hostname: safeTextSchema },
    (f) =>
      `No agent named ${f.hostname} is unaccepted or waiting for approval. Nothing was changed. To list such agents: netq show enrollment`,
  ),
  'name-to-go': defineMessage(
    {
      hostname: safeTextSchema,
      fingerprint: safeTextSchema,
      address: optionalField(safeTextSchema),
    },
    (f) =>
      `The hostname ${f.hostname} would be reassigned to the pending agent with fingerprint ${f.fingerprint}${f.address === undefined ? '' : ` (self-reported address ${f.address})`}, and the previous agent would be rejected. The stored data is kept until the new agent completes a full sync.`,
  ),
  'name-contested': defineMessage(
    { hostname: safeTextSchema, fingerprints: textListSchema },
    (f) =>
      `An unaccepted agent reports as ${f.hostname}, and another claims that name; their fingerprints are ${f.fingerprints.join(' and ')}. Nothing was changed for this host. Read the right one on the node with netq config show server, and run: netq accept agent ${f.hostname} fingerprint <fingerprint>`,
  ),
  'host-to-accept': defineMessage(
    { hostname: safeTextSchema, fingerprint: safeTextSchema },
    (f) =>
      `${f.hostname} would be accepted, with fingerprint ${f.fingerprint}. It could then query, and take part in probes.`,
  ),
  'hosts-to-come': defineMessage(hosts, (f) => `${formatHosts(f)} would be approved.`),
  'host-to-come': defineMessage(
    { hostname: safeTextSchema, fingerprint: safeTextSchema },
    (f) => `${f.hostname} would be approved in advance, with fingerprint ${f.fingerprint}.`,
  ),
  'agents-accepted': defineMessage(
    hosts,
    (f) => `Approved ${formatHosts(f)}. Pending agents connect within 10 s.`,
  ),
  'asker-changed': defineMessage(
    hosts,
    (f) =>
      `The enrollment request for ${formatHosts(f)} has changed or no longer exists. Nothing was changed for ${inflect(f, 'this host', 'these hosts')}. To list pending agents: netq show enrollment`,
  ),
  'none-to-accept-at': noMasterMessage('approve agents'),

  // Trusting a new server certificate.
  'certificate-unseen': defineMessage(
    { ...server, why: unreachableReasons.schema },
    (f) =>
      `Cannot retrieve the certificate of ${f.server}: ${unreachableReasons.format(f.why)}. Nothing was changed. Run the command again when the server is reachable.`,
  ),
  'certificate-differs': defineMessage(
    { ...server, shown: safeNameSchema, typed: safeNameSchema },
    (f) =>
      `Fingerprint mismatch: ${f.server} presents ${f.shown}, which does not start with ${f.typed}. Nothing was changed.`,
  ),
  'certificate-known': serverMessage((f) => `The certificate of ${f.server} is already trusted.`),
  'certificate-believed': serverMessage((f) => `The new certificate of ${f.server} is now trusted.`),
  'believed-there': defineMessage(
    { ...server, on: nameListSchema },
    (f) => `It is also trusted on ${joinWithAnd(f.on)}.`,
  ),
  'untold-there': defineMessage(
    { on: safeNameSchema, problem: safeTextSchema },
    (f) => `Could not update ${f.on}: ${stripPeriod(f.problem)}. Run the same command there.`,
  ),

  // add server: dry run.
  'dry-run': fixedMessage('This was a dry run: nothing was changed.'),
  obstacle: defineMessage(
    { why: changeBlockers.schema },
    (f) => `The change cannot start at this time: ${changeBlockers.format(f.why)}.`,
  ),
  'not-askable': serverMessage(
    (f) => `Cannot contact ${f.server}: this server has no address configured yet.`,
  ),
  unreachable: defineMessage(
    { ...server, why: unreachableReasons.schema },
    (f) => `Cannot contact ${f.server}: ${unreachableReasons.format(f.why)}.`,
  ),
  'member-away': defineMessage(
    { ...server, why: unreachableReasons.schema },
    (f) =>
      `${f.server} is unreachable and will apply the change when it returns: ${unreachableReasons.format(f.why)}.`,
  ),
  'reachable-stranger': defineMessage(
    { ...server, order: nameListSchema },
    (f) =>
      `${f.server} is reachable, but its server list does not include this server: run ${addServerCommand(f.order)} there too.`,
  ),
  reachable: defineMessage(
    { ...server, version: safeNameSchema },
    (f) => `${f.server} is reachable and runs version ${f.version}.`,
  ),
  'reachable-told': defineMessage(
    { ...server, version: safeNameSchema },
    (f) => `${f.server} is reachable, runs version ${f.version} and has this server list.`,
  ),
  'reachable-untold': defineMessage(
    { ...server, version: safeNameSchema, order: nameListSchema },
    (f) =>
      `${f.server} is reachable and runs version ${f.version}, but does not have this server list: run ${addServerCommand(f.order)} there too.`,
  ),

  // Turning HA off (del server).
  'ha-off-before': defineMessage(
    { waited: booleanFactSchema },
    (f) =>
      `HA is already off on this server. ${f.waited ? 'It is no longer waiting to form a cluster.' : 'Nothing was changed.'}`,
  ),
  'none-to-go-on': noMasterMessage('turn HA off'),
  'goes-on-alone': serverMessage((f) => `${f.server} continues as a standalone server with all the data.`),
  'become-single': defineMessage(
    { servers: nameListSchema },
    (f) =>
      `${joinWithAnd(f.servers)} become empty standalone servers; their data is archived in /var/lib/cts/archive.`,
  ),
  'learns-later': serverMessage(
    (f) => `${f.server} is unreachable and will apply the change when it returns.`,
  ),
  'ha-off': fixedMessage('HA mode is off.'),

  // Canceling a change.
  'waiting-for-others': fixedMessage(
    'This server is waiting for the other servers to form a cluster, so there is no change to cancel. To stop waiting: netq config ts del server',
  ),
  'nothing-waits': fixedMessage('No change is pending on the reachable servers. Nothing was changed.'),
  'asked-there-unknown': defineMessage(
    { servers: nameListSchema },
    (f) => `Cannot reach ${joinWithAnd(f.servers)}, where a change may be pending.`,
  ),
  'not-taken-back': defineMessage(
    { problem: safeTextSchema },
    (f) => `Could not cancel the change: ${stripPeriod(f.problem)}. Nothing was changed.`,
  ),
  'taking-back-unconfirmed': defineMessage(
    { ...server, problem: safeTextSchema },
    (f) =>
      `${f.server} has not confirmed the cancellation: ${stripPeriod(f.problem)}. To check: netq config ts show server`,
  ),
  'waiting-for-refusal': defineMessage({ seconds }, (f) => `  waiting for the master${elapsed(f)}`),
  'waiting-for-origin': defineMessage(
    { ...server, seconds },
    (f) => `  waiting for ${f.server}, which is unreachable${elapsed(f)}`,
  ),
  'made-already': defineMessage(
    { change: safeTextSchema },
    (f) =>
      `Too late to cancel: ${f.change} has already been applied. To undo it, apply the previous configuration.`,
  ),
  'taken-back': defineMessage({ change: safeTextSchema }, (f) => `Canceled: ${f.change}.`),
  'master-changed': serverMessage(
    (f) => `${f.server} has already been promoted and remains the master; the server list is unchanged.`,
  ),
  'taken-back-unconfirmed': fixedMessage(
    'The change is canceled, but no master has confirmed this yet. If it has not already been applied, it will be discarded.',
  ),

  // Stepping down.
  'nobody-to-hand-over-to': fixedMessage('Cannot step down: HA is off on this server. Nothing was changed.'),
  'not-the-master': serverMessage((f) => `${f.server} is not the master, so no switchover is needed.`),
  'none-in-step': fixedMessage(
    'Cannot step down: no replica is in sync with this server. Nothing was changed.',
  ),
  'no-quorum': fixedMessage('Cannot step down: the Sentinels have no quorum. Nothing was changed.'),
  'successor-incompatible': defineMessage(
    engineConflictSchema.shape,
    (f) =>
      `WARNING: ${formatEngineConflict(f)}. Install that version on ${f.server} before its Redis restarts.`,
  ),
  'hands-over': defineMessage(
    { ...server, to: safeNameSchema },
    (f) => `Switching over from ${f.server} to ${f.to}.`,
  ),
  'handed-over': defineMessage(
    { ...server, to: safeNameSchema },
    (f) => `${f.to} is the master; ${f.server} can now be stopped.`,
  ),
  'not-all-agree': defineMessage(
    { to: safeNameSchema, seconds: numberFactSchema },
    (f) =>
      `${f.to} is the master, but not all servers confirmed this within ${f.seconds} s. They will converge in the background.`,
  ),
  'not-taken-over': defineMessage(
    { to: safeNameSchema, seconds: numberFactSchema, ...reason },
    (f) => `${f.to} did not become the master within ${f.seconds} s (${controllerReasons.format(f.reason)}).`,
  ),

  // Rotating the cluster key.
  'key-requested': fixedMessage('Rotating the cluster key. All console sessions will end.'),
  'key-rotating': fixedMessage('  rotating the cluster key; all console sessions will end'),
  'key-accepted': defineMessage(
    { servers: nameListSchema },
    (f) => `  the new key is accepted on ${f.servers.join(', ')}`,
  ),
  'key-used': defineMessage(
    { servers: nameListSchema },
    (f) => `  the new key is in use on ${f.servers.join(', ')}`,
  ),
  'key-rotated': defineMessage(
    { id: safeNameSchema },
    (f) => `The cluster key is now ${f.id}. The old key is no longer accepted.`,
  ),
  'key-pending': defineMessage(
    { reason: optionalField(controllerReasons.schema) },
    (f) =>
      `The rotation of the cluster key is not finished${f.reason ? `: ${stripPeriod(controllerReasons.format(f.reason))}` : ''}. The servers finish it automatically; until then the old key may be valid. To monitor progress: netq config ts show server`,
  ),

  // Renewing a server's identity.
  'identity-plan': defineMessage(
    { leaves: booleanFactSchema, original: optionalField(safeNameSchema) },
    (f) => {
      if (!f.leaves)
        return 'This server will get a new certificate, which nodes that have pinned the old one reject. Its data is kept.'
      const agent = f.original
        ? `It is a clone of ${f.original}, so its agent gets a new identity too, and needs its own hostname`
        : 'No other server has its identity, so its agent is unchanged'
      return `This server will get a new certificate and new secrets, archive its copy of the data, and become an empty standalone server. ${agent}. The cluster is not changed.`
    },
  ),
  'identity-renewed': serverMessage(
    (f) =>
      `${f.server} has a new identity, and cts-auth is restarting. To add it to the cluster, run netq config ts add server with the new list on a member, and then here.`,
  ),

  // Resetting the Sentinels (reset-cluster).
  'no-cluster': fixedMessage('Cannot reset the cluster: HA is off on this server. Nothing was changed.'),
  'left-out': serverMessage((f) => `${f.server}: unreachable, skipped`),
  'redis-ill': defineMessage({ ...server, problem: safeTextSchema }, (f) => `${f.server}: ${f.problem}`),
  'redis-stopped': serverMessage((f) => `${f.server}: Redis is not running`),
  'sentinel-ill': defineMessage({ ...server, problem: safeTextSchema }, (f) => `${f.server}: ${f.problem}`),
  'sentinel-stopped': serverMessage((f) => `${f.server}: Sentinel is not running`),
  'knows-strangers': defineMessage(
    { ...server, strangers: nameListSchema },
    (f) => `${f.server}: Sentinel tracks servers that are not cluster members: ${f.strangers.join(', ')}`,
  ),
  'watches-another': defineMessage(
    { ...server, watches: safeNameSchema },
    (f) => `${f.server}: Sentinel monitors ${f.watches}`,
  ),
  'sentinel-alone': serverMessage((f) => `${f.server}: Sentinel has no quorum`),
  'rival-master': serverMessage((f) => `${f.server}: also claims to be the master`),
  'several-masters': defineMessage(
    { servers: nameListSchema },
    (f) =>
      `${joinWithAnd(f.servers)} both claim to be the master; the stale one will demote itself. Nothing was changed. Check again in a few seconds.`,
  ),
  leaderless: fixedMessage(
    'The cluster has no master. The server with the newest data is elected automatically once two servers are up. Nothing was changed.',
  ),
  'master-stays': serverMessage((f) => `${f.server} remains the master; no data is modified.`),
  renewing: defineMessage(
    { servers: nameListSchema, planned: booleanFactSchema, epoch: numberFactSchema },
    (f) =>
      `The Sentinels on ${f.servers.join(', ')} ${f.planned ? 'would' : 'will'} be restarted one at a time, in epoch ${f.epoch}.`,
  ),
  renewed: defineMessage(
    { ...server, master: safeNameSchema },
    (f) => `  ${f.server}: Sentinel restarted and monitors ${f.master}`,
  ),
  'others-not-known': defineMessage(
    { ...server, seconds: numberFactSchema },
    (f) =>
      `The Sentinel on ${f.server} did not discover the other Sentinels within ${f.seconds} s. Run the command again once all servers are up.`,
  ),
  reset: fixedMessage('The cluster has been reset.'),

  // Repair of damaged data.
  'repairs-itself': defineMessage(
    { ...server, source: safeNameSchema },
    (f) => `${f.server} is copying its data from ${f.source}, which loses nothing.`,
  ),
  'nothing-to-repair': fixedMessage('No server that responds needs this command. Nothing was changed.'),
  'copy-state': defineMessage(
    { ...server, file: optionalField(safeNameSchema), until: optionalField(numberFactSchema) },
    (f) =>
      `  ${f.server}: ${f.file ? `${f.file} is damaged; ` : ''}${f.until ? `its data is intact up to ${formatIsoSeconds(f.until)}` : 'it has no usable data'}`,
  ),
  'copy-unknown': serverMessage(
    (f) =>
      `  ${f.server}: unknown, because it is down or loading. If its data is intact, start it and wait instead`,
  ),
  'repair-denied': defineMessage(
    { ...server, problem: safeTextSchema },
    (f) => `${f.server} needs a permission, not a repair: ${f.problem}`,
  ),
  'repair-needs-permission': fixedMessage(
    'Data that cannot be opened may be intact, so correct that first. Nothing was changed.',
  ),
  'repair-needs-all': defineMessage(
    { servers: nameListSchema },
    (f) =>
      `No server that responds has usable data, and an empty store starts only with all three servers. Start or reinstall ${f.servers.join(', ')}, and run the command again. Nothing was changed.`,
  ),
  'repair-plan': defineMessage(
    {
      servers: nameListSchema,
      until: optionalField(numberFactSchema),
      ageSeconds: optionalField(numberFactSchema),
    },
    (f) =>
      `${f.until ? `The store goes back to ${formatIsoSeconds(f.until)}${f.ageSeconds === undefined ? '' : `, which is ${formatAge(f.ageSeconds * 1000)} ago`}. Later settings are lost, and so are later changes that the agents no longer hold.` : 'The store starts empty, with the default settings: no server has usable data. Restore a backup afterward.'} The damaged files are kept on ${f.servers.join(', ')}.`,
  ),
  repaired: defineMessage(
    { ...server, archive: optionalField(safeTextSchema) },
    (f) => `  ${f.server}: repaired${f.archive ? `; the original is in ${f.archive}` : ''}`,
  ),
  'not-repaired': defineMessage(
    { ...server, problem: safeTextSchema },
    (f) => `  ${f.server}: the repair was not confirmed: ${stripPeriod(f.problem)}. Run the command again.`,
  ),

  // Backup.
  'backing-up': defineMessage({ seconds }, (f) => `  creating and verifying the backup${elapsed(f)}`),
  'backed-up': defineMessage(
    { path: safeTextSchema, bytes: numberFactSchema },
    (f) => `Created backup ${f.path} (${formatSiUnits(f.bytes, 'B')}).`,
  ),
  'no-backup': defineMessage(
    { log: safeTextSchema },
    (f) => `The backup failed; earlier backups are kept. For details, see ${f.log}`,
  ),
  'history-backed-up': defineMessage(
    { path: safeTextSchema, bytes: numberFactSchema },
    (f) => `Backed up the history to ${f.path} (${formatSiUnits(f.bytes, 'B')}).`,
  ),
  'history-not-backed-up': defineMessage(
    { log: safeTextSchema },
    (f) => `The history backup failed. For details, see ${f.log}`,
  ),

  // Restore.
  reading: defineMessage({ path: safeTextSchema }, (f) => `Reading ${f.path} ...`),
  whole: defineMessage(
    {
      ageSeconds: numberFactSchema,
      agents: numberFactSchema,
      batches: numberFactSchema,
      of: optionalField(safeNameSchema),
    },
    (f) =>
      `The backup is valid: it was taken ${formatAge(f.ageSeconds * 1000)} ago${f.of === undefined ? '' : ` on ${f.of}`} and contains ${pluralize(f.agents, 'agent')} and ${pluralize(f.batches, 'batch', 'batches')}.`,
  ),
  replaces: defineMessage(
    { batches: numberFactSchema, servers: nameListSchema },
    (f) =>
      `The restore replaces the current data (${pluralize(f.batches, 'batch', 'batches')}), which will be archived in /var/lib/cts/archive on ${f.servers.join(', ')}.`,
  ),
  'agents-wait': fixedMessage(
    'Agents pause during the restore, then resend their spooled changes and their full state. Changes that are no longer spooled are recorded as a gap.',
  ),
  'rest-stays': fixedMessage('The server list, server roles and failover history are not affected.'),
  'history-found': defineMessage(
    { path: safeTextSchema, from: numberFactSchema, until: numberFactSchema },
    (f) =>
      `History from ${formatIsoSeconds(f.from * 1000)} to ${formatIsoSeconds(f.until * 1000)} is in ${f.path}. It is used to fill gaps in this cluster's history.`,
  ),
  'history-not-found': defineMessage(
    { path: safeTextSchema },
    (f) =>
      `No matching history backup was found next to the file or in ${f.path}. The restore will not include history.`,
  ),
  'history-present': fixedMessage(
    'Skipping the history backup: its source database is still present on this server.',
  ),
  'history-unreadable': defineMessage(
    { problem: safeTextSchema },
    (f) => `Warning: skipping this server's own history backup: ${ensurePeriod(f.problem)}`,
  ),
  'history-skipped': defineMessage(
    { problem: safeTextSchema },
    (f) => `Warning: skipping an incomplete history backup: ${ensurePeriod(f.problem)}`,
  ),
  'history-imported': serverMessage(
    (f) => `  ${f.server} has imported the history; any other servers will backfill from it`,
  ),
  'history-importing': serverMessage(
    (f) =>
      `  netq-history on ${f.server} is importing the history in the background. To monitor progress: netq show storage`,
  ),
  'history-not-imported': serverMessage(
    (f) =>
      `The history was not imported on ${f.server}. See the netq-history log for the cause, fix it and restore again.`,
  ),
  brought: defineMessage(
    { keys: numberFactSchema, server: safeNameSchema },
    (f) => `  transferred ${pluralize(f.keys, 'key')} to ${f.server}`,
  ),
  restored: defineMessage(
    { name: safeTextSchema, servers: nameListSchema },
    (f) => `Restored ${f.name} on ${f.servers.join(', ')}.`,
  ),
  'restored-later': defineMessage(
    { servers: nameListSchema },
    (f) => `${joinWithAnd(f.servers)} will receive the restored data after reconnecting to the master.`,
  ),
  'read-access-weaker': defineMessage(
    { saved: safeNameSchema, current: safeNameSchema },
    (f) =>
      `Warning: read access was ${f.saved} when the backup was made. It is ${f.current} here, and a restore does not change it. To restrict it first: netq set read-access ${f.saved}`,
  ),
  'enrollment-weaker': defineMessage(
    { saved: safeNameSchema },
    (f) =>
      `Warning: the enrollment mode was ${f.saved} when the backup was made. It is open here, so any host can enroll, and a restore does not change that. To restrict it first: netq set enrollment ${f.saved}`,
  ),
  'backups-unencrypted': fixedMessage(
    'Warning: backups were encrypted when this one was made. They are not here, and a restore does not change that. To encrypt them: netq add backup-recipient <name> key <public-key>',
  ),
  'look-at-backups': fixedMessage(
    'The restore continues in the background. To monitor progress: netq config ts show backups',
  ),

  ...deviceSteps,
  ...siteSteps,
  ...restoreSteps,
})

export type ProgressStep = CatalogValue<typeof progressSteps>
export type EmitProgress = (step: ProgressStep) => void
