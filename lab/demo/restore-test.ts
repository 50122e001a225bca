import { basename, join } from 'node:path'
import type { Row } from '../../src/tables/core/table.ts'
import type { LabCluster } from '../cluster/cluster.ts'
import { expectSuccess } from '../cluster/form.ts'
import { createSyntheticAgent, type SyntheticAgent } from '../cluster/synthetic-agent.ts'
import { until } from '../util/until.ts'
import { WriteRecorder } from '../verify/recorder.ts'
import type { Progress } from './progress.ts'

/** The server on which the backup is made and restored. */
const SERVER = 'ts02'
const CHANGES_PER_SECOND = 60
/** How long a server may take to show the expected state. */
const CONVERGENCE_TIMEOUT_MS = 20_000

/** The output of `netq config ts show backups json`. */
interface BackupList {
  readonly backups: readonly { readonly file: string }[]
  readonly restored: { readonly name: string } | null
}

/**
 * Makes a backup, changes the data and restores the backup, all with the operator's commands. Rejects unless
 * every server then shows the data of the backup, plus the current state of the agents that still run.
 */
export async function checkRestore(cluster: LabCluster, progress: Progress): Promise<void> {
  const history = new WriteRecorder()
  const createAgent = (host: string): SyntheticAgent =>
    createSyntheticAgent({
      host,
      root: join(cluster.folder, 'agents', host),
      servers: cluster.addresses,
      changesPerSecond: CHANGES_PER_SECOND,
      history,
    })
  const running = createAgent('running')
  const stopped = createAgent('stopped')
  const added = createAgent('added')
  try {
    const backup = await progress.step(`netq config ts backup, on ${SERVER}`, async () => {
      for (const { agent } of [running, stopped]) agent.start()
      await until('both agents have interfaces', () => running.rows().length > 0 && stopped.rows().length > 0)
      for (const { pause } of [running, stopped]) pause()
      const rows = { running: running.rows(), stopped: stopped.rows() }
      await waitForRows(cluster, rows)
      await expectSuccess(cluster.netq(SERVER, 'config', 'ts', 'backup'))
      const [newest] = (await fetchBackups(cluster, SERVER)).backups
      if (!newest) throw new Error(`the backup is not listed on ${SERVER}`)
      return { file: newest.file, name: basename(newest.file), rows }
    })
    await progress.step('after the backup, two hosts change and one is added', async () => {
      for (const { resume } of [running, stopped]) resume()
      added.agent.start()
      await until(
        'the hosts have changed',
        () =>
          formatMtus(running.rows()) !== formatMtus(backup.rows.running) &&
          formatMtus(stopped.rows()) !== formatMtus(backup.rows.stopped) &&
          added.rows().length > 0,
      )
      for (const { pause } of [running, stopped, added]) pause()
      await waitForRows(cluster, { running: running.rows(), stopped: stopped.rows(), added: added.rows() })
      await Promise.all([stopped, added].map(({ agent }) => agent.stop()))
    })
    await progress.step(`netq config ts restore ${backup.name}`, () =>
      expectSuccess(cluster.netq(SERVER, 'config', 'ts', 'restore', backup.file, 'yes')),
    )
    await progress.step('stopped hosts are as in the backup, and the running one has caught up', async () => {
      await waitForRows(cluster, { stopped: backup.rows.stopped, added: [], running: running.rows() })
      for (const { name } of cluster.servers) {
        await until(
          `${name} lists the restore`,
          async () => (await fetchBackups(cluster, name)).restored?.name === backup.name,
          CONVERGENCE_TIMEOUT_MS,
        )
      }
    })
  } finally {
    await Promise.all([running, stopped, added].map(({ agent }) => agent.stop()))
  }
}

/** Waits until every server shows exactly these interfaces for each host. */
async function waitForRows(cluster: LabCluster, expected: Record<string, readonly Row[]>): Promise<void> {
  for (const { name } of cluster.servers) {
    for (const [host, rows] of Object.entries(expected)) {
      await until(
        `${name} shows ${rows.length > 0 ? 'the' : 'no'} interfaces of ${host}`,
        async () => (await fetchMtus(cluster, name, host)) === formatMtus(rows),
        CONVERGENCE_TIMEOUT_MS,
      )
    }
  }
}

/** Queries all hosts, because a query for an unknown host is an error rather than an empty result. */
async function fetchMtus(cluster: LabCluster, server: string, host: string): Promise<string> {
  const { link } = JSON.parse(await expectSuccess(cluster.netq(server, 'show', 'interfaces', 'json'))) as {
    link: Row[]
  }
  return formatMtus(link.filter(({ hostname }) => hostname === host))
}

/** Every change of a synthetic agent sets a new MTU, so the MTUs identify its state. */
function formatMtus(rows: readonly Row[]): string {
  return rows
    .map((row) => `${row.interface} ${row.mtu}`)
    .sort()
    .join()
}

async function fetchBackups(cluster: LabCluster, server: string): Promise<BackupList> {
  return JSON.parse(await expectSuccess(cluster.netq(server, 'config', 'ts', 'show', 'backups', 'json')))
}
