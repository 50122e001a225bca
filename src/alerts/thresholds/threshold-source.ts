import { requireServiceSecrets } from '../../base/config/secrets.ts'
import { BackgroundLoop } from '../../base/platform/daemon/background-loop.ts'
import { ChangeSignal } from '../../base/platform/daemon/trigger.ts'
import { errorMessage, type Logger } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import type { AlertCondition, ConditionSource } from '../../protocol/alerts/condition.ts'
import { REFRESH_MS } from '../../protocol/alerts/timing.ts'
import { createReaderConnection, type LocalRedisConnection } from '../../store/client/local-connection.ts'
import { ThresholdPoller } from './poller.ts'

interface Run {
  readonly poller: ThresholdPoller
  readonly connection: LocalRedisConnection
  readonly loop: BackgroundLoop
}

/** Evaluates the threshold rules against the samples and tables in the local Redis. */
export class ThresholdSource implements ConditionSource {
  readonly name = 'threshold'
  /** Fires after each evaluation that finds a condition. */
  readonly changed = new ChangeSignal()
  private readonly paths: InstallPaths
  private readonly log: Logger
  private run: Run | undefined
  private problem: string | undefined

  constructor(paths: InstallPaths, log: Logger) {
    this.paths = paths
    this.log = log
  }

  start(stored: readonly AlertCondition[], pendingKeys?: ReadonlySet<string>): void {
    const { paths, log } = this
    const secrets = () => requireServiceSecrets(paths)
    const connection = createReaderConnection({ paths, secrets, commandMs: 5000 })
    const poller = new ThresholdPoller(stored, log, Date.now(), pendingKeys)
    const loop = new BackgroundLoop('thresholds', log, async (signal) => {
      const started = performance.now()
      try {
        await poller.poll(await connection.get(), Date.now(), signal)
        this.problem = undefined
        if (poller.evaluator.listActive(Date.now()).length > 0) this.changed.notify()
      } catch (error) {
        this.problem = `threshold rules cannot be evaluated: ${errorMessage(error)}`
        connection.drop()
        throw error
      }
      return Math.max(REFRESH_MS / 5, REFRESH_MS - (performance.now() - started))
    })
    this.run = { poller, connection, loop }
  }

  async stop(): Promise<void> {
    const { run } = this
    this.run = undefined
    const stopped = run?.loop.stop()
    run?.connection.close()
    await stopped
    this.problem = undefined
  }

  listActive(): readonly AlertCondition[] {
    return this.run?.poller.evaluator.listActive(Date.now()) ?? []
  }

  isCleared(condition: AlertCondition): boolean {
    return this.run?.poller.evaluator.isCleared(condition) ?? false
  }

  getProblem(): string | undefined {
    return this.problem
  }
}
