import { joinWithAnd } from '../../base/text/format/short-list.ts'
import { VERSION } from '../../base/version.ts'
import { MIN_PROTOCOL_VERSION, MIN_RELEASE } from '../../protocol/core/version.ts'
import type { AffectedClients } from './clients.ts'
import type { PeerStatus } from './peers.ts'

const toText = (lines: readonly string[]) => lines.map((line) => `${line}\n`).join('')

function describePeer({ address, report }: PeerStatus): string {
  if (!report) return `${address} serves Redis in clear text`
  const reason = report.protocol === MIN_PROTOCOL_VERSION ? 'and is not hardened' : 'which is too old'
  return `${address} runs ${report.version}, ${reason}`
}

export function formatRefusal(peers: readonly PeerStatus[], isContainer: boolean): string {
  const stop = isContainer
    ? 'sudo systemctl stop netq-appliance (or: docker compose stop)'
    : 'sudo systemctl stop netq-appliance cts-auth.socket'
  return toText([
    `Upgrading this server to netq ${VERSION} would split the cluster. Nothing was changed.`,
    ...peers.map((peer) => `  ${describePeer(peer)}`),
    `netq ${VERSION} uses only TLS with logins. Upgrade in one of two ways:`,
    `  Rolling: with ${MIN_RELEASE} on all servers, run: netq config ts harden`,
    '    Once it has left nothing out, upgrade one server at a time.',
    `  Stopped: on all three servers, run: ${stop}`,
    '    Then upgrade each of them. The agents keep their changes meanwhile.',
  ])
}

export function formatFileRefusal(errors: readonly string[]): string {
  return toText([
    `netq ${VERSION} cannot load the configuration of this host. Nothing was changed.`,
    ...errors.map((error) => `  ${error}`),
    'Correct these files, and upgrade again. The installed release also reads the corrected ones.',
  ])
}

/** Operators must act on every name, so no list is cut. */
export function formatAffectedClients(clients: AffectedClients): string {
  const { hostsWithoutLogin, oldAgents, accounts, anonymousReaders, channels } = clients
  const section = (names: readonly string[], ...lines: string[]) => (names.length > 0 ? toText(lines) : '')
  return [
    section(
      hostsWithoutLogin,
      `Agents that cannot log in: ${joinWithAnd(hostsWithoutLogin)}`,
      '  They prevent hardening. Give each a hostname of its own or an enrollment token, or decommission it.',
      '  After a stopped upgrade, they keep their changes until you upgrade them.',
    ),
    section(
      oldAgents,
      `Agents older than ${MIN_RELEASE}: ${joinWithAnd(oldAgents)}`,
      '  Upgraded servers refuse them. They keep their changes until you upgrade them.',
    ),
    section(
      accounts,
      'Console users that will need a group. After the upgrade, run on each server:',
      ...accounts.map((account) => `  sudo adduser ${account} netq-reader`),
    ),
    section(
      anonymousReaders,
      `Clients that query without credentials: ${joinWithAnd(anonymousReaders)}`,
      '  Each will need a token: netq add api-token <name>',
    ),
    section(
      channels,
      `Channels whose notifications will change: ${joinWithAnd(channels)}`,
      '  They will get one alert per fault, with a severity by its impact. Each must handle CRITICAL.',
    ),
  ].join('')
}
