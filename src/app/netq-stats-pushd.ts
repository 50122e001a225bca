import { readNetqConfig } from '../config/netq-yml.ts'
import { Daemon } from '../platform/daemon/daemon.ts'
import { BackgroundLoop } from '../platform/daemon/loop.ts'
import { errorMessage } from '../platform/log.ts'
import { requireSupportedFiles } from '../platform/versioned-files.ts'
import { StatsBackfill } from '../stats/backfill.ts'
import { INFLUX_PROXY_PORT, resolveInfluxHost } from '../stats/influx/constants.ts'
import { ensureInfluxPassword, toInfluxEndpoint } from '../stats/influx/credentials.ts'
import { InfluxReadProxy } from '../stats/influx/read-proxy.ts'
import { InfluxStore } from '../stats/influx/store.ts'
import { createStatsPeers } from '../stats/peer-client.ts'
import { StatsStream } from '../stats/stream.ts'
import { StatsWriter } from '../stats/writer.ts'
import { VERSION } from '../version.ts'

/**
 * The netq-stats-pushd of one server: it carries the statistics from the store into this server's InfluxDB.
 */
export class StatsPushd extends Daemon {
  async start(): Promise<void> {
    const { paths, address, log, systemd, shutdownHooks } = this.deps
    requireSupportedFiles(paths, 'netq-stats-pushd')
    const { retentionDays } = (await readNetqConfig(paths)).stats
    const database = new InfluxStore(toInfluxEndpoint(paths))
    const passwords = () =>
      [ensureInfluxPassword(paths.influxPassword), ensureInfluxPassword(paths.grafanaPassword)] as const
    const stream = new StatsStream(paths)
    shutdownHooks.add('the connection to Redis', () => stream.close())
    const filler = new StatsBackfill({
      database,
      others: createStatsPeers(paths.ctsAuthSocket),
      retentionDays,
      log,
    })
    const onGap = () => filler.reset()
    const pushd = new StatsWriter({ stream, database, passwords, retentionDays, onGap, log })
    const passed = () => systemd.alive()
    const pushing = new BackgroundLoop('statistics', log, () => pushd.step(), passed)
    shutdownHooks.add('the pushing', () => pushing.stop())
    const filling = new BackgroundLoop('statistics of before', log, (signal) => filler.step(signal))
    shutdownHooks.add('the filling', () => filling.stop())
    const door = new InfluxReadProxy(toInfluxEndpoint(paths))
    shutdownHooks.add('the port for Grafana', () => door.close())
    try {
      await door.open(resolveInfluxHost(address), INFLUX_PROXY_PORT)
    } catch (error) {
      log.warning(`Grafana cannot ask for the statistics here, and all else works: ${errorMessage(error)}`)
    }
    await systemd.ready()
    log.info(`started, version ${VERSION}; samples are kept for ${retentionDays} days`)
  }
}
