/** Runs one kind of poll, never twice at a time. Times are in performance.now() milliseconds. */
export class PollTimer {
  private readonly poll: (startedAt: number) => Promise<void>
  private timer: NodeJS.Timeout | undefined
  private dueAt = Number.POSITIVE_INFINITY
  private isRunning = false
  private isStopped = false
  startedAt = Number.NEGATIVE_INFINITY

  /** @param poll must not reject, and plans the next poll itself */
  constructor(poll: (startedAt: number) => Promise<void>) {
    this.poll = poll
  }

  /** Starts a poll at this time, unless one is planned earlier. A running poll ends first. */
  runBy(time: number): void {
    if (this.isStopped || time >= this.dueAt) return
    this.dueAt = time
    if (!this.isRunning) this.arm()
  }

  /** Cancels the planned poll. */
  cancel(): void {
    clearTimeout(this.timer)
    this.dueAt = Number.POSITIVE_INFINITY
  }

  stop(): void {
    this.isStopped = true
    this.cancel()
  }

  private arm(): void {
    clearTimeout(this.timer)
    if (this.dueAt === Number.POSITIVE_INFINITY) return
    this.timer = setTimeout(() => void this.run(), Math.max(0, this.dueAt - performance.now()))
  }

  private async run(): Promise<void> {
    this.cancel()
    this.isRunning = true
    this.startedAt = performance.now()
    await this.poll(this.startedAt)
    this.isRunning = false
    this.arm()
  }
}
