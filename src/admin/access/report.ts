import type { FastifyInstance } from 'fastify'
import { errorMessage } from '../../base/platform/log.ts'
import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { toPrintable } from '../../base/text/format/table.ts'
import { evaluateClusterKey } from '../../cluster/control/decide/key-rotation.ts'
import { serveRoute } from '../../http/serve-route.ts'
import { showSecurityRoute } from '../../protocol/access/routes.ts'
import { classifyCertificate } from '../../protocol/cluster/installed-certificate.ts'
import type { ServerReport } from '../../protocol/cluster/server-report.ts'
import { apiTokenSetting } from '../../settings/api-tokens/schema.ts'
import { backupRecipientSetting } from '../../settings/backup-recipients/schema.ts'
import { listDisclosedDevices } from '../../settings/devices/jump-credential.ts'
import { enrollmentSetting } from '../../settings/enrollment/schema.ts'
import { readDevicesWithCredentials } from '../../store/settings/devices.ts'
import { readNamedRecords } from '../../store/settings/read.ts'
import { readReadAccess, readScalarSetting } from '../../store/settings/scalar.ts'
import { truncateHostList } from '../cluster/decommission.ts'
import { type ClusterPollResult, pollCluster } from '../core/cluster-poll.ts'
import { type LocalStoreDeps, openLocalStore, replyFromLocalStore } from '../core/forward-to-master.ts'
import { readAuditForwarding } from '../settings/audit-syslog/handlers.ts'
import { listUnreachableMembers } from '../settings/read-access/section.ts'
import {
  formatSecurityReport,
  type SecurityFinding,
  securityFindings,
  toSecurityFindingJson,
} from './security-findings.ts'

const { create } = securityFindings

/** Registers the route of `netq config ts show security`. Findings do not affect its exit status. */
export function registerSecurityReportRoute(server: FastifyInstance, deps: LocalStoreDeps): void {
  serveRoute(server, showSecurityRoute, async (request, reply) => {
    const poll = await pollCluster(deps)
    const stored = await findStoredWeaknesses(deps, poll).catch((error: unknown) => [
      create('settings-unreadable', { problem: errorMessage(error) }),
    ])
    const findings = [...stored, ...findServerWeaknesses(poll)]
    return replyFromLocalStore(deps, reply, request.body, {
      json: () => ({ findings: findings.map(toSecurityFindingJson) }),
      text: () => formatSecurityReport(findings),
    })
  })
}

async function findStoredWeaknesses(
  deps: LocalStoreDeps,
  poll: ClusterPollResult,
): Promise<SecurityFinding[]> {
  const store = await openLocalStore(deps)
  const [enrollment, readAccess, tokens, recipients] = await Promise.all([
    readScalarSetting(store, enrollmentSetting),
    readReadAccess(store),
    readNamedRecords(store, apiTokenSetting),
    readNamedRecords(store, backupRecipientSetting),
  ])
  if (readAccess === undefined) throw new Error("this server's Redis has no data yet")
  const findings: SecurityFinding[] = []
  const { redis } = poll.mine
  if (redis?.role !== 'master' && !redis?.linkUp)
    findings.push(create('settings-unreadable', { problem: "this server's copy has no link to a master" }))
  if (enrollment === 'open') findings.push(create('open-enrollment'))
  const disclosed = listDisclosedDevices(await readDevicesWithCredentials(store))
  if (disclosed.length > 0)
    findings.push(create('passwords-disclosed-to-jump-hosts', truncateHostList(disclosed)))
  const names = tokens.filter(({ until }) => until === undefined).map(({ name }) => name)
  if (names.length > 0) findings.push(create('tokens-without-expiry', { names: names.sort(naturalCompare) }))
  const withPlainCopies = poll.reports.filter(({ backups }) => backups?.unencrypted).map(({ ip }) => ip)
  if (recipients.length === 0) findings.push(create('backups-not-encrypted'))
  else if (withPlainCopies.length > 0)
    findings.push(create('unencrypted-backups-remain', { servers: withPlainCopies }))
  const withPlainHistory = poll.reports
    .filter(({ backups }) => backups?.unencryptedHistory)
    .map(({ ip }) => ip)
  if (recipients.length > 0 && withPlainHistory.length > 0)
    findings.push(create('unencrypted-history-remains', { servers: withPlainHistory }))
  const unchecked = poll.reports.filter(({ backups }) => backups?.unreadable).map(({ ip }) => ip)
  if (recipients.length > 0 && unchecked.length > 0)
    findings.push(create('backups-unchecked', { servers: unchecked }))
  return [...findings, ...findAuditWeaknesses(await readAuditForwarding(deps))]
}

function findAuditWeaknesses(forwarding: Awaited<ReturnType<typeof readAuditForwarding>>): SecurityFinding[] {
  if (!forwarding) return [create('audit-not-forwarded')]
  const { protocol, problem } = forwarding
  return [
    ...(problem ? [create('audit-forwarding-fails', { problem: toPrintable(problem) })] : []),
    ...(protocol === 'tls' ? [] : [create('audit-forwarded-in-clear')]),
  ]
}

function findServerWeaknesses(poll: ClusterPollResult): SecurityFinding[] {
  const unreachable = listUnreachableMembers(poll)
  const { state, exposedTo: formerMembers } = evaluateClusterKey(poll)
  const unrestarted = poll.reports.filter(({ outdated }) => outdated?.length).map(({ ip }) => ip)
  return [
    ...findCertificateWeaknesses(poll.reports, Date.now()),
    ...(formerMembers.length > 0 ? [create('cluster-key-exposed', { formerMembers })] : []),
    ...(formerMembers.length === 0 && state !== 'current' ? [create('key-rotation-unfinished')] : []),
    ...(unrestarted.length > 0 ? [create('redis-not-restarted', { servers: unrestarted })] : []),
    ...(unreachable.length > 0 ? [create('servers-unchecked', { servers: unreachable })] : []),
  ]
}

function findCertificateWeaknesses(reports: readonly ServerReport[], now: number): SecurityFinding[] {
  const servers = reports.filter(({ installedCertificate }) => !installedCertificate).map(({ ip }) => ip)
  const expiries = reports.flatMap(({ ip: server, installedCertificate: installed }) => {
    const state = classifyCertificate(installed, now)
    if (!installed || state === 'valid') return []
    const validUntil = installed.validUntil / 1000
    return create('certificate-expiry', { server, validUntil, hasExpired: state === 'expired' })
  })
  return [...(servers.length > 0 ? [create('generated-certificate', { servers })] : []), ...expiries]
}
