import { readFileSync } from 'node:fs'
import { attempt } from '../../base/attempt.ts'
import { errorMessage } from '../../base/platform/log.ts'
import { type SpawnedProcess, spawnProcess } from '../../base/platform/native/spawn.ts'
import { toVrfDevice } from '../../base/platform/native/vrf.ts'
import { FPING_NOT_INSTALLED, FPING_TOO_OLD } from '../../protocol/agent/missing-tools.ts'
import { commandEnvironment, execCommand } from '../sources/exec.ts'
import type { SizeRequest } from './size-verifier.ts'

/** Each target gets one echo request per period. */
export const PROBE_PERIOD_MS = 2500
const REPLY_TIMEOUT_MS = 1000
/** The requests are spread over this part of the period, so that they never come in a burst. */
const SENDING_FRACTION = 0.9
/** Earlier versions account differently for a request that is pending when they print a summary. */
const MIN_MAJOR_VERSION = 5
const VERSION_TIMEOUT_MS = 10_000
const KILL_WAIT_MS = 2000
const MAX_LINE_CHARS = 1000

/** A line of the summary of `-Q`: the target, requests sent and answered, and the minimum RTT. */
const SUMMARY_LINE = /^(\S+) +: xmt\/rcv\/%loss = (\d+)\/(\d+)\/\d+%(?:, min\/avg\/max = ([\d.]+))?/

/** A reply in count mode: the target and the number of the request. */
const REPLY_LINE = /^(\S+) +: \[(\d+)\], \d+ bytes/gm
/** A round that takes this much longer than planned was paused, and its timeouts prove nothing. */
const MAX_ROUND_DELAY_MS = 1500
/** The IP and ICMP headers. */
const HEADER_BYTES = { ipv4: 28, ipv6: 48 }

/** The targets that are probed from one address. */
export interface FpingJob {
  readonly vrf: string
  readonly source: string
  readonly targets: readonly string[]
}

/** A fixed number of requests to each target, `intervalMs` apart. */
export interface FpingRound extends FpingJob {
  readonly count: number
  readonly intervalMs: number
  /** By default, the requests are small. */
  readonly size?: SizeRequest
}

/** `rttMs` is undefined for a request that timed out or could not be sent. */
type ResultListener = (target: string, rttMs: number | undefined) => void

/** Returns why fping cannot be used, or undefined if it can. */
export async function findFpingProblem(signal: AbortSignal): Promise<string | undefined> {
  const result = await execCommand({ argv: ['fping', '-v'] }, VERSION_TIMEOUT_MS, signal)
  if (result.kind !== 'output') return result.kind === 'absent' ? FPING_NOT_INSTALLED : result.message
  const major = Number(/Version (\d+)/.exec(result.text)?.[1])
  return major >= MIN_MAJOR_VERSION ? undefined : FPING_TOO_OLD
}

export function buildFpingCommand(job: FpingJob): string[] {
  const intervalMs = Math.floor((SENDING_FRACTION * PROBE_PERIOD_MS) / job.targets.length)
  return toCommand(job, ['-l', '-Q', 1, '-p', PROBE_PERIOD_MS, '-t', REPLY_TIMEOUT_MS, '-i', intervalMs])
}

function toCommand({ vrf, source, targets }: FpingJob, options: readonly (string | number)[]): string[] {
  const device = toVrfDevice(vrf)
  return [
    ...['fping', ...options.map(String)],
    // The zone of a link-local target selects both the interface and the source address.
    ...(targets[0]!.includes('%') ? [] : ['-S', source, ...(device === undefined ? [] : ['-I', device])]),
    ...['--', ...targets],
  ]
}

/** Returns whether each request to each target was answered; undefined if the round failed or was paused. */
export async function runFpingRound(
  round: FpingRound,
  signal: AbortSignal,
): Promise<boolean[][] | undefined> {
  const { source, targets, count, intervalMs, size } = round
  const headerBytes = HEADER_BYTES[source.includes(':') ? 'ipv6' : 'ipv4']
  const argv = toCommand(round, [
    ...['-c', count, '-p', intervalMs, '-t', REPLY_TIMEOUT_MS, '-i', targets.length > 1 ? intervalMs : 10],
    ...(size ? ['-b', size.bytes - headerBytes, ...(size.mayFragment ? [] : ['-M'])] : []),
  ])
  // fping exits with 1 if a request is lost.
  const toEmptyOutput = (stdout: string, stderr: string) => (stderr.includes('xmt/rcv') ? stdout : undefined)
  const timeoutMs = count * targets.length * intervalMs + REPLY_TIMEOUT_MS + MAX_ROUND_DELAY_MS
  const result = await execCommand({ argv, toEmptyOutput }, timeoutMs, signal)
  if (result.kind !== 'output') return undefined
  const answered = new Set([...result.text.matchAll(REPLY_LINE)].map(([, target, i]) => `${target} ${i}`))
  return targets.map((target) => Array.from({ length: count }, (_, i) => answered.has(`${target} ${i}`)))
}

/**
 * Identifies what a process would be started with. It includes the index of each device that the process
 * binds to, because a socket does not follow a device that is created again.
 */
export function describeJob(job: FpingJob): string {
  const devices = [toVrfDevice(job.vrf), ...job.targets.map((target) => target.split('%')[1])]
  return [...job.targets, ...devices.map((device) => device && readInterfaceIndex(device))].join(' ')
}

function readInterfaceIndex(device: string): string {
  return attempt(() => readFileSync(`/sys/class/net/${device}/ifindex`, 'latin1'), '')
}

/** One fping in loop mode. If the agent dies, fping dies of SIGPIPE at its next summary. */
export class FpingProcess {
  /** Why the process has ended; undefined while it runs. */
  failure: string | undefined
  /** Counted up by the owner, and reset by any output. */
  silentTicks = 0
  hasReported = false
  private readonly finished: Promise<void>
  private child: SpawnedProcess | undefined
  private isStopped = false

  constructor(job: FpingJob, onResult: ResultListener) {
    this.finished = this.run(job, onResult).then(
      (failure) => {
        this.failure = failure
      },
      (error: unknown) => {
        this.failure = `fping could not be started: ${errorMessage(error)}`
      },
    )
  }

  /** True if the source address exists but is unusable, as during duplicate address detection. */
  get isSourceUnusable(): boolean {
    return this.failure?.includes('cannot bind source address') === true
  }

  /** Resolves once the process has exited or is stuck. No results are reported after the call. */
  async stop(): Promise<void> {
    this.isStopped = true
    try {
      if (this.child && this.failure === undefined) process.kill(this.child.pid, 'SIGKILL')
    } catch {
      // Already exited.
    }
    let timer: NodeJS.Timeout | undefined
    await Promise.race([this.finished, new Promise((resolve) => (timer = setTimeout(resolve, KILL_WAIT_MS)))])
    clearTimeout(timer)
  }

  private async run(job: FpingJob, onResult: ResultListener): Promise<string> {
    const child = await spawnProcess(buildFpingCommand(job), commandEnvironment())
    if (!child) return FPING_NOT_INSTALLED
    this.child = child
    if (this.isStopped) void this.stop()
    let partial = ''
    let lastMessage = ''
    child.stdout.resume()
    child.stderr.setEncoding('latin1').on('data', (text: string) => {
      if (this.isStopped) return
      this.silentTicks = 0
      const lines = (partial + text).split('\n')
      partial = lines.pop()!.slice(0, MAX_LINE_CHARS)
      for (const line of lines) {
        const [, target, sent, received, rtt] = SUMMARY_LINE.exec(line) ?? []
        this.hasReported ||= target !== undefined
        if (target === undefined) lastMessage = line.startsWith('[') ? lastMessage : line
        else if (rtt !== undefined) onResult(target, Number(rtt))
        // Several misses in one summary mean that fping was paused, so they count as one.
        else if (Number(sent) > Number(received)) onResult(target, undefined)
      }
    })
    const { status, killedBy } = await child.exited
    const ending = killedBy ? `was terminated by ${killedBy}` : `exited with status ${status}`
    return `fping ${ending}${lastMessage && `: ${lastMessage}`}`
  }
}
