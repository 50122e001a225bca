import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { describe, expect, it, onTestFinished } from 'vitest'
import { appendTimeDaemonReply, queryTimeDaemon } from '../../../../src/agent/sources/time-daemon.ts'

const { signal } = new AbortController()

/** Queries a fake daemon. `test/machines/kernel-daemons.test.ts` has the real ones, in a VRF. */
async function queryFake(daemon: 'ntp' | 'chrony', respond: (request: Buffer) => Buffer) {
  const server = createSocket('udp4').bind(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  server.on('message', (request, { port }) => server.send(respond(request), port, '127.0.0.1'))
  await once(server, 'listening')
  return queryTimeDaemon(daemon, undefined, signal, server.address().port)
}

const respondAsNtpd =
  (variables: string, flags = 0x82) =>
  (request: Buffer) => {
    const reply = Buffer.concat([request.subarray(0, 12), Buffer.from(variables)])
    reply.writeUInt8(flags, 1)
    reply.writeUInt16BE(variables.length, 10)
    return reply
  }

describe('a direct query of a time daemon', () => {
  it("reads ntpd's selected peer", async () => {
    const variables = 'peer=7, srcadr=2001:db8::1,\r\nrefid=GPS, stratum=1, reach=0xfe\r\n'
    const selected = { server: '2001:db8::1', refid: 'GPS', stratum: 2, reach: 254 }
    expect(await queryFake('ntp', respondAsNtpd(variables))).toEqual(selected)
    expect(await queryFake('ntp', respondAsNtpd('peer=0'))).toMatchObject({ server: null })
  })

  it.each([
    ['ntp', 'an error', respondAsNtpd('peer=0', 0xc2)],
    ['ntp', 'missing variables', respondAsNtpd('peer=7')],
    ['ntp', 'a value that is no number', respondAsNtpd('peer=')],
    ['ntp', 'a truncated packet', () => Buffer.alloc(1)],
    ['chrony', 'a truncated packet', () => Buffer.alloc(1)],
    ['chrony', 'a reply of another type', (request: Buffer) => Buffer.concat([Buffer.alloc(8), request])],
  ] as const)('has no result if %s sends %s', async (daemon, _, respond) => {
    expect(await queryFake(daemon, respond)).toBeUndefined()
  })

  it('has no result if the VRF does not exist', async () => {
    const output = 'direct ntp netq-no-such\n\n'
    expect(await appendTimeDaemonReply(output, signal)).toBe(output)
  })
})
