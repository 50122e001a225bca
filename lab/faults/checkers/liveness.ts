import { callDaemon } from '../../../src/platform/net/rpc-client.ts'
import { type Acknowledgement, monotonicMs } from '../../verify/agent-journal.ts'
import type { Testbed } from '../testbed/testbed.ts'

/** How often every server is asked, in milliseconds. */
const POLL_INTERVAL_MS = 1000
/** An agent is called rotten after 90 s of silence; its heartbeats come every second. Milliseconds. */
const MIN_SILENCE_MS = 85_000

interface RottenReport {
  readonly server: string
  readonly host: string
  readonly time: number
}

/**
 * Looks at `netq show agents` on every server all the time, and keeps who was called rotten, where and when.
 */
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

  /**
   * Who was called rotten since the last time although a server had just acknowledged something to it; a
   * sentence each.
   */
  findViolations(acknowledgements: ReadonlyMap<string, readonly Acknowledgement[]>): string[] {
    const reports = this.reports
    this.reports = []
    return reports.flatMap(({ server, host, time }) => {
      const lastAck = (acknowledgements.get(host) ?? []).findLast(({ to }) => to < time)
      if (!lastAck || time - lastAck.to > MIN_SILENCE_MS) return []
      return [`${server} called ${host} rotten ${Math.round(time - lastAck.to)} ms after it was heard`]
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
        // A server that does not answer accuses nobody.
        () => {},
      )
    }
  }
}
