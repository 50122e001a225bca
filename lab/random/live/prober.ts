import { connect, createServer } from 'node:net'
import { execCommand } from '../../../src/agent/sources/exec.ts'
import { connectInVrf } from '../../../src/base/platform/native/vrf.ts'
import { SLOWDOWN } from '../guest/environment.ts'
import { PROBE_PORT, type Probe, parseProbe } from '../recording.ts'

/** Packets cross the namespaces within the call that sends them, so an answer needs almost no time. */
const TIMEOUT_MS = 60 * SLOWDOWN
/** A transfer is answered by the listener's process, which a busy machine keeps waiting. */
const BULK_TIMEOUT_MS = 500 * SLOWDOWN
/** The first packet may only teach the sender a path MTU or a better gateway. */
const ATTEMPTS = 3
/** It fits every link of a healthy network, and none whose MTU a change has lowered. */
const LARGE_PAYLOAD_BYTES = 1400
/** Two full segments. The listener answers once it has them. */
const BULK_BYTES = 3000

/** The seed with which the kernel chooses among equal paths, for both IP versions. */
export const HASH_SEED_PATH = '/proc/sys/net/ipv4/fib_multipath_hash_seed'

interface ProbeRequest {
  readonly probes: readonly Probe[]
  readonly vrf: string | undefined
}

export function listenForProbes(): void {
  const server = createServer((socket) => {
    socket.on('error', () => {})
    socket.on('data', () => {
      if (socket.bytesRead === BULK_BYTES) socket.write('.')
    })
  })
  server.listen(PROBE_PORT, '::')
}

/** Sends probes from this node, and returns those without an answer. */
export async function listUnanswered({ probes, vrf }: ProbeRequest): Promise<Probe[]> {
  const groups = Map.groupBy(probes, (probe) => probe.slice(0, probe.lastIndexOf(' ')))
  const results = groups.values().map(async (group) => {
    const { kind, from } = parseProbe(group[0]!)
    const targets = group.map((probe) => parseProbe(probe).to)
    const answered = await (kind === 'tcp' || kind === 'bulk'
      ? connectToAll(from, targets, kind === 'bulk', vrf)
      : ping(from, targets, kind === 'large', vrf))
    return group.filter((_, i) => !answered.includes(targets[i]!))
  })
  return (await Promise.all(results)).flat()
}

/**
 * Returns the targets that answer.
 * @param inside the command prefix that enters the sender, unless this process runs there
 */
export async function ping(
  from: string,
  targets: readonly string[],
  isLarge: boolean,
  vrf?: string,
  inside: readonly string[] = [],
): Promise<string[]> {
  const timing = ['--interval=0', '--backoff=1', `--timeout=${TIMEOUT_MS}`, `--retry=${ATTEMPTS - 1}`]
  const size = isLarge ? [`--size=${LARGE_PAYLOAD_BYTES}`] : []
  const source = [`--src=${from}`, ...(vrf ? [`--iface=${vrf}`] : [])]
  const argv = [...inside, 'fping', '--alive', ...timing, ...size, ...source, ...targets]
  // fping also exits with an error if a target is silent, or if the source address is gone.
  const command = { argv, toEmptyOutput: (output: string) => output }
  const result = await execCommand(command, 60_000, new AbortController().signal)
  if (result.kind !== 'output') throw new Error(`fping did not run: ${JSON.stringify(result)}`)
  return result.text.split(/\s+/)
}

async function connectToAll(
  from: string,
  targets: readonly string[],
  isBulk: boolean,
  vrf?: string,
): Promise<string[]> {
  const results = targets.map(async (to) => {
    for (let i = 0; i < ATTEMPTS; i++) if (await canConnect(from, to, isBulk, vrf)) return [to]
    return []
  })
  return (await Promise.all(results)).flat()
}

async function canConnect(
  localAddress: string,
  host: string,
  isBulk: boolean,
  vrf?: string,
): Promise<boolean> {
  const target = { localAddress, host, port: PROBE_PORT }
  const socket = vrf ? await connectInVrf(vrf, target) : connect(target)
  return new Promise((resolve) => {
    // On a busy machine, a timer can fire while the answer is waiting to be noticed.
    const startTimer = (ms: number, isLost: () => boolean) =>
      setTimeout(() => setImmediate(() => setImmediate(() => isLost() && socket.destroy())), ms)
    let isConnected = false
    const timers = [startTimer(TIMEOUT_MS, () => !isConnected), startTimer(BULK_TIMEOUT_MS, () => true)]
    socket.once('connect', () => {
      isConnected = true
    })
    socket.on('error', () => {})
    // The last segment would otherwise wait for a delayed ACK, which takes most of the timeout.
    socket.setNoDelay()
    if (isBulk) socket.write(Buffer.alloc(BULK_BYTES))
    socket.once(isBulk ? 'data' : 'connect', () => {
      resolve(true)
      socket.resetAndDestroy()
    })
    socket.once('close', () => {
      for (const timer of timers) clearTimeout(timer)
      resolve(false)
    })
  })
}
