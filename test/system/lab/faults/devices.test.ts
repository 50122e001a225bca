import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { findNetworkBlocker } from '../../../../lab/cluster/netns.ts'
import { losePoller, pollerLosses } from '../../../../lab/faults/kinds/pollers.ts'
import { Testbed } from '../../../../lab/faults/testbed/testbed.ts'
import { skip } from '../../../setup/skip.ts'

// `npm run bench -- devices takeover` measures the times.
test('devices move from a paused poller and from a dead master, and each change is logged once', async () => {
  const blocker = findNetworkBlocker()
  if (blocker !== undefined) skip(blocker)
  const folder = mkdtempSync(join(tmpdir(), 'f-'))
  const testbed = new Testbed({
    folder,
    prefix: `nqt-${process.env.NETQ_TEST_RUN}-devices-`,
    programs: join(import.meta.dirname, '../../../../dist'),
    agents: { kind: 'agent', count: 0, changesPerSecond: 0 },
    devices: 3,
  })
  onTestFinished(async () => {
    await testbed.end()
    rmSync(folder, { recursive: true, force: true })
  })
  await testbed.start()
  const checker = testbed.deviceChecker!
  const master = await testbed.cluster.master()
  const replica = testbed.memberServers.find((server) => server !== master)!

  checker.toggleLinks()
  const paused = await losePoller(testbed, replica, pollerLosses['pause of netq-poller'])
  await paused.heal()
  await losePoller(testbed, master, pollerLosses['power loss of a server with devices'])
  expect(await checker.findViolations()).toEqual([])
}, 300_000)
