import type { LabServer } from '../../cluster/server.ts'
import { CONVERGENCE_TIMEOUT_MS } from '../checkers/convergence.ts'
import type { Testbed } from '../testbed/testbed.ts'
import { activeFault, type Fault } from './fault.ts'

/** Pauses the server and copies its disk, as a hypervisor does. @returns the image */
async function takeSnapshot(testbed: Testbed, server: LabServer): Promise<string> {
  await testbed.signal(server, 'SIGSTOP')
  try {
    return testbed.getDisk(server).capture()
  } finally {
    await testbed.signal(server, 'SIGCONT')
  }
}

async function bootImage(testbed: Testbed, server: LabServer, image: string): Promise<void> {
  const powerOn = await testbed.powerOff([server], () => () => testbed.getDisk(server).replace(image))
  await powerOn(server)
}

/** Takes the snapshot on injection, and reverts to it on healing. */
const revert: Fault = {
  kind: 'server reverted to a snapshot',
  weight: 2,
  hold: [3000, 15_000],
  exclusive: 'only the other two servers have the writes that this one loses',
  async begin(testbed, random) {
    await testbed.waitForConvergence(CONVERGENCE_TIMEOUT_MS)
    const { server, label } = await testbed.pickVictim(random)
    const image = await takeSnapshot(testbed, server)
    return activeFault(label, async () => {
      await bootImage(testbed, server, image)
      await testbed.waitForRepair()
    })
  },
}

/** The spare server boots a copy of a member's disk, at its own address. */
const clone: Fault = {
  kind: 'clone of a server',
  weight: 2,
  hold: [5000, 20_000],
  held: 'latent',
  exclusive: 'a replacement needs the spare server',
  async begin(testbed, random) {
    await testbed.waitForConvergence(CONVERGENCE_TIMEOUT_MS)
    const { spare } = testbed
    const { server, label } = await testbed.pickVictim(random)
    const ownImage = await takeSnapshot(testbed, spare)
    await bootImage(testbed, spare, await takeSnapshot(testbed, server))
    return activeFault(`${label}, at the address of ${spare.name}`, () => bootImage(testbed, spare, ownImage))
  },
}

export const snapshotFaults: readonly Fault[] = [revert, clone]
