import { describe, expect, it } from 'vitest'
import { faults } from '../../../../lab/fabric/faults.ts'
import { FabricNetwork } from '../../../../lab/fabric/network.ts'
import { optionsOf } from '../../../../lab/fabric/options.ts'
import { scenarios } from '../../../../lab/fabric/scenarios.ts'
import { USUAL } from '../../../../lab/fabric/topology.ts'

describe('a fabric', () => {
  it.each(scenarios)(
    'of the scenario $name has one cable in a port, and an address for one node',
    (scenario) => {
      const fabric = new FabricNetwork(scenario, { ...USUAL, leaves: 6, exits: 2 }, '/nowhere')
      const ends = fabric.topology.cables.flat().map(({ node, port }) => `${node} ${port}`)
      expect(new Set(ends).size).toBe(ends.length)
      const loopbacks = fabric.configured.flatMap(({ configuration }) =>
        configuration.ip.filter((line) => line.endsWith('/32 dev lo')),
      )
      expect(loopbacks.length).toBeGreaterThan(0)
      expect(new Set(loopbacks).size).toBe(loopbacks.length)
    },
  )

  it('can be struck by every fault that there is, in one of its scenarios', () => {
    const nodes = scenarios.flatMap((scenario) => new FabricNetwork(scenario, USUAL, '/nowhere').configured)
    // As its nodes do, once they run.
    const configured = nodes.map((self) => ({ ...self, followsTime: true }))
    const idle = faults.filter(({ places }) => configured.every((self) => places(self).length === 0))
    expect(idle.map(({ name }) => name)).toEqual([])
  })

  it('is asked for by its scenario and the numbers of its nodes', () => {
    expect(optionsOf([])).toMatchObject({ sizes: USUAL, bare: false, faults: undefined })
    expect(optionsOf(['ospf', '--leaves', '2', '--bare'])).toMatchObject({
      scenario: { name: 'ospf' },
      sizes: { ...USUAL, leaves: 2 },
      bare: true,
    })
    for (const words of [['nowhere'], ['--leaves'], ['--leaves', 'two'], ['--bare', '--faults', '3']])
      expect(optionsOf(words)).toBeUndefined()
  })
})
