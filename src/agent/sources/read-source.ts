import { existsSync } from 'node:fs'
import { sendToUnixSocket } from '../../base/http/client/unix-socket.ts'
import { errorMessage } from '../../base/platform/log.ts'
import { findExecutable } from '../../base/platform/native/spawn.ts'
import { readBodyText } from '../../base/platform/net/body.ts'
import type { ExecSource, TableSource, UnixHttpEndpoint } from '../../tables/core/source-definitions.ts'
import { readBirdSource } from './bird-control.ts'
import { commandEnvironment, execCommand, MAX_OUTPUT_BYTES, type SourceReadResult } from './exec.ts'
import { readVtySource } from './frr-vty.ts'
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
): Promise<SourceReadResult> {
  const { requiresAnyOf, requiresProgram, mayNameTimeDaemon } = source
  if (source.isNeeded?.() === false || requiresAnyOf?.every((path) => !readShortFile(path)))
    return { kind: 'output', text: '' }
  if (requiresProgram && !findExecutable(requiresProgram, commandEnvironment())) return { kind: 'absent' }
  const result = await execCommand(source, timeoutMs, signal)
  if (!mayNameTimeDaemon || result.kind !== 'output') return result
  return { kind: 'output', text: await appendTimeDaemonReply(result.text, signal) }
}

/** Reads the whole output of a source once. Never rejects. */
export async function readTableSource(
  source: TableSource,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<SourceReadResult> {
  if (source.kind === 'vty') return readVtySource(source, timeoutMs, signal)
  if (source.kind === 'bird') return readBirdSource(source, timeoutMs, signal)
  if (source.kind === 'sysctl')
    return { kind: 'output', text: readSysctls(source.paths) + readProcFiles(source.files) }
  if (source.kind === 'exec') return readExecSource(source, timeoutMs, signal)
  if (source.kind !== 'socket') return execCommand(source, timeoutMs, signal)
  return fetchFromSocket(source, AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]))
}
