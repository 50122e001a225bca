import { expect, it } from 'vitest'
import { parseMacAddress } from '../../../../src/base/text/net/neighbor-identity.ts'

it.each(['44:38:39:0:a:5d', '4438.3900.0A5D', '4438-3900-0a5d', '443839-000a5d', '44 38 39 00 0a 5d'])(
  'reads the ID %s as a MAC address',
  (id) => expect(parseMacAddress(id)).toBe('44:38:39:00:0a:5d'),
)

it.each(['443839000a5d', '10.0.0.1', '1/1/1', 'swp1', null])('reads %s as a name', (id) =>
  expect(parseMacAddress(id)).toBeUndefined(),
)
