import { activeFault, type Fault } from './fault.ts'

/** Clock and disk faults. */

const clockJump: Fault = {
  kind: 'clock jump',
  weight: 3,
  hold: [2000, 20_000],
  async begin(testbed, random) {
    const { server, label } = await testbed.pickVictim(random)
    const seconds = random.pick([-3600, -120, -10, 10, 120, 3600])
    testbed.clocks!.set(server.address, seconds)
    return activeFault(`${label}: ${seconds > 0 ? '+' : ''}${seconds} s, and back`, () =>
      testbed.clocks!.set(server.address, 0),
    )
  },
}

const serverDiskFull: Fault = {
  kind: 'server disk full',
  weight: 3,
  hold: [2000, 15_000],
  async begin(testbed, random) {
    const { server, label } = await testbed.pickVictim(random)
    testbed.disks.fill(server.paths.root)
    return activeFault(label, () => testbed.disks.free(server.paths.root))
  },
}

const agentDiskFull: Fault = {
  kind: 'agent disk full',
  weight: 2,
  hold: [2000, 15_000],
  fillsAgents: true,
  async begin(testbed, random) {
    const agent = random.pick(testbed.agents)
    testbed.disks.fill(agent.root)
    return activeFault(agent.host, () => testbed.disks.free(agent.root))
  },
}

export const machineFaults = (clocks: boolean): readonly Fault[] => [
  ...(clocks ? [clockJump] : []),
  serverDiskFull,
  agentDiskFull,
]
