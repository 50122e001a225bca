import { z } from 'zod'
import { attempt } from '../../base/attempt.ts'
import type { ShowCommand } from '../../collect/vendors/vendor.ts'
import type { PasswordLogin } from '../../settings/devices/credential.ts'
import { AnswerLimitError, buildRunCmds, EapiClient } from './eapi-client.ts'
import type { CommandAnswer, CommandRunner } from './runner.ts'
import { sendShowCommands } from './show-guard.ts'
import { quoteDeviceError, type TransportOptions, toFailure } from './transport.ts'

/** An invalid command, and one without a JSON form. */
const UNSUPPORTED_CODES = [1002, 1003]
/** These come with the code of an invalid command, but the device has the table. */
const MISSING_RIGHT_PATTERN = /privileged mode|authoriz|permission/i
/** After a list was too slow or too large, its commands are sent one by one for this long. */
const SINGLY_FOR_MS = 15 * 60_000

/** A wrong enable secret counts as a failed login on some AAA servers. */
const ENABLE_RETRY_MS = 20 * 60_000
/** The device's own message may repeat the secret. */
const ENABLE_REFUSED =
  'privileged mode required, and `enable` was refused; give the credential its enable secret'

const MAX_ENABLE_REFUSALS = 3
/** By credential, the times of the refusals since a device last took its secret. */
const enableRefusals = new WeakMap<PasswordLogin, number[]>()

const responseSchema = z.object({
  result: z.array(z.unknown()).optional(),
  error: z
    .object({ code: z.number(), message: z.string(), data: z.array(z.unknown()).optional().catch(undefined) })
    .optional(),
})
const errorsSchema = z.object({ errors: z.array(z.string()) })
const textResultSchema = z.object({ output: z.string() })

/** Sends show commands to Arista's eAPI, as one list for each format. */
export class EapiRunner implements CommandRunner {
  private readonly options: TransportOptions
  private readonly client: EapiClient
  /** By command, in performance.now() time. */
  private readonly singlyUntil = new Map<string, number>()
  private readonly enable: string | object
  /** Command authorization may deny `enable`, so it precedes only the commands that have asked for it. */
  private readonly privileged = new Set<string>()
  private enableRetryAt = 0
  private hasEnabled = false
  private readonly refusals: number[]

  constructor(options: TransportOptions, login: PasswordLogin) {
    this.options = options
    this.refusals = enableRefusals.get(login) ?? []
    if (login.enable !== undefined) enableRefusals.set(login, this.refusals)
    this.enable = login.enable === undefined ? 'enable' : { cmd: 'enable', input: login.enable }
    this.client = new EapiClient(options, login)
  }

  run(commands: readonly ShowCommand[], signal: AbortSignal): Promise<CommandAnswer[]> {
    return sendShowCommands(commands, async (allowed) => {
      const answers = new Map<ShowCommand, CommandAnswer>()
      for (let left = allowed; left.length > 0; left = left.filter((command) => !answers.has(command))) {
        const list = this.takeList(left)
        const received = await this.send(list, signal)
        if (typeof received !== 'string')
          for (const [i, one] of received.entries()) answers.set(list[i]!, one)
        else {
          for (const { text } of list) this.singlyUntil.set(text, performance.now() + SINGLY_FOR_MS)
          if (list.length === 1) answers.set(list[0]!, toFailure(list[0]!, received))
        }
      }
      return answers
    })
  }

  close(): void {
    this.client.close()
  }

  private takeList(commands: readonly ShowCommand[]): readonly ShowCommand[] {
    const shared = commands.filter(({ text }) => (this.singlyUntil.get(text) ?? 0) <= performance.now())
    return shared.length > 0 ? shared.filter(({ format }) => format === shared[0]!.format) : [commands[0]!]
  }

  /**
   * Returns the responses up to the first command that fails, or a problem that names no command. The
   * commands without a response are sent again.
   */
  private async send(list: readonly ShowCommand[], signal: AbortSignal): Promise<CommandAnswer[] | string> {
    const texts = list.map(({ text }) => text)
    const heldUntil = (this.refusals.at(-MAX_ENABLE_REFUSALS) ?? -Infinity) + ENABLE_RETRY_MS
    const mayEnable = performance.now() >= Math.max(this.enableRetryAt, this.hasEnabled ? 0 : heldUntil)
    const prefix = mayEnable && texts.some((text) => this.privileged.has(text)) ? [this.enable] : []
    const timeoutMs = Math.max(...list.map(this.options.limits.getTimeoutMs))
    const reply = await this.client
      .call(buildRunCmds([...prefix, ...texts], list[0]!.format), timeoutMs, signal)
      .catch((error: unknown) => (error instanceof AnswerLimitError ? error.message : Promise.reject(error)))
    if (typeof reply === 'string') return reply
    if (reply.status !== 200) return `eAPI answers with HTTP status ${reply.status}`
    const { result, error } = parseResponse(reply.text)
    if (prefix.length > 0 && (result ?? error?.data ?? []).length > 1) {
      this.hasEnabled = true
      this.refusals.length = 0
    }
    const toAnswers = (values: readonly unknown[]) => values.map((value, i) => toAnswer(list[i]!, value))
    if (!error)
      return result?.length === prefix.length + list.length
        ? toAnswers(result.slice(prefix.length))
        : 'the answer is not valid eAPI'
    const { code, message } = error
    const errors = errorsSchema.safeParse(error.data?.at(-1)).data?.errors.join('; ')
    const data = error.data?.slice(prefix.length) ?? []
    if (prefix.length > 0 && data.length === 0) {
      if (errors === undefined) return quoteDeviceError(this.options, message)
      if (this.refusals.push(performance.now()) > MAX_ENABLE_REFUSALS) this.refusals.shift()
      this.enableRetryAt = performance.now() + ENABLE_RETRY_MS
      return []
    }
    const index = list.length === 1 ? 0 : data.length - 1
    if (list.length > 1 && (errors === undefined || index >= list.length)) return 'the list failed'
    const answers = toAnswers(data.slice(0, index))
    const command = list[index]!
    if (prefix.length > 0 || !/privileged mode/i.test(errors ?? message))
      return [...answers, this.explainError(command, code, errors ?? message)]
    this.privileged.add(command.text)
    return mayEnable ? answers : [...answers, toFailure(command, ENABLE_REFUSED)]
  }

  private explainError(command: ShowCommand, code: number, message: string): CommandAnswer {
    const isUnsupported =
      UNSUPPORTED_CODES.includes(code) ||
      this.options.vendor.classifyError?.(`% ${message}`) === 'unsupported'
    return isUnsupported && !MISSING_RIGHT_PATTERN.test(message)
      ? { state: 'unsupported' }
      : toFailure(command, quoteDeviceError(this.options, message))
  }
}

function parseResponse(text: string): z.infer<typeof responseSchema> {
  return attempt(() => responseSchema.parse(JSON.parse(text)), {})
}

function toAnswer(command: ShowCommand, value: unknown): CommandAnswer {
  const output = command.format === 'json' ? value : textResultSchema.safeParse(value).data?.output
  return output === undefined || output === null
    ? toFailure(command, 'the answer is not valid eAPI')
    : { state: 'answered', output }
}
