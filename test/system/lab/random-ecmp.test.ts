import { existsSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { findFabricBlocker } from '../../../lab/fabric/network.ts'
import { LiveNetwork } from '../../../lab/random/live/live-network.ts'
import { HASH_SEED_PATH } from '../../../lab/random/live/prober.ts'
import { TrialRecorder } from '../../../lab/random/live/recorder.ts'
import { classifyChange } from '../../../lab/random/score/packets.ts'
import { skip } from '../../setup/skip.ts'
import { checkout } from '../../support/fabric.ts'

/** The spines r1 and r2 between the leaves r3 and r4. With this seed, the static routes use both spines. */
const PLAN = {
  seed: 1,
  shape: 'clos',
  versions: [4],
  routers: [1, 2, 3, 4],
  links: [
    [1, 3],
    [1, 4],
    [2, 3],
    [2, 4],
  ],
  hosts: [],
  withoutAgent: [],
  withoutLldpd: ['r1', 'r2', 'r3', 'r4'],
  features: ['static'],
}

test('a drop on either ECMP path is an outage, although the usual probes take only one', async () => {
  const blocker = findFabricBlocker() ?? (existsSync(HASH_SEED_PATH) ? undefined : 'needs Linux 6.11')
  if (blocker) skip(blocker)
  const network = new LiveNetwork(PLAN, {
    checkout,
    prefix: `nqt-${process.env.NETQ_TEST_RUN}-e${process.pid}-`,
  })
  onTestFinished(() => network.remove())
  await network.start()
  const getEndpoint = (leaf) => network.facts.nodes.find(({ name }) => name === leaf).endpoints[0]
  const from = getEndpoint('r3')
  const to = getEndpoint('r4')
  const ping = `ping ${from} ${to}`
  const usuallyLost = []
  let recorder: TrialRecorder | undefined
  for (const node of ['r1', 'r2']) {
    const rule = `pref 50 from ${from} to ${to} blackhole`
    const change = {
      node,
      family: 'rule',
      summary: rule,
      apply: `ip rule add ${rule}`,
      undo: `ip rule del ${rule}`,
    }
    recorder = await TrialRecorder.begin(network, recorder)
    const effect = await recorder.change(change)
    expect(classifyChange(network.facts, recorder.trial.healthy, change, effect), node).toMatchObject({
      class: 'outage',
      lost: expect.arrayContaining([ping, `large ${from} ${to}`]),
    })
    usuallyLost.push(network.unanswered.includes(ping))
    expect(await recorder.repair()).toBeDefined()
  }
  expect(usuallyLost.toSorted()).toEqual([false, true])
})
