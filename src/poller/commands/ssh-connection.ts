import { setTimeout as sleep } from 'node:timers/promises'
import type { Client, ClientChannel } from 'ssh2'
import type { ShowCommand } from '../../collect/vendors/vendor.ts'
import type { UserLogin } from '../../settings/devices/credential.ts'
import { describeLargeAnswer, describeSlowAnswer } from './limits.ts'
import type { CommandAnswer } from './runner.ts'
import { dialSsh } from './ssh-dialer.ts'
import { explainSshError } from './ssh-login.ts'
import { quoteDeviceError, type TransportOptions, toFailure, toUnreachableError } from './transport.ts'

/** Each channel is a CLI process on the device. */
const MAX_CHANNELS = 3
/** A device keeps the channel of a command that hangs. Only a new connection frees them. */
const MAX_ABANDONED_CHANNELS = 3
/** A device frees a closed channel shortly after it has confirmed the close. */
const REOPEN_DELAY_MS = 200

/** One SSH connection, with an exec channel for each command. */
export class SshConnection {
  private readonly options: TransportOptions
  private receivedChunks = 0
  /** Settles with the login. */
  readonly client: Promise<Client>
  private readonly lost = new AbortController()
  private readonly waiting: (() => void)[] = []
  private maxChannels = MAX_CHANNELS
  private channels = 0
  private abandoned = 0
  /** True if the connection was given up for silence. Another one would only wait as long again. */
  wasSilent = false

  constructor(options: TransportOptions, login: UserLogin) {
    this.options = options
    const onError = (error: Error) => this.close(explainSshError(options.port, error))
    this.client = dialSsh(options, login, this.lost.signal).then(({ client, socket }) => {
      socket.on('data', () => this.receivedChunks++).on('error', onError)
      socket.on('end', () => this.close()).on('close', () => this.close())
      if (socket.destroyed) this.close()
      return client.on('error', onError)
    })
    this.client.catch((error: Error) => this.close(error))
  }

  get isUsable(): boolean {
    return !this.lost.signal.aborted && (this.abandoned < MAX_ABANDONED_CHANNELS || this.channels > 0)
  }

  /** Rejects if the connection is lost, or `stop` aborts. */
  async execute(command: ShowCommand, stop: AbortSignal): Promise<CommandAnswer> {
    const client = await this.client
    for (let refusals = 0; refusals < 2; ) {
      while (this.channels >= this.maxChannels) await new Promise<void>((wake) => this.waiting.push(wake))
      const hadCompany = this.channels++ > 0
      try {
        const answer = await this.runChannel(client, command, stop)
        if (answer) return answer
        if (hadCompany) this.maxChannels = Math.max(1, this.maxChannels - 1)
        else refusals++
        await sleep(REOPEN_DELAY_MS)
      } finally {
        this.channels--
        for (const wake of this.waiting.splice(0)) wake()
      }
    }
    if (this.abandoned > 0) this.abandoned = MAX_ABANDONED_CHANNELS
    return toFailure(command, 'the device refuses to run commands for this user')
  }

  close(reason: Error = toUnreachableError('SSH', this.options.port, { code: 'ECONNRESET' })): void {
    this.lost.abort(reason)
  }

  /** Resolves to undefined if the device refuses the channel. */
  private runChannel(
    client: Client,
    command: ShowCommand,
    stop: AbortSignal,
  ): Promise<CommandAnswer | undefined> {
    const { limits, port } = this.options
    const signals = [this.lost.signal, stop]
    for (const signal of signals) signal.throwIfAborted()
    const { promise, resolve, reject } = Promise.withResolvers<CommandAnswer | undefined>()
    let isOver = false
    let channel: ClientChannel | undefined
    const onAbort = () => reject(signals.find(({ aborted }) => aborted)!.reason)
    const { receivedChunks } = this
    const checkSilence = () => {
      if (isOver || this.receivedChunks !== receivedChunks) return
      this.wasSilent = true
      this.close(toUnreachableError('SSH', port, { code: 'ETIMEDOUT' }))
    }
    const timeoutMs = limits.getTimeoutMs(command)
    const timers = [
      setTimeout(() => resolve(toFailure(command, describeSlowAnswer(timeoutMs))), timeoutMs),
      // A live device confirms the channel immediately. Timers run before I/O, so that gets its turn first.
      setTimeout(() => setImmediate(checkSilence), limits.silenceMs),
    ]
    client.exec(command.text, (error, opened) => {
      if (error) return resolve(undefined)
      channel = opened.on('error', () => {})
      if (isOver) return this.abandon(opened)
      this.readAnswer(opened, command, resolve)
      opened.once('close', () => {
        channel = undefined
      })
    })
    for (const signal of signals) signal.addEventListener('abort', onAbort)
    return promise.finally(() => {
      isOver = true
      timers.forEach(clearTimeout)
      for (const signal of signals) signal.removeEventListener('abort', onAbort)
      if (channel) this.abandon(channel)
    })
  }

  private readAnswer(
    channel: ClientChannel,
    command: ShowCommand,
    done: (answer: CommandAnswer) => void,
  ): void {
    const { limits, vendor } = this.options
    const stdout: Buffer[] = []
    const stderr: Buffer[] = []
    let size = 0
    const collectIn = (chunks: Buffer[]) => (chunk: Buffer) => {
      size += chunk.length
      if (size <= limits.maxAnswerBytes) chunks.push(chunk)
      else done(toFailure(command, describeLargeAnswer(limits.maxAnswerBytes)))
    }
    channel.on('data', collectIn(stdout)).stderr.on('data', collectIn(stderr))
    channel.once('close', (status?: number | null, signal?: string) => {
      const output = Buffer.concat(stdout).toString()
      const errors = Buffer.concat(stderr).toString()
      // A login script may complain beside a complete answer.
      const isComplete = status === 0 && output.trim() !== ''
      const message = [output, isComplete ? '' : errors].find(
        (text) => text !== '' && vendor.classifyError?.(text),
      )
      // Partial output must not pass for a shorter table.
      if (message !== undefined || !(status || signal))
        return done({ state: 'answered', output: message ?? output })
      const detail = quoteDeviceError(this.options, errors)
      done(
        toFailure(
          command,
          `it ended with ${signal ? 'a signal' : `status ${status}`}${detail && ` (${detail})`}`,
        ),
      )
    })
  }

  private abandon(channel: ClientChannel): void {
    if (this.lost.signal.aborted) return
    this.abandoned++
    channel.removeAllListeners('close').once('close', () => this.abandoned--)
    for (const stream of [channel, channel.stderr]) stream.removeAllListeners('data').resume()
    channel.close()
  }
}
