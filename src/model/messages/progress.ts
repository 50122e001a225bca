import { formatAge } from '../../text/format/duration.ts'
import { pluralize } from '../../text/format/plural.ts'
import { ensurePeriod, stripPeriod } from '../../text/format/punctuate.ts'
import { formatSiUnits as decimalAmount } from '../../text/format/units.ts'
import { formatIsoSeconds } from '../../text/parse/time.ts'
import { changeBlockers } from './blockers.ts'
import {
  booleanFact,
  type CatalogValue,
  defineCatalog,
  fixedText,
  nameList,
  numberFact,
  optional,
  safeName,
  safeText,
  template,
  textList,
} from './catalog.ts'
import { controllerReasons } from './controller-reasons.ts'
import { apiErrors } from './errors.ts'
import { unreachableReasons } from './unreachable.ts'

const server = { server: safeName }
const reason = { reason: controllerReasons.schema }
const seconds = optional(numberFact)
/** What a command waits for, which says so again every few seconds. */
const elapsed = (f: { readonly seconds?: number | undefined }) =>
  f.seconds === undefined ? '' : ` (${f.seconds} s so far)`
const joinAnd = (servers: readonly string[]) => servers.join(' and ')
/** Some of many hosts by their names, and how many more there are. */
const hosts = { hosts: textList, more: numberFact }
interface HostSample {
  readonly hosts: readonly string[]
  readonly more: number
}
const formatHosts = ({ hosts, more }: HostSample) =>
  [...hosts, ...(more > 0 ? [`${more} more`] : [])].join(', ').replace(/, ([^,]+)$/, ' and $1')
/** A word for one, or for several. */
const by = ({ hosts, more }: HostSample, singular: string, plural: string) =>
  hosts.length + more === 1 ? singular : plural
const addServerCommand = (order: readonly string[]) => `netq config ts add server ${order.join(' ')}`

/**
 * What the commands of an operator say as they go on: a plan, what is done and waited for, and how it ends.
 * What is in the middle of a command is indented.
 */
export const progressSteps = defineCatalog({
  // Of every command.
  /** What the master, or this server, does or waits for. */
  doing: template(
    { server: safeName, ...reason, seconds },
    (f) => `  ${f.server}: ${controllerReasons.format(f.reason)}${elapsed(f)}`,
  ),
  'waiting-for-master': template(
    { seconds },
    (f) => `  no server is the master now: waiting for one${elapsed(f)}`,
  ),
  refused: template(
    { why: changeBlockers.schema },
    (f) => `${changeBlockers.format(f.why)}. Nothing was changed.`,
  ),
  'not-made': template(reason, (f) => `${controllerReasons.format(f.reason)}.`),
  'not-done-yet': template(reason, (f) => `It is not done yet: ${controllerReasons.format(f.reason)}.`),
  'goes-on': fixedText('It goes on by itself; look with: netq config ts show server'),
  'goes-on-or-back': fixedText(
    'It goes on by itself; look with: netq config ts show server; take it back with: netq config ts cancel',
  ),
  declined: template({ why: apiErrors.schema }, (f) => ensurePeriod(apiErrors.format(f.why))),
  /** A fault, in the words of whatever failed. */
  failed: template({ problem: safeText }, (f) => ensurePeriod(f.problem)),
  'not-known': fixedText(
    'It is not known whether anything was changed; look with: netq config ts show server',
  ),

  // add server: a list for servers that are in no cluster.
  'cluster-told': fixedText('The cluster was told of this server; it takes its place.'),
  configured: template(
    { told: numberFact, servers: numberFact },
    (f) => `${f.told} of ${f.servers} servers are configured.`,
  ),
  'in-another-cluster': template(
    { server: safeName, order: nameList },
    (f) =>
      `${f.server} is in a cluster of ${f.order.join(' ')}. Run the same command there; this server then takes its place by itself.`,
  ),
  'other-list': template(
    { server: safeName, order: nameList },
    (f) =>
      `${f.server} was given another list: ${f.order.join(' ')}. The cluster is formed once all three have the same.`,
  ),
  'not-believed': template(
    { server: safeName, why: unreachableReasons.schema },
    (f) => `${f.server}: ${unreachableReasons.format(f.why)}`,
  ),
  'run-on-others': template(
    { servers: nameList },
    (f) => `Now run the same command on ${joinAnd(f.servers)}, in any order; nothing has to be waited for.`,
  ),
  forming: template(
    { servers: numberFact },
    (f) => `${f.servers} of ${f.servers} servers are configured; forming the cluster.`,
  ),
  unformable: template(reason, (f) => `${controllerReasons.format(f.reason)}. Nothing was changed.`),
  follows: template({ server: safeName, master: safeName }, (f) => `  ${f.server} follows ${f.master}`),
  copies: template(server, (f) => `  ${f.server} copies the data`),
  'ha-on': template(
    { master: safeName, replicas: nameList },
    (f) => `HA mode is on: ${f.master} is the master, ${joinAnd(f.replicas)} are its replicas.`,
  ),
  'cluster-incomplete': template(
    reason,
    (f) => `The cluster is not complete yet: ${controllerReasons.format(f.reason)}.`,
  ),

  // add server: another list for a cluster.
  'list-kept': template(
    { order: nameList, master: optional(safeName) },
    (f) =>
      `The servers are ${f.order.join(' ')} already; ${f.master ?? 'none of them'} is the master. Nothing was changed.` +
      (f.master === undefined || f.master === f.order[0]
        ? ''
        : ` To have another master, on ${f.master}: netq config ts step-down`),
  ),
  'ha-to-be-on': template(
    { master: safeName, replicas: nameList },
    (f) => `HA would be turned on with ${f.master} as the master and ${joinAnd(f.replicas)} as its replicas.`,
  ),
  'master-to-be': template(
    { from: optional(safeName), to: safeName, lagSeconds: optional(numberFact) },
    (f) =>
      `${f.from ?? 'No server'} is the master now; ${f.to} is to be the master${f.lagSeconds === undefined ? '' : ` (it is ${f.lagSeconds} s behind)`}.`,
  ),
  'takes-place': template(
    { server: safeName, of: safeName },
    (f) => `${f.server} takes the place of ${f.of}.`,
  ),
  'keeps-data': template(
    server,
    (f) => `${f.server} holds data of its own, which it keeps in var/lib/cts/archive.`,
  ),
  'order-only': template(
    { master: safeName },
    (f) => `${f.master} is the master and stays it; only the order of the list changes.`,
  ),
  'run-there': template(
    { server: safeName, order: nameList },
    (f) => `Now run the same command on ${f.server}: ${addServerCommand(f.order)}`,
  ),
  'made-later': fixedText('The change is then carried out by itself; nothing has to be waited for.'),
  'change-lost': fixedText('This server is in the cluster no more: another change came before this one.'),
  agreed: template(
    { master: safeName, replicas: nameList },
    (f) => `${f.master} is the master, ${joinAnd(f.replicas)} are its replicas; all three agree.`,
  ),
  'agreed-but': template(
    { master: safeName, replicas: nameList, absent: nameList },
    (f) =>
      `${f.master} is the master, ${joinAnd(f.replicas)} is its replica, and both agree. ${joinAnd(f.absent)} cannot be reached, and learns of the change when it is back.`,
  ),
  incomplete: template(reason, (f) => `It is not complete yet: ${controllerReasons.format(f.reason)}.`),

  // decommission.
  'no-such-host': template(
    { hostname: safeText },
    (f) => `No host ${f.hostname} is known. Nothing was changed. To see them all: netq show agents`,
  ),
  'hosts-heard': template(
    hosts,
    (f) =>
      `${formatHosts(f)} ${by(f, 'is heard and stays', 'are heard and stay')}: stop the agent there (netq config stop agent), and wait until netq show agents says Rotten.`,
  ),
  'heard-and-full': template(
    { hostname: safeText },
    (f) =>
      `${f.hostname} is still heard, but the memory is full. Its agent will report again, within its share.`,
  ),
  'hosts-to-go': template(
    hosts,
    (f) =>
      `${formatHosts(f)} would be removed from every screen, with all that is stored of ${by(f, 'it', 'them')}; the log keeps the past.`,
  ),
  'hosts-gone': template(hosts, (f) => `${formatHosts(f)} ${by(f, 'is', 'are')} decommissioned.`),
  'none-to-remove-at': fixedText(
    'No server is the master now, so nothing can be removed. Nothing was changed; look with: netq config ts show server',
  ),

  // accept agent.
  'nobody-asks': template(
    { hostname: safeText },
    (f) =>
      `No agent asks for the name ${f.hostname}. Nothing was changed. To see who asks: netq config ts show enrolment`,
  ),
  'name-to-go': template(
    { hostname: safeText, fingerprint: optional(safeText), address: optional(safeText) },
    (f) =>
      `${f.hostname} would be the agent ${f.fingerprint === undefined ? 'without a secret that asks' : `with the fingerprint ${f.fingerprint}`}${f.address === undefined ? '' : `, at ${f.address} as it says`}; nothing is taken any more of the one that it was. What is stored stays until the new one has read everything.`,
  ),
  'hosts-to-come': template(hosts, (f) => `${formatHosts(f)} would be let in.`),
  'host-to-come': template(
    { hostname: safeText, fingerprint: safeText },
    (f) => `${f.hostname} would be let in with the fingerprint ${f.fingerprint}, whenever it comes.`,
  ),
  'agents-accepted': template(
    hosts,
    (f) => `${formatHosts(f)} ${by(f, 'is', 'are')} accepted; an agent that waits comes within 10 s.`,
  ),
  'asker-changed': template(
    hosts,
    (f) =>
      `Of ${formatHosts(f)} another agent asks now, or none. Nothing was changed for ${by(f, 'it', 'them')}; look with: netq config ts show enrolment`,
  ),
  'none-to-accept-at': fixedText(
    'No server is the master now, so no agent can be accepted. Nothing was changed; look with: netq config ts show server',
  ),

  // trust server.
  'certificate-unseen': template(
    { server: safeName, why: unreachableReasons.schema },
    (f) =>
      `The certificate of ${f.server} cannot be seen: ${unreachableReasons.format(f.why)}. Nothing was changed; run the command again when it is there.`,
  ),
  'certificate-differs': template(
    { server: safeName, shown: safeName, typed: safeName },
    (f) => `${f.server} shows ${f.shown}, which does not begin with ${f.typed}. Nothing was changed.`,
  ),
  'certificate-known': template(server, (f) => `The certificate of ${f.server} is the known one already.`),
  'certificate-believed': template(
    server,
    (f) => `The new certificate of ${f.server} is believed from now on.`,
  ),
  'believed-there': template(
    { server: safeName, on: nameList },
    (f) => `${joinAnd(f.on)} ${f.on.length === 1 ? 'believes' : 'believe'} it too.`,
  ),
  'untold-there': template(
    { on: safeName, problem: safeText },
    (f) => `${f.on} was not told: ${stripPeriod(f.problem)}. Run the same command there.`,
  ),

  // add server ... dry-run.
  'dry-run': fixedText('This was a dry run: nothing was changed.'),
  obstacle: template(
    { why: changeBlockers.schema },
    (f) => `It could not begin now: ${changeBlockers.format(f.why)}.`,
  ),
  'not-askable': template(server, (f) => `${f.server} cannot be asked: this server has no address yet.`),
  unreachable: template(
    { server: safeName, why: unreachableReasons.schema },
    (f) => `${f.server} cannot be asked: ${unreachableReasons.format(f.why)}.`,
  ),
  'member-away': template(
    { server: safeName, why: unreachableReasons.schema },
    (f) => `${f.server} learns of the change when it is back: ${unreachableReasons.format(f.why)}.`,
  ),
  'reachable-stranger': template(
    { server: safeName, order: nameList },
    (f) =>
      `${f.server} is reachable, and was not told of this server: run ${addServerCommand(f.order)} there too.`,
  ),
  reachable: template(
    { server: safeName, version: safeName },
    (f) => `${f.server} is reachable and has version ${f.version}.`,
  ),
  'reachable-told': template(
    { server: safeName, version: safeName },
    (f) => `${f.server} is reachable and has version ${f.version}, and was told of this list.`,
  ),
  'reachable-untold': template(
    { server: safeName, version: safeName, order: nameList },
    (f) =>
      `${f.server} is reachable and has version ${f.version}, and was not told of this list: run ${addServerCommand(f.order)} there too.`,
  ),

  // del server.
  'ha-off-before': template(
    { waited: booleanFact },
    (f) =>
      `HA is off on this server already. ${f.waited ? 'It waits for no other server any more.' : 'Nothing was changed.'}`,
  ),
  'none-to-go-on': fixedText(
    'No server is the master now, so none could go on alone. Nothing was changed; look with: netq config ts show server',
  ),
  'goes-on-alone': template(
    server,
    (f) => `${f.server} goes on as a single server with everything that is stored.`,
  ),
  'become-single': template(
    { servers: nameList },
    (f) =>
      `${joinAnd(f.servers)} become single servers without data; their copies are kept in var/lib/cts/archive.`,
  ),
  'learns-later': template(
    server,
    (f) => `${f.server} cannot be reached: it learns of this when it is back.`,
  ),
  'ha-off': fixedText('HA mode is off.'),

  // cancel.
  'waiting-for-others': fixedText(
    'This server waits for the others to be told its list, and changes nothing: netq config ts del server ends that.',
  ),
  'nothing-waits': fixedText('No change is waiting on the servers that answer. Nothing was changed.'),
  'asked-there-unknown': template(
    { servers: nameList },
    (f) => `${joinAnd(f.servers)} cannot be reached: what was asked for there is not known.`,
  ),
  'not-taken-back': template(
    { problem: safeText },
    (f) => `It was not taken back: ${stripPeriod(f.problem)}. Nothing was changed.`,
  ),
  'taking-back-unconfirmed': template(
    { server: safeName, problem: safeText },
    (f) =>
      `${f.server} has not confirmed that it is taken back: ${stripPeriod(f.problem)}. Look with: netq config ts show server`,
  ),
  'waiting-for-refusal': template({ seconds }, (f) => `  waiting for the master${elapsed(f)}`),
  'waiting-for-origin': template(
    { server: safeName, seconds },
    (f) => `  waiting for ${f.server}, which cannot be reached now${elapsed(f)}`,
  ),
  'made-already': template(
    { change: safeText },
    (f) => `It was made already: ${f.change}. It cannot be taken back; ask for what was before.`,
  ),
  'taken-back': template({ change: safeText }, (f) => `Taken back: ${f.change}.`),
  'master-changed': template(
    server,
    (f) => `${f.server} is the master already and stays it; the list stays as it was.`,
  ),
  'taken-back-unconfirmed': fixedText(
    'It is taken back, and no master has confirmed that yet. It is not carried out any more, unless it was made already.',
  ),

  // step-down.
  'nobody-to-hand-over-to': fixedText(
    'HA is off on this server: there is nobody to hand over to. Nothing was changed.',
  ),
  'not-the-master': template(server, (f) => `${f.server} is not the master: there is nothing to hand over.`),
  'none-in-step': fixedText(
    'No replica is in step with this server, so none can take over. Nothing was changed.',
  ),
  'no-quorum': fixedText(
    'The Sentinels have no quorum, so the master cannot be changed. Nothing was changed.',
  ),
  'hands-over': template({ server: safeName, to: safeName }, (f) => `${f.server} hands over to ${f.to}.`),
  'handed-over': template(
    { server: safeName, to: safeName },
    (f) => `${f.to} is the master; ${f.server} may be stopped.`,
  ),
  'not-all-agree': template(
    { to: safeName, seconds: numberFact },
    (f) =>
      `${f.to} is the master, and not all servers agree on that within ${f.seconds} s; they go on by themselves.`,
  ),
  'not-taken-over': template(
    { to: safeName, seconds: numberFact, ...reason },
    (f) => `${f.to} did not take over within ${f.seconds} s (${controllerReasons.format(f.reason)}).`,
  ),

  // reset-cluster.
  'no-cluster': fixedText('HA is off on this server: there is no cluster to reset. Nothing was changed.'),
  'left-out': template(server, (f) => `${f.server}: cannot be reached, and is left out`),
  'redis-ill': template({ server: safeName, problem: safeText }, (f) => `${f.server}: ${f.problem}`),
  'redis-stopped': template(server, (f) => `${f.server}: Redis is not running`),
  'sentinel-ill': template({ server: safeName, problem: safeText }, (f) => `${f.server}: ${f.problem}`),
  'sentinel-stopped': template(server, (f) => `${f.server}: the Sentinel is not running`),
  'knows-strangers': template(
    { server: safeName, strangers: nameList },
    (f) => `${f.server}: the Sentinel knows ${f.strangers.join(', ')}, which is not in the cluster`,
  ),
  'watches-another': template(
    { server: safeName, watches: safeName },
    (f) => `${f.server}: the Sentinel watches ${f.watches}`,
  ),
  'sentinel-alone': template(server, (f) => `${f.server}: the Sentinel has no quorum`),
  'rival-master': template(server, (f) => `${f.server}: says that it is the master too`),
  'several-masters': template(
    { servers: nameList },
    (f) =>
      `${joinAnd(f.servers)} both say that they are the master; the older one gives way by itself. Nothing was changed; look again in a few seconds.`,
  ),
  leaderless: fixedText(
    'No server is the master: the servers choose the newest copy by themselves as soon as two of them are there. Nothing was changed.',
  ),
  'master-stays': template(server, (f) => `${f.server} is the master and stays it; no data are touched.`),
  renewing: template(
    { servers: nameList, planned: booleanFact, epoch: numberFact },
    (f) =>
      `The Sentinels of ${f.servers.join(', ')} ${f.planned ? 'would be' : 'are'} restarted, one after the other, in epoch ${f.epoch}.`,
  ),
  renewed: template(
    { server: safeName, master: safeName },
    (f) => `  ${f.server}: the Sentinel is new and watches ${f.master}`,
  ),
  'others-not-known': template(
    { server: safeName, seconds: numberFact },
    (f) =>
      `The Sentinel of ${f.server} does not know the others within ${f.seconds} s. Run the command again once all servers are up.`,
  ),
  reset: fixedText('The cluster is reset.'),

  // backup.
  'backing-up': template(
    { seconds },
    (f) => `  the store is copied, and the copy is loaded once${elapsed(f)}`,
  ),
  'backed-up': template(
    { path: safeText, bytes: numberFact },
    (f) => `${f.path} is made: ${decimalAmount(f.bytes, 'B')}.`,
  ),
  'no-backup': template(
    { log: safeText },
    (f) => `No backup was made, and the earlier ones stay. Why: ${f.log}`,
  ),
  'history-backed-up': template(
    { path: safeText, bytes: numberFact },
    (f) => `The history is backed up in ${f.path}: ${decimalAmount(f.bytes, 'B')}.`,
  ),
  'history-not-backed-up': template(
    { log: safeText },
    (f) => `The history backup failed. For the reason, see ${f.log}`,
  ),

  // restore.
  reading: template({ path: safeText }, (f) => `Reading ${f.path} ...`),
  whole: template(
    { ageSeconds: numberFact, agents: numberFact, batches: numberFact, of: optional(safeName) },
    (f) =>
      `It is whole: the state of ${formatAge(f.ageSeconds * 1000)} ago, with ${pluralize(f.agents, 'agent')} and ${pluralize(f.batches, 'batch', 'batches')}${f.of === undefined ? '' : `, of ${f.of}`}.`,
  ),
  replaces: template(
    { batches: numberFact, servers: nameList },
    (f) =>
      `It takes the place of what is stored, which has ${pluralize(f.batches, 'batch', 'batches')} and is put aside in var/lib/cts/archive on ${f.servers.join(', ')}.`,
  ),
  'agents-wait': fixedText(
    'Agents wait for that, send what they still hold, and then their whole state; what they hold no more is noted as a gap.',
  ),
  'rest-stays': fixedText(
    'The servers, their roles, the list of failovers, and the settings of the notifier stay as they are.',
  ),
  'history-found': template(
    { path: safeText, from: numberFact, until: numberFact },
    (f) =>
      `History from ${formatIsoSeconds(f.from * 1000)} to ${formatIsoSeconds(f.until * 1000)} is in ${f.path}. It fills the time ranges that this cluster has no history for.`,
  ),
  'history-not-found': template(
    { path: safeText },
    (f) =>
      `No history backup for it was found beside the file or in ${f.path}. The restore will not include history.`,
  ),
  'history-present': fixedText(
    'The history backup is not imported: this server still has the database that it was made from.',
  ),
  'history-skipped': template(
    { problem: safeText },
    (f) => `Warning: an incomplete history backup is left out: ${ensurePeriod(f.problem)}`,
  ),
  'history-imported': template(
    { server: safeName },
    (f) => `  ${f.server} has imported the history; any other servers copy it from there`,
  ),
  'history-importing': template(
    { server: safeName },
    (f) =>
      `  netq-history on ${f.server} imports the history in the background. To follow it: netq show past`,
  ),
  'history-not-imported': template(
    { server: safeName },
    (f) =>
      `The history was not imported on ${f.server}. The log of netq-history has the reason; fix it and restore again.`,
  ),
  brought: template(
    { keys: numberFact, server: safeName },
    (f) => `  ${pluralize(f.keys, 'key is', 'keys are')} brought to ${f.server}`,
  ),
  restored: template(
    { name: safeText, servers: nameList },
    (f) => `${f.name} is restored: ${f.servers.join(', ')} ${f.servers.length > 1 ? 'have' : 'has'} it.`,
  ),
  'restored-later': template(
    { servers: nameList },
    (f) => `${joinAnd(f.servers)} will have it when in touch with the master again.`,
  ),
  'look-at-backups': fixedText('It goes on by itself; look with: netq config ts show backups'),
})

export type ProgressStep = CatalogValue<typeof progressSteps>
export type EmitProgress = (step: ProgressStep) => void
