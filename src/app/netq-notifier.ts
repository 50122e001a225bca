import { Daemon, type DaemonDeps } from '../base/platform/daemon/daemon.ts'
import { errorMessage, type LogLevel } from '../base/platform/log.ts'
import { getBoundAddress } from '../base/platform/net/server-addresses.ts'
import { requireSupportedFileFormats } from '../base/platform/versioned-files.ts'
import { VERSION } from '../base/version.ts'
import { evaluateLiveness } from '../network/state/agent-liveness.ts'
import { listUnreadableTables } from '../network/state/unreadable-tables.ts'
import { listProxyWarnings } from '../notifier/channels/proxy.ts'
import { publishProxyEnvironment } from '../notifier/proxy-environment.ts'
import { Notifier } from './notifier.ts'

interface NotifierDaemonDeps extends DaemonDeps {
  /** Sets the log threshold. */
  logLevel(level: LogLevel): void
}

/** netq-notifier: evaluates alerts, and sends them and the events to the configured channels. */
export class NotifierDaemon extends Daemon<NotifierDaemonDeps> {
  async start(): Promise<void> {
    const { log, systemd, shutdownHooks, ...deps } = this.deps
    requireSupportedFileFormats(deps.paths, 'netq-notifier')
    for (const warning of listProxyWarnings(process.env)) log.warning(warning)
    try {
      publishProxyEnvironment(deps.paths)
    } catch (error) {
      log.warning(`test notifications will not use the proxy variables: ${errorMessage(error)}`)
    }
    const onPollEnd = () => systemd.alive()
    const notifier = new Notifier({
      ...deps,
      log,
      getAgentStatus: evaluateLiveness,
      listUnreadableTables,
      onPollEnd,
      localAddress: getBoundAddress(deps),
    })
    shutdownHooks.add('notifier', () => notifier.stop())
    notifier.start()
    await systemd.ready()
    log.info(`started, version ${VERSION}`)
  }
}
