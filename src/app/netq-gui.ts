import { join } from 'node:path'
import { createConsoleListener } from '../console/handler.ts'
import { startConsoleRedirect } from '../console/https-redirect.ts'
import { ConsoleSessionCache } from '../console/sessions.ts'
import { StaticFiles } from '../console/static-files.ts'
import { CONSOLE_PORT } from '../contracts/protocol/console-api.ts'
import { HttpsServer } from '../http/https-server.ts'
import { Daemon, startLoop } from '../platform/daemon/daemon.ts'
import { BUNDLE_DIR } from '../platform/daemon/supervisor.ts'
import { VERSION } from '../version.ts'

const REDIRECT_RETRY_MS = 5000

/** netq-gui: the web console. It has no privileges of its own and forwards requests to netqd and cts-auth. */
export class ConsoleDaemon extends Daemon {
  async start(): Promise<void> {
    const { paths, address, bindAddress, log, systemd, shutdownHooks } = this.deps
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
    const httpsServer = new HttpsServer({ paths, address, bindAddress, port: CONSOLE_PORT, listener, log })
    shutdownHooks.add('console HTTPS server', () => httpsServer.close())
    // Each port has its own retry loop, so a port in use blocks neither the other port nor startup.
    const feedWatchdog = () => systemd.alive()
    startLoop(this.deps, 'console HTTPS server', () => httpsServer.reloadCertificate(), feedWatchdog)
    let redirectServer: Awaited<ReturnType<typeof startConsoleRedirect>> | undefined
    shutdownHooks.add('HTTP redirect server', () => {
      redirectServer?.close()
      redirectServer?.closeAllConnections()
    })
    startLoop(this.deps, 'HTTP redirect server', async () => {
      redirectServer ??= await startConsoleRedirect({ address, bindAddress })
      return REDIRECT_RETRY_MS
    })
    await systemd.ready()
    log.info(`started, version ${VERSION}`)
  }
}
