import { describe, expect, it } from 'vitest'
import { fabricFaults } from '../../../../lab/fabric/faults.ts'
import { FabricNetwork } from '../../../../lab/fabric/network.ts'
import { parseOptions } from '../../../../lab/fabric/options.ts'
import { scenarios } from '../../../../lab/fabric/scenarios.ts'
import { DEFAULT_SIZES } from '../../../../lab/fabric/topology.ts'

describe('lab fabric', () => {
  it.each(scenarios)('scenario $name has one link per port and unique loopback addresses', (scenario) => {
    const fabric = new FabricNetwork(scenario, { ...DEFAULT_SIZES, leaves: 6, exits: 2 }, '/nowhere')
    const ends = fabric.topology.cables.flat().map(({ node, port }) => `${node} ${port}`)
    expect(new Set(ends).size).toBe(ends.length)
    const loopbacks = fabric.configured.flatMap(({ configuration }) =>
      configuration.ip.filter((line) => line.endsWith('/32 dev lo')),
    )
    expect(loopbacks.length).toBeGreaterThan(0)
    expect(new Set(loopbacks).size).toBe(loopbacks.length)
  })

  it('has a target for every fault in some scenario', () => {
    const nodes = scenarios.flatMap(
      (scenario) => new FabricNetwork(scenario, DEFAULT_SIZES, '/nowhere').configured,
    )
    // Running nodes have NTP.
    const configured = nodes.map((self) => ({ ...self, hasNtp: true }))
    const idle = fabricFaults.filter(({ targets }) => configured.every((self) => targets(self).length === 0))
    expect(idle.map(({ name }) => name)).toEqual([])
  })

  it.each(fabricFaults)(
    'lists a valid example target for the fault $name',
    ({ example, summary, targets }) => {
      const scenario = scenarios.find(({ name }) => summary.includes(`${name} scenario only`)) ?? scenarios[0]
      const [name, target = 'node'] = example.split(' ')
      const self = new FabricNetwork(scenario, DEFAULT_SIZES, '/nowhere').configured.find(
        ({ node }) => node.name === name,
      )
      expect(targets({ ...self!, hasNtp: true })).toContain(target)
    },
  )

  it('parses the scenario and the node counts', () => {
    expect(parseOptions([])).toMatchObject({ sizes: DEFAULT_SIZES, bare: false, faults: undefined })
    expect(parseOptions(['ospf', '--leaves', '2', '--bare'])).toMatchObject({
      scenario: { name: 'ospf' },
      sizes: { ...DEFAULT_SIZES, leaves: 2 },
      bare: true,
    })
    for (const words of [['nowhere'], ['--leaves'], ['--leaves', 'two'], ['--bare', '--faults', '3']])
      expect(parseOptions(words)).toBeUndefined()
  })
})
