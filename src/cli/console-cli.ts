import { VERSION } from '../base/version.ts'
import type {
  AdminActionRequest,
  AdminActionResult,
  AdminActionStep,
} from '../protocol/console/console-api.ts'
import { EXIT_STATUS, UserError } from '../protocol/messages/exit-status.ts'
import { builtinQueries } from '../protocol/query/specs.ts'
import type { QueryArguments } from '../tables/core/table.ts'
import { tables } from '../tables/index.ts'
import { buildEmbeddedCommands } from './commands/index.ts'
import { getCommandGrammar } from './core/command.ts'
import { type CommandIo, NOT_CONFIRMED_ERROR, printResult, printThrownError } from './core/io.ts'
import { runRemoteCommand } from './core/remote-command.ts'
import { bindToSites } from './core/site-option.ts'
import type { CliTargets } from './core/target-servers.ts'
import { completeCommandLine } from './parse/completion.ts'
import { printContextHelp } from './parse/help.ts'
import { findCommand } from './parse/match.ts'
import { hintAtMisplacedHost } from './parse/misplaced-host.ts'
import { detectJsonFlag, parseCommandOrReport, parseGlobalOptions } from './parse/parse.ts'

/** Identifies a console user: the server's root directory, the session token and the browser's address. */
export interface ConsoleCaller {
  readonly root: string
  readonly session: string
  readonly address: string
  /** Required to read the audit log. */
  readonly administers?: boolean
}

const commands = buildEmbeddedCommands(tables)

/**
 * Runs a command line (without `netq`) for a console user, with the permissions of the session. Resolves to
 * the exit status. Errors are printed; the promise rejects only if `io` does.
 */
export async function runEmbeddedCli(
  words: readonly string[],
  caller: ConsoleCaller,
  io: CommandIo,
): Promise<number> {
  let parsedArgs = detectJsonFlag(words)
  try {
    const { rest, on, site, help, version, watch } = parseGlobalOptions(words)
    if (help) return await printContextHelp(rest, { io, commands })
    if (version && rest.length === 0) return await printResult(io, `netq ${VERSION}\n`)
    if (on !== undefined || watch !== undefined)
      throw new Error('`--on` and `--watch` are not available in the console.')
    const targets = toTargets(caller)
    const parsed = await parseCommandOrReport(commands, rest, () => targets, io)
    if (!parsed) return EXIT_STATUS.failed
    const { args } = parsed
    parsedArgs = args
    const command = bindToSites(parsed.command, site)
    if ('queryName' in command && command.queryName === builtinQueries.audit.name && !caller.administers)
      throw new UserError('Only administrators may read the audit log.')
    const context = { io, targets, commands, session: caller.session, clientAddress: caller.address }
    if ('run' in command) return await command.run(args, context)
    const status = await runRemoteCommand(command, args, context)
    await hintAtMisplacedHost({ words: rest, command, args, status }, context)
    return status
  } catch (error) {
    return printThrownError(io, parsedArgs, error)
  }
}

/** These steps only report that a preview changed nothing, so they become the outcome `previewed`. */
const PREVIEW_END_CODES: readonly string[] = ['dry-run', NOT_CONFIRMED_ERROR.code]

/** Runs or previews an administrative command for a console form, and reports its progress as typed steps. */
export async function runEmbeddedAdminAction(
  { words, preview }: AdminActionRequest,
  caller: ConsoleCaller,
  onStep: (step: AdminActionStep) => Promise<void>,
): Promise<AdminActionResult> {
  const reject = async (sentence: string): Promise<AdminActionResult> => {
    await onStep({ code: 'not-understood', facts: {}, sentence })
    return { outcome: 'failed' }
  }
  const found = findCommand(commands, words)
  if ('problem' in found) return reject(found.problem)
  const { command } = found
  if (command.handledBy !== 'cts-auth' || !command.mutates)
    return reject('This command is not an administrative action. Run it on the Terminal page.')
  const hasDryRun = getCommandGrammar(command).keywords.has('dry-run')
  if (preview && !hasDryRun && !command.needsConfirmation)
    return reject('This action has no preview. Nothing was changed.')

  // Only `preview` decides whether anything is changed, whatever the user has typed into a field.
  const { yes: _yes, purge: _purge, 'dry-run': _dryRun, ...typedArgs } = found.args
  const args: QueryArguments = {
    ...typedArgs,
    json: true,
    ...(preview && hasDryRun && { 'dry-run': true }),
    ...(!preview && command.needsConfirmation && { yes: true }),
  }
  let isPreviewed = false
  const io = createStepDecoder(async (step) => {
    if (PREVIEW_END_CODES.includes(step.code)) isPreviewed = true
    else await onStep(step)
  })
  const context = {
    io,
    targets: toTargets(caller),
    commands,
    session: caller.session,
    clientAddress: caller.address,
  }
  const exit = await runRemoteCommand(command, args, context)
  if (exit === EXIT_STATUS.indeterminate) return { outcome: 'unknown' }
  if (isPreviewed && exit !== EXIT_STATUS.failed) return { outcome: 'previewed' }
  return { outcome: exit === EXIT_STATUS.success ? 'succeeded' : 'failed' }
}

/** Decodes the JSON lines of cts-auth into steps. Text from the CLI itself becomes a step without details. */
function createStepDecoder(onStep: (step: AdminActionStep) => Promise<void>): CommandIo {
  const decoder = new TextDecoder()
  let partialLine = ''
  return {
    async out(chunk) {
      const text = typeof chunk === 'string' ? chunk : decoder.decode(chunk, { stream: true })
      const lines = (partialLine + text).split('\n')
      partialLine = lines.pop()!
      for (const line of lines.filter(Boolean)) {
        const { code, facts = {}, sentence } = JSON.parse(line) as Partial<AdminActionStep>
        // The last line holds only the exit status.
        if (code !== undefined && sentence !== undefined) await onStep({ code, facts, sentence })
      }
    },
    err: (text) => onStep({ code: 'said', facts: {}, sentence: text.trimEnd() }),
    confirm: async () => undefined,
  }
}

/** Returns completions for the last word. */
export async function completeEmbeddedCli(
  words: readonly string[],
  caller: ConsoleCaller,
): Promise<string[]> {
  const candidates = await completeCommandLine(commands, words, toTargets(caller))
  return candidates.filter((candidate) => candidate !== '--watch')
}

function toTargets({ root }: ConsoleCaller): CliTargets {
  return { servers: [{ root }], node: { root }, isDemo: false }
}
