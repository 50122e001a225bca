import { formatAge } from '../../text/format/duration.ts'
import { pluralize } from '../../text/format/plural.ts'
import { ensurePeriod, stripPeriod } from '../../text/format/punctuate.ts'
import { formatSiUnits as decimalAmount } from '../../text/format/units.ts'
import { formatIsoSeconds } from '../../text/parse/time.ts'
import { obstacles } from './blockers.ts'
import {
  amount,
  flag,
  kind,
  list,
  name,
  names,
  optional,
  plain,
  text,
  type Value,
  vocabulary,
} from './catalog.ts'
import { reasons } from './controller-reasons.ts'
import { refusals } from './errors.ts'
import { unreachable } from './unreachable.ts'

const server = { server: name }
const reason = { reason: reasons.schema }
const seconds = optional(amount)
/** What a command waits for, which says so again every few seconds. */
const soFar = (f: { readonly seconds?: number | undefined }) =>
  f.seconds === undefined ? '' : ` (${f.seconds} s so far)`
const listed = (servers: readonly string[]) => servers.join(' and ')
/** Some of many hosts by their names, and how many more there are. */
const hosts = { hosts: list, more: amount }
interface Hosts {
  readonly hosts: readonly string[]
  readonly more: number
}
const named = ({ hosts, more }: Hosts) =>
  [...hosts, ...(more > 0 ? [`${more} more`] : [])].join(', ').replace(/, ([^,]+)$/, ' and $1')
/** A word for one, or for several. */
const by = ({ hosts, more }: Hosts, one: string, several: string) =>
  hosts.length + more === 1 ? one : several
const typed = (order: readonly string[]) => `netq config ts add server ${order.join(' ')}`

/**
 * What the commands of an operator say as they go on: a plan, what is done and waited for, and how it ends.
 * What is in the middle of a command is indented.
 */
export const steps = vocabulary({
  // Of every command.
  /** What the master, or this server, does or waits for. */
  doing: kind(
    { server: name, ...reason, seconds },
    (f) => `  ${f.server}: ${reasons.words(f.reason)}${soFar(f)}`,
  ),
  'waiting-for-master': kind({ seconds }, (f) => `  no server is the master now: waiting for one${soFar(f)}`),
  refused: kind({ why: obstacles.schema }, (f) => `${obstacles.words(f.why)}. Nothing was changed.`),
  'not-made': kind(reason, (f) => `${reasons.words(f.reason)}.`),
  'not-done-yet': kind(reason, (f) => `It is not done yet: ${reasons.words(f.reason)}.`),
  'goes-on': plain('It goes on by itself; look with: netq config ts show server'),
  'goes-on-or-back': plain(
    'It goes on by itself; look with: netq config ts show server; take it back with: netq config ts cancel',
  ),
  declined: kind({ why: refusals.schema }, (f) => ensurePeriod(refusals.words(f.why))),
  /** A fault, in the words of whatever failed. */
  failed: kind({ problem: text }, (f) => ensurePeriod(f.problem)),
  'not-known': plain('It is not known whether anything was changed; look with: netq config ts show server'),

  // add server: a list for servers that are in no cluster.
  'cluster-told': plain('The cluster was told of this server; it takes its place.'),
  configured: kind(
    { told: amount, servers: amount },
    (f) => `${f.told} of ${f.servers} servers are configured.`,
  ),
  'in-another-cluster': kind(
    { server: name, order: names },
    (f) =>
      `${f.server} is in a cluster of ${f.order.join(' ')}. Run the same command there; this server then takes its place by itself.`,
  ),
  'other-list': kind(
    { server: name, order: names },
    (f) =>
      `${f.server} was given another list: ${f.order.join(' ')}. The cluster is formed once all three have the same.`,
  ),
  'not-believed': kind(
    { server: name, why: unreachable.schema },
    (f) => `${f.server}: ${unreachable.words(f.why)}`,
  ),
  'run-on-others': kind(
    { servers: names },
    (f) => `Now run the same command on ${listed(f.servers)}, in any order; nothing has to be waited for.`,
  ),
  forming: kind(
    { servers: amount },
    (f) => `${f.servers} of ${f.servers} servers are configured; forming the cluster.`,
  ),
  unformable: kind(reason, (f) => `${reasons.words(f.reason)}. Nothing was changed.`),
  follows: kind({ server: name, master: name }, (f) => `  ${f.server} follows ${f.master}`),
  copies: kind(server, (f) => `  ${f.server} copies the data`),
  'ha-on': kind(
    { master: name, replicas: names },
    (f) => `HA mode is on: ${f.master} is the master, ${listed(f.replicas)} are its replicas.`,
  ),
  'cluster-incomplete': kind(reason, (f) => `The cluster is not complete yet: ${reasons.words(f.reason)}.`),

  // add server: another list for a cluster.
  'list-kept': kind(
    { order: names, master: optional(name) },
    (f) =>
      `The servers are ${f.order.join(' ')} already; ${f.master ?? 'none of them'} is the master. Nothing was changed.` +
      (f.master === undefined || f.master === f.order[0]
        ? ''
        : ` To have another master, on ${f.master}: netq config ts step-down`),
  ),
  'ha-to-be-on': kind(
    { master: name, replicas: names },
    (f) => `HA would be turned on with ${f.master} as the master and ${listed(f.replicas)} as its replicas.`,
  ),
  'master-to-be': kind(
    { from: optional(name), to: name, lagSeconds: optional(amount) },
    (f) =>
      `${f.from ?? 'No server'} is the master now; ${f.to} is to be the master${f.lagSeconds === undefined ? '' : ` (it is ${f.lagSeconds} s behind)`}.`,
  ),
  'takes-place': kind({ server: name, of: name }, (f) => `${f.server} takes the place of ${f.of}.`),
  'keeps-data': kind(
    server,
    (f) => `${f.server} holds data of its own, which it keeps in var/lib/cts/archive.`,
  ),
  'order-only': kind(
    { master: name },
    (f) => `${f.master} is the master and stays it; only the order of the list changes.`,
  ),
  'run-there': kind(
    { server: name, order: names },
    (f) => `Now run the same command on ${f.server}: ${typed(f.order)}`,
  ),
  'made-later': plain('The change is then carried out by itself; nothing has to be waited for.'),
  'change-lost': plain('This server is in the cluster no more: another change came before this one.'),
  agreed: kind(
    { master: name, replicas: names },
    (f) => `${f.master} is the master, ${listed(f.replicas)} are its replicas; all three agree.`,
  ),
  'agreed-but': kind(
    { master: name, replicas: names, absent: names },
    (f) =>
      `${f.master} is the master, ${listed(f.replicas)} is its replica, and both agree. ${listed(f.absent)} cannot be reached, and learns of the change when it is back.`,
  ),
  incomplete: kind(reason, (f) => `It is not complete yet: ${reasons.words(f.reason)}.`),

  // decommission.
  'no-such-host': kind(
    { hostname: text },
    (f) => `No host ${f.hostname} is known. Nothing was changed. To see them all: netq show agents`,
  ),
  'hosts-heard': kind(
    hosts,
    (f) =>
      `${named(f)} ${by(f, 'is heard and stays', 'are heard and stay')}: stop the agent there (netq config stop agent), and wait until netq show agents says Rotten.`,
  ),
  'heard-and-full': kind(
    { hostname: text },
    (f) =>
      `${f.hostname} is still heard, but the memory is full. Its agent will report again, within its share.`,
  ),
  'hosts-to-go': kind(
    hosts,
    (f) =>
      `${named(f)} would be removed from every screen, with all that is stored of ${by(f, 'it', 'them')}; the log keeps the past.`,
  ),
  'hosts-gone': kind(hosts, (f) => `${named(f)} ${by(f, 'is', 'are')} decommissioned.`),
  'none-to-remove-at': plain(
    'No server is the master now, so nothing can be removed. Nothing was changed; look with: netq config ts show server',
  ),

  // accept agent.
  'nobody-asks': kind(
    { hostname: text },
    (f) =>
      `No agent asks for the name ${f.hostname}. Nothing was changed. To see who asks: netq config ts show enrolment`,
  ),
  'name-to-go': kind(
    { hostname: text, fingerprint: optional(text), address: optional(text) },
    (f) =>
      `${f.hostname} would be the agent ${f.fingerprint === undefined ? 'without a secret that asks' : `with the fingerprint ${f.fingerprint}`}${f.address === undefined ? '' : `, at ${f.address} as it says`}; nothing is taken any more of the one that it was. What is stored stays until the new one has read everything.`,
  ),
  'hosts-to-come': kind(hosts, (f) => `${named(f)} would be let in.`),
  'host-to-come': kind(
    { hostname: text, fingerprint: text },
    (f) => `${f.hostname} would be let in with the fingerprint ${f.fingerprint}, whenever it comes.`,
  ),
  'agents-accepted': kind(
    hosts,
    (f) => `${named(f)} ${by(f, 'is', 'are')} accepted; an agent that waits comes within 10 s.`,
  ),
  'asker-changed': kind(
    hosts,
    (f) =>
      `Of ${named(f)} another agent asks now, or none. Nothing was changed for ${by(f, 'it', 'them')}; look with: netq config ts show enrolment`,
  ),
  'none-to-accept-at': plain(
    'No server is the master now, so no agent can be accepted. Nothing was changed; look with: netq config ts show server',
  ),

  // trust server.
  'certificate-unseen': kind(
    { server: name, why: unreachable.schema },
    (f) =>
      `The certificate of ${f.server} cannot be seen: ${unreachable.words(f.why)}. Nothing was changed; run the command again when it is there.`,
  ),
  'certificate-differs': kind(
    { server: name, shown: name, typed: name },
    (f) => `${f.server} shows ${f.shown}, which does not begin with ${f.typed}. Nothing was changed.`,
  ),
  'certificate-known': kind(server, (f) => `The certificate of ${f.server} is the known one already.`),
  'certificate-believed': kind(server, (f) => `The new certificate of ${f.server} is believed from now on.`),
  'believed-there': kind(
    { server: name, on: names },
    (f) => `${listed(f.on)} ${f.on.length === 1 ? 'believes' : 'believe'} it too.`,
  ),
  'untold-there': kind(
    { on: name, problem: text },
    (f) => `${f.on} was not told: ${stripPeriod(f.problem)}. Run the same command there.`,
  ),

  // add server ... dry-run.
  'dry-run': plain('This was a dry run: nothing was changed.'),
  obstacle: kind({ why: obstacles.schema }, (f) => `It could not begin now: ${obstacles.words(f.why)}.`),
  'not-askable': kind(server, (f) => `${f.server} cannot be asked: this server has no address yet.`),
  unreachable: kind(
    { server: name, why: unreachable.schema },
    (f) => `${f.server} cannot be asked: ${unreachable.words(f.why)}.`,
  ),
  'member-away': kind(
    { server: name, why: unreachable.schema },
    (f) => `${f.server} learns of the change when it is back: ${unreachable.words(f.why)}.`,
  ),
  'reachable-stranger': kind(
    { server: name, order: names },
    (f) => `${f.server} is reachable, and was not told of this server: run ${typed(f.order)} there too.`,
  ),
  reachable: kind(
    { server: name, version: name },
    (f) => `${f.server} is reachable and has version ${f.version}.`,
  ),
  'reachable-told': kind(
    { server: name, version: name },
    (f) => `${f.server} is reachable and has version ${f.version}, and was told of this list.`,
  ),
  'reachable-untold': kind(
    { server: name, version: name, order: names },
    (f) =>
      `${f.server} is reachable and has version ${f.version}, and was not told of this list: run ${typed(f.order)} there too.`,
  ),

  // del server.
  'ha-off-before': kind(
    { waited: flag },
    (f) =>
      `HA is off on this server already. ${f.waited ? 'It waits for no other server any more.' : 'Nothing was changed.'}`,
  ),
  'none-to-go-on': plain(
    'No server is the master now, so none could go on alone. Nothing was changed; look with: netq config ts show server',
  ),
  'goes-on-alone': kind(
    server,
    (f) => `${f.server} goes on as a single server with everything that is stored.`,
  ),
  'become-single': kind(
    { servers: names },
    (f) =>
      `${listed(f.servers)} become single servers without data; their copies are kept in var/lib/cts/archive.`,
  ),
  'learns-later': kind(server, (f) => `${f.server} cannot be reached: it learns of this when it is back.`),
  'ha-off': plain('HA mode is off.'),

  // cancel.
  'waiting-for-others': plain(
    'This server waits for the others to be told its list, and changes nothing: netq config ts del server ends that.',
  ),
  'nothing-waits': plain('No change is waiting on the servers that answer. Nothing was changed.'),
  'asked-there-unknown': kind(
    { servers: names },
    (f) => `${listed(f.servers)} cannot be reached: what was asked for there is not known.`,
  ),
  'not-taken-back': kind(
    { problem: text },
    (f) => `It was not taken back: ${stripPeriod(f.problem)}. Nothing was changed.`,
  ),
  'taking-back-unconfirmed': kind(
    { server: name, problem: text },
    (f) =>
      `${f.server} has not confirmed that it is taken back: ${stripPeriod(f.problem)}. Look with: netq config ts show server`,
  ),
  'waiting-for-refusal': kind({ seconds }, (f) => `  waiting for the master${soFar(f)}`),
  'waiting-for-origin': kind(
    { server: name, seconds },
    (f) => `  waiting for ${f.server}, which cannot be reached now${soFar(f)}`,
  ),
  'made-already': kind(
    { change: text },
    (f) => `It was made already: ${f.change}. It cannot be taken back; ask for what was before.`,
  ),
  'taken-back': kind({ change: text }, (f) => `Taken back: ${f.change}.`),
  'master-changed': kind(
    server,
    (f) => `${f.server} is the master already and stays it; the list stays as it was.`,
  ),
  'taken-back-unconfirmed': plain(
    'It is taken back, and no master has confirmed that yet. It is not carried out any more, unless it was made already.',
  ),

  // step-down.
  'nobody-to-hand-over-to': plain(
    'HA is off on this server: there is nobody to hand over to. Nothing was changed.',
  ),
  'not-the-master': kind(server, (f) => `${f.server} is not the master: there is nothing to hand over.`),
  'none-in-step': plain(
    'No replica is in step with this server, so none can take over. Nothing was changed.',
  ),
  'no-quorum': plain('The Sentinels have no quorum, so the master cannot be changed. Nothing was changed.'),
  'hands-over': kind({ server: name, to: name }, (f) => `${f.server} hands over to ${f.to}.`),
  'handed-over': kind(
    { server: name, to: name },
    (f) => `${f.to} is the master; ${f.server} may be stopped.`,
  ),
  'not-all-agree': kind(
    { to: name, seconds: amount },
    (f) =>
      `${f.to} is the master, and not all servers agree on that within ${f.seconds} s; they go on by themselves.`,
  ),
  'not-taken-over': kind(
    { to: name, seconds: amount, ...reason },
    (f) => `${f.to} did not take over within ${f.seconds} s (${reasons.words(f.reason)}).`,
  ),

  // reset-cluster.
  'no-cluster': plain('HA is off on this server: there is no cluster to reset. Nothing was changed.'),
  'left-out': kind(server, (f) => `${f.server}: cannot be reached, and is left out`),
  'redis-ill': kind({ server: name, problem: text }, (f) => `${f.server}: ${f.problem}`),
  'redis-stopped': kind(server, (f) => `${f.server}: Redis is not running`),
  'sentinel-ill': kind({ server: name, problem: text }, (f) => `${f.server}: ${f.problem}`),
  'sentinel-stopped': kind(server, (f) => `${f.server}: the Sentinel is not running`),
  'knows-strangers': kind(
    { server: name, strangers: names },
    (f) => `${f.server}: the Sentinel knows ${f.strangers.join(', ')}, which is not in the cluster`,
  ),
  'watches-another': kind(
    { server: name, watches: name },
    (f) => `${f.server}: the Sentinel watches ${f.watches}`,
  ),
  'sentinel-alone': kind(server, (f) => `${f.server}: the Sentinel has no quorum`),
  'rival-master': kind(server, (f) => `${f.server}: says that it is the master too`),
  'several-masters': kind(
    { servers: names },
    (f) =>
      `${listed(f.servers)} both say that they are the master; the older one gives way by itself. Nothing was changed; look again in a few seconds.`,
  ),
  leaderless: plain(
    'No server is the master: the servers choose the newest copy by themselves as soon as two of them are there. Nothing was changed.',
  ),
  'master-stays': kind(server, (f) => `${f.server} is the master and stays it; no data are touched.`),
  renewing: kind(
    { servers: names, planned: flag, epoch: amount },
    (f) =>
      `The Sentinels of ${f.servers.join(', ')} ${f.planned ? 'would be' : 'are'} restarted, one after the other, in epoch ${f.epoch}.`,
  ),
  renewed: kind(
    { server: name, master: name },
    (f) => `  ${f.server}: the Sentinel is new and watches ${f.master}`,
  ),
  'others-not-known': kind(
    { server: name, seconds: amount },
    (f) =>
      `The Sentinel of ${f.server} does not know the others within ${f.seconds} s. Run the command again once all servers are up.`,
  ),
  reset: plain('The cluster is reset.'),

  // backup.
  'backing-up': kind({ seconds }, (f) => `  the store is copied, and the copy is loaded once${soFar(f)}`),
  'backed-up': kind(
    { path: text, bytes: amount },
    (f) => `${f.path} is made: ${decimalAmount(f.bytes, 'B')}.`,
  ),
  'no-backup': kind({ log: text }, (f) => `No backup was made, and the earlier ones stay. Why: ${f.log}`),
  'history-backed-up': kind(
    { path: text, bytes: amount },
    (f) => `The history is backed up in ${f.path}: ${decimalAmount(f.bytes, 'B')}.`,
  ),
  'history-not-backed-up': kind(
    { log: text },
    (f) => `The history backup failed. For the reason, see ${f.log}`,
  ),

  // restore.
  reading: kind({ path: text }, (f) => `Reading ${f.path} ...`),
  whole: kind(
    { ageSeconds: amount, agents: amount, batches: amount, of: optional(name) },
    (f) =>
      `It is whole: the state of ${formatAge(f.ageSeconds * 1000)} ago, with ${pluralize(f.agents, 'agent')} and ${pluralize(f.batches, 'batch', 'batches')}${f.of === undefined ? '' : `, of ${f.of}`}.`,
  ),
  replaces: kind(
    { batches: amount, servers: names },
    (f) =>
      `It takes the place of what is stored, which has ${pluralize(f.batches, 'batch', 'batches')} and is put aside in var/lib/cts/archive on ${f.servers.join(', ')}.`,
  ),
  'agents-wait': plain(
    'Agents wait for that, send what they still hold, and then their whole state; what they hold no more is noted as a gap.',
  ),
  'rest-stays': plain(
    'The servers, their roles, the list of failovers, and the settings of the notifier stay as they are.',
  ),
  'history-found': kind(
    { path: text, from: amount, until: amount },
    (f) =>
      `History from ${formatIsoSeconds(f.from * 1000)} to ${formatIsoSeconds(f.until * 1000)} is in ${f.path}. It fills the time ranges that this cluster has no history for.`,
  ),
  'history-not-found': kind(
    { path: text },
    (f) =>
      `No history backup for it was found beside the file or in ${f.path}. The restore will not include history.`,
  ),
  'history-present': plain(
    'The history backup is not imported: this server still has the database that it was made from.',
  ),
  'history-skipped': kind(
    { problem: text },
    (f) => `Warning: an incomplete history backup is left out: ${ensurePeriod(f.problem)}`,
  ),
  'history-imported': kind(
    { server: name },
    (f) => `  ${f.server} has imported the history; any other servers copy it from there`,
  ),
  'history-importing': kind(
    { server: name },
    (f) =>
      `  netq-history on ${f.server} imports the history in the background. To follow it: netq show past`,
  ),
  'history-not-imported': kind(
    { server: name },
    (f) =>
      `The history was not imported on ${f.server}. The log of netq-history has the reason; fix it and restore again.`,
  ),
  brought: kind(
    { keys: amount, server: name },
    (f) => `  ${pluralize(f.keys, 'key is', 'keys are')} brought to ${f.server}`,
  ),
  restored: kind(
    { name: text, servers: names },
    (f) => `${f.name} is restored: ${f.servers.join(', ')} ${f.servers.length > 1 ? 'have' : 'has'} it.`,
  ),
  'restored-later': kind(
    { servers: names },
    (f) => `${listed(f.servers)} will have it when in touch with the master again.`,
  ),
  'look-at-backups': plain('It goes on by itself; look with: netq config ts show backups'),
})

export type Step = Value<typeof steps>
export type Say = (step: Step) => void
