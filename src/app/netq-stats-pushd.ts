import { readNetqConfig } from '../base/config/netq-yml.ts'
import { Daemon, startLoop } from '../base/platform/daemon/daemon.ts'
import { ChangeSignal } from '../base/platform/daemon/trigger.ts'
import { errorMessage } from '../base/platform/log.ts'
import { requireSupportedFileFormats } from '../base/platform/versioned-files.ts'
import { VERSION } from '../base/version.ts'
import { ensureStatsPasswords, openStatsReadPort, openStatsStore } from '../stats/backend.ts'
import { StatsBackfill } from '../stats/backfill.ts'
import { GAUGE_POLL_INTERVAL_MS, GaugeReader, GaugeRecorder } from '../stats/gauge-recorder.ts'
import type { GaugeStore } from '../stats/gauge-store.ts'
import { createStatsPeers } from '../stats/peer-client.ts'
import { StatsStreamReader } from '../stats/redis-stream-reader.ts'
import { StatsWriter } from '../stats/writer.ts'
import { startStoreWatcher } from './store-watcher.ts'

/** The samples that arrive within this time of a write share the next one. */
const WRITE_BATCH_MS = 1000

/** Wakes a backfill after a step that has recorded a gap. */
class GapSignal extends ChangeSignal {
  private readonly backfill: StatsBackfill
  private hasGap = false

  constructor(backfill: StatsBackfill) {
    super()
    this.backfill = backfill
  }

  readonly begin = (): void => {
    this.backfill.reset()
    this.hasGap = true
  }

  announce(): void {
    if (this.hasGap) this.notify()
    this.hasGap = false
  }
}

/** netq-stats-pushd: copies counters, resources and optics from the local store into the local InfluxDB. */
export class StatsDaemon extends Daemon {
  async start(): Promise<void> {
    const { paths, address, log, systemd, shutdownHooks } = this.deps
    requireSupportedFileFormats(paths, 'netq-stats-pushd')
    const { retentionDays } = (await readNetqConfig(paths)).stats
    const store = openStatsStore(paths)
    const passwords = () => ensureStatsPasswords(paths)
    const stream = new StatsStreamReader(paths)
    shutdownHooks.add('Redis connection', () => stream.close())
    const peers = createStatsPeers(paths.ctsAuthSocket, 'counters')
    const backfill = new StatsBackfill({ store, peers, retentionDays, log })
    const gaps = new GapSignal(backfill)
    const writer = new StatsWriter({ stream, store, passwords, retentionDays, onGap: gaps.begin, log })
    startLoop(this.deps, 'statistics', () => writer.step(), {
      triggers: [startStoreWatcher(this.deps).watch((keys) => [keys.stats])],
      minPauseMs: WRITE_BATCH_MS,
      afterStep() {
        systemd.alive()
        gaps.announce()
      },
    })
    startLoop(this.deps, 'statistics backfill', (signal) => backfill.step(signal), { triggers: [gaps] })
    this.startGaugeLoops(store.gauges, retentionDays, writer)
    try {
      const port = await openStatsReadPort(paths, address, log)
      shutdownHooks.add('Grafana proxy', () => port.close())
    } catch (error) {
      log.warning(
        `cannot open the Grafana query port (statistics are still recorded): ${errorMessage(error)}`,
      )
    }
    await systemd.ready()
    log.info(`started, version ${VERSION}; samples are retained for ${retentionDays} days`)
  }

  /** The writer creates the database, and logs why it is unavailable. */
  private startGaugeLoops(store: GaugeStore, retentionDays: number, writer: StatsWriter): void {
    const { paths, log, shutdownHooks } = this.deps
    const reader = new GaugeReader(paths)
    shutdownHooks.add('Redis connection for gauges', () => reader.close())
    const peers = createStatsPeers(paths.ctsAuthSocket, 'gauges')
    const backfill = new StatsBackfill({ store, peers, retentionDays, log })
    const gaps = new GapSignal(backfill)
    const recorder = new GaugeRecorder({ reader, store, onGap: gaps.begin, log })
    const record = async () => (writer.isReady ? recorder.step() : GAUGE_POLL_INTERVAL_MS)
    startLoop(this.deps, 'resources and optics', record, { afterStep: () => gaps.announce() })
    startLoop(this.deps, 'resources and optics backfill', (signal) => backfill.step(signal), {
      triggers: [gaps],
    })
  }
}
