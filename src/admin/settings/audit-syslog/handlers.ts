import type { FastifyInstance } from 'fastify'
import { readUnforwarded } from '../../../access/audit/syslog-forwarder.ts'
import { formatAge } from '../../../base/text/format/duration.ts'
import { serveRoute } from '../../../http/serve-route.ts'
import { type AuditSyslog, formatSyslogUrl } from '../../../protocol/access/audit-syslog.ts'
import { commandResults } from '../../../protocol/messages/command-results.ts'
import {
  deleteAuditSyslogRoute,
  setAuditSyslogRoute,
  showAuditSyslogRoute,
} from '../../../settings/audit-syslog/routes.ts'
import { readAuditState } from '../../../store/read/audit-log.ts'
import {
  type LocalStoreDeps,
  type MasterForwardDeps,
  openLocalStore,
  replyFromLocalStore,
  replyWithCommandResults,
} from '../../core/forward-to-master.ts'
import { editSection } from '../framework/edit-loop.ts'
import { deleteAuditSyslog, setAuditSyslog } from './section.ts'

/** Registers the routes of `netq set|del|show audit-syslog`. */
export function registerAuditSyslogRoutes(server: FastifyInstance, deps: MasterForwardDeps): void {
  serveRoute(server, setAuditSyslogRoute, async ({ body }, reply) => {
    const syslog = await editSection(deps, (context) => setAuditSyslog(context, body))
    const result = commandResults.create('audit-syslog-set', { server: formatSyslogUrl(syslog) })
    return replyWithCommandResults(reply, body, result)
  })
  serveRoute(server, deleteAuditSyslogRoute, async ({ body }, reply) => {
    await editSection(deps, deleteAuditSyslog)
    return replyWithCommandResults(reply, body, commandResults.create('audit-syslog-deleted'))
  })
  serveRoute(server, showAuditSyslogRoute, async ({ body }, reply) => {
    const forwarding = await readAuditForwarding(deps)
    const view = {
      json: () => ({ auditSyslog: forwarding ?? null }),
      text: () => formatForwarding(forwarding),
    }
    return replyFromLocalStore(deps, reply, body, view)
  })
}

interface AuditForwarding {
  /** For example `tls://10.0.0.9:6514`. */
  readonly server: string
  readonly protocol: AuditSyslog['protocol']
  /** The name that the server's certificate must have; null without TLS. */
  readonly serverName: string | null
  /** The age of the oldest entry that has not been forwarded; null if there is none. */
  readonly behindSeconds: number | null
  /** The reason why the last attempt failed; null if it succeeded. */
  readonly problem: string | null
}

/** Returns undefined if the audit log is not forwarded. Rejects if the local Redis is unreachable. */
export async function readAuditForwarding(deps: LocalStoreDeps): Promise<AuditForwarding | undefined> {
  const store = await openLocalStore(deps)
  const state = await readAuditState(store)
  const { syslog, problem = null } = state
  if (!syslog) return undefined
  const [oldest] = (await readUnforwarded(store, state, 1)).entries
  return {
    server: formatSyslogUrl(syslog),
    protocol: syslog.protocol,
    serverName: syslog.protocol === 'tls' ? (syslog.serverName ?? syslog.host) : null,
    behindSeconds: oldest ? Math.max(0, Date.now() - oldest.time) / 1000 : null,
    problem,
  }
}

function formatForwarding(forwarding: AuditForwarding | undefined): string {
  if (!forwarding)
    return 'The audit log is not forwarded. To forward it: netq set audit-syslog <ip> ca <file>\n'
  const { server, protocol, serverName, behindSeconds, problem } = forwarding
  const sent = protocol === 'udp' ? 'all entries were sent; UDP does not confirm receipt' : 'up to date'
  const progress =
    behindSeconds === null ? sent : `the oldest unsent entry is ${formatAge(behindSeconds * 1000)} old`
  return [
    `Server: ${server}\n`,
    serverName === null ? '' : `Certificate name: ${serverName}\n`,
    `Status: ${problem === null ? '' : `failing (${problem}); `}${progress}\n`,
  ].join('')
}
