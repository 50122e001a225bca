import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { listLocalAddresses } from '../../../src/cluster/peers/local-address.ts'
import type { OutageJson } from '../../../src/protocol/outages/outage-json.ts'
import { LabCluster } from '../../cluster/cluster.ts'
import { expectSuccess, formCluster } from '../../cluster/form.ts'
import { until } from '../../util/until.ts'
import { createFirstBackups } from '../backups.ts'
import { formatHints } from '../hints.ts'
import type { Progress } from '../progress.ts'
import { RecordingPlayer } from './player.ts'
import { findSharedAddresses, type Recording, readRecording } from './recording.ts'

const RECORDED_NOTICE =
  'Recorded data: this demo replayed a recording of a lab network. Its nodes do not change any more.'

/** Keeps the steps apart in the history, by more than the uncertainty of an outage's times. */
const PAUSE_MS = 1500

interface AlertJson {
  readonly hostname: string
  readonly cause: object | null
}

/** The servers of `demo --recorded` (one) or `--ha` (three), which draw conclusions from a recording. */
export class RecordedDemo {
  readonly cluster: LabCluster
  /** Says which data is not live. The console shows it above every page. */
  readonly notice: string
  private readonly liveHost: string | undefined
  private readonly recording = readRecording()
  private player: RecordingPlayer | undefined

  /** @param liveHost the hostname of an agent that the caller starts after the replay */
  constructor(folder: string, addresses: readonly string[], program: string, liveHost?: string) {
    this.liveHost = liveHost
    this.notice =
      liveHost === undefined
        ? RECORDED_NOTICE
        : `${RECORDED_NOTICE} ${describeLiveHost(liveHost, this.recording)}`
    const environment = () => ({ NETQ_CONSOLE_NOTICE: this.notice })
    this.cluster = new LabCluster(folder, addresses, program, undefined, environment)
  }

  /**
   * Starts the servers and plays the recording. The history and the outages are dated by the master's clock,
   * so this takes real time. Each step waits for the server's conclusion, which a slow machine cannot skip.
   */
  async start(progress: Progress, hasConsole: boolean): Promise<void> {
    const { cluster, recording } = this
    const [healthy, change, outage, repair, fault] = recording
    const player = new RecordingPlayer(recording, join(cluster.folder, 'agents'), cluster.addresses)
    this.player = player
    if (this.liveHost !== undefined && player.hasNode(this.liveHost))
      throw new Error(
        `this machine is named ${this.liveHost}, like a recorded node. Nothing was started. Use --recorded, or no option.`,
      )
    await this.startServers(progress, hasConsole)
    process.stdout.write(`Replaying a recording of ${player.nodeCount} nodes:\n`)
    await progress.step(healthy!.title, async () => {
      await player.start()
      await this.waitUntilRecorded(Date.now())
      await this.run('learn baseline')
      await this.run('add snapshot healthy')
      await sleep(PAUSE_MS)
    })
    // The demo is usable without a backup, for example on a nearly full disk. `check cluster` then says so.
    const backup = createFirstBackups(cluster).catch(() => {})
    await progress.step(change!.title, async () => {
      await player.play(change!)
      await sleep(PAUSE_MS)
    })
    await progress.step(outage!.title, async () => {
      await player.play(outage!)
      await this.waitForAlert('leaf03')
      await this.run('add snapshot outage')
      await sleep(PAUSE_MS)
    })
    await progress.step(repair!.title, async () => {
      await player.play(repair!)
      await until('the outage has ended', async () => {
        const { outages } = await this.read<{ outages: OutageJson[] }>('show outages')
        return outages.length > 0 && outages.every(({ state }) => state === 'ended')
      })
      await sleep(PAUSE_MS)
    })
    await progress.step(fault!.title, async () => {
      await player.play(fault!)
      await Promise.all([this.waitForAlert('leaf01'), backup])
    })
  }

  async stop(): Promise<void> {
    await this.player?.stop()
  }

  private async startServers(progress: Progress, hasConsole: boolean): Promise<void> {
    const { cluster } = this
    const isStandalone = cluster.servers.length === 1
    const subject = isStandalone ? 'a telemetry server starts' : 'three telemetry servers start'
    for (const server of cluster.servers)
      server.extras = ['netq-history', 'netq-notifier', ...(hasConsole ? (['netq-gui'] as const) : [])]
    await progress.step(`${subject} on ${cluster.addresses.join(', ')}`, async () => {
      await cluster.start()
      await until('the server answers', async () => Boolean(await this.run('show agents')))
    })
    if (!isStandalone) await formCluster(cluster, progress)
  }

  private waitUntilRecorded(time: number): Promise<void> {
    return until('the server records outages', async () => {
      const { recordedUntil } = await this.read<{ recordedUntil: number | null }>('show outages')
      return 1000 * (recordedUntil ?? 0) >= time
    })
  }

  /** Waits until an alert about this node fires and has a cause, and any earlier alert has resolved. */
  private waitForAlert(node: string): Promise<void> {
    return until(`only an alert about ${node} fires, and has a cause`, async () => {
      const firing = await this.read<{ alerts: AlertJson[] }>('show alerts firing')
      // A busy or nearly full machine also raises alerts about the servers.
      const alerts = firing.alerts.filter(({ hostname }) => this.player?.hasNode(hostname))
      return alerts.length > 0 && alerts.every(({ hostname, cause }) => hostname === node && cause !== null)
    })
  }

  private run(command: string): Promise<string> {
    return expectSuccess(this.cluster.netq('ts01', ...command.split(' ')))
  }

  private async read<Result>(command: string): Promise<Result> {
    return JSON.parse(await this.run(`${command} json`)) as Result
  }
}

/** The recording uses common private addresses, so this machine can cause an alert that needs explaining. */
function describeLiveHost(host: string, recording: Recording): string {
  const shared = findSharedAddresses(recording, listLocalAddresses())
  const duplicate = ` It shares ${shared.join(', ')} with the recording, so netq reports a duplicate address.`
  return `Only ${host} is live.${shared.length > 0 ? duplicate : ''}`
}

/** @param netq the command that runs the CLI */
export function formatRecordedHints(netq: string): string {
  return [
    formatHints('What is wrong now?', [
      [`${netq} show alerts`, 'the open alert; add its ID for the probable cause'],
      [`${netq} check mtu explain`, 'where, since when, and what changed'],
      [`${netq} trace 10.0.0.5 from leaf01`, 'which paths are affected'],
    ]),
    formatHints('What happened before? `healthy` and `outage` are snapshots, which name a time.', [
      [`${netq} show outages between healthy and now`, 'who lost traffic, for how long, and why'],
      [`${netq} trace 172.16.10.101 from server03 around outage`, 'where packets were dropped'],
      [`${netq} trace 172.16.10.101 from server03 between healthy and now`, 'that path over time'],
      [`${netq} diff healthy`, 'what is different since'],
    ]),
    formatHints('Look around:', [
      [`${netq} show bgp`, 'state collected by the agents'],
      [`${netq} leaf03 show impact`, 'what would be lost without this switch'],
      [`${netq} help`, 'all commands'],
    ]),
  ].join('\n')
}
