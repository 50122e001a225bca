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
} from '../../model/settings/limits.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import { isGlobPattern } from '../../text/parse/glob.ts'
import type { AdminCommandSpec } from '../core/command.ts'

/** The words of a value that may be given several times. */
const splitValues = (value: string | true | undefined) => (typeof value === 'string' ? value.split(' ') : [])

const toConfirmation = (args: QueryArguments): ConfirmRequest => (args.yes ? { yes: true } : {})

/**
 * cts-auth asks nobody for a check; one that has not answered by then is not known to be in order.
 * Milliseconds.
 */
const CHECK_TIMEOUT_MS = 2000

/** What `netq config ts ...`, and what else changes the store, ask of cts-auth. */
export const clusterCommands: readonly AdminCommandSpec[] = [
  {
    // cts-auth judges the addresses, so that the command line and the console refuse them in the same words.
    usage: 'config ts add server <address>... [dry-run]',
    displayUsage: ['config ts add server <ip-master> <ip-replica> <ip-replica> [dry-run]'],
    summary: 'Make a cluster of three telemetry servers, change its master (the first) or replace a server',
    values: { address: { description: 'three IPv4 addresses, the master first', completeFrom: 'servers' } },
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
    summary: 'Believe the new certificate of a server that was reinstalled, on all servers',
    values: {
      ip: { description: 'that server', completeFrom: 'servers' },
      fingerprint: { description: 'the first 8 pairs, or more, of what it shows: AB:CD:...' },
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
    summary: 'The servers of the cluster: roles, state, and since when',
    values: { ip: { description: 'one of them, in detail', completeFrom: 'servers' } },
    request(args) {
      const body: ShowServersRequest = {
        ...(typeof args.ip === 'string' ? { address: args.ip } : {}),
      }
      return { path: '/v1/servers/show', body }
    },
  },
  {
    usage: 'config ts show server config',
    summary: 'What was configured on each server, against what is',
    request: () => ({ path: '/v1/servers/config' }),
  },
  {
    usage: 'config ts check',
    summary:
      'Whether the servers are in order: exit status 0; 1: degraded; 2: no writes, or nothing is known',
    timeoutMs: CHECK_TIMEOUT_MS,
    onUnreachable(why, args) {
      const checked = createUnknownHealth({ code: 'unanswered', facts: { problem: why }, sentence: why })
      return { text: formatClusterHealth(checked, args.json === true), status: checked.exit }
    },
    request: () => ({ path: '/v1/check' }),
  },
  {
    usage: 'config ts show history',
    summary: 'Every change of master: when, why, and how long no write was taken',
    request: () => ({ path: '/v1/history' }),
  },
  {
    usage: 'config ts show backups',
    summary: 'The backups on this server, and what was restored last',
    request: () => ({ path: '/v1/backups/show' }),
  },
  {
    usage: 'config ts set clear-text (allowed|refused)',
    summary: 'Whether the servers and their agents may speak without TLS',
    examples: ['netq config ts set clear-text refused'],
    mutates: true,
    request: (args) => ({ path: '/v1/clear-text/set', body: { refused: args.refused === true } }),
  },
  {
    usage: 'config ts show clear-text',
    summary: 'Whether clear text is refused, where it is already, and who speaks it to this server now',
    request: () => ({ path: '/v1/clear-text/show' }),
  },
  {
    usage: 'config ts set enrolment (open|token|approve)',
    summary: 'Let new hosts in by themselves, with a token, or by an operator; those that are known stay',
    examples: ['netq config ts set enrolment approve'],
    mutates: true,
    request(args) {
      return { path: '/v1/enrolment/set', body: { choice: ENROLLMENT_MODES.find((choice) => args[choice]) } }
    },
  },
  {
    usage: 'config ts show enrolment',
    summary: 'How new hosts are let in, and which agents ask for a host name',
    request: () => ({ path: '/v1/enrolment/show' }),
  },
  {
    usage: 'config ts add enrolment-token <name>',
    summary: 'Make a token that lets new hosts in; it is shown this once',
    values: { name: { description: 'what it is for: 1 to 64 letters, digits, dots, dashes, underscores' } },
    examples: ['netq config ts add enrolment-token rack7'],
    mutates: true,
    request: (args) => ({ path: '/v1/enrolment/tokens/add', body: { name: args.name } }),
  },
  {
    usage: 'config ts del enrolment-token <name>',
    summary: 'Delete an enrolment token; the hosts that it let in stay',
    values: { name: { description: 'one of them', completeFrom: 'enrolmentTokens' } },
    mutates: true,
    request: (args) => ({ path: '/v1/enrolment/tokens/delete', body: { name: args.name } }),
  },
  {
    usage: 'config ts accept agent <host> [fingerprint <agent-fingerprint>] [yes]',
    summary: 'Give a host name to the agent that asks for it: a node that was reinstalled, or a new one',
    values: {
      host: { description: 'a name, or a pattern such as leaf*', completeFrom: 'asking' },
      'agent-fingerprint': { description: 'of that agent, as its node says it: netq config show server' },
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
    usage: `config ts set limit (${limitNames.join('|')}) (<1-${MAX_LIMIT_VALUE}>|default) [${historyTableNames.join('|')}]`,
    summary: 'How much one host may have or send, and all together; what is more waits with its agent',
    values: { [`1-${MAX_LIMIT_VALUE}`]: { description: LIMITS_HELP_TEXT } },
    examples: ['netq config ts set limit rows 2000000', 'netq config ts set limit past-days 7 route'],
    mutates: true,
    request(args) {
      const amount = args[`1-${MAX_LIMIT_VALUE}`]
      const body = {
        name: limitNames.find((name) => args[name]),
        ...(amount ? { amount: Number(amount) } : {}),
        table: historyTableNames.find((name) => args[name]),
      }
      return { path: '/v1/limits/set', body }
    },
  },
  {
    usage: `config ts add retention (all|${historyTableNames.join('|')}) <retention>`,
    summary: 'For how long the past is kept, or how much of it: the limits past-days and past-gigabytes',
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
    summary: 'How much one host may have or send, and all together',
    request: () => ({ path: '/v1/limits/show' }),
  },
  {
    usage: 'config ts backup',
    summary: 'Make a backup of the store of this server now, besides those that are made by themselves',
    mutates: true,
    request: () => ({ path: '/v1/backup' }),
  },
  {
    usage: 'config ts restore <file> [yes]',
    summary: 'Put a backup in the place of what is stored, while the cluster runs',
    values: { file: { description: 'a path, or a name as `show backups` has it', completeFrom: 'backups' } },
    mutates: true,
    needsConfirmation: true,
    request: (args) => ({ path: '/v1/restore', body: { file: args.file, ...toConfirmation(args) } }),
  },
  {
    usage: 'config ts del server [yes]',
    summary: 'Turn HA off: the master goes on alone with all data',
    mutates: true,
    needsConfirmation: true,
    request: (args) => ({ path: '/v1/servers/delete', body: toConfirmation(args) }),
  },
  {
    usage: 'config ts cancel',
    summary: 'Take back a change of the servers, or a restore, that was asked for and is not made yet',
    mutates: true,
    request: () => ({ path: '/v1/cancel' }),
  },
  {
    usage: 'config ts step-down',
    summary: 'Hand over from this server, if it is the master, to the next that is in step; the list stays',
    mutates: true,
    request: () => ({ path: '/v1/step-down' }),
  },
  {
    usage: 'config ts reset-cluster [yes]',
    summary: "Rebuild the Sentinels' state; data are never touched",
    mutates: true,
    needsConfirmation: true,
    request: (args) => ({ path: '/v1/reset', body: toConfirmation(args) }),
  },
  {
    usage: 'decommission <hostname> [yes|purge]',
    summary:
      'Remove hosts that are gone from every screen; their past stays in the log; purge asks for patterns only',
    examples: ['netq decommission leaf07', 'netq decommission vm* yes'],
    mutates: true,
    needsConfirmation: true,
    request(args) {
      const hostname = String(args.hostname)
      // As NetQ has it, which does not ask for a host. What a pattern is of, the operator sees before.
      const sure = args.purge && !isGlobPattern(hostname) ? { ...args, yes: true as const } : args
      const body: DecommissionRequest = { hostname, ...toConfirmation(sure) }
      return { path: '/v1/decommission', body }
    },
  },
]
