import { existsSync } from 'node:fs'
import { errorMessage } from '../../base/platform/log.ts'
import { loadTcxLister } from '../../base/platform/native/tcx.ts'
import { readBodyText } from '../../base/platform/net/body.ts'
import { sendToUnixSocket } from '../../http/client/unix-socket.ts'
import {
  type ExecSource,
  formatTableSource,
  type TableSource,
  type UnixHttpEndpoint,
} from '../../tables/core/source-definitions.ts'
import { BIRD_RUN_DIRS, readBirdSource } from './bird-control.ts'
import { execCommand, findCommand, MAX_OUTPUT_BYTES, type SourceReadResult } from './exec.ts'
import { FRR_RUN_DIR, readVtySource } from './frr-vty.ts'
import { LOCAL_NODE, type NodeAccess } from './node-access.ts'
import { mayHaveSubject } from './subjects.ts'
import { readProcFiles, readShortFile, readSysctls } from './sysctl.ts'
import { appendTimeDaemonReply } from './time-daemon.ts'

/**
 * Returns the body of a GET request whatever the status, because errors are JSON too. Never rejects. The
 * output is empty if the daemon is stopped (which may remove its socket) or not installed.
 */
async function fetchFromSocket(endpoint: UnixHttpEndpoint, signal: AbortSignal): Promise<SourceReadResult> {
  const { name, path, socket, pidFile } = endpoint
  if (!existsSync(socket) || !existsSync(pidFile)) return { kind: 'output', text: '' }
  try {
    const { body } = await sendToUnixSocket(socket, { path, headers: { host: name }, signal })
    const text = await readBodyText(body, MAX_OUTPUT_BYTES)
    if (text !== undefined) return { kind: 'output', text }
    return { kind: 'failed', message: `${name} sent a response larger than ${MAX_OUTPUT_BYTES >> 20} MB` }
  } catch (error) {
    const reason = signal.aborted ? 'the request timed out' : errorMessage(error)
    return { kind: 'failed', message: `cannot query ${name} on ${socket}: ${reason}` }
  }
}

async function readExecSource(
  source: ExecSource,
  timeoutMs: number,
  signal: AbortSignal,
  node: NodeAccess,
): Promise<SourceReadResult> {
  const { subject, requiresAnyOf, requiresProgram, mayNameTimeDaemon } = source
  if (
    source.isNeeded?.() === false ||
    (requiresAnyOf && !node.enter(() => requiresAnyOf.some(readShortFile))) ||
    (subject && node.skipsIdleSources && !(await mayHaveSubject(subject, node)))
  )
    return { kind: 'output', text: '', wasSkipped: true }
  const isMissing = requiresProgram && !findCommand(requiresProgram)
  const result: SourceReadResult = isMissing
    ? { kind: 'absent' }
    : await execCommand(source, timeoutMs * (source.timeoutFactor ?? 1), signal, undefined, node)
  if (result.kind === 'absent' && subject && (await mayHaveSubject(subject, node)))
    return { kind: 'absent', unseen: subject }
  if (source.condense && result.kind === 'output') return { ...result, text: source.condense(result.text) }
  if (!mayNameTimeDaemon || result.kind !== 'output') return result
  return { kind: 'output', text: await appendTimeDaemonReply(result.text, signal) }
}

/** Reads the whole output of a source once. Never rejects. */
export async function readTableSource(
  source: TableSource,
  timeoutMs: number,
  signal: AbortSignal,
  node: NodeAccess = LOCAL_NODE,
): Promise<SourceReadResult> {
  if (source.kind === 'vty') return readVtySource(source, timeoutMs, signal, FRR_RUN_DIR, node)
  if (source.kind === 'bird') return readBirdSource(source, timeoutMs, signal, BIRD_RUN_DIRS, node)
  if (source.kind === 'netlink') return execCommand(source, timeoutMs, signal, undefined, node)
  if (source.kind === 'socket')
    return fetchFromSocket(source, AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]))
  try {
    if (source.kind === 'tcx') return { kind: 'output', text: node.enter(await loadTcxLister()) }
    if (source.kind === 'exec') return await readExecSource(source, timeoutMs, signal, node)
    return { kind: 'output', text: node.enter(() => readSysctls(source.paths) + readProcFiles(source.files)) }
  } catch (error) {
    return { kind: 'failed', message: `cannot read ${formatTableSource(source)}: ${errorMessage(error)}` }
  }
}
