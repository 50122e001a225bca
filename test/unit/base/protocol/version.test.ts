import { expect, it } from 'vitest'
import {
  luaFunctionReplySchema,
  parseStoreProtocolVersion,
} from '../../../../src/base/protocol/redis-replies.ts'

it.each([
  ['build f0105f5', [], 1],
  ['build 4e69027', ['push', ''], 2],
  ['build 4e69027 with an earlier cluster ID', ['push', '', '7'], 2],
  ['release 0.2.0', ['push', '', '', '3'], 3],
  ['a later release', ['', '', '', '99', 'more'], 99],
])('the protocol version of a store is read from the hello reply of %s', (_, rest, protocol) => {
  expect(parseStoreProtocolVersion(luaFunctionReplySchema.parse(['OK', '0', '', '', ...rest]))).toBe(protocol)
})
