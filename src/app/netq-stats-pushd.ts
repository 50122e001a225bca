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
export class StatsDaemon extends Daemon {
  async start(): Promise<void> {
    const { paths, address, log, systemd, shutdownHooks } = this.deps
    requireSupportedFiles(paths, 'netq-stats-pushd')
    const { retentionDays } = (await readNetqConfig(paths)).stats
    const database = new InfluxStore(toInfluxEndpoint(paths))
    const passwords = () =>
      [ensureInfluxPassword(paths.influxPassword), ensureInfluxPassword(paths.grafanaPassword)] as const
    const stream = new StatsStream(paths)
    shutdownHooks.add('the connection to Redis', () => stream.close())
    const backfill = new StatsBackfill({
      database,
      others: createStatsPeers(paths.ctsAuthSocket),
      retentionDays,
      log,
    })
    const onGap = () => backfill.reset()
    const writer = new StatsWriter({ stream, database, passwords, retentionDays, onGap, log })
    const feedWatchdog = () => systemd.alive()
    const writerLoop = new BackgroundLoop('statistics', log, () => writer.step(), feedWatchdog)
    shutdownHooks.add('the pushing', () => writerLoop.stop())
    const backfillLoop = new BackgroundLoop('statistics of before', log, (signal) => backfill.step(signal))
    shutdownHooks.add('the filling', () => backfillLoop.stop())
    const proxy = new InfluxReadProxy(toInfluxEndpoint(paths))
    shutdownHooks.add('the port for Grafana', () => proxy.close())
    try {
      await proxy.open(resolveInfluxHost(address), INFLUX_PROXY_PORT)
    } catch (error) {
      log.warning(`Grafana cannot ask for the statistics here, and all else works: ${errorMessage(error)}`)
    }
    await systemd.ready()
    log.info(`started, version ${VERSION}; samples are kept for ${retentionDays} days`)
  }
}
