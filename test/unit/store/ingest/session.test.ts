import { expect, test } from 'vitest'
import { REDIS_PORT } from '../../../../src/store/client/constants.ts'
import { BatchRejectedError, IngestSession, RetryLaterError } from '../../../../src/store/ingest/session.ts'
import { freshAddresses } from '../../../support/addresses.ts'
import { connect } from '../../../support/connection.ts'
import { encodeReply, startFakeRedis } from '../../../support/fake-redis.ts'

/*
 * In clear text anybody may be in the place of the master. What a real one answers is tested in push.test.ts.
 */

/** An agent's conversation with what answers so. */
async function talkingTo(...answers: readonly string[]): Promise<IngestSession> {
  const [address] = freshAddresses()
  await startFakeRedis(address, REDIS_PORT, ...answers)
  return new IngestSession(address, await connect({ host: address, port: REDIS_PORT }), 'leaf01', 'aa')
}

const good = encodeReply(['OK', '7', '', ''])

test.each([
  ['a number', encodeReply(1)],
  ['nothing', encodeReply([])],
  ['a status alone', encodeReply(['OK'])],
  ['a mark that is no number', encodeReply(['OK', 'many', '', ''])],
  ['a mark beyond all numbers', encodeReply(['OK', '9'.repeat(16), '', ''])],
  ['a server by a name', encodeReply(['OK', '7', 'evil.example.net', 'c1'])],
  ['four servers', encodeReply(['OK', '7', '10.0.0.5 10.0.0.6 10.0.0.7 10.0.0.8', 'c1'])],
  ['a cluster that drives the terminal', encodeReply(['OK', '7', '10.0.0.5', '\x1b[2J'])],
])('a master that answers %s is told nothing more', async (_, answer) => {
  const hello = (await talkingTo(answer)).hello(Date.now())
  await expect(hello).rejects.toThrow(/^it answered what no telemetry server answers \(/)
})

test('a master refuses only a batch that it was given', async () => {
  const batches = [{ prev: 7, seq: 8, time: 1, payload: 'D\tlink\tswp1' }]
  const refusing = async (number: string) => {
    const session = await talkingTo(
      encodeReply(['OK', '7', '', '', 'push']),
      encodeReply(['REFUSED', '7', '', '', 'push', number, 'it is odd']),
    )
    expect(await session.hello(Date.now())).toMatchObject({ mark: 7, servers: [], clusterId: '' })
    return session.push(batches, 0).catch((error: unknown) => error)
  }
  expect(await refusing('8')).toBeInstanceOf(BatchRejectedError)
  const other = await refusing('1')
  expect(other).not.toBeInstanceOf(BatchRejectedError)
  expect(other).toMatchObject({ message: 'it refused a batch that it was not given' })
})

test('nobody sends an agent away for longer than a minute', async () => {
  const session = await talkingTo(good, '-LIMITED rows 1 99999999999999\r\n')
  await session.hello(Date.now())
  const away = await session.hello(Date.now()).catch((error: unknown) => error)
  expect(away).toBeInstanceOf(RetryLaterError)
  expect(away).toMatchObject({ waitMs: 60_000 })
})
