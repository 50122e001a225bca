import { createUnknownHealth, formatClusterHealth } from '../../model/cluster/health.ts'
import type {
  AcceptAgentRequest,
  AddServersRequest,
  ConfirmRequest,
  DecommissionRequest,
  ShowServersRequest,
  TrustRequest,
} from '../../model/protocol/local-api.ts'
import { ENROLLMENT_MODES } from '../../model/settings/enrollment.ts'
import {
  historyTableNames,
  LIMITS_HELP_TEXT,
  limitNames,
  MAX_LIMIT_VALUE,
  toLimitLabel,
} from '../../model/settings/limits.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import { isGlobPattern } from '../../text/parse/glob.ts'
import type { AdminCommandSpec } from '../core/command.ts'

/** Splits a variadic argument into its values. */
const splitValues = (value: string | true | undefined) => (typeof value === 'string' ? value.split(' ') : [])

const toConfirmation = (args: QueryArguments): ConfirmRequest => (args.yes ? { yes: true } : {})

/** cts-auth serves the health check from local state, so a slower response means that health is unknown. */
const CHECK_TIMEOUT_MS = 2000

/** Cluster administration commands, handled by cts-auth. */
export const clusterCommands: readonly AdminCommandSpec[] = [
  {
    // cts-auth validates the addresses, so that the CLI and the console report the same errors.
    usage: 'config ts add server <address>... [dry-run]',
    displayUsage: ['config ts add server <ip-master> <ip-replica> <ip-replica> [dry-run]'],
    summary: 'Form a three-server cluster, change its master (listed first) or replace a server',
    values: { address: { description: 'three IPv4 addresses, master first', completeFrom: 'servers' } },
    examples: ['netq config ts add server 10.0.0.5 10.0.0.6 10.0.0.7'],
    mutates: true,
    request(args) {
      const body: AddServersRequest = {
        addresses: splitValues(args.address),
        ...(args['dry-run'] ? { dryRun: true } : {}),
      }
      return { path: '/v1/servers', body }
    },
  },
  {
    usage: 'config ts trust server <ip> fingerprint <fingerprint>',
    summary: 'Trust the new certificate of a reinstalled server, on all servers',
    values: {
      ip: { description: 'address of the reinstalled server', completeFrom: 'servers' },
      fingerprint: { description: 'at least the first 8 bytes of its certificate fingerprint: AB:CD:...' },
    },
    examples: ['netq config ts trust server 10.0.0.7 fingerprint 0A:1B:2C:3D:4E:5F:60:71'],
    mutates: true,
    request(args) {
      const body: TrustRequest = {
        server: String(args.ip),
        fingerprint: String(args.fingerprint),
      }
      return { path: '/v1/servers/trust', body }
    },
  },
  {
    usage: 'config ts show server [<ip>]',
    summary: 'Show the role and status of each server in the cluster, and its time in that state',
    values: { ip: { description: 'show details of this server', completeFrom: 'servers' } },
    request(args) {
      const body: ShowServersRequest = {
        ...(typeof args.ip === 'string' ? { address: args.ip } : {}),
      }
      return { path: '/v1/servers/show', body }
    },
  },
  {
    usage: 'config ts show server config',
    summary: 'Compare the configured and the actual state of each server',
    request: () => ({ path: '/v1/servers/config' }),
  },
  {
    usage: 'config ts check',
    summary:
      'Check cluster health. Exit status: 0 healthy, 1 degraded, 2 writes unavailable or health unknown',
    timeoutMs: CHECK_TIMEOUT_MS,
    onUnreachable(reason, args) {
      const result = createUnknownHealth({ code: 'unanswered', facts: { problem: reason }, sentence: reason })
      return { text: formatClusterHealth(result, args.json === true), status: result.exit }
    },
    request: () => ({ path: '/v1/check' }),
  },
  {
    usage: 'config ts show history',
    summary: 'Show every failover and switchover, with its time, cause and write outage',
    request: () => ({ path: '/v1/history' }),
  },
  {
    usage: 'config ts show backups',
    summary: 'List the backups on this server, and show the last restore',
    request: () => ({ path: '/v1/backups/show' }),
  },
  {
    usage: 'config ts set clear-text (allowed|refused)',
    summary: 'Allow or refuse non-TLS connections from servers and agents',
    examples: ['netq config ts set clear-text refused'],
    mutates: true,
    request: (args) => ({ path: '/v1/clear-text/set', body: { refused: args.refused === true } }),
  },
  {
    usage: 'config ts show clear-text',
    summary: 'Show the clear-text policy, where it is enforced, and the non-TLS clients of this server',
    request: () => ({ path: '/v1/clear-text/show' }),
  },
  {
    usage: 'config ts set enrollment (open|token|approve)',
    aliases: { enrolment: 'enrollment' },
    summary:
      'Set how new hosts enroll: automatically, by token or by approval. Enrolled hosts are unaffected',
    examples: ['netq config ts set enrollment approve'],
    mutates: true,
    request(args) {
      return { path: '/v1/enrolment/set', body: { choice: ENROLLMENT_MODES.find((choice) => args[choice]) } }
    },
  },
  {
    usage: 'config ts show enrollment',
    aliases: { enrolment: 'enrollment' },
    summary: 'Show the enrollment mode and the agents pending approval',
    request: () => ({ path: '/v1/enrolment/show' }),
  },
  {
    usage: 'config ts add enrollment-token <name>',
    aliases: { 'enrolment-token': 'enrollment-token' },
    summary: 'Create an enrollment token for new hosts. The token is shown only once',
    values: { name: { description: 'token name: 1 to 64 letters, digits, dots, dashes or underscores' } },
    examples: ['netq config ts add enrollment-token rack7'],
    mutates: true,
    request: (args) => ({ path: '/v1/enrolment/tokens/add', body: { name: args.name } }),
  },
  {
    usage: 'config ts del enrollment-token <name>',
    aliases: { 'enrolment-token': 'enrollment-token' },
    summary: 'Delete an enrollment token. Hosts that enrolled with it stay enrolled',
    values: { name: { description: 'token name', completeFrom: 'enrolmentTokens' } },
    mutates: true,
    request: (args) => ({ path: '/v1/enrolment/tokens/delete', body: { name: args.name } }),
  },
  {
    usage: 'config ts accept agent <host> [fingerprint <agent-fingerprint>] [yes]',
    summary: 'Approve a pending agent on a new or reinstalled node, and assign it the hostname',
    values: {
      host: { description: 'hostname, or a pattern such as leaf*', completeFrom: 'asking' },
      'agent-fingerprint': {
        description: 'agent fingerprint, as shown on its node by: netq config show server',
      },
    },
    examples: ['netq config ts accept agent leaf07', "netq config ts accept agent 'leaf*' yes"],
    mutates: true,
    needsConfirmation: true,
    request(args) {
      const body: AcceptAgentRequest = {
        hostname: String(args.host),
        ...(typeof args['agent-fingerprint'] === 'string' ? { fingerprint: args['agent-fingerprint'] } : {}),
        ...toConfirmation(args),
      }
      return { path: '/v1/enrolment/accept', body }
    },
  },
  {
    usage: `config ts set limit (${limitNames.map(toLimitLabel).join('|')}) (<1-${MAX_LIMIT_VALUE}>|default) [${historyTableNames.join('|')}]`,
    aliases: { 'past-days': 'history-days', 'past-gigabytes': 'history-gigabytes' },
    summary: 'Set a per-host or cluster-wide limit. Agents spool the updates that exceed it',
    values: { [`1-${MAX_LIMIT_VALUE}`]: { description: LIMITS_HELP_TEXT } },
    examples: ['netq config ts set limit rows 2000000', 'netq config ts set limit history-days 7 route'],
    mutates: true,
    request(args) {
      const amount = args[`1-${MAX_LIMIT_VALUE}`]
      const body = {
        name: limitNames.find((name) => args[toLimitLabel(name)]),
        ...(amount ? { amount: Number(amount) } : {}),
        table: historyTableNames.find((name) => args[name]),
      }
      return { path: '/v1/limits/set', body }
    },
  },
  {
    usage: `config ts add retention (all|${historyTableNames.join('|')}) <retention>`,
    summary: 'Set history retention by age or size (the limits history-days and history-gigabytes)',
    examples: ['netq config ts add retention all 90d', 'netq config ts add retention route 20GB'],
    mutates: true,
    request(args) {
      const retention = String(args.retention)
      const body = {
        name: retention.endsWith('d') ? 'past-days' : 'past-gigabytes',
        amount: Number.parseInt(retention, 10),
        table: historyTableNames.find((name) => args[name]),
      }
      return { path: '/v1/limits/set', body }
    },
  },
  {
    usage: 'config ts show limits',
    summary: 'Show the per-host and cluster-wide limits',
    request: () => ({ path: '/v1/limits/show' }),
  },
  {
    usage: 'config ts backup',
    summary: 'Back up the data store of this server now, in addition to the scheduled backups',
    mutates: true,
    request: () => ({ path: '/v1/backup' }),
  },
  {
    usage: 'config ts restore <file> [yes]',
    summary: 'Replace the stored data with a backup, without stopping the cluster',
    values: {
      file: { description: 'a path, or a backup name from `show backups`', completeFrom: 'backups' },
    },
    mutates: true,
    needsConfirmation: true,
    request: (args) => ({ path: '/v1/restore', body: { file: args.file, ...toConfirmation(args) } }),
  },
  {
    usage: 'config ts del server [yes]',
    summary: 'Disable high availability. The master continues standalone and keeps all data',
    mutates: true,
    needsConfirmation: true,
    request: (args) => ({ path: '/v1/servers/delete', body: toConfirmation(args) }),
  },
  {
    usage: 'config ts cancel',
    summary: 'Cancel a pending cluster change or restore',
    mutates: true,
    request: () => ({ path: '/v1/cancel' }),
  },
  {
    usage: 'config ts step-down',
    summary: 'Switch over from this master to the next in-sync replica. The server list is unchanged',
    mutates: true,
    request: () => ({ path: '/v1/step-down' }),
  },
  {
    usage: 'config ts reset-cluster [yes]',
    summary: 'Rebuild the Sentinel state. Stored data is not modified',
    mutates: true,
    needsConfirmation: true,
    request: (args) => ({ path: '/v1/reset', body: toConfirmation(args) }),
  },
  {
    usage: 'decommission <hostname> [yes|purge]',
    summary:
      'Remove retired hosts from all output; their history is kept. With purge, only patterns need confirmation',
    examples: ['netq decommission leaf07', 'netq decommission vm* yes'],
    mutates: true,
    needsConfirmation: true,
    request(args) {
      const hostname = String(args.hostname)
      // As in NetQ, `purge` skips the confirmation for one host. A pattern still requires it, so that the
      // operator sees the matching hosts first.
      const confirmed = args.purge && !isGlobPattern(hostname) ? { ...args, yes: true as const } : args
      const body: DecommissionRequest = { hostname, ...toConfirmation(confirmed) }
      return { path: '/v1/decommission', body }
    },
  },
]
