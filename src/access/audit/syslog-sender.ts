import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { hostname } from 'node:os'
import { setTimeout as delay } from 'node:timers/promises'
import { checkServerIdentity, connect as connectTls } from 'node:tls'
import { frameSyslogMessage, UdpSyslogChannel } from '../../notifier/channels/syslog.ts'
import { encodeSyslogMessage } from '../../notifier/channels/syslog-format.ts'
import {
  type AuditEntry,
  formatAuditAction,
  formatAuditResult,
  formatAuditSource,
  formatAuditUser,
} from '../../protocol/access/audit-events.ts'
import type { AuditSyslog } from '../../protocol/access/audit-syslog.ts'

const TIMEOUT_MS = 10_000
const MIN_LINGER_MS = 200
/** `log audit` in RFC 5424. */
const AUDIT_FACILITY = 13
const WARNING_LEVEL = 4
const NOTICE_LEVEL = 5

function encodeAuditMessage(entry: AuditEntry): Buffer {
  const { id, time, server, user, runAs, source, address, action, result, code, count } = entry
  const level = ['denied', 'partial', 'failed', 'unknown'].includes(result) ? WARNING_LEVEL : NOTICE_LEVEL
  return encodeSyslogMessage({
    priority: AUDIT_FACILITY * 8 + level,
    time,
    host: hostname(),
    app: 'netq-audit',
    pid: process.pid,
    type: 'audit',
    data: { id, server, user, runAs, source, address, action, result, code, count: String(count) },
    text: `${formatAuditUser(entry)} from ${formatAuditSource(entry)} on ${server}: ${formatAuditAction(entry)}: ${formatAuditResult(entry)}`,
  })
}

/**
 * Sends entries to a syslog server. Syslog has no acknowledgments, so each call uses its own connection and
 * waits until the server closes it in turn, which shows that it has read everything. Rejects otherwise.
 */
export async function sendAuditEntries(
  server: AuditSyslog,
  entries: readonly AuditEntry[],
  signal: AbortSignal,
): Promise<void> {
  if (server.protocol === 'udp') return sendDatagrams(server, entries, signal)
  const timeout = AbortSignal.timeout(TIMEOUT_MS)
  const options = { signal: AbortSignal.any([signal, timeout]) }
  const startedMs = performance.now()
  const socket = openConnection(server)
  const closed = once(socket, 'close', options)
  // Errors reach `closed`. Without these handlers, a late one would crash the process.
  socket.on('error', () => {})
  closed.catch(() => {})
  // A syslog server sends nothing. A TLS server answers clear text with an alert.
  socket.on('data', () => socket.destroy(new Error('unexpected response; check the port and the protocol')))
  try {
    await once(socket, server.protocol === 'tls' ? 'secureConnect' : 'connect', options)
    socket.write(Buffer.concat(entries.map((entry) => frameSyslogMessage(encodeAuditMessage(entry)))))
    // A server that turns this client away closes first, which must not be mistaken for its confirmation.
    const lingerMs = MIN_LINGER_MS + 2 * (performance.now() - startedMs)
    await Promise.race([closed, delay(lingerMs, undefined, { ref: false })])
    if (socket.readableEnded || socket.destroyed) throw new Error('the server closed the connection')
    socket.end()
    await closed
  } catch (error) {
    if (timeout.aborted) throw new Error(`timed out after ${TIMEOUT_MS / 1000} s`)
    // Node's message recommends a command-line option that does not apply here.
    if ((error as NodeJS.ErrnoException).code === 'UNABLE_TO_VERIFY_LEAF_SIGNATURE')
      throw new Error("the server's certificate is not signed by the configured CA", { cause: error })
    throw error
  } finally {
    socket.destroy()
  }
}

function openConnection({ protocol, host, port, ca, serverName }: AuditSyslog): Socket {
  if (protocol === 'tcp') return connect({ host, port })
  return connectTls({
    host,
    port,
    ca,
    ...(serverName === undefined ? {} : { servername: serverName }),
    rejectUnauthorized: true,
    checkServerIdentity: (_, certificate) => checkServerIdentity(serverName ?? host, certificate),
  })
}

async function sendDatagrams(server: AuditSyslog, entries: readonly AuditEntry[], signal: AbortSignal) {
  const channel = new UdpSyslogChannel(server, encodeAuditMessage)
  const { problem } = await channel.send(entries, signal).finally(() => channel.close())
  if (problem !== undefined) throw new Error(problem)
}
