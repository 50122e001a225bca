import { join } from 'node:path'
import { expect, test } from 'vitest'
import { findNetworkBlocker } from '../../../lab/cluster/netns.ts'
import { spawnCommand } from '../../../lab/cluster/run-cli.ts'
import { skip } from '../../setup/skip.ts'

const PROGRAM = join(import.meta.dirname, '../../../dist/bench.js')

/** Short runs, for correctness only: a benchmark fails on a lost change, not on a missed target. */
test.each([
  ['failover silent switchover 1', /master silent: ts03: \d+ acknowledged, 0 lost, 0 duplicated/],
  ['scale --agents 20 --minutes 0.02', /all 20 agents are fresh/],
  ['reconnect shared 1 --agents 20', /behind one address: all \d+ changes acknowledged/],
  ['large-fabric --agents 2', /backup of the store, verified/],
])('npm run bench -- %s', async (command, expected) => {
  const blocker = findNetworkBlocker()
  if (blocker !== undefined) skip(blocker)
  const argv = [process.execPath, PROGRAM, ...command.split(' ')]
  const { out, err, status } = await spawnCommand(argv, process.env).done
  expect(out + err).toMatch(expected)
  expect(out).toMatch(/^- failures: 0$/m)
  expect(status).toBe(0)
})
