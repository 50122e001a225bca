import { Notifier } from '../notifier/notifier.ts'
import { Daemon, type DaemonParts } from '../platform/daemon/daemon.ts'
import type { Level } from '../platform/log.ts'
import { requireSupportedFiles } from '../platform/versioned-files.ts'
import { statusOf } from '../query/core/agent-liveness.ts'
import { unreadableOf } from '../query/core/collection-warnings.ts'
import { VERSION } from '../version.ts'

interface NotifierDaemonParts extends DaemonParts {
  /** Told how much is to be logged. */
  logLevel(level: Level): void
}

/** The netq-notifier of one server. */
export class NotifierDaemon extends Daemon<NotifierDaemonParts> {
  async start(): Promise<void> {
    const { log, manager, releasers, ...parts } = this.parts
    requireSupportedFiles(parts.paths, 'netq-notifier')
    const looked = () => manager.alive()
    const notifier = new Notifier({ ...parts, log, statusOf, unreadableOf, looked })
    releasers.add('the notifier', () => notifier.stop())
    notifier.start()
    await manager.ready()
    log.info(`started, version ${VERSION}`)
  }
}
