import { setTimeout as delay } from 'node:timers/promises'
import type { LabServer } from '../../cluster/server.ts'
import type { Random } from '../random.ts'
import type { Testbed } from '../testbed/testbed.ts'
import { type ActiveFault, activeFault, type Fault } from './fault.ts'

const DAY_S = 86_400
const ABSENCE_DAYS = 21
const STEPS_S = [10, 120, 3600, DAY_S, 365 * DAY_S, 8 * 365 * DAY_S]

function stepClocks(
  testbed: Testbed,
  servers: readonly LabServer[],
  on: string,
  random: Random,
): ActiveFault {
  const seconds = random.pick(STEPS_S) * random.pick([-1, 1])
  const setClocks = (offset: number) => {
    for (const { address } of servers) testbed.clocks!.set(address, offset)
  }
  setClocks(seconds)
  const size = Math.abs(seconds) < DAY_S ? `${seconds} s` : `${seconds / DAY_S} days`
  return activeFault(`${on}: ${seconds > 0 ? '+' : ''}${size}, and back`, () => setClocks(0))
}

const clockJump: Fault = {
  kind: 'clock jump',
  weight: 3,
  hold: [2000, 20_000],
  held: 'latent',
  async begin(testbed, random) {
    const { server, label } = await testbed.pickVictim(random)
    return stepClocks(testbed, [server], label, random)
  },
}

const clockJumpOfAll: Fault = {
  kind: 'clock jump of all servers',
  weight: 1,
  hold: [2000, 20_000],
  held: 'latent',
  begin: async (testbed, random) => stepClocks(testbed, testbed.memberServers, 'all', random),
}

/** The weeks are a step of all clocks, which go back once the server has caught up. */
const offForWeeks: Fault = {
  kind: 'server off for weeks',
  weight: 1,
  hold: [5000, 15_000],
  exclusive: 'it is a power loss and a clock jump already',
  async begin(testbed, random) {
    const { server, label } = await testbed.pickVictim(random)
    const powerOn = await testbed.powerOff([server])
    await delay(random.between(0, 5000))
    const setClocks = (offset: number) => {
      for (const address of testbed.members) testbed.clocks!.set(address, offset)
    }
    setClocks(ABSENCE_DAYS * DAY_S)
    return activeFault(`${label}, for ${ABSENCE_DAYS} days`, async () => {
      await powerOn(server)
      await testbed.waitForRepair()
      setClocks(0)
    })
  },
}

export const clockFaults: readonly Fault[] = [clockJump, clockJumpOfAll, offForWeeks]
