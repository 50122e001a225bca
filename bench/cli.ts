import { spawnSync } from 'node:child_process'
import { dirname, join } from 'node:path'
import { PROGRAM, withFormedCluster } from './clusters.ts'
import type { Bench } from './report.ts'

export const cli: Bench = {
  usage:
    '  cli [trials]          `netq show agents` end to end, alternating with `node -e 0`; name completion',
  async run({ trials = 40 }, report) {
    await withFormedCluster(async (cluster) => {
      const { NETQ_ROOT: _, ...environment } = process.env
      const env = { ...environment, NETQ_DEMO: cluster.targetsFile }
      const timeCommand = (argv: readonly [string, ...string[]]) => {
        const startedAt = performance.now()
        const { status, stderr } = spawnSync(argv[0], argv.slice(1), { env })
        if (status !== 0) report.fail(`${argv.join(' ')} exited with ${status}: ${stderr}`)
        return performance.now() - startedAt
      }
      const bare = () => timeCommand([process.execPath, '-e', '0'])
      const shell = join(dirname(PROGRAM), '../bin/netq')
      const completed = (...words: string[]) =>
        timeCommand([process.execPath, PROGRAM, '__complete', ...words])
      // Trial 0 warms the page cache.
      for (let n = 0; n <= trials; n++) {
        const direct = [timeCommand([process.execPath, PROGRAM, 'show', 'agents']), bare()] as const
        const shelled = [timeCommand([shell, 'show', 'agents']), bare()] as const
        const names = completed('show', 'interfaces', '')
        const receivers = completed('test', 'channel', '')
        if (n === 0) continue
        report.add('completion of interfaces', 'ms', names)
        report.add('completion of integrations', 'ms', receivers)
        report.pair('netq.cjs show agents', direct[0], 'node -e 0', direct[1], 'ms')
        report.pair('bin/netq show agents', shelled[0], 'node -e 0 beside bin/netq', shelled[1], 'ms')
      }
      report.target(
        'netq show agents / node -e 0, median',
        report.quantile('netq.cjs show agents / node -e 0', 0.5),
        1.5,
        'x',
      )
      for (const label of ['completion of interfaces', 'completion of integrations'])
        report.target(`${label}, p90`, report.quantile(label, 0.9), 150, 'ms')
    })
  },
}
