import {
  FRR_NOTHING_CONFIGURED_PATTERN,
  FRR_UNKNOWN_COMMAND_PATTERN,
  formatDaemonNotRunningLine,
  formatFrrDaemonHeader,
  formatFrrPathspaceHeader,
  VTYSH_NO_DAEMON_PATTERN,
} from '../../collect/linux/core/frr.ts'
import { ALL_FRR_DAEMONS, type FrrVtySource, toVtyshCommand } from '../../tables/core/source-definitions.ts'
import { execCommand, findCommand, type SourceReadResult } from './exec.ts'
import { readShortFile } from './sysctl.ts'

/** A wrapper such as `docker exec` starts several processes per call, so a result is cached for 3 polls. */
const CACHE_MS = 40_000
/** On multi-ASIC SONiC, the wrapper refuses a command without `-n` and names the highest ASIC. */
const ASIC_USAGE_PATTERN = /Usage: \S+ -n \[0 to (\d{1,2})\]/
const STOPPED_CONTAINER_PATTERN = /is not running|No such container/
/** SONiC runs these for every ASIC. Other daemons are optional. */
const REQUIRED_DAEMONS = ['bgpd', 'zebra', ALL_FRR_DAEMONS]

/** The latest successful response, by wrapper and command line. */
const responses = new Map<string, { readonly at: number; readonly text: string }>()
/** By wrapper; only for those that need `-n`. */
const asicCounts = new Map<string, number>()

/** Runs a command through a vtysh script that forwards it to FRR in a container, as on SONiC. */
export async function readViaVtysh(
  source: FrrVtySource,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<SourceReadResult> {
  const vtysh = findScript('vtysh')
  if (vtysh === undefined) return { kind: 'output', text: formatDaemonNotRunningLine(source.daemon) }
  if (!asicCounts.has(vtysh)) {
    const result = await runCached(vtysh, source, undefined, timeoutMs, signal)
    const lastAsic = result.kind === 'failed' ? ASIC_USAGE_PATTERN.exec(result.message)?.[1] : undefined
    if (lastAsic === undefined) return result
    asicCounts.set(vtysh, Number(lastAsic) + 1)
  }
  return readAllAsics(vtysh, source, timeoutMs, signal)
}

/**
 * Labels the response of each ASIC as a pathspace named after its network namespace. An ASIC that fails is
 * reported as a gap, so that the others stay current. It loses its rows if its FRR is known to have stopped,
 * and keeps them otherwise.
 */
async function readAllAsics(
  vtysh: string,
  source: FrrVtySource,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<SourceReadResult> {
  const isForAllDaemons = source.daemon === ALL_FRR_DAEMONS
  const noDaemonLine = formatDaemonNotRunningLine(source.daemon)
  const gaps: string[] = []
  let text = ''
  // One at a time, because all FRR sources are polled at once and each call starts a Docker client.
  for (let asic = 0; asic < asicCounts.get(vtysh)! && !signal.aborted; asic++) {
    const name = `asic${asic}`
    const key = toCacheKey(vtysh, source, asic)
    const result = await runCached(vtysh, source, asic, timeoutMs, signal)
    if (result.kind === 'absent') return result
    if (result.kind === 'failed') {
      const isStopped = STOPPED_CONTAINER_PATTERN.test(result.message)
      if (isStopped) responses.delete(key)
      gaps.push(`${name}: ${isStopped ? 'the FRR container is not running' : result.message}`)
    } else if (result.text === noDaemonLine && REQUIRED_DAEMONS.includes(source.daemon))
      gaps.push(`${name}: ${isForAllDaemons ? 'FRR' : source.daemon} is not running`)
    const response = responses.get(key)?.text ?? noDaemonLine
    if (response === noDaemonLine) continue
    text += `${isForAllDaemons ? formatFrrDaemonHeader(`${name}/frr`) : formatFrrPathspaceHeader(name)}${response}\n`
  }
  return { kind: 'output', text: text || noDaemonLine, ...(gaps.length > 0 && { gap: gaps.join('; ') }) }
}

const toCacheKey = (vtysh: string, source: FrrVtySource, asic: number | undefined) =>
  [vtysh, ...toVtyshCommand(source, asic).argv].join('\n')

async function runCached(
  vtysh: string,
  source: FrrVtySource,
  asic: number | undefined,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<SourceReadResult> {
  const key = toCacheKey(vtysh, source, asic)
  const cached = responses.get(key)
  if (cached && performance.now() - cached.at < CACHE_MS) return { kind: 'output', text: cached.text }
  const command = {
    ...toVtyshCommand(source, asic),
    ...(source.command.endsWith(' json') && { toEmptyOutput }),
  }
  let result = await execCommand(command, timeoutMs, signal)
  if (result.kind === 'failed' && VTYSH_NO_DAEMON_PATTERN.test(result.message))
    result = { kind: 'output', text: formatDaemonNotRunningLine(source.daemon) }
  if (result.kind === 'output') responses.set(key, { at: performance.now(), text: result.text })
  return result
}

/** vtysh exits with 1 after these responses. The parser handles them like those from a vty socket. */
function toEmptyOutput(stdout: string): string | undefined {
  const rest = stdout.replace(FRR_NOTHING_CONFIGURED_PATTERN, '').replace(FRR_UNKNOWN_COMMAND_PATTERN, '')
  return stdout.trim() !== '' && rest.trim() === '' ? stdout : undefined
}

/** Ignores binaries, because FRR's own vtysh would find no further daemons. */
function findScript(name: string): string | undefined {
  const path = findCommand(name)
  return path !== undefined && readShortFile(path)?.startsWith('#!') ? path : undefined
}
