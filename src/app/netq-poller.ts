import { requireServiceSecrets } from '../base/config/secrets.ts'
import { createSecretsKeyReader } from '../base/config/secrets-key.ts'
import { Daemon, startLoop } from '../base/platform/daemon/daemon.ts'
import { WATCHDOG_FEED_INTERVAL_MS } from '../base/platform/daemon/sd-notify.ts'
import type { StandbyDaemonDeps } from '../base/platform/daemon/standby.ts'
import { Standby } from '../base/platform/daemon/standby.ts'
import { getBoundAddress } from '../base/platform/net/server-addresses.ts'
import { listenOnGroupSocket } from '../base/platform/net/unix-listen.ts'
import { VERSION } from '../base/version.ts'
import { listLocalAddresses } from '../cluster/peers/local-address.ts'
import { VENDORS } from '../collect/vendor-list.ts'
import { StoredLoginLedger } from '../poller/commands/login-ledger.ts'
import { DeviceDrivers } from '../poller/drivers.ts'
import { MasterLink } from '../poller/master-link.ts'
import { Poller } from '../poller/poller.ts'
import { createRequestServer } from '../poller/request-server.ts'
import { TrapRouter } from '../poller/trap-router.ts'
import { createReaderConnection } from '../store/client/local-connection.ts'
import { startStoreWatcher } from './store-watcher.ts'

/** An import adds its devices one call after the other. */
const DEVICE_BATCH_MS = 1000
/** Below the unit's TimeoutStopSec. */
const STOP_TIMEOUT_MS = 9000
const FINISH_LOGINS_MS = 7000

/**
 * netq-poller: reads this server's share of the devices that have no agent, and pushes like an agent. Without
 * devices it goes on standby, from which cts-auth wakes it.
 */
export class PollerDaemon extends Daemon<StandbyDaemonDeps> {
  async start(): Promise<void> {
    const { deps } = this
    const { paths, address, log, systemd, shutdownHooks } = deps
    const standby = new Standby({
      ...deps,
      socketPath: paths.pollerSocket,
      idleMarker: paths.pollerIdleMarker,
    })
    const secrets = () => requireServiceSecrets(paths)
    const local = createReaderConnection({ paths, secrets, commandMs: 5000 })
    shutdownHooks.add('Redis connection', () => local.close())
    const link = new MasterLink(paths, getBoundAddress(deps), secrets)
    const traps = new TrapRouter(deps, log, (name) => poller.trigger(name))
    shutdownHooks.add('trap port', () => traps.close())
    const drivers = new DeviceDrivers(VENDORS, new StoredLoginLedger(() => link.current))
    const poller: Poller = new Poller({
      local,
      readSecretsKey: createSecretsKeyReader(paths),
      link,
      log,
      openSession: drivers.openSession,
      finishLogins: () => drivers.finishLogins(FINISH_LOGINS_MS),
      findSelf: (servers) =>
        address ?? listLocalAddresses().find((ip) => servers.includes(ip)) ?? '127.0.0.1',
      onDevices(devices) {
        traps.setDevices(devices)
      },
    })
    shutdownHooks.add('devices', () => poller.stop())
    const store = startStoreWatcher(deps)
    startLoop(
      deps,
      'master check',
      async () => {
        // The polling loop reports an outage of Redis.
        if (link.current) await local.read((handle) => link.checkMaster(handle)).catch(() => {})
        return Infinity
      },
      { triggers: [store.watch((keys) => [keys.roles])] },
    )
    startLoop(deps, 'traps', (signal) => traps.step(signal), { triggers: [traps.changed] })
    const server = createRequestServer(drivers, log)
    await standby.listen(server, () => listenOnGroupSocket(server, paths.pollerSocket, undefined))
    shutdownHooks.add('Unix socket', () => {
      server.close()
      server.closeAllConnections()
    })
    await systemd.ready()
    log.info(standby.hasResumed ? 'resumed' : `started, version ${VERSION}`)
    const poll = async (signal: AbortSignal) => {
      const delayMs = await poller.step()
      if (poller.hasDevices) standby.postpone()
      return signal.aborted ? 0 : Math.min(delayMs, standby.enterIfIdle(), WATCHDOG_FEED_INTERVAL_MS)
    }
    startLoop(deps, 'polling', poll, {
      triggers: [store.watch((keys) => [keys.devices, keys.pollerKey])],
      minPauseMs: DEVICE_BATCH_MS,
      afterStep: () => systemd.alive(),
    })
  }

  override stop(): Promise<void> {
    return this.deps.shutdownHooks.runAll(this.deps.log, STOP_TIMEOUT_MS)
  }
}
