import { callDaemon } from '../../../src/http/client/rpc-client.ts'
import { type Acknowledgement, monotonicMs } from '../../verify/agent-journal.ts'
import type { Testbed } from '../testbed/testbed.ts'

const POLL_INTERVAL_MS = 1000
/** An agent becomes Rotten after 90 s of silence; heartbeats are one second apart. */
const MIN_SILENCE_MS = 85_000

interface RottenReport {
  readonly server: string
  readonly host: string
  readonly time: number
}

/** Polls `netq show agents` on every server and records each Rotten status. */
export class LivenessChecker {
  private readonly testbed: Testbed
  private readonly timer: NodeJS.Timeout
  private reports: RottenReport[] = []

  constructor(testbed: Testbed) {
    this.testbed = testbed
    this.timer = setInterval(() => this.poll(), POLL_INTERVAL_MS)
  }

  stop(): void {
    clearInterval(this.timer)
  }

  /** Returns the Rotten reports since the last call whose agent had a recent acknowledgment. */
  findViolations(acknowledgements: ReadonlyMap<string, readonly Acknowledgement[]>): string[] {
    const reports = this.reports
    this.reports = []
    return reports.flatMap(({ server, host, time }) => {
      const lastAck = (acknowledgements.get(host) ?? []).findLast(({ to }) => to < time)
      if (!lastAck || time - lastAck.to > MIN_SILENCE_MS) return []
      return [
        `${server} showed ${host} as Rotten ${Math.round(time - lastAck.to)} ms after an acknowledgment`,
      ]
    })
  }

  private poll(): void {
    const time = monotonicMs()
    for (const { name, paths } of this.testbed.memberServers) {
      callDaemon<{ agents: { hostname: string; status: string }[] }>(
        paths.netqdSocket,
        '/v1/show',
        { question: 'agents', args: { json: true } },
        POLL_INTERVAL_MS,
      ).then(
        ({ agents }) => {
          for (const { hostname, status } of agents)
            if (status === 'Rotten') this.reports.push({ server: name, host: hostname, time })
        },
        // An unresponsive server reports nothing.
        () => {},
      )
    }
  }
}
