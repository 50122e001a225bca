import { EXIT } from '../../model/messages/exit.ts'
import { HTTP_RETRY_STATUS } from '../../model/messages/problem.ts'
import { EXIT_LINE_PREFIX, EXIT_NEEDS_CONFIRMATION } from '../../model/protocol/local-api.ts'
import { formatDemoCommand } from '../../platform/installation.ts'
import { resolvePaths } from '../../platform/paths.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import { ensurePeriod } from '../../text/format/prose.ts'
import { type ParsedProblem, parseProblem } from '../../text/parse/problem.ts'
import type { CliCommand, CommandContext } from './command.ts'
import {
  DaemonConnectError,
  type DaemonResponse,
  postToDaemon,
  TruncatedResponseError,
} from './http-client.ts'
import type { CommandIo } from './io.ts'
import { NOT_CONFIRMED_ERROR, printCommandError } from './io.ts'
import { type CliTarget, formatTarget, getTargetByName } from './targets.ts'

/**
 * What was said before a question is not said again after the answer: the daemon, asked a second time with
 * the operator's consent, begins with its plan once more. What has changed meanwhile is another line, and is
 * said.
 */
export class OutputDeduper {
  private readonly io: CommandIo
  private readonly decoder = new TextDecoder()
  private readonly lines: string[] = []
  private partialLine = ''

  constructor(io: CommandIo) {
    this.io = io
  }

  /** For the first answer, which is kept. */
  readonly record: CommandIo['out'] = async (text, goesOn) => {
    this.lines.push(...this.takeLines(text, goesOn))
    await this.io.out(text, goesOn)
  }

  /** For the second: lines of the first are left out, each as often as it was said. */
  readonly printUnseen: CommandIo['out'] = async (text, goesOn = false) => {
    const unsaid = this.takeLines(text, goesOn).filter((line) => {
      const at = this.lines.indexOf(line)
      if (at >= 0) this.lines.splice(at, 1)
      return at < 0
    })
    await this.io.out(unsaid.join(''), goesOn)
  }

  /** The lines that are whole now, with their ends; at the end of a text, what is left of it too. */
  private takeLines(text: string | Uint8Array, goesOn = false): string[] {
    this.partialLine += typeof text === 'string' ? text : this.decoder.decode(text, { stream: goesOn })
    const lines = this.partialLine.split(/(?<=\n)/)
    this.partialLine = goesOn && !lines.at(-1)!.endsWith('\n') ? lines.pop()! : ''
    return lines.filter((line) => line !== '')
  }
}

/** What every answer in JSON may have besides. */
interface WithWarnings {
  readonly notes?: readonly { readonly sentence: string }[]
}

/**
 * Asks a question for this program itself. What is to be known of the answer, or why there is none, is for
 * people: it goes to `io.err`, a line at a time.
 * @returns the answer; or, where the question ends with another exit status than 0, that
 */
export async function fetchQueryJson<T>(
  question: string,
  args: QueryArguments,
  context: CommandContext,
): Promise<(T & WithWarnings) | number> {
  const { io, commands } = context
  const command = commands.find((one) => 'queryName' in one && one.queryName === question)
  if (command?.handledBy !== 'netqd') throw new Error(`unknown query ${question}`)
  const parts: Buffer[] = []
  const out = async (part: string | Uint8Array) => void parts.push(Buffer.from(part))
  const asJson = {
    ...command,
    request(given: QueryArguments) {
      const { path, body } = command.request({ ...given, json: true })
      return { path, body: { ...body, inOneLine: true } }
    },
  }
  const status = await runRemoteCommand(asJson, args, { ...context, io: { ...io, out } })
  // An answer that has the status 1 says in its notes what is not known.
  if (status !== EXIT.success && (status !== EXIT.negative || parts.length === 0)) return status
  const answer = JSON.parse(Buffer.concat(parts).toString()) as T & WithWarnings
  for (const { sentence } of answer.notes ?? []) await io.err(`${sentence}\n`)
  return status === EXIT.success ? answer : status
}

type RemoteCommand = Extract<CliCommand, { handledBy: 'netqd' | 'cts-auth' }>

/** How long a daemon may take to begin its answer. */
const FIRST_BYTE_TIMEOUT_MS = 5000
const NEWLINE = 10

/** How long a daemon may take to be there again when it says that it restarts. */
const RESTART_WAIT_MS = 15_000

/** Why a server gave no answer. */
interface RequestFailure {
  readonly target: CliTarget
  /** In one sentence without a full stop. */
  readonly reason: string
  /** Whether there was nobody who could have been asked. */
  readonly notRunning: boolean
}

/**
 * Asks the servers in order until one answers, and shows its answer as it comes. Resolves to the exit status.
 * A server that cannot be reached, or that says that it cannot answer (5xx), is passed over, and that is
 * said; a command that changes something goes to the first server only.
 */
export async function runRemoteCommand(
  command: RemoteCommand,
  args: QueryArguments,
  context: CommandContext,
): Promise<number> {
  if (!command.needsConfirmation || args.yes) return sendCommand(command, args, context)
  const { io } = context
  if (args.json) {
    // A program is not asked: it says `yes`, or learns what would be done.
    const status = await sendCommand(command, args, context)
    return status === EXIT_NEEDS_CONFIRMATION
      ? printCommandError(io, args, NOT_CONFIRMED_ERROR, EXIT.negative)
      : status
  }
  const said = new OutputDeduper(io)
  const status = await sendCommand(command, args, { ...context, io: { ...io, out: said.record } })
  if (status !== EXIT_NEEDS_CONFIRMATION) return status
  const sure = await io.confirm('Continue?')
  if (sure)
    return sendCommand(command, { ...args, yes: true }, { ...context, io: { ...io, out: said.printUnseen } })
  if (sure === undefined) return printCommandError(io, args, NOT_CONFIRMED_ERROR, EXIT.negative)
  await io.err('Nothing was changed.\n')
  return EXIT.negative
}

async function sendCommand(
  command: RemoteCommand,
  args: QueryArguments,
  context: CommandContext,
): Promise<number> {
  const { io, targets, on } = context
  const session = command.mutates ? context.session : undefined
  const candidates = on === undefined ? targets.servers : [getTargetByName(targets, on)]
  const servers = command.mutates ? candidates.slice(0, 1) : candidates
  const { path, body } = command.request(args)
  const failures: RequestFailure[] = []
  for (const place of servers) {
    const paths = resolvePaths(place.root)
    const own = command.handledBy === 'netqd' ? paths.netqdSocket : paths.ctsAuthSocket
    // Who asks by the console has the rights of the session, and not those of this process.
    const sockets = command.mutates && context.session === undefined ? [paths.ctsAdminSocket, own] : [own]
    let answer: DaemonResponse
    try {
      answer = await postWithRetry(sockets, (to) =>
        postToDaemon(to, path, body, command.timeoutMs ?? FIRST_BYTE_TIMEOUT_MS, session),
      )
    } catch (error) {
      if (!(error instanceof DaemonConnectError)) throw error
      failures.push({ target: place, reason: error.message, notRunning: error.notRunning })
      continue
    }
    if (answer.status < 400) {
      if (failures.length > 0)
        await io.err(failures.map((failure) => formatFallbackWarning(failure, place)).join(''))
      if (answer.warning !== undefined) await io.err(`${answer.warning}\n`)
      return printResponse(answer, context, command, formatTarget(place))
    }
    const refusal = await readErrorResponse(answer)
    if (!command.onUnreachable && (answer.status < 500 || servers.length === 1))
      return printCommandError(
        io,
        args,
        { ...refusal, sentence: ensurePeriod(refusal.sentence) },
        answer.exit ?? (answer.status < 500 ? EXIT.negative : EXIT.failed),
      )
    failures.push({ target: place, reason: refusal.sentence, notRunning: false })
  }
  const problem = formatFailures(command, failures)
  const unknown = command.onUnreachable?.(problem, args)
  if (unknown) {
    await io.out(unknown.text)
    return unknown.status
  }
  const sentence = formatUnreachableError(command, failures, context)
  const exit = mayHaveChanged(command, failures) ? EXIT.indeterminate : EXIT.failed
  return printCommandError(io, args, { code: 'unanswered', facts: { problem }, sentence }, exit, 'netq: ')
}

/** Asks the daemon that listens there. Throws NoAnswer. */
type Send = (socket: string) => Promise<DaemonResponse>

/** A daemon that restarts with what it was told is asked again; nobody else has to know. */
async function postWithRetry(sockets: readonly string[], send: Send): Promise<DaemonResponse> {
  let answer = await postToFirstAccessible(sockets, send)
  for (
    const end = performance.now() + RESTART_WAIT_MS;
    answer.status === HTTP_RETRY_STATUS && performance.now() < end;
  ) {
    for await (const _ of answer.body);
    answer = await retryUntil(end, () => postToFirstAccessible(sockets, send))
  }
  return answer
}

/** The status of an answer to who may not change anything. */
const HTTP_FORBIDDEN = 403

/**
 * On the first socket that is for this user. Who may not use the one for administrators is refused on the
 * other, in cts-auth's words and with a line in its log; a cts-auth of build f0105f5 has only the other.
 */
async function postToFirstAccessible(
  [socket = '', ...others]: readonly string[],
  send: Send,
): Promise<DaemonResponse> {
  try {
    return await send(socket)
  } catch (error) {
    if (!(error instanceof DaemonConnectError) || !error.inaccessible || others.length === 0) throw error
    const answer = await postToFirstAccessible(others, send)
    if (answer.status !== HTTP_FORBIDDEN || !error.notRunning) return answer
    // A cts-auth that starts opens one after the other: root was refused where it asked in between.
    const again = await send(socket).catch(() => undefined)
    if (!again) return answer
    for await (const _ of answer.body);
    return again
  }
}

/**
 * The first answer that there is until `end`, the time in milliseconds; then it throws what the last attempt
 * threw.
 */
async function retryUntil(end: number, attempt: () => Promise<DaemonResponse>): Promise<DaemonResponse> {
  for (;;) {
    await new Promise((resolve) => setTimeout(resolve, 100))
    try {
      return await attempt()
    } catch (error) {
      if (!(error instanceof DaemonConnectError) || performance.now() > end) throw error
    }
  }
}

function formatFallbackWarning(failure: RequestFailure, answered: CliTarget): string {
  return `${failure.target.name} is not responding (${failure.reason}); showing the response from ${answered.name}.\n`
}

/** Why there is no answer, in one sentence without a full stop. */
function formatFailures(command: RemoteCommand, failures: readonly RequestFailure[]): string {
  const each = failures.map(
    ({ target, reason }) => `${command.handledBy} on ${formatTarget(target)} is not responding (${reason})`,
  )
  return each.join(', ')
}

/** Whether a change may have been made by a daemon that did not live to say so. */
function mayHaveChanged(command: RemoteCommand, failures: readonly RequestFailure[]): boolean {
  return command.mutates === true && !failures.every(({ notRunning }) => notRunning)
}

/** How what hosts several servers is started, or one of them that was killed. */
function formatDemoHint(place: CliTarget | undefined): string {
  const start = `To start the demo, run: ${formatDemoCommand(process.env)}`
  if (place?.address === undefined) return start
  return `To restart this demo server, run: ${formatDemoCommand(process.env, `--start ${place.name}`)}. ${start}`
}

/** What shows whether these have changed anything; of the others it has the same name (shownBy). */
const VERIFY_COMMANDS: Readonly<Record<string, string>> = {
  decommission: 'show agents',
  'check all save': 'config ts show moment',
  'config ts accept agent': 'config ts show enrolment',
  'config ts add enrolment-token': 'config ts show enrolment',
  'config ts del enrolment-token': 'config ts show enrolment',
  'config ts restore': 'config ts show backups',
  // (start|stop ...) notifier
  'config ts': 'config ts show notifier',
}

/** `config ts show limits` for `config ts set limit`; what has no screen of its own is about the servers. */
function findVerifyCommand({ usage }: RemoteCommand, commands: readonly CliCommand[]): string {
  const fixed = (line: string) => /^[^[(<]*/.exec(line)![0].trim()
  const [, , third, fourth] = fixed(usage).split(' ')
  const screens = commands.map((command) => fixed(command.usage))
  const called = [fourth, third].flatMap((name) => {
    const beginning = `config ts show ${name}`
    return screens.find((screen) => screen === beginning || screen === `${beginning}s`) ?? []
  })
  return VERIFY_COMMANDS[fixed(usage)] ?? called[0] ?? 'config ts show server'
}

/** Why there is no answer, and what to do. */
function formatUnreachableError(
  command: RemoteCommand,
  failures: readonly RequestFailure[],
  context: CommandContext,
): string {
  const { commands } = context
  const { isDemo, canStartDemo } = context.targets
  const daemon = command.handledBy
  const only = failures.length === 1 ? failures[0] : undefined
  const lines = only
    ? [`${daemon} on ${formatTarget(only.target)} is not responding (${only.reason}).`]
    : [
        `${daemon} is not responding on any server:`,
        ...failures.map((failure) => `  ${formatTarget(failure.target)}: ${failure.reason}`),
      ]
  const idle = failures.every(({ notRunning }) => notRunning)
  if (mayHaveChanged(command, failures)) {
    lines.push(
      `The change may or may not have been applied. To check, run: netq ${findVerifyCommand(command, commands)}`,
    )
  } else if (command.mutates) lines.push('Nothing was changed.')
  // One that cannot start says there why: systemd keeps its socket, and starts it again and again.
  if (!idle && only) lines.push(`Check its log: ${resolvePaths(only.target.root).logs[daemon]}`)
  if (idle && isDemo) lines.push(formatDemoHint(only?.target))
  else if (idle && canStartDemo)
    lines.push(
      `Run this command on a telemetry server, or start a local demo: ${formatDemoCommand(process.env)}`,
    )
  else if (idle)
    lines.push(`Run this command on a telemetry server, or start the service here: systemctl start ${daemon}`)
  return lines.join('\n')
}

async function readErrorResponse(answer: DaemonResponse): Promise<ParsedProblem> {
  const parts: Buffer[] = []
  try {
    for await (const part of answer.body) parts.push(part)
  } catch {
    // What has come of the sentence is better than nothing.
  }
  const refused = parseProblem(Buffer.concat(parts).toString())
  const nothing = `The request failed with HTTP status ${answer.status} and no error message.`
  return { ...refused, sentence: refused.sentence || nothing }
}

/**
 * Shows an answer but for the mark at its end; the exit status is the mark's, or 0 for an answer without one.
 */
async function printResponse(
  answer: DaemonResponse,
  context: CommandContext,
  command: RemoteCommand,
  title: string,
): Promise<number> {
  const { io } = context
  const start = Buffer.from(EXIT_LINE_PREFIX)
  let held: Buffer = Buffer.alloc(0)
  let why = ''
  let last: number | undefined
  try {
    for await (const part of answer.body) {
      const bytes = held.length === 0 ? part : Buffer.concat([held, part])
      const at = bytes.indexOf(start[0]!)
      const end = at < 0 ? bytes.length : at
      if (end > 0) {
        await io.out(bytes.subarray(0, end), true)
        last = bytes[end - 1]
      }
      held = bytes.subarray(end)
    }
  } catch (error) {
    if (!(error instanceof TruncatedResponseError)) throw error
    why = error.message
  }
  // JSON comes as fastify sends it, without the end of its line: the shell's prompt would stand behind it.
  await io.out(answer.contentType.includes('json') && last !== NEWLINE ? '\n' : '')
  const mark = held.subarray(0, start.length).equals(start)
    ? held.subarray(start.length).toString()
    : undefined
  const status = /^(\d{1,3})\s*$/.exec(mark ?? '')?.[1]
  if (status !== undefined) return Number(status)
  if (answer.delimited && why === '' && held.length === 0) return answer.exit ?? EXIT.success
  await io.err(`netq: ${why || 'the response was interrupted'}: the output from ${title} is incomplete.\n`)
  return command.mutates ? EXIT.indeterminate : EXIT.failed
}
