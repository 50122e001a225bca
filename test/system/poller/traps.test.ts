import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { afterAll, expect, it, onTestFinished } from 'vitest'
import { spawnCommand } from '../../../lab/cluster/run-cli.ts'
import { LabSnmpd } from '../../../lab/snmp/snmpd.ts'
import { toLoginArguments, V2C_LOGIN, V3_LOGIN } from '../../../lab/snmp/snmpd-config.ts'
import { PDU, readEnvelope } from '../../../src/poller/snmp/transport/envelope.ts'
import { TrapReceiver } from '../../../src/poller/snmp/trap-receiver.ts'
import type { SnmpLogin } from '../../../src/settings/devices/credential.ts'
import { recordingLog } from '../../support/agent/helpers.ts'

const LINK_DOWN = ['0', '1.3.6.1.6.3.1.1.5.3', '1.3.6.1.2.1.2.2.1.1.7', 'i', '7']
const { auth, privacy } = V3_LOGIN
const LOGINS: SnmpLogin[] = [
  V2C_LOGIN,
  V3_LOGIN,
  { type: 'snmp-v3', user: 'open' },
  { type: 'snmp-v3', user: 'signed', auth },
  {
    ...V3_LOGIN,
    user: 'cisco',
    auth: { ...auth, protocol: 'sha' },
    privacy: { ...privacy, protocol: 'aes256c' },
  },
]
const state = mkdtempSync(join(tmpdir(), 'snmptrap-'))
afterAll(() => rmSync(state, { recursive: true }))

async function listen(senders: Record<string, SnmpLogin>, address = '127.0.0.1') {
  const traps = [] as string[]
  const log = recordingLog()
  const receiver = new TrapReceiver({ address, port: 0, log, onTrap: (source) => traps.push(source) })
  onTestFinished(() => receiver.close())
  receiver.setSenders(new Map(Object.entries(senders)))
  await receiver.listen()
  return { receiver, traps, log, port: receiver.port!, target: `127.0.0.1:${receiver.port}` }
}

async function send(program: string, argv: string[], from = '127.0.0.1'): Promise<void> {
  const env = { PATH: process.env.PATH, MIBS: '', SNMP_PERSISTENT_DIR: state }
  const { status, err } = await spawnCommand([program, `--clientaddr=${from}`, '-r', '20', ...argv], env).done
  expect(status, err).toBe(0)
}

/** Returns the first datagram that a real program sends. */
async function capture(program: string, login: SnmpLogin, ...more: string[]): Promise<Buffer> {
  const socket = createSocket('udp4')
  await once(socket.bind(0, '127.0.0.1'), 'listening')
  const argv = [program, ...toLoginArguments(login), ...more, '-r', '0', '-t', '0.01']
  const objects = program === 'snmpget' ? ['1.3.6.1.2.1.1.3.0'] : LINK_DOWN
  const env = { PATH: process.env.PATH, MIBS: '', SNMP_PERSISTENT_DIR: state }
  const { done } = spawnCommand([...argv, `127.0.0.1:${socket.address().port}`, ...objects], env)
  const [[message]] = await Promise.all([once(socket, 'message'), done])
  socket.close()
  return message
}

async function openSocket(address: string, port: number) {
  const socket = createSocket('udp4')
  const replies = [] as Buffer[]
  onTestFinished(() => void socket.close())
  socket.on('message', (reply) => replies.push(reply))
  await once(socket.bind(0, address), 'listening')
  const post = async (message: Buffer) => {
    await new Promise((resolve) => socket.send(message, port, '127.0.0.1', resolve))
    await nextTurn()
  }
  return { replies, post }
}

it.each(LOGINS)('takes a trap and acknowledges an inform with $type $user', async (login) => {
  const { traps, target } = await listen({ '127.0.0.1': login })
  await send('snmptrap', [...toLoginArguments(login), target, ...LINK_DOWN])
  await expect.poll(() => traps).toEqual(['127.0.0.1'])
  await send('snmpinform', [...toLoginArguments(login), target, ...LINK_DOWN])
  expect(traps.slice(0, 2)).toEqual(['127.0.0.1', '127.0.0.1'])
})

it('takes a version 1 trap, and trusts the source of the packet rather than the address in it', async () => {
  const { traps, target } = await listen({ '127.0.0.1': V2C_LOGIN, '127.0.0.2': V2C_LOGIN })
  await send('snmptrap', [
    '-v',
    '1',
    '-c',
    V2C_LOGIN.community,
    target,
    '1.3.6.1.4.1.9',
    '127.0.0.2',
    '2',
    '0',
    '1',
  ])
  await expect.poll(() => traps).toEqual(['127.0.0.1'])
})

it.each([
  ['::1', '0:0:0:0:0:0:0:1', 'udp6:[::1]'],
  ['::ffff:127.0.0.1', '127.0.0.1', '127.0.0.1'],
])('on %s, reports the sender as %s', async (address, sender, host) => {
  const { traps, port } = await listen({ [sender]: V2C_LOGIN }, address)
  await send('snmpinform', [...toLoginArguments(V2C_LOGIN), `${host}:${port}`, ...LINK_DOWN], host)
  expect(traps[0]).toBe(sender)
})

it.each([false, true])('receives the start trap of snmpd, with inform %s', async (inform) => {
  const { traps, target } = await listen({ '127.0.0.1': V3_LOGIN })
  const snmpd = new LabSnmpd({ trapSinks: [{ target, login: V3_LOGIN, inform }] })
  onTestFinished(() => snmpd.remove())
  await snmpd.start()
  await expect.poll(() => traps[0]).toBe('127.0.0.1')
})

it('drops everything else without a reply', async () => {
  const senders = { '127.0.0.2': V2C_LOGIN, '127.0.0.3': V3_LOGIN, '127.0.0.4': V2C_LOGIN }
  const { receiver, traps, port, target, log } = await listen(senders)
  receiver.setSenders(new Map(Object.entries(senders).slice(0, 2)).set('127.0.0.1', V2C_LOGIN))
  const engine = ['-e', '0x80000000046e657471', '-Z', '1,1']
  const v2c = await capture('snmpinform', V2C_LOGIN)
  const v3 = await capture('snmptrap', V3_LOGIN)
  const discovery = await capture('snmpinform', V3_LOGIN)
  const wrongUsers: SnmpLogin[] = [
    { ...V3_LOGIN, user: 'other' },
    { ...V3_LOGIN, auth: { ...auth, passphrase: 'wrong-key' } },
    { ...V3_LOGIN, privacy: { ...privacy, passphrase: 'wrong-key' } },
    { type: 'snmp-v3', user: V3_LOGIN.user, auth },
    { type: 'snmp-v3', user: V3_LOGIN.user },
  ]
  const wrongCommunity = await capture('snmpinform', { ...V2C_LOGIN, community: 'lab-communitx' })
  const informs = await Promise.all(wrongUsers.map((login) => capture('snmpinform', login, ...engine)))
  const flipped = [...v3.keys()].map((at) =>
    Buffer.from(v3.map((byte, i) => (i === at ? byte ^ 0x81 : byte))),
  )
  const cut = [...v2c.keys()].map((at) => v2c.subarray(0, at))
  const messagesBySource = {
    '127.0.0.2': [wrongCommunity, v3, discovery, await capture('snmpget', V2C_LOGIN), ...cut],
    '127.0.0.3': [v2c, ...informs, await capture('snmpget', V3_LOGIN, ...engine), ...flipped],
    '127.0.0.4': [v2c, v3, discovery, Buffer.alloc(60_000, 0x30)],
  }
  const replies: Buffer[][] = []
  for (const [source, messages] of Object.entries(messagesBySource)) {
    const socket = await openSocket(source, port)
    for (const message of messages) await socket.post(message)
    replies.push(socket.replies)
  }
  await send('snmpinform', [...toLoginArguments(V2C_LOGIN), target, ...LINK_DOWN])
  expect([new Set(traps), replies.flat(), log.lines]).toEqual([new Set(['127.0.0.1']), [], []])
})

it('decodes only a part of a flood, and still receives from other devices', async () => {
  const { traps, port, target } = await listen({ '127.0.0.1': V2C_LOGIN, '127.0.0.2': V2C_LOGIN })
  const trap = await capture('snmptrap', V2C_LOGIN)
  const { post } = await openSocket('127.0.0.2', port)
  const startedAt = performance.now()
  for (let i = 0; i < 2000; i++) await post(trap)
  await send('snmpinform', [...toLoginArguments(V2C_LOGIN), target, ...LINK_DOWN])
  const seconds = 1 + Math.ceil((performance.now() - startedAt) / 1000)
  expect(traps.filter((source) => source === '127.0.0.2').length).toBeLessThanOrEqual(100 * seconds)
  expect(new Set(traps)).toEqual(new Set(['127.0.0.1', '127.0.0.2']))
})

it('rejects a port that is in use', async () => {
  const { port, log } = await listen({})
  const second = new TrapReceiver({ address: '127.0.0.1', port, log, onTrap: () => {} })
  await expect(second.listen()).rejects.toMatchObject({ code: 'EADDRINUSE' })
})

it('answers a discovery that is an empty inform, without taking it for a trap', async () => {
  const { traps, port } = await listen({ '127.0.0.1': V3_LOGIN })
  const discovery = await capture('snmpinform', V3_LOGIN)
  discovery[readEnvelope(discovery).pduOffset] = PDU.inform
  const { replies, post } = await openSocket('127.0.0.1', port)
  await post(discovery)
  await expect.poll(() => replies.map((reply) => readEnvelope(reply).pdu)).toEqual([PDU.report])
  expect(traps).toEqual([])
})
