import { expect, it } from 'vitest'
import type { Logger } from '../../../../src/base/platform/log.ts'
import { waitForLocalAddress } from '../../../../src/cluster/peers/local-address.ts'

const logged: string[] = []
const record = (message: string) => {
  logged.push(message)
}
const log: Logger = { debug: record, info: record, warning: record, error: record }
const list = (...order: string[]) => ({ clusterId: '', generation: 0, formed: false, order })

it('returns the local address from the server list, or undefined without a list', async () => {
  const desired = list('192.0.2.5', '127.0.0.1', '192.0.2.7')
  expect(await waitForLocalAddress({ desired, left: undefined }, log)).toBe('127.0.0.1')
  expect(await waitForLocalAddress({ desired: undefined, left: list('127.0.0.1') }, log)).toBe('127.0.0.1')
  expect(await waitForLocalAddress({ desired: undefined, left: undefined }, log)).toBeUndefined()
  expect(logged).toEqual([])
})

it('a member without its address continues with the one from which it reaches the others', async () => {
  const desired = { ...list('127.0.0.5', '127.0.0.6', '127.0.0.7'), formed: true }
  expect(await waitForLocalAddress({ desired, left: undefined }, { ...log, warning() {} }, 0)).toBe(
    '127.0.0.1',
  )
})

it('waits for the network and then fails if no listed address is local', async () => {
  const desired = list('192.0.2.5', '192.0.2.6', '192.0.2.7')
  await expect(waitForLocalAddress({ desired, left: undefined }, log, 300)).rejects.toThrow(
    /^none of 192\.0\.2\.5, 192\.0\.2\.6, 192\.0\.2\.7 is an address of this machine \(.*127\.0\.0\.1.*\)\. Nothing was changed/,
  )
  expect(logged).toEqual([expect.stringMatching(/ yet; waiting for the network$/)])
})
