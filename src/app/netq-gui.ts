import { join } from 'node:path'
import { Daemon, startLoop } from '../base/platform/daemon/daemon.ts'
import { WATCHDOG_FEED_INTERVAL_MS } from '../base/platform/daemon/sd-notify.ts'
import type { StandbyDaemonDeps } from '../base/platform/daemon/standby.ts'
import { Standby } from '../base/platform/daemon/standby.ts'
import { BUNDLE_DIR } from '../base/platform/daemon/supervisor.ts'
import { VERSION } from '../base/version.ts'
import { createConsoleListener } from '../console/handler.ts'
import { startConsoleRedirect } from '../console/https-redirect.ts'
import { ConsoleSessionCache } from '../console/sessions.ts'
import { StaticFiles } from '../console/static-files.ts'
import { HttpsServer } from '../http/https-server.ts'
import { CONSOLE_PORT } from '../protocol/console/console-api.ts'

/**
 * netq-gui: the web console. It has no privileges of its own and forwards requests to netqd and cts-auth. It
 * goes on standby when idle.
 */
export class ConsoleDaemon extends Daemon<StandbyDaemonDeps> {
  async start(): Promise<void> {
    const { paths, address, bindAddress, log, systemd, shutdownHooks } = this.deps
    const standby = new Standby(this.deps)
    const staticFiles = new StaticFiles(join(BUNDLE_DIR, 'web'))
    const manualDirectory = join(BUNDLE_DIR, 'docs')
    const sessions = new ConsoleSessionCache(paths)
    const notice = process.env.NETQ_CONSOLE_NOTICE
    const listener = createConsoleListener({
      paths,
      address,
      notice,
      sessions,
      staticFiles,
      manualDirectory,
      log,
    })
    const httpsServer = new HttpsServer({
      paths,
      address,
      bindAddress,
      port: CONSOLE_PORT,
      listener,
      log,
      standby,
    })
    shutdownHooks.add('console HTTPS server', () => httpsServer.close())
    // Each port has its own retry loop, so a port in use blocks neither the other port nor startup.
    startLoop(this.deps, 'console HTTPS server', () => httpsServer.reloadCertificate(), {
      triggers: [httpsServer.certificateFiles],
    })
    let redirectServer: Awaited<ReturnType<typeof startConsoleRedirect>> | undefined
    shutdownHooks.add('HTTP redirect server', () => {
      redirectServer?.close()
      redirectServer?.closeAllConnections()
    })
    startLoop(this.deps, 'HTTP redirect server', async () => {
      redirectServer ??= await startConsoleRedirect({ address, bindAddress }, standby)
      return Infinity
    })
    await systemd.ready()
    log.info(standby.hasResumed ? 'resumed' : `started, version ${VERSION}`)
    startLoop(this.deps, 'standby', async () => {
      systemd.alive()
      // A port that is not open yet could not wake the daemon.
      const isNeeded = !httpsServer.isListening || sessions.hasPendingLogouts
      return Math.min(WATCHDOG_FEED_INTERVAL_MS, isNeeded ? Infinity : standby.enterIfIdle())
    })
  }
}
