import { spawnSync } from 'node:child_process'
import { dirname, join } from 'node:path'
import { PROGRAM, withFormed } from './clusters.ts'
import type { Bench } from './frame.ts'

export const cli: Bench = {
  usage:
    '  cli [trials]          `netq show agents` end to end, alternating with `node -e 0`; name completion',
  async run({ trials = 40 }, findings) {
    await withFormed(async (cluster) => {
      const { NETQ_ROOT: _, ...environment } = process.env
      const env = { ...environment, NETQ_DEMO: cluster.targetsFile }
      const took = (argv: readonly [string, ...string[]]) => {
        const begun = performance.now()
        const { status, stderr } = spawnSync(argv[0], argv.slice(1), { env })
        if (status !== 0) findings.wrong(`${argv.join(' ')} exited with ${status}: ${stderr}`)
        return performance.now() - begun
      }
      const bare = () => took([process.execPath, '-e', '0'])
      const shell = join(dirname(PROGRAM), '../bin/netq')
      const completed = (...words: string[]) => took([process.execPath, PROGRAM, '__complete', ...words])
      // Trial 0 warms the page cache.
      for (let n = 0; n <= trials; n++) {
        const direct = [took([process.execPath, PROGRAM, 'show', 'agents']), bare()] as const
        const shelled = [took([shell, 'show', 'agents']), bare()] as const
        const names = completed('show', 'interfaces', '')
        const receivers = completed('config', 'ts', 'notifier', 'test', '')
        if (n === 0) continue
        findings.add('completion of interfaces', 'ms', names)
        findings.add('completion of integrations', 'ms', receivers)
        findings.pair('netq.cjs show agents', direct[0], 'node -e 0', direct[1], 'ms')
        findings.pair('bin/netq show agents', shelled[0], 'node -e 0 beside bin/netq', shelled[1], 'ms')
      }
      findings.aim(
        'netq show agents / node -e 0, median',
        findings.at('netq.cjs show agents / node -e 0', 0.5),
        1.5,
        'x',
      )
      for (const what of ['completion of interfaces', 'completion of integrations'])
        findings.aim(`${what}, p90`, findings.at(what, 0.9), 150, 'ms')
    })
  },
}
