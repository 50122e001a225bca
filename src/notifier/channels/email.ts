import { createHash } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { createConnection } from 'node:net'
import { domainToASCII } from 'node:url'
import type { SMTPTransportGetSocketCallback } from 'nodemailer/lib/smtp-transport'
import { isProgrammingError } from '../../base/platform/log.ts'
import { waitForConnection } from '../../base/platform/net/tls-connect.ts'
import { trustSystemCas } from '../../base/platform/net/trusted-cas.ts'
import { formatEndpoint } from '../../base/text/net/endpoint.ts'
import type { IntegrationOfType } from '../../settings/notifier/channel-types.ts'
import type { Notification, SendResult } from '../channel.ts'
import { formatSeverityCounts, summarizeBatch } from '../page/format.ts'
import { buildPage, formatPageBody } from '../page/page.ts'
import { AdaptiveBatcher } from './adaptive-batcher.ts'
import { describeDeferral, EmailBacklog, type MailResult, type MailSender } from './email-backlog.ts'
import type { ChannelContext, IntegrationType } from './integration-type.ts'
import { chooseGreetingName } from './mail-greeting.ts'
import { classifySmtpError, isPermanentSmtpError, type SmtpError } from './smtp-errors.ts'

type EmailSettings = IntegrationOfType<'email'>

type Transport = Awaited<ReturnType<typeof connect>>

/** Sends mail over one SMTP connection, which is reused until the server closes it. */
class Mailer implements MailSender {
  readonly recipients: readonly string[]
  readonly batcher = new AdaptiveBatcher(500)
  private readonly settings: EmailSettings
  private readonly context: ChannelContext
  private transport: Promise<Transport> | undefined

  constructor(settings: EmailSettings, context: ChannelContext) {
    this.recipients = settings.to
    this.settings = settings
    this.context = context
  }

  /** Sends in batches, and leaves the deferred recipients to the caller. */
  async send(
    notifications: readonly Notification[],
    recipients: readonly string[],
    signal: AbortSignal,
  ): Promise<SendResult> {
    // Those who had the earlier mail about an alert have been removed from the channel.
    if (recipients.length === 0) return { accepted: notifications.length }
    const deferred = new Map<Notification, readonly string[]>()
    let partialProblem: string | undefined
    const result = await this.batcher.send(notifications, signal, async (batch, stop) => {
      const mail = await this.deliver(batch, recipients, stop)
      if (mail.outcome !== 'accepted' || mail.deferred.length === 0) return mail
      for (const notification of batch) deferred.set(notification, mail.deferred)
      partialProblem = describeDeferral(mail.deferred, mail.problem)
      return mail
    })
    return partialProblem === undefined ? result : { ...result, deferred, partialProblem }
  }

  /** Sends the notifications as one message. */
  async deliver(
    notifications: readonly Notification[],
    recipients: readonly string[],
    signal: AbortSignal,
  ): Promise<MailResult> {
    const { server, port, from, to } = this.settings
    const { timeoutMs } = this.context
    const timeout = AbortSignal.timeout(timeoutMs)
    try {
      if (this.settings.security !== 'none' && this.settings.ca === undefined) trustSystemCas()
      this.transport ??= connect(this.settings, this.context)
      const transport = await this.transport
      const { rejectedErrors = [] } = await transport.sendMail({
        from: { name: `netq on ${this.context.server}`, address: from },
        to: [...to],
        envelope: { from, to: [...recipients] },
        subject: formatSubject(notifications),
        text: formatBody(notifications),
        messageId: toMessageId(notifications, from),
        headers: { 'Auto-Submitted': 'auto-generated' },
        signal: AbortSignal.any([signal, timeout]),
        disableFileAccess: true,
        disableUrlAccess: true,
      })
      return this.reviewRejections(recipients, rejectedErrors)
    } catch (error) {
      if (signal.aborted) return { outcome: 'retry', problem: `sending mail through ${server} was canceled` }
      if (timeout.aborted) {
        const problem = `${formatEndpoint(server, port)} did not accept the mail within ${timeoutMs / 1000} s`
        return { outcome: 'retry', problem }
      }
      if (isProgrammingError(error)) throw error
      return classifySmtpError(error as SmtpError, formatEndpoint(server, port))
    }
  }

  async close(): Promise<void> {
    const transport = await this.transport
    this.transport = undefined
    transport?.close({ force: true })
  }

  /** Sorts the recipients that the server did not accept along with the others. */
  private reviewRejections(recipients: readonly string[], errors: readonly SmtpError[]): MailResult {
    const { server, port } = this.settings
    const rejected = errors.filter(isPermanentSmtpError).map(({ recipient }) => recipient)
    if (rejected.length > 0)
      this.context.log.warning(
        `${server} rejected mail to ${rejected.join(', ')}; the other recipients were accepted`,
      )
    const temporary = errors.filter((error) => !isPermanentSmtpError(error))
    const addresses = new Set(temporary.map(({ recipient = '' }) => toComparableAddress(recipient)))
    return {
      outcome: 'accepted',
      deferred: recipients.filter((recipient) => addresses.has(toComparableAddress(recipient))),
      problem: temporary[0] && classifySmtpError(temporary[0], formatEndpoint(server, port)).problem,
    }
  }
}

/** Loads nodemailer on first use. It takes 100 ms, which other programs that read netq.yml should not pay. */
async function connect(settings: EmailSettings, { server: hostname, timeoutMs }: ChannelContext) {
  const { server, port, security, user, password, ca, from } = settings
  const { createTransport } = await import('nodemailer')
  return createTransport({
    name: chooseGreetingName(hostname, from, await readFile('/etc/hosts', 'utf8').catch(() => '')),
    pool: true,
    maxConnections: 1,
    // The notifier does its own retrying and recording.
    maxRequeues: 0,
    host: server,
    port,
    // nodemailer's own resolver asks the name servers first, even for a name in /etc/hosts.
    getSocket(_options: unknown, done: SMTPTransportGetSocketCallback) {
      waitForConnection(createConnection({ host: server, port }), timeoutMs).then(
        (connection) => done(null, { connection }),
        (error: Error) => done(error),
      )
    },
    secure: security === 'tls',
    requireTLS: security === 'starttls',
    ignoreTLS: security === 'none',
    ...(user === undefined || password === undefined ? {} : { auth: { user, pass: password } }),
    ...(ca === undefined ? {} : { tls: { ca } }),
    connectionTimeout: timeoutMs,
    greetingTimeout: timeoutMs,
    socketTimeout: timeoutMs,
  })
}

/** nodemailer reports an address with its domain in ASCII, and its local part quoted if necessary. */
function toComparableAddress(address: string): string {
  const [local = '', domain = ''] = address.toLowerCase().split('@')
  return `${local.replaceAll('"', '')}@${domainToASCII(domain) || domain}`
}

/** Derives the Message-ID from the event IDs, so that mail systems can detect a resend from any server. */
function toMessageId(notifications: readonly Notification[], from: string): string {
  const ids = [notifications[0]?.event.id ?? '', notifications.at(-1)?.event.id ?? '']
  const safeIds = ids.map((id) =>
    /^[\w-]{1,60}$/.test(id) ? id : createHash('sha256').update(id).digest('hex').slice(0, 32),
  )
  return `<netq.${safeIds.join('.')}@${from.split('@').at(-1)}>`
}

function formatSubject(notifications: readonly Notification[]): string {
  const [first] = notifications
  if (first && notifications.length === 1) {
    const { status, title } = buildPage(first.event)
    // Mail clients would decode `=?utf-8?b?...?=` to any text (RFC 2047).
    return `netq: ${status}: ${title.replaceAll('=?', '= ?')}`
  }
  return `netq: ${notifications.length} events: ${formatSeverityCounts(notifications)}`
}

/** The body is complete without the subject, because a gateway to a pager may pass on only one of them. */
function formatBody(notifications: readonly Notification[]): string {
  const pages = notifications.map(({ event }) => {
    const page = buildPage(event)
    const footer = `${page.footer} [${event.id}]`
    return [`${page.status}: ${page.title}`, ...formatPageBody(page), footer].join('\n')
  })
  const summary = notifications.length === 1 ? [] : [summarizeBatch(notifications)]
  return `${[...summary, ...pages].join('\n\n')}\n`
}

/** Sends email through an SMTP server, with all pending notifications in one message. */
export const emailIntegration: IntegrationType<'email'> = {
  createChannel(settings, context) {
    const mailer = new Mailer(settings, context)
    return {
      recipients: settings.to,
      send: (notifications, signal, { recipients = settings.to } = {}) =>
        mailer.send(notifications, recipients, signal),
      createBacklog: (state) => new EmailBacklog(mailer, state),
      close: () => mailer.close(),
    }
  },
}
