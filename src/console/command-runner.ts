import type { IncomingMessage, ServerResponse } from 'node:http'
import { readBodyText } from '../base/platform/net/body.ts'
import { toSafeJson } from '../base/text/format/json.ts'
import type { ConsoleCaller } from '../cli/console-cli.ts'
import { MAX_ARGUMENT_CHARS } from '../protocol/cluster/local-api.ts'
import type {
  AdminActionEvent,
  AdminActionRequest,
  CommandOutputChunk,
} from '../protocol/console/console-api.ts'

const MAX_BODY_BYTES = 16_384
const MAX_WORDS = 200
/** The per-user limit keeps one account, even a read-only one, from using every slot. */
const MAX_CONCURRENT = { total: 16, perUser: 4 }

/** The CLI is loaded on first use, because it needs more memory than the rest of the console. */
const loadCli = () => import('../cli/console-cli.ts')

export type ConsoleRequestKind = 'command' | 'action'
type Send = (message: CommandOutputChunk | AdminActionEvent) => Promise<void>

async function streamCommand({ words }: AdminActionRequest, caller: ConsoleCaller, send: Send) {
  const decoder = new TextDecoder()
  const cli = await loadCli()
  const exit = await cli.runEmbeddedCli(words, caller, {
    out: (text, isPartial = false) =>
      send({ out: typeof text === 'string' ? text : decoder.decode(text, { stream: isPartial }) }),
    err: (text) => send({ err: text }),
    // The terminal page cannot prompt, so the user confirms by adding `yes`.
    confirm: async () => undefined,
  })
  await send({ exit })
}

async function streamAction(body: AdminActionRequest, caller: ConsoleCaller, send: Send) {
  const cli = await loadCli()
  await send({ result: await cli.runEmbeddedAdminAction(body, caller, (step) => send({ step })) })
}

/** Runs `netq` commands in-process, without a shell and with the permissions of the user's session. */
export class ConsoleCommandRunner {
  /** One entry per running command. */
  private readonly runningUsers: string[] = []

  /**
   * Runs the requested command, and streams its text (`command`) or its typed steps (`action`).
   * @returns an error message if the request was rejected
   */
  async run(
    kind: ConsoleRequestKind,
    caller: ConsoleCaller,
    user: string,
    request: IncomingMessage,
    response: ServerResponse,
  ): Promise<string | undefined> {
    const body = parseBody(kind, await readBodyText(request, MAX_BODY_BYTES))
    if (!body) return 'Invalid request: the command is malformed or too long.'
    const userCount = this.runningUsers.filter((name) => name === user).length
    if (userCount >= MAX_CONCURRENT.perUser)
      return 'You have too many commands running. Wait for one to finish.'
    if (this.runningUsers.length >= MAX_CONCURRENT.total)
      return 'Too many commands are running on this server. Try again shortly.'
    this.runningUsers.push(user)
    try {
      response.writeHead(200, { 'content-type': 'application/x-ndjson', 'cache-control': 'no-store' })
      const stream = kind === 'action' ? streamAction : streamCommand
      await stream(body, caller, (message) => writeChunk(response, `${toSafeJson(message)}\n`))
      response.end()
      return undefined
    } finally {
      this.runningUsers.splice(this.runningUsers.indexOf(user), 1)
    }
  }

  async complete(words: readonly string[], caller: ConsoleCaller): Promise<string[]> {
    if (!isWordList(words)) return []
    const cli = await loadCli()
    return cli.completeEmbeddedCli(words, caller)
  }
}

const isWordList = (words: unknown): words is string[] =>
  Array.isArray(words) &&
  words.length <= MAX_WORDS &&
  words.every((word) => typeof word === 'string' && word.length <= MAX_ARGUMENT_CHARS)

function parseBody(kind: ConsoleRequestKind, text = ''): AdminActionRequest | undefined {
  try {
    const { words, preview } = JSON.parse(text) as Record<string, unknown>
    // An action has no default for `preview`, so that nothing is confirmed by omission.
    if (!isWordList(words) || (kind === 'action' && typeof preview !== 'boolean')) return undefined
    return { words, preview: preview === true }
  } catch {
    return undefined
  }
}

/** Writes with backpressure. Rejects if the client has disconnected, which cancels the command. */
function writeChunk(response: ServerResponse, text: string): Promise<void> {
  return new Promise((resolve, reject) => {
    response.write(text, (error) => (error ? reject(error) : resolve()))
  })
}
