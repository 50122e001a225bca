import { expect, test } from 'vitest'
import { createLinuxCarrierTable } from '../../../../../src/collect/linux/link/carrier.ts'

/** Each poll is the kernel's counter, after `down` if the port is, or `lost` if only its carrier is. */
function countMissed(polls: readonly string[], ifname = 'swp1'): unknown {
  const table = createLinuxCarrierTable()
  const results = polls.map((poll) => {
    const operstate = poll.startsWith('down') ? 'DOWN' : 'UP'
    const flags = poll.includes(' ') ? ['UP'] : ['UP', 'LOWER_UP']
    const link = { ifname, operstate, flags, linkinfo: { info_kind: 'veth' } }
    const counter = `/sys/class/net/${ifname}/carrier_changes = ${poll.split(' ').at(-1)}\n`
    return table.parse([JSON.stringify([link]), counter])
  })
  return results.at(-1)![0]?.missedLosses
}

test.each([
  ['losses before the agent started', ['41', '41'], undefined],
  ['a loss that a poll has seen', ['1', 'down 2', '3', '3'], undefined],
  ['a loss that the state shows late', ['1', 'lost 2', 'down 2', '3'], undefined],
  ['a counter that was reset', ['9', '1'], undefined],
  ['losses between polls', ['1', '3', '3', '7'], 3],
  ['a loss that never reaches the state', ['1', 'lost 2', '3'], 1],
  ['a loss that ends during a poll', ['1', '2', '3', '3'], 1],
])('counts only what the link table misses: %s', (_, polls, expected) => {
  expect(countMissed(polls)).toBe(expected)
})

test('ignores the interface of a container', () => {
  expect(countMissed(['1', '5'], 'veth12ab')).toBeUndefined()
})
