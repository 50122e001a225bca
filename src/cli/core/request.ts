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
  readonly record: CommandIo['out'] = async (text, isPartial) => {
    this.lines.push(...this.takeLines(text, isPartial))
    await this.io.out(text, isPartial)
  }

  /** For the second: lines of the first are left out, each as often as it was said. */
  readonly printUnseen: CommandIo['out'] = async (text, isPartial = false) => {
    const unseen = this.takeLines(text, isPartial).filter((line) => {
      const index = this.lines.indexOf(line)
      if (index >= 0) this.lines.splice(index, 1)
      return index < 0
    })
    await this.io.out(unseen.join(''), isPartial)
  }

  /** The lines that are whole now, with their ends; at the end of a text, what is left of it too. */
  private takeLines(text: string | Uint8Array, isPartial = false): string[] {
    this.partialLine += typeof text === 'string' ? text : this.decoder.decode(text, { stream: isPartial })
    const lines = this.partialLine.split(/(?<=\n)/)
    this.partialLine = isPartial && !lines.at(-1)!.endsWith('\n') ? lines.pop()! : ''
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
  queryName: string,
  args: QueryArguments,
  context: CommandContext,
): Promise<(T & WithWarnings) | number> {
  const { io, commands } = context
  const command = commands.find((candidate) => 'queryName' in candidate && candidate.queryName === queryName)
  if (command?.handledBy !== 'netqd') throw new Error(`unknown query ${queryName}`)
  const chunks: Buffer[] = []
  const out = async (chunk: string | Uint8Array) => void chunks.push(Buffer.from(chunk))
  const jsonCommand = {
    ...command,
    request(requestArgs: QueryArguments) {
      const { path, body } = command.request({ ...requestArgs, json: true })
      return { path, body: { ...body, inOneLine: true } }
    },
  }
  const status = await runRemoteCommand(jsonCommand, args, { ...context, io: { ...io, out } })
  // An answer that has the status 1 says in its notes what is not known.
  if (status !== EXIT.success && (status !== EXIT.negative || chunks.length === 0)) return status
  const response = JSON.parse(Buffer.concat(chunks).toString()) as T & WithWarnings
  for (const { sentence } of response.notes ?? []) await io.err(`${sentence}\n`)
  return status === EXIT.success ? response : status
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
  const deduper = new OutputDeduper(io)
  const status = await sendCommand(command, args, { ...context, io: { ...io, out: deduper.record } })
  if (status !== EXIT_NEEDS_CONFIRMATION) return status
  const confirmed = await io.confirm('Continue?')
  if (confirmed)
    return sendCommand(
      command,
      { ...args, yes: true },
      { ...context, io: { ...io, out: deduper.printUnseen } },
    )
  if (confirmed === undefined) return printCommandError(io, args, NOT_CONFIRMED_ERROR, EXIT.negative)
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
  for (const target of servers) {
    const paths = resolvePaths(target.root)
    const publicSocket = command.handledBy === 'netqd' ? paths.netqdSocket : paths.ctsAuthSocket
    // Who asks by the console has the rights of the session, and not those of this process.
    const sockets =
      command.mutates && context.session === undefined ? [paths.ctsAdminSocket, publicSocket] : [publicSocket]
    let response: DaemonResponse
    try {
      response = await postWithRetry(sockets, (socket) =>
        postToDaemon(socket, path, body, command.timeoutMs ?? FIRST_BYTE_TIMEOUT_MS, session),
      )
    } catch (error) {
      if (!(error instanceof DaemonConnectError)) throw error
      failures.push({ target: target, reason: error.message, notRunning: error.notRunning })
      continue
    }
    if (response.status < 400) {
      if (failures.length > 0)
        await io.err(failures.map((failure) => formatFallbackWarning(failure, target)).join(''))
      if (response.warning !== undefined) await io.err(`${response.warning}\n`)
      return printResponse(response, context, command, formatTarget(target))
    }
    const apiError = await readErrorResponse(response)
    if (!command.onUnreachable && (response.status < 500 || servers.length === 1))
      return printCommandError(
        io,
        args,
        { ...apiError, sentence: ensurePeriod(apiError.sentence) },
        response.exit ?? (response.status < 500 ? EXIT.negative : EXIT.failed),
      )
    failures.push({ target: target, reason: apiError.sentence, notRunning: false })
  }
  const problem = formatFailures(command, failures)
  const fallback = command.onUnreachable?.(problem, args)
  if (fallback) {
    await io.out(fallback.text)
    return fallback.status
  }
  const sentence = formatUnreachableError(command, failures, context)
  const exit = mayHaveChanged(command, failures) ? EXIT.indeterminate : EXIT.failed
  return printCommandError(io, args, { code: 'unanswered', facts: { problem }, sentence }, exit, 'netq: ')
}

/** Asks the daemon that listens there. Throws NoAnswer. */
type Send = (socket: string) => Promise<DaemonResponse>

/** A daemon that restarts with what it was told is asked again; nobody else has to know. */
async function postWithRetry(sockets: readonly string[], send: Send): Promise<DaemonResponse> {
  let response = await postToFirstAccessible(sockets, send)
  for (
    const deadline = performance.now() + RESTART_WAIT_MS;
    response.status === HTTP_RETRY_STATUS && performance.now() < deadline;
  ) {
    for await (const _ of response.body);
    response = await retryUntil(deadline, () => postToFirstAccessible(sockets, send))
  }
  return response
}

/** The status of an answer to who may not change anything. */
const HTTP_FORBIDDEN = 403

/**
 * On the first socket that is for this user. Who may not use the one for administrators is refused on the
 * other, in cts-auth's words and with a line in its log; a cts-auth of build f0105f5 has only the other.
 */
async function postToFirstAccessible(
  [socket = '', ...fallbacks]: readonly string[],
  send: Send,
): Promise<DaemonResponse> {
  try {
    return await send(socket)
  } catch (error) {
    if (!(error instanceof DaemonConnectError) || !error.inaccessible || fallbacks.length === 0) throw error
    const response = await postToFirstAccessible(fallbacks, send)
    if (response.status !== HTTP_FORBIDDEN || !error.notRunning) return response
    // A cts-auth that starts opens one after the other: root was refused where it asked in between.
    const retried = await send(socket).catch(() => undefined)
    if (!retried) return response
    for await (const _ of response.body);
    return retried
  }
}

/**
 * The first answer that there is until `end`, the time in milliseconds; then it throws what the last attempt
 * threw.
 */
async function retryUntil(deadline: number, attempt: () => Promise<DaemonResponse>): Promise<DaemonResponse> {
  for (;;) {
    await new Promise((resolve) => setTimeout(resolve, 100))
    try {
      return await attempt()
    } catch (error) {
      if (!(error instanceof DaemonConnectError) || performance.now() > deadline) throw error
    }
  }
}

function formatFallbackWarning(failure: RequestFailure, responder: CliTarget): string {
  return `${failure.target.name} is not responding (${failure.reason}); showing the response from ${responder.name}.\n`
}

/** Why there is no answer, in one sentence without a full stop. */
function formatFailures(command: RemoteCommand, failures: readonly RequestFailure[]): string {
  const messages = failures.map(
    ({ target, reason }) => `${command.handledBy} on ${formatTarget(target)} is not responding (${reason})`,
  )
  return messages.join(', ')
}

/** Whether a change may have been made by a daemon that did not live to say so. */
function mayHaveChanged(command: RemoteCommand, failures: readonly RequestFailure[]): boolean {
  return command.mutates === true && !failures.every(({ notRunning }) => notRunning)
}

/** How what hosts several servers is started, or one of them that was killed. */
function formatDemoHint(target: CliTarget | undefined): string {
  const start = `To start the demo, run: ${formatDemoCommand(process.env)}`
  if (target?.address === undefined) return start
  return `To restart this demo server, run: ${formatDemoCommand(process.env, `--start ${target.name}`)}. ${start}`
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
  const leadingKeywords = (line: string) => /^[^[(<]*/.exec(line)![0].trim()
  const [, , third, fourth] = leadingKeywords(usage).split(' ')
  const usages = commands.map((command) => leadingKeywords(command.usage))
  const matches = [fourth, third].flatMap((name) => {
    const showCommand = `config ts show ${name}`
    return usages.find((usage) => usage === showCommand || usage === `${showCommand}s`) ?? []
  })
  return VERIFY_COMMANDS[leadingKeywords(usage)] ?? matches[0] ?? 'config ts show server'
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
  const onlyFailure = failures.length === 1 ? failures[0] : undefined
  const lines = onlyFailure
    ? [`${daemon} on ${formatTarget(onlyFailure.target)} is not responding (${onlyFailure.reason}).`]
    : [
        `${daemon} is not responding on any server:`,
        ...failures.map((failure) => `  ${formatTarget(failure.target)}: ${failure.reason}`),
      ]
  const noneRunning = failures.every(({ notRunning }) => notRunning)
  if (mayHaveChanged(command, failures)) {
    lines.push(
      `The change may or may not have been applied. To check, run: netq ${findVerifyCommand(command, commands)}`,
    )
  } else if (command.mutates) lines.push('Nothing was changed.')
  // One that cannot start says there why: systemd keeps its socket, and starts it again and again.
  if (!noneRunning && onlyFailure)
    lines.push(`Check its log: ${resolvePaths(onlyFailure.target.root).logs[daemon]}`)
  if (noneRunning && isDemo) lines.push(formatDemoHint(onlyFailure?.target))
  else if (noneRunning && canStartDemo)
    lines.push(
      `Run this command on a telemetry server, or start a local demo: ${formatDemoCommand(process.env)}`,
    )
  else if (noneRunning)
    lines.push(`Run this command on a telemetry server, or start the service here: systemctl start ${daemon}`)
  return lines.join('\n')
}

async function readErrorResponse(response: DaemonResponse): Promise<ParsedProblem> {
  const chunks: Buffer[] = []
  try {
    for await (const chunk of response.body) chunks.push(chunk)
  } catch {
    // What has come of the sentence is better than nothing.
  }
  const apiError = parseProblem(Buffer.concat(chunks).toString())
  const fallbackMessage = `The request failed with HTTP status ${response.status} and no error message.`
  return { ...apiError, sentence: apiError.sentence || fallbackMessage }
}

/**
 * Shows an answer but for the mark at its end; the exit status is the mark's, or 0 for an answer without one.
 */
async function printResponse(
  response: DaemonResponse,
  context: CommandContext,
  command: RemoteCommand,
  targetName: string,
): Promise<number> {
  const { io } = context
  const exitMarker = Buffer.from(EXIT_LINE_PREFIX)
  let trailer: Buffer = Buffer.alloc(0)
  let interruption = ''
  let lastByte: number | undefined
  try {
    for await (const chunk of response.body) {
      const bytes = trailer.length === 0 ? chunk : Buffer.concat([trailer, chunk])
      const index = bytes.indexOf(exitMarker[0]!)
      const end = index < 0 ? bytes.length : index
      if (end > 0) {
        await io.out(bytes.subarray(0, end), true)
        lastByte = bytes[end - 1]
      }
      trailer = bytes.subarray(end)
    }
  } catch (error) {
    if (!(error instanceof TruncatedResponseError)) throw error
    interruption = error.message
  }
  // JSON comes as fastify sends it, without the end of its line: the shell's prompt would stand behind it.
  await io.out(response.contentType.includes('json') && lastByte !== NEWLINE ? '\n' : '')
  const trailerText = trailer.subarray(0, exitMarker.length).equals(exitMarker)
    ? trailer.subarray(exitMarker.length).toString()
    : undefined
  const status = /^(\d{1,3})\s*$/.exec(trailerText ?? '')?.[1]
  if (status !== undefined) return Number(status)
  if (response.delimited && interruption === '' && trailer.length === 0) return response.exit ?? EXIT.success
  await io.err(
    `netq: ${interruption || 'the response was interrupted'}: the output from ${targetName} is incomplete.\n`,
  )
  return command.mutates ? EXIT.indeterminate : EXIT.failed
}
