import { connect } from 'node:net'
import { connectInVrf, toVrfDevice } from '../../base/platform/native/vrf.ts'
import { type FlowProbe, toPairKey } from '../../protocol/agent/probe-assignment.ts'
import type { Row } from '../../tables/core/table.ts'
import type { FlowProbeState } from '../../tables/l3/probe.ts'
import { PROBE_PERIOD_MS, runFpingRound } from './fping.ts'

/** Allows for one lost SYN, which Linux repeats after 1 s. */
const CONNECT_TIMEOUT_MS = 1500
const FAILURES_UNTIL_DOWN = 3
/** One of several equal-cost paths may be broken, and each connection takes another. */
const SUCCESSES_UNTIL_OK = 12
/** These say nothing about the network. */
const LOCAL_ERRORS: readonly unknown[] = ['EMFILE', 'ENFILE', 'ENOMEM', 'EADDRINUSE', 'EADDRNOTAVAIL']

type Outcome = Exclude<FlowProbeState, 'lossy'>
export type SavedFlowProbe = FlowProbe & { readonly state?: FlowProbeState | undefined }

interface Tracked {
  readonly probe: FlowProbe
  state: FlowProbeState | undefined
  /** Of the latest probes: positive for successes, and negative for failures. */
  streak: number
  sending?: Promise<void> | undefined
}

const toKey = (probe: FlowProbe) => `${toPairKey(probe)} ${probe.port}`

/** Sends the probes that intent rules ask for. */
export class FlowProber {
  private readonly signal: AbortSignal
  private readonly onChange: () => void
  private tracked = new Map<string, Tracked>()

  constructor(signal: AbortSignal, onChange: () => void) {
    this.signal = signal
    this.onChange = onChange
  }

  get saved(): SavedFlowProbe[] {
    return [...this.tracked.values()].map(({ probe, state }) => ({ ...probe, state }))
  }

  get rows(): Row[] {
    return this.saved.flatMap(({ vrf, source, target, port, state }) =>
      state ? { vrf, source, target, port, state } : [],
    )
  }

  get finished(): Promise<unknown> {
    return Promise.all(this.tracked.values().map(({ sending }) => sending))
  }

  assign(probes: readonly SavedFlowProbe[]): void {
    this.tracked = new Map(
      probes.map(({ state, ...probe }) => [
        toKey(probe),
        this.tracked.get(toKey(probe)) ?? { probe, state, streak: 0 },
      ]),
    )
  }

  /** Starts one probe of each flow. One that cannot be sent has no result. */
  send(canSend: (probe: FlowProbe) => boolean): void {
    for (const one of this.tracked.values())
      one.sending ??= (canSend(one.probe) ? this.probe(one.probe) : Promise.resolve(undefined))
        .catch(() => undefined)
        .then((outcome) => this.record(one, outcome))
  }

  private async probe(probe: FlowProbe): Promise<Outcome | undefined> {
    const { vrf, source, target, port } = probe
    if (port !== null) return tryConnection(probe, port)
    const round = { vrf, source, targets: [target], count: 1, intervalMs: PROBE_PERIOD_MS }
    const replies = await runFpingRound(round, this.signal)
    return replies && (replies[0]![0] ? 'ok' : 'down')
  }

  private record(one: Tracked, outcome: Outcome | undefined): void {
    const before = one.state
    one.sending = undefined
    one.streak = outcome === 'ok' ? Math.max(0, one.streak) + 1 : outcome ? Math.min(0, one.streak) - 1 : 0
    if (outcome === 'ok')
      one.state = !before || before === 'ok' || one.streak >= SUCCESSES_UNTIL_OK ? 'ok' : 'lossy'
    else if (!outcome || one.streak <= -FAILURES_UNTIL_DOWN) one.state = outcome
    else if (!before || before === 'ok') one.state = 'lossy'
    if (one.state !== before) this.onChange()
  }
}

/** Sends no data. The reset leaves no socket in TIME-WAIT, which would look like a flow in use. */
async function tryConnection({ vrf, source, target }: FlowProbe, port: number): Promise<Outcome | undefined> {
  const device = toVrfDevice(vrf)
  const options = { localAddress: source, host: target, port }
  const socket = device ? await connectInVrf(device, options) : connect(options)
  return new Promise((resolve) => {
    // After a pause of the process, the timer fires before the connection is noticed.
    const timer = setTimeout(() => setImmediate(() => socket.destroy()), CONNECT_TIMEOUT_MS)
    socket.on('error', ({ code }: NodeJS.ErrnoException) =>
      resolve(
        code === 'ECONNREFUSED'
          ? 'refused'
          : code === 'ECONNRESET'
            ? 'ok'
            : LOCAL_ERRORS.includes(code)
              ? undefined
              : 'down',
      ),
    )
    socket.once('connect', () => {
      resolve('ok')
      socket.resetAndDestroy()
    })
    socket.once('close', () => {
      clearTimeout(timer)
      resolve('down')
    })
  })
}
