import { expect, test } from 'vitest'
import { MIN_PROTOCOL_VERSION } from '../../../../src/protocol/core/version.ts'
import { REDIS_PORT } from '../../../../src/store/client/constants.ts'
import { BatchRejectedError, IngestSession, RetryLaterError } from '../../../../src/store/ingest/session.ts'
import { freshAddresses } from '../../../support/addresses.ts'
import { connect } from '../../../support/connection.ts'
import { encodeReply, startFakeRedis } from '../../../support/fake-redis.ts'

/* At first contact, anything may pose as the master. push.test.ts covers the replies of a real one. */

/** Opens a session to a fake Redis that sends the given replies. */
async function openFakeSession(...replies: readonly string[]): Promise<IngestSession> {
  const [address] = freshAddresses()
  await startFakeRedis(address, REDIS_PORT, ...replies)
  return new IngestSession(address, await connect({ host: address, port: REDIS_PORT }), 'leaf01', 'aa')
}

const toHelloReply = (protocol: number, markers = '1 0 0') =>
  encodeReply(['OK', '7', '', '', 'push', '', '', String(protocol), markers])
const good = toHelloReply(MIN_PROTOCOL_VERSION)

test.each([
  ['only a number', encodeReply(1)],
  ['no elements', encodeReply([])],
  ['no flush markers', toHelloReply(MIN_PROTOCOL_VERSION, '')],
  ['only a status', encodeReply(['OK'])],
  ['a non-numeric sequence number', encodeReply(['OK', 'many', '', ''])],
  ['an oversized sequence number', encodeReply(['OK', '9'.repeat(16), '', ''])],
  ['a hostname as a server', encodeReply(['OK', '7', 'evil.example.net', 'c1'])],
  ['four servers', encodeReply(['OK', '7', '10.0.0.5 10.0.0.6 10.0.0.7 10.0.0.8', 'c1'])],
  ['a terminal escape sequence as the cluster ID', encodeReply(['OK', '7', '10.0.0.5', '\x1b[2J'])],
])('rejects a hello reply with %s', async (_, reply) => {
  const hello = (await openFakeSession(reply)).hello(Date.now(), { secret: 's'.repeat(43) })
  await expect(hello).rejects.toThrow(/^unexpected reply: not a netq telemetry server \(/)
})

test.each([
  ['0.1.0', encodeReply(['OK', '7', '', ''])],
  ['0.4.0', toHelloReply(18)],
])('does not report to a fake of a master of %s, and says why', async (_, reply) => {
  const hello = (await openFakeSession(reply)).hello(Date.now(), { secret: 's'.repeat(43) })
  await expect(hello).rejects.toThrow(/servers are too old for this agent\. Upgrade them to netq 0\.5\.0/)
})

test('accepts a rejection only for a batch that was sent', async () => {
  const batches = [{ prev: 7, seq: 8, time: 1, payload: 'D\tlink\tswp1' }]
  const pushRejecting = async (number: string) => {
    const session = await openFakeSession(
      good,
      encodeReply(['REFUSED', '7', '', '', 'push', number, 'it is odd']),
    )
    expect(await session.hello(Date.now(), { secret: 's'.repeat(43) })).toMatchObject({
      lastAppliedSeq: 7,
      servers: [],
      clusterId: '',
    })
    return session.push(batches, 0).catch((error: unknown) => error)
  }
  expect(await pushRejecting('8')).toBeInstanceOf(BatchRejectedError)
  const other = await pushRejecting('1')
  expect(other).not.toBeInstanceOf(BatchRejectedError)
  expect(other).toMatchObject({ message: 'the store rejected a batch that was not in the request' })
})

test('caps the retry delay at one minute', async () => {
  const session = await openFakeSession(good, '-LIMITED rows 1 99999999999999\r\n')
  await session.hello(Date.now(), { secret: 's'.repeat(43) })
  const rejection = await session
    .hello(Date.now(), { secret: 's'.repeat(43) })
    .catch((error: unknown) => error)
  expect(rejection).toBeInstanceOf(RetryLaterError)
  expect(rejection).toMatchObject({ waitMs: 60_000 })
})
