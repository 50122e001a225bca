import { errorMessage } from '../../base/platform/log.ts'
import { deriveQueryParameters } from '../../protocol/grammar/rest-parameters.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import type { QueryArguments, QuerySpec } from '../../tables/core/table.ts'
import { toQueryRequest } from '../commands/query-request.ts'
import type { CommandContext } from '../core/command.ts'
import type { CommandIo } from '../core/io.ts'
import { runRemoteCommand } from '../core/remote-command.ts'

/** Far more than an assistant can read. The limit protects the memory of a switch. */
const MAX_RESULT_MB = 8

/** All that the equivalent command would tell an operator. */
export interface QueryOutcome {
  readonly exitStatus: number
  /** True if `data` is an error instead of a result. A failed check is a result. */
  readonly isError: boolean
  readonly warnings: readonly string[]
  readonly data: object
}

/** The keys that all JSON results, or all JSON errors, have in common. */
interface CommandJson {
  readonly notes?: readonly { readonly sentence: string }[]
  readonly truncatedResult?: boolean
  readonly code?: string
  readonly exit?: number
}

/** Runs a query on netqd's socket with the rights of this process. Failures are outcomes too. */
export async function runQuery(
  spec: QuerySpec,
  parameters: Readonly<Record<string, unknown>>,
  context: CommandContext,
): Promise<QueryOutcome> {
  const output = new OutputCollector()
  try {
    const values = new Map(Object.entries(parameters).map(([name, value]) => [name, String(value)]))
    const args = deriveQueryParameters(spec).toArguments(values)
    const request = (sent: QueryArguments) => toQueryRequest(spec.name, sent, { inOneLine: true })
    const command = { usage: spec.usage, summary: spec.summary, handledBy: 'netqd', request } as const
    const exitStatus = await runRemoteCommand(command, args, { ...context, io: output })
    const data = output.parseJson()
    const warnings = new Set([
      ...(data.truncatedResult
        ? ['The server truncated this result. Narrow the query to see the rest.']
        : []),
      ...output.warnings,
      ...(data.notes ?? []).map(({ sentence }) => sentence),
    ])
    const isError = exitStatus === EXIT_STATUS.failed || (data.code !== undefined && data.exit !== undefined)
    return { exitStatus, isError, warnings: [...warnings], data }
  } catch (error) {
    const data = { sentence: errorMessage(error) }
    return { exitStatus: EXIT_STATUS.failed, isError: true, warnings: output.warnings, data }
  }
}

class OutputCollector implements CommandIo {
  readonly warnings: string[] = []
  private readonly chunks: Buffer[] = []
  private byteCount = 0

  async out(text: string | Uint8Array): Promise<void> {
    this.byteCount += Buffer.byteLength(text)
    if (this.byteCount > MAX_RESULT_MB * 1e6)
      throw new Error(
        `The result exceeds ${MAX_RESULT_MB} MB. Select fewer hosts or a shorter time, or use count or SQL.`,
      )
    this.chunks.push(Buffer.from(text))
  }

  async err(text: string): Promise<void> {
    this.warnings.push(...text.split('\n').filter((line) => line !== ''))
  }

  async confirm(): Promise<boolean> {
    return false
  }

  parseJson(): CommandJson {
    try {
      return JSON.parse(Buffer.concat(this.chunks).toString())
    } catch (cause) {
      throw new Error('The response of netqd is incomplete. Run the query again.', { cause })
    }
  }
}
