import { createSocket } from 'node:dgram'
import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  unlinkSync,
} from 'node:fs'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { createChannel } from '../../../../src/notifier/channels/index.ts'
import { createChannelContext, notification, notifications } from '../../../support/notifier/receiver.ts'
import { until } from '../../../support/until.ts'

const neverAborted = new AbortController().signal
let directory: string
let cleanups: (() => unknown)[]
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'syslog-'))
  cleanups = [() => rmSync(directory, { recursive: true })]
})
afterEach(async () => {
  for (const close of cleanups.reverse()) await close()
})

describe('log file channel', () => {
  const file = () => join(directory, 'var/log/netq-notifier.log')
  const logTo = (logFile: string) =>
    createChannel({ type: 'syslog', name: 'syslog' }, createChannelContext({ logFile }))

  it('writes lines in the NetQ format', async () => {
    const entry = notification(0, {
      time: 1503960212794.669,
      severity: 'INFO',
      message: 'BGP: leaf01 peerlink-1.4094: session state changed from failed to established',
    })
    const forged = notification(1, { message: 'x\n2017-08-28T22:43:32 forged' })
    expect(await logTo(file()).send([entry, forged], neverAborted)).toEqual({ accepted: 2 })
    expect(readFileSync(file(), 'utf8').split('\n')).toEqual([
      `2017-08-28T22:43:32.794669+00:00 ts01 netq-notifier[${process.pid}]: INFO: filter#default: BGP: leaf01 peerlink-1.4094: session state changed from failed to established`,
      `2017-08-28T22:43:32.795000+00:00 ts01 netq-notifier[${process.pid}]: ERROR: filter#default: x#0122017-08-28T22:43:32 forged`,
      '',
    ])
  })

  it('neither loses nor repeats lines during constant rotation', async () => {
    const log = logTo(file())
    let rotated = 0
    await log.send([notification(0)], neverAborted)
    const rotating = setInterval(() => {
      // The file is missing between back-to-back rotations. logrotate skips a missing file too.
      if (existsSync(file())) renameSync(file(), `${file()}.${rotated++}`)
    }, 3)
    cleanups.push(() => clearInterval(rotating))
    let n = 1
    for (; n < 2000 || rotated < 20; n += 10) {
      const batch = Array.from({ length: 10 }, (_, i) => notification(n + i))
      expect(await log.send(batch, neverAborted)).toEqual({ accepted: 10 })
    }
    clearInterval(rotating)
    const folderOfLogs = join(directory, 'var/log')
    const lines = readdirSync(folderOfLogs).flatMap((name) =>
      readFileSync(join(folderOfLogs, name), 'utf8').trimEnd().split('\n'),
    )
    const ports = lines.map((line) =>
      Number(/ERROR: filter#default: LINK: leaf01 swp(\d+): /.exec(line)?.[1]),
    )
    expect(ports.toSorted((a, b) => a - b)).toEqual(Array.from({ length: n }, (_, i) => i))
  })

  it('recreates a removed file and appends to a truncated one', async () => {
    const log = logTo(file())
    await log.send([notification(0)], neverAborted)
    unlinkSync(file())
    await log.send([notification(1)], neverAborted)
    expect(readFileSync(file(), 'utf8')).toContain('swp1:')
    truncateSync(file(), 0)
    await log.send([notification(2)], neverAborted)
    expect(readFileSync(file(), 'utf8')).toMatch(/^2017.*swp2:.*\n$/)
  })

  it('reports a write error as retryable', async () => {
    const sent = await logTo(directory).send(notifications(2), neverAborted)
    expect(sent).toMatchObject({
      accepted: 0,
      problem: expect.stringContaining(`cannot write to ${directory}`),
    })
    expect(sent).not.toHaveProperty('refused')
    expect(await logTo('/dev/full').send(notifications(2), neverAborted)).toMatchObject({
      accepted: 0,
      problem: expect.stringContaining('no space left'),
    })
  })
})

/** Splits an RFC 5424 message into its fields. */
function parsed(message: string) {
  const [, priority, time, host, program, pid, type, data, text] =
    /^<(\d+)>1 (\S+) (\S+) (\S+) (\S+) (\S+) (\[.*?[^\\]\]) \ufeff(.*)$/s.exec(message) ?? []
  return { priority, time, host, program, pid, type, data, text }
}

describe('remote syslog channel', () => {
  async function udp() {
    const socket = createSocket('udp4')
    const received: string[] = []
    socket.on('message', (message) => received.push(message.toString()))
    await new Promise<void>((resolve) => socket.bind(0, '127.0.0.1', resolve))
    cleanups.push(() => new Promise<void>((resolve) => socket.close(() => resolve())))
    return { received, port: socket.address().port }
  }

  function sendTo(protocol: 'udp' | 'tcp', port: number, timeoutMs = 5000) {
    const server = { protocol, host: '127.0.0.1', port }
    const channel = createChannel(
      { type: 'syslog-server', name: 'syslog-server', server },
      createChannelContext({ timeoutMs }),
    )
    cleanups.push(() => channel.close())
    return channel
  }

  it('sends one datagram per event, with structured data', async () => {
    const { received, port } = await udp()
    const events = [
      notification(0, { severity: 'CRITICAL', hostname: 'le"af]01\\' }),
      notification(1, { message: 'ü'.repeat(3000) }),
    ]
    expect(await sendTo('udp', port).send(events, neverAborted)).toEqual({ accepted: 2 })
    await until('both messages arrive', () => received.length === 2)
    expect(parsed(received[0]!)).toEqual({
      priority: '26',
      time: '2017-08-28T22:43:32.794000Z',
      host: 'ts01',
      program: 'netq-notifier',
      pid: String(process.pid),
      type: 'Link',
      data: '[netq@32473 id="1511476000000-0.0" type="Link" severity="CRITICAL" host="le\\"af\\]01\\\\" filter="default"]',
      text: 'CRITICAL: filter#default: LINK: leaf01 swp0: state changed from up to down',
    })
    expect(Buffer.byteLength(received[1]!)).toBeGreaterThan(2040)
    expect(Buffer.byteLength(received[1]!)).toBeLessThanOrEqual(2048)
    expect(parsed(received[1]!).text).toMatch(/^ERROR: filter#default: ü+$/)
  })

  /** Starts an RFC 6587 octet-counting collector. `onSocket` can take over a connection by returning true. */
  async function tcp(port = 0, onSocket: (socket: Socket, n: number) => boolean = () => false) {
    const received: string[] = []
    const sockets: Socket[] = []
    const server = createServer((socket) => {
      sockets.push(socket)
      socket.on('error', () => {})
      if (onSocket(socket, sockets.length)) return
      let rest = Buffer.alloc(0)
      socket.on('data', (chunk) => {
        rest = Buffer.concat([rest, chunk])
        for (;;) {
          const space = rest.indexOf(' ')
          const length = Number(rest.subarray(0, Math.max(0, space)))
          if (space < 1 || rest.length < space + 1 + length) return
          received.push(rest.subarray(space + 1, space + 1 + length).toString())
          rest = rest.subarray(space + 1 + length)
        }
      })
    })
    await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve))
    const close = async () => {
      for (const socket of sockets) socket.destroy()
      if (server.listening) await new Promise((resolve) => server.close(resolve))
    }
    cleanups.push(close)
    return { received, sockets, close, port: (server.address() as AddressInfo).port }
  }
  const receivedIds = (received: readonly string[]) =>
    received.map((message) => /id="([^"]*)"/.exec(message)?.[1])
  const eventIds = (...numbers: number[]) => numbers.map((n) => notification(n).event.id)

  it('sends octet-counted messages in order over one connection', async () => {
    const collector = await tcp()
    const channel = sendTo('tcp', collector.port)
    const events = notifications(500, { message: 'ü\nx' })
    for (let n = 0; n < 500; n += 100) {
      expect(await channel.send(events.slice(n, n + 100), neverAborted)).toEqual({ accepted: 100 })
    }
    await until('all messages arrive', () => collector.received.length === 500)
    expect(receivedIds(collector.received)).toEqual(events.map(({ event }) => event.id))
    expect(parsed(collector.received[7]!).text).toBe('ERROR: filter#default: ü#012x')
    expect(collector.sockets).toHaveLength(1)
  })

  it('sends each event once if the server closes cleanly and restarts', async () => {
    const collector = await tcp()
    const channel = sendTo('tcp', collector.port)
    await channel.send([notification(0)], neverAborted)
    await until('the message arrives', () => collector.received.length === 1)
    const ended = new Promise((resolve) => collector.sockets[0]!.once('close', resolve))
    collector.sockets[0]!.end()
    await ended
    await collector.close()
    expect(await channel.send([notification(1)], neverAborted)).toMatchObject({
      accepted: 0,
      problem: `cannot connect to syslog server 127.0.0.1 port ${collector.port} (ECONNREFUSED)`,
    })
    const back = await tcp(collector.port)
    expect(await channel.send([notification(1)], neverAborted)).toEqual({ accepted: 1 })
    await until('the message arrives', () => back.received.length === 1)
    expect(receivedIds([...collector.received, ...back.received])).toEqual(eventIds(0, 1))
  })

  it('resends the last batch after a connection reset', async () => {
    const collector = await tcp(0, (socket, n) => {
      // Reset the first connection without reading, as if the collector were killed.
      if (n === 1) setTimeout(() => socket.resetAndDestroy(), 50)
      return n === 1
    })
    const channel = sendTo('tcp', collector.port)
    expect(await channel.send([notification(0), notification(1)], neverAborted)).toEqual({ accepted: 2 })
    await until('the connection is broken', () => collector.sockets[0]!.destroyed)
    let next = { accepted: 0 }
    await until('the next one is sent', async () => {
      next = await channel.send([notification(2)], neverAborted)
      return next.accepted === 1
    })
    await until('all messages arrive', () => collector.received.length === 3)
    expect(receivedIds(collector.received)).toEqual(eventIds(0, 1, 2))
  })

  it('sends less at a time after a timeout', async () => {
    const collector = await tcp(0, (socket, n) => {
      if (n === 1) socket.pause()
      return n === 1
    })
    const channel = sendTo('tcp', collector.port, 2200)
    const large = notifications(500, { message: 'x'.repeat(50_000) })
    expect(await channel.send(large, neverAborted)).toMatchObject({ accepted: 0 })
    expect(await channel.send(large, neverAborted)).toEqual({ accepted: 1 })
    expect((await channel.send(large.slice(1), neverAborted)).accepted).toBeGreaterThan(1)
  })

  it('abandons a stalled server on timeout or shutdown', async () => {
    const collector = await tcp(0, (socket) => {
      socket.pause()
      return true
    })
    const large = notifications(500, { message: 'x'.repeat(50_000) })
    expect(await sendTo('tcp', collector.port, 300).send(large, neverAborted)).toEqual({
      accepted: 0,
      problem: `sending to syslog server 127.0.0.1 port ${collector.port} timed out after 0.3 s`,
    })
    const stop = new AbortController()
    const sending = sendTo('tcp', collector.port).send(large, stop.signal)
    await until('the channel connects', () => collector.sockets.length === 2)
    stop.abort()
    expect((await sending).problem).toMatch(/^sending to .* was canceled$/)
  })
})

it.each(['udp', 'tcp'] as const)('does not report a bug as a network failure (%s)', async (protocol) => {
  // Node rejects this port with a RangeError before it opens a connection.
  const server = { protocol, host: '127.0.0.1', port: -1 }
  const channel = createChannel(
    { type: 'syslog-server', name: 'syslog-server', server },
    createChannelContext(),
  )
  cleanups.push(() => channel.close())
  await expect(channel.send([notification(0)], neverAborted)).rejects.toThrow(RangeError)
})
