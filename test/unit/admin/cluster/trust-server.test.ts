import { expect, test, vi } from 'vitest'
import { trustServer } from '../../../../src/admin/cluster/trust-server.ts'
import { PeerUnreachableError } from '../../../../src/cluster/peers/certificate-pinning.ts'
import { unreachableReasons } from '../../../../src/protocol/messages/unreachable-reasons.ts'

const server = '10.0.0.7'

test.each([
  ['hung-up', 'certificate-known'],
  ['not-running', 'certificate-unseen'],
])('after one connection ends as %s, trusting a server reports %s', async (reason, expected) => {
  const fingerprint = vi
    .fn()
    .mockRejectedValueOnce(new PeerUnreachableError(unreachableReasons.create(reason, { server })))
    .mockResolvedValue('AA:BB')
  const fakeDeps = {
    self: '10.0.0.5',
    state: { pin: () => 'AA:BB', trust() {} },
    controller: { wakeUp() {} },
  }
  const codes = []
  const target = { server, fingerprintPrefix: 'AA', peers: { fingerprint } }
  await trustServer(fakeDeps, target, ({ code }) => codes.push(code))
  expect(codes).toEqual([expected])
})
