import { spawnSync } from 'node:child_process'
import { readlinkSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { expectSuccess } from '../lab/cluster/form.ts'
import { admitLabReader, writeLabReaderIdentity } from '../lab/cluster/lab-reader.ts'
import { readMemory } from '../lab/cluster/process-usage.ts'
import { until } from '../lab/util/until.ts'
import { createChildProcessSupervisor } from '../src/base/platform/daemon/supervisor.ts'
import { PROGRAM, withFormedCluster } from './clusters.ts'
import type { Bench } from './report.ts'

/** Lets the standby program finish its start before its memory is read. */
const SETTLE_MS = 200

export const relay: Bench = {
  usage:
    '  relay [trials]        netqd on a node: memory, and `netq show agents` when it is idle and running',
  async run({ trials = 20 }, report) {
    await withFormedCluster(async (cluster) => {
      await admitLabReader(await cluster.master())
      writeLabReaderIdentity(cluster.node)
      await expectSuccess(cluster.netq(undefined, 'config', 'add', 'server', ...cluster.addresses))
      // As in the unit, there is no compile cache.
      const env = { ...process.env, NETQ_IDLE_SECONDS: '1', NODE_DISABLE_COMPILE_CACHE: '1' }
      const services = createChildProcessSupervisor(cluster.node, env)
      await services.start('netqd')
      const { pid } = (await services.running('netqd'))!
      const addMemory = (state: string) => {
        const { residentBytes, anonymousBytes } = readMemory(pid)
        report.add(`RSS, ${state}`, 'MB', residentBytes / 1e6)
        report.add(`anonymous memory, ${state}`, 'MB', anonymousBytes / 1e6)
      }
      const addQueryTime = (state: string) => {
        const startedAt = performance.now()
        const { status, stderr } = spawnSync(process.execPath, [PROGRAM, 'show', 'agents'], {
          env: { ...process.env, NETQ_ROOT: cluster.node.root },
        })
        if (status !== 0) report.fail(`netq show agents exited with ${status}: ${stderr}`)
        report.add(`netq show agents, ${state}`, 'ms', performance.now() - startedAt)
      }
      for (let n = 0; n < trials; n++) {
        await until('netqd is idle', () => readlinkSync(`/proc/${pid}/exe`).includes('perl'))
        await delay(SETTLE_MS)
        addMemory('idle')
        addQueryTime('idle')
        addQueryTime('running')
        addMemory('running')
      }
    })
  },
}
