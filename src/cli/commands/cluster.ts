import { selectsSeveral } from '../../base/text/net/node-selector.ts'
import { decommissionRoute, showSecurityRoute } from '../../protocol/access/routes.ts'
import { backUpRoute, showBackupsRoute } from '../../protocol/cluster/backup-routes.ts'
import { createUnknownHealth, formatClusterHealth } from '../../protocol/cluster/health.ts'
import {
  addServersRoute,
  cancelChangesRoute,
  checkClusterRoute,
  deleteServersRoute,
  failoverHistoryRoute,
  renewIdentityRoute,
  repairDataRoute,
  resetClusterRoute,
  rotateKeyRoute,
  showServerConfigRoute,
  showServersRoute,
  stepDownRoute,
  trustServerRoute,
} from '../../protocol/cluster/routes.ts'
import type { RouteBody } from '../../protocol/core/route.ts'
import { BACKUP_COMMAND_TIMEOUT_MS } from '../../protocol/values/backup-directory.ts'
import type { AdminCommandSpecs } from '../core/command.ts'
import { restoreCommands } from './restore.ts'

/** cts-auth serves the health check from local state, so a slower response means that health is unknown. */
const CHECK_TIMEOUT_MS = 2000

/** Cluster administration commands, handled by cts-auth. */
export const clusterCommands: AdminCommandSpecs = {
  // cts-auth validates the addresses, so that the CLI and the console report the same errors.
  'config ts add server <address>... [dry-run]': {
    displayUsage: ['config ts add server <ip-master> <ip-replica> <ip-replica> [dry-run]'],
    summary: 'Form a three-server cluster, change its master (listed first) or replace a server',
    values: {
      address: { description: 'three IPv4 or three IPv6 addresses, master first', completeFrom: 'servers' },
    },
    examples: ['netq config ts add server 10.0.0.5 10.0.0.6 10.0.0.7'],
    route: addServersRoute,
    body: (args): RouteBody<typeof addServersRoute> => ({
      addresses: String(args.address).split(' '),
      ...(args['dry-run'] && { dryRun: true }),
    }),
  },
  'config ts trust server <ip> fingerprint <fingerprint>': {
    summary: "Trust a reinstalled server's new certificate cluster-wide",
    values: {
      ip: { description: 'address of the reinstalled server', completeFrom: 'servers' },
      fingerprint: 'at least the first 8 bytes of its certificate fingerprint: AB:CD:...',
    },
    examples: ['netq config ts trust server 10.0.0.7 fingerprint 0A:1B:2C:3D:4E:5F:60:71'],
    route: trustServerRoute,
    body: (args): RouteBody<typeof trustServerRoute> => ({
      server: String(args.ip),
      fingerprint: String(args.fingerprint),
    }),
  },
  'config ts show server [<ip>]': {
    summary: "Show each server's role, status and time in that state",
    values: { ip: { description: 'show details of this server', completeFrom: 'servers' } },
    route: showServersRoute,
    body: ({ ip }) => ({ address: ip }),
  },
  'config ts show server config': {
    summary: 'Compare the configured and the actual state of each server',
    route: showServerConfigRoute,
  },
  'config ts check': {
    summary: 'Check cluster health. Exit status: 0 healthy, 1 degraded, 2 not writable or health unknown',
    route: checkClusterRoute,
    mutates: false,
    timeoutMs: CHECK_TIMEOUT_MS,
    onUnreachable(reason, args) {
      const result = createUnknownHealth({ code: 'unanswered', facts: { problem: reason }, sentence: reason })
      return { text: formatClusterHealth(result, args.json === true), status: result.exit }
    },
  },
  'config ts show history': {
    summary: 'Show every failover and switchover, with its time, cause and write outage',
    route: failoverHistoryRoute,
  },
  'config ts show backups': {
    summary: 'List the backups on this server, and show the last restore',
    route: showBackupsRoute,
    timeoutMs: BACKUP_COMMAND_TIMEOUT_MS,
  },
  'config ts show security': {
    summary: 'List the weak security settings, each with its consequence and the command that fixes it',
    route: showSecurityRoute,
  },
  'config ts backup': {
    summary: "Create an on-demand backup of this server's data store",
    route: backUpRoute,
    timeoutMs: BACKUP_COMMAND_TIMEOUT_MS,
  },
  ...restoreCommands,
  'config ts del server [yes]': {
    summary: 'Disable high availability. The master continues standalone and keeps all data',
    route: deleteServersRoute,
  },
  'config ts cancel': { summary: 'Cancel a pending cluster change or restore', route: cancelChangesRoute },
  'config ts step-down': {
    summary: 'Switch over from this master to the next in-sync replica. The server list is unchanged',
    route: stepDownRoute,
  },
  'config ts rotate key': {
    summary: "Replace the cluster key, from which the servers' passwords derive. Console sessions end",
    route: rotateKeyRoute,
  },
  'config ts renew identity [yes]': {
    summary: 'Turn a clone of a member, or a member whose address has changed, into a new server',
    route: renewIdentityRoute,
  },
  'config ts repair data [yes]': {
    summary: 'Give up damaged Redis data that no server can replace, and keep what precedes it',
    route: repairDataRoute,
  },
  'config ts reset-cluster [yes]': {
    summary: 'Rebuild the Sentinel state. Stored data is not modified',
    route: resetClusterRoute,
  },
  'decommission <hostname> [yes|purge]': {
    summary: 'Remove retired hosts but keep their history. purge skips confirmation, except for patterns',
    examples: ['netq decommission leaf07', 'netq decommission vm* yes'],
    route: decommissionRoute,
    // As in NetQ, `purge` confirms one host. For a pattern, the operator must first see the matching hosts.
    body: ({ hostname, purge }): RouteBody<typeof decommissionRoute> => ({
      hostname: String(hostname),
      ...(purge && !selectsSeveral(String(hostname)) && { yes: true }),
    }),
  },
}
