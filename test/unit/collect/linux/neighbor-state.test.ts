import { expect, onTestFinished, test, vi } from 'vitest'
import { linuxNeighborTable } from '../../../../src/collect/linux/l3/neighbor.ts'
import { linuxNeighborStateTable } from '../../../../src/collect/linux/l3/neighbor-state.ts'
import { linuxRouteTable } from '../../../../src/collect/linux/l3/route.ts'

const toEntry = (dst: string, state: string) => ({ dst, dev: 'swp1', state: [state] })
const addRoute = (gateway: string) =>
  linuxRouteTable.parse([JSON.stringify([{ dst: 'default', gateway, dev: 'swp1' }]), '[]', '[]'])
const readNeighbors = (...entries: object[]) => linuxNeighborTable.parse([JSON.stringify(entries), '[]'])
const listStates = (prefix: string, ...entries: object[]) =>
  linuxNeighborStateTable
    .parse([JSON.stringify(entries)])
    .filter(({ ipAddress }) => String(ipAddress).startsWith(prefix))
    .map(({ ipAddress, state }) => `${ipAddress} ${state}`)

test('of the entries that fail, only those of gateways are reported', () => {
  addRoute('10.77.1.1')
  const entries = [
    toEntry('10.77.1.1', 'INCOMPLETE'),
    toEntry('10.77.1.2', 'FAILED'),
    toEntry('10.77.1.3', 'PERMANENT'),
  ]
  expect(listStates('10.77.1.', ...entries)).toEqual(['10.77.1.1 failed', '10.77.1.3 permanent'])
})

test('a failure outlasts its entry, until the gateway answers or ten minutes have passed', () => {
  addRoute('10.77.2.1')
  readNeighbors(toEntry('10.77.2.1', 'FAILED'))
  expect(listStates('10.77.2.')).toEqual(['10.77.2.1 failed'])
  readNeighbors({ ...toEntry('10.77.2.1', 'REACHABLE'), lladdr: '02:00:00:00:00:01' })
  expect(listStates('10.77.2.')).toEqual([])
  readNeighbors(toEntry('10.77.2.1', 'FAILED'))
  const clock = vi.spyOn(performance, 'now').mockReturnValue(performance.now() + 600_001)
  onTestFinished(() => clock.mockRestore())
  expect(listStates('10.77.2.')).toEqual([])
})
