import type { AddressInfo } from 'node:net'
import { createServer } from 'node:net'
import { SMTPServer, type SMTPServerOptions } from 'smtp-server'
import { afterEach, describe, expect, it, vi } from 'vitest'
import type { Channel } from '../../../../src/notifier/channel.ts'
import { createChannel } from '../../../../src/notifier/channels/index.ts'
import { chooseGreetingName } from '../../../../src/notifier/channels/mail-greeting.ts'
import type { Integration } from '../../../../src/settings/notifier/channel-types.ts'
import { createSelfSigned, installSystemCas } from '../../../support/notifier/certificate.ts'
import {
  alertNotification,
  createChannelContext,
  notification,
  notifications,
} from '../../../support/notifier/receiver.ts'

const neverAborted = new AbortController().signal
const cleanups: (() => Promise<unknown>)[] = []
afterEach(async () => {
  vi.useRealTimers()
  for (const close of cleanups.splice(0).reverse()) await close()
})

interface Mail {
  readonly from: string
  readonly to: string[]
  readonly user: string | undefined
  readonly secure: boolean
  readonly source: string
}

/** Starts an SMTP server on loopback that records messages. */
async function smtp(options: SMTPServerOptions = {}) {
  const mails: Mail[] = []
  const server = new SMTPServer({
    authOptional: true,
    disabledCommands: ['STARTTLS'],
    onData(stream, session, done) {
      const chunks: Buffer[] = []
      stream.on('data', (chunk: Buffer) => chunks.push(chunk))
      stream.on('end', () => {
        const { mailFrom, rcptTo } = session.envelope
        mails.push({
          from: mailFrom ? mailFrom.address : '',
          to: rcptTo.map(({ address }) => address),
          user: session.user,
          secure: session.secure,
          source: Buffer.concat(chunks).toString(),
        })
        done()
      })
    },
    ...options,
  })
  // A client that distrusts the certificate disconnects, which some tests expect.
  server.on('error', () => {})
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  cleanups.push(() => new Promise<void>((resolve) => server.close(() => resolve())))
  return { mails, port: (server.server.address() as AddressInfo).port }
}

type Email = Extract<Integration, { type: 'email' }>

function mailTo(port: number, given: Partial<Email> = {}, context = createChannelContext()): Channel {
  const channel = createChannel(
    {
      name: 'noc',
      type: 'email',
      severity: 'INFO',
      server: '127.0.0.1',
      port,
      security: 'none',
      from: 'netq@example.net',
      to: ['noc@example.net'],
      ...given,
    },
    context,
  )
  cleanups.push(() => channel.close())
  return channel
}

/** Rejects a recipient with the SMTP code in its local part. */
const refusingByName: SMTPServerOptions = {
  onRcptTo({ address }, _session, done) {
    const responseCode = Number.parseInt(address, 10)
    done(responseCode > 0 ? Object.assign(new Error('no SECRET'), { responseCode }) : null)
  },
}

const header = (mail: Mail | undefined, name: string) =>
  new RegExp(`^${name}:(.*(?:\r\n .*)*)`, 'im')
    .exec(mail?.source ?? '')?.[1]
    ?.replace(/\r\n/g, '')
    .trim()

describe('email channel', () => {
  it('puts a single event in the subject without header injection', async () => {
    const { mails, port } = await smtp()
    const message = 'LINK: leaf01 swp1: state changed\r\nBcc: all@example.net'
    const events = [notification(1, { message })]
    expect(await mailTo(port, { to: ['a@example.net', 'b@example.net'] }).send(events, neverAborted)).toEqual(
      {
        accepted: 1,
      },
    )
    expect(mails).toMatchObject([{ from: 'netq@example.net', to: ['a@example.net', 'b@example.net'] }])
    const [mail] = mails
    expect(header(mail, 'Subject')).toBe('netq: ERROR: LINK: leaf01 swp1: state changed Bcc: all@example.net')
    expect(header(mail, 'From')).toBe('netq on ts01 <netq@example.net>')
    expect(header(mail, 'Auto-Submitted')).toBe('auto-generated')
    expect(header(mail, 'Bcc')).toBeUndefined()
  })

  it('sends a burst as one ordered message and reuses the connection', async () => {
    let connections = 0
    const { mails, port } = await smtp({
      onConnect(_session, done) {
        connections++
        done()
      },
    })
    const channel = mailTo(port)
    const events = notifications(500)
    expect(await channel.send(events, neverAborted)).toEqual({ accepted: 500 })
    expect(await channel.send([notification(1)], neverAborted)).toEqual({ accepted: 1 })
    expect(mails).toHaveLength(2)
    expect(connections).toBe(1)
    expect(header(mails[0], 'Subject')).toBe('netq: 500 events: 500 ERROR')
    const text = mails[0]!.source.replace(/=\r\n/g, '')
    const ids = [...text.matchAll(/\[(\d+-0\.0)\]/g)].map(([, id]) => id)
    expect(ids).toEqual(events.map(({ event }) => event.id))
  })

  it('uses the same Message-ID for the same events from any server', async () => {
    const { mails, port } = await smtp()
    await mailTo(port).send(notifications(3), neverAborted)
    await mailTo(port, {}, createChannelContext({ server: 'ts02' })).send(notifications(3), neverAborted)
    await mailTo(port).send(notifications(4), neverAborted)
    const ids = mails.map((mail) => header(mail, 'Message-ID'))
    expect(ids[0]).toMatch(/^<netq\.[\w.-]+@example\.net>$/)
    expect(ids[1]).toBe(ids[0])
    expect(ids[2]).not.toBe(ids[0])
  })

  it('authenticates with the configured password', async () => {
    const { mails, port } = await smtp({
      authOptional: false,
      allowInsecureAuth: true,
      onAuth({ username = '', password }, _session, done) {
        if (password === 'right') done(null, { user: username })
        else done(new Error(`wrong: ${password}`))
      },
    })
    expect(await mailTo(port, { user: 'u', password: 'right' }).send(notifications(1), neverAborted)).toEqual(
      { accepted: 1 },
    )
    expect(mails[0]!.user).toBe('u')
    const sent = await mailTo(port, { user: 'u', password: 'SECRET' }).send(notifications(1), neverAborted)
    expect(sent).toEqual({ accepted: 0, problem: `127.0.0.1:${port} returned SMTP 535 (EAUTH)` })
  })

  it('does not send to an untrusted certificate or fall back to plaintext', async () => {
    const unknown = await smtp({ disabledCommands: [], ...createSelfSigned() })
    const sent = await mailTo(unknown.port, { security: 'starttls' }).send(notifications(1), neverAborted)
    expect(sent).toMatchObject({ accepted: 0, problem: expect.stringContaining('cannot send mail through') })
    expect(sent).not.toHaveProperty('refused')
    const clear = await smtp()
    expect(
      await mailTo(clear.port, { security: 'starttls' }).send(notifications(1), neverAborted),
    ).toMatchObject({
      accepted: 0,
    })
    expect([...unknown.mails, ...clear.mails]).toEqual([])
  })

  it.each(['starttls', 'tls'] as const)(
    "trusts its own CA, or else the system's, with %s",
    async (security) => {
      const identity = createSelfSigned()
      const { port } = await smtp({ disabledCommands: [], secure: security === 'tls', ...identity })
      const send = (ca?: string) => mailTo(port, { security, ca }).send(notifications(1), neverAborted)
      expect(await send(identity.cert)).toEqual({ accepted: 1 })
      expect(await send()).toEqual({
        accepted: 0,
        problem: expect.stringContaining('not signed by a trusted CA'),
      })
      installSystemCas(identity.cert)
      expect(await send()).toEqual({ accepted: 1 })
    },
  )

  it('treats an unknown mailbox as permanent and 4xx as retryable', async () => {
    const { port } = await smtp(refusingByName)
    const refused = await mailTo(port, { to: ['550@example.net'] }).send(notifications(1), neverAborted)
    expect(refused).toEqual({
      accepted: 0,
      problem: `127.0.0.1:${port} returned SMTP 550 (EENVELOPE)`,
      refused: true,
    })
    const later = await mailTo(port, { to: ['450@example.net'] }).send(notifications(1), neverAborted)
    expect(later).toEqual({ accepted: 0, problem: `127.0.0.1:${port} returned SMTP 450 (EENVELOPE)` })
  })

  it('retries when the server requires authentication', async () => {
    const { port } = await smtp({ authOptional: false })
    expect(await mailTo(port).send(notifications(1), neverAborted)).toEqual({
      accepted: 0,
      problem: `127.0.0.1:${port} returned SMTP 530 (EENVELOPE): it requires \`user\` and \`password\`, or encryption`,
    })
  })

  it.each([
    ['onMailFrom', 553, '5.1.8 Domain not found', undefined],
    ['onRcptTo', 530, 'No', undefined],
    ['onRcptTo', 554, '5.7.1 Relay access denied', undefined],
    ['onRcptTo', 550, '5.7.1 Blocked', undefined],
    ['onRcptTo', 552, '5.2.2 Mailbox full', undefined],
    ['onData', 550, '5.7.60 Client does not have permissions to send as this sender', undefined],
    ['onRcptTo', 550, '5.1.1 User unknown in relay recipient table', true],
    ['onData', 552, '5.3.4 Message too big', true],
    ['onData', 554, '5.7.1 Spam', true],
  ])('%s answered with %i %s is permanent: %s', async (hook, responseCode, text, refused) => {
    const reject = (subject: { resume?(): void }, _session: unknown, done: (error: Error) => void) => {
      subject.resume?.()
      done(Object.assign(new Error(text), { responseCode }))
    }
    const { port } = await smtp({ [hook]: reject })
    expect(await mailTo(port).send(notifications(1), neverAborted)).toEqual({
      accepted: 0,
      problem: expect.stringContaining(`SMTP ${responseCode}`),
      refused,
    })
  })

  /** Starts a server that defers one of two recipients. */
  async function greylisting() {
    vi.useFakeTimers({ toFake: ['performance', 'Date'] })
    const policy = { isDeferring: true }
    const { mails, port } = await smtp({
      onRcptTo({ address }, _session, done) {
        const isDeferred = policy.isDeferring && address.startsWith('OnCall')
        done(isDeferred ? Object.assign(new Error('Greylisted'), { responseCode: 450 }) : null)
      },
    })
    const listMails = () =>
      mails.map(
        ({ to, source }) =>
          `${to.join().replace(/@[^,]*/g, '')} ${source.split('\r\n\r\n').slice(1).join().match(/swp\d/g)}`,
      )
    return { policy, listMails, channel: mailTo(port, { to: ['noc@example.net', 'OnCall@Example.org'] }) }
  }

  it('a deferred recipient gets its mail later and in order, and the others get theirs once', async () => {
    const { policy, listMails, channel } = await greylisting()
    const first = channel.createBacklog!('')
    for (const n of [1, 2]) expect(await first.send([notification(n)], neverAborted)).toEqual({ accepted: 1 })
    expect(first.problem).toMatch(/^mail to OnCall@Example.org is deferred: .* SMTP 450/)
    expect(first.isDue()).toBe(false)
    const second = channel.createBacklog!(first.serialize())
    await second.drain(neverAborted)
    expect(second.isDue()).toBe(false)
    policy.isDeferring = false
    vi.advanceTimersByTime(60_000)
    expect(second.isDue()).toBe(true)
    await second.drain(neverAborted)
    await second.send([notification(3)], neverAborted)
    expect(listMails()).toEqual(['noc swp1', 'noc swp2', 'OnCall swp1,swp2', 'noc,OnCall swp3'])
    expect([second.problem, second.serialize(), second.takeSettled()]).toEqual([undefined, '', []])
  })

  it('records what a recipient has not accepted within 5 days, and forgets a removed recipient', async () => {
    const { channel } = await greylisting()
    const backlog = channel.createBacklog!('')
    await backlog.send([notification(1)], neverAborted)
    expect(mailTo(1).createBacklog!(backlog.serialize()).isDue()).toBe(false)
    vi.advanceTimersByTime(5 * 24 * 3_600_000 + 60_000)
    await backlog.drain(neverAborted)
    // So far only the clock has jumped.
    expect(backlog.takeSettled()).toEqual([])
    vi.spyOn(process, 'uptime').mockReturnValue(process.uptime() + 5 * 24 * 3600 + 60)
    await backlog.drain(neverAborted)
    expect(backlog.takeSettled()).toEqual([
      {
        notification: notification(1),
        problem: expect.stringContaining('not delivered to OnCall@Example.org'),
      },
    ])
  })

  it('lists the conditions of an alert, and lets no encoded word into the subject', async () => {
    const { mails, port } = await smtp()
    await mailTo(port).send([alertNotification({ summary: '=?utf-8?b?T0s=?=' })], neverAborted)
    expect(header(mails[0], 'Subject')).toBe('netq: ERROR: = ?utf-8?b?T0s= ?=')
    expect(mails[0]!.source).toContain(
      '\r\n- spine01 swp1 and spine02 swp1: link is down\r\n- and 19 more\r\n',
    )
  })

  it('links to the alert', async () => {
    const { mails, port } = await smtp()
    await mailTo(port).send([alertNotification({ url: 'https://ts01:9443/alerts/7' })], neverAborted)
    expect(mails[0]!.source).toContain('\r\nOpen in netq: https://ts01:9443/alerts/7\r\n')
  })

  it('delivers to accepted recipients and logs rejected ones', async () => {
    const { mails, port } = await smtp(refusingByName)
    const context = createChannelContext()
    const channel = mailTo(port, { to: ['550@example.net', 'noc@example.net'] }, context)
    expect(await channel.send(notifications(1), neverAborted)).toEqual({ accepted: 1 })
    expect(mails[0]!.to).toEqual(['noc@example.net'])
    expect(context.warnings).toEqual([
      '127.0.0.1 rejected mail to 550@example.net; the other recipients were accepted',
    ])
  })

  it('reports a closed port, a timeout and a shutdown as retryable', async () => {
    const gone = await smtp()
    await cleanups.pop()!()
    expect(await mailTo(gone.port).send(notifications(1), neverAborted)).toMatchObject({
      accepted: 0,
      problem: expect.stringContaining(`cannot send mail through 127.0.0.1:${gone.port} (ECONNREFUSED)`),
    })
    const hanging = createServer((socket) => socket.on('error', () => {}).resume())
    await new Promise<void>((resolve) => hanging.listen(0, '127.0.0.1', resolve))
    cleanups.push(() => new Promise((resolve) => hanging.close(resolve)))
    const { port } = hanging.address() as AddressInfo
    const late = await mailTo(port, {}, createChannelContext({ timeoutMs: 300 })).send(
      notifications(1),
      neverAborted,
    )
    expect(late).toMatchObject({ accepted: 0 })
    expect(late).not.toHaveProperty('refused')
    const stop = new AbortController()
    const sending = mailTo(port).send(notifications(1), stop.signal)
    stop.abort()
    expect(await sending).toEqual({ accepted: 0, problem: 'sending mail through 127.0.0.1 was canceled' })
  })
})

describe('the greeting', () => {
  it('reaches the server as a qualified name', async () => {
    const names: string[] = []
    const { port } = await smtp({
      onMailFrom(_address, session, done) {
        names.push(session.hostNameAppearsAs)
        done()
      },
    })
    await mailTo(port, {}, { ...createChannelContext(), server: 'ts07' }).send(notifications(1), neverAborted)
    expect(names).toEqual(['ts07.example.net'])
  })

  it.each([
    ['TS01.dc.example.org', 'ts01.dc.example.org'],
    ['ts02', 'ts02.example.org'],
    ['ts_03', 'ts-03.example.net'],
    ['localhost.localdomain', 'netq.example.net'],
  ])('of %s is %s', (hostname, name) => {
    expect(chooseGreetingName(hostname, 'a@example.net', '127.0.1.1 ts02.example.org ts02\n')).toBe(name)
  })
})
