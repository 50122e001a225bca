import { PassThrough } from 'node:stream'
import type { FastifyInstance, FastifyReply } from 'fastify'
import { noteProgressStep } from '../../access/audit/response-outcome.ts'
import { errorMessage, type Logger } from '../../base/platform/log.ts'
import { toSafeJson } from '../../base/text/format/json.ts'
import type { RouteRequest } from '../../http/serve-route.ts'
import { serveRoute } from '../../http/serve-route.ts'
import { isUnexpectedError, reportUnexpectedError } from '../../http/unexpected-error.ts'
import {
  EXIT_LINE_PREFIX,
  EXIT_NEEDS_CONFIRMATION,
  type JsonFlagRequest,
} from '../../protocol/cluster/local-api.ts'
import type { AdminRoute, RequestFlags } from '../../protocol/core/route.ts'
import { formatJsonExitLine } from '../../protocol/messages/command-results.ts'
import { ApiError } from '../../protocol/messages/errors.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import { type EmitProgress, progressSteps } from '../../protocol/messages/progress.ts'
import { explainWriteRejection } from '../../protocol/messages/write-errors.ts'
import type { ClientConnectedCheck } from './deps.ts'

/** Runs a command that reports its steps, and resolves to its exit status. */
export type StreamingCommand = (
  emit: EmitProgress,
  isClientConnected: ClientConnectedCheck,
) => Promise<number>

/** Registers a streaming command. `prepare` runs first, so that its errors still get an HTTP status. */
export function serveCommand<R extends AdminRoute>(
  server: FastifyInstance,
  log: Logger,
  route: R,
  prepare: (request: RouteRequest<R>, reply: FastifyReply) => StreamingCommand | Promise<StreamingCommand>,
): void {
  serveRoute(server, route, async (request, reply) =>
    streamSteps(log, reply, await prepare(request, reply), request.body ?? {}),
  )
}

/** Without `yes`, a command that needs confirmation only prints its plan. */
export const isConfirmed = ({ body }: { readonly body: RequestFlags | undefined }): boolean =>
  body?.yes === true

/**
 * Streams an operation's steps, one line each as text or JSON, followed by its exit status. An operation that
 * fails with anything but an ApiError may already have changed something.
 */
export function streamSteps(
  log: Logger,
  reply: FastifyReply,
  run: StreamingCommand,
  body: JsonFlagRequest,
): FastifyReply {
  const json = body.json === true
  const stream = new PassThrough()
  const writeLine = (text: string) => stream.writable && stream.write(`${text}\n`)
  const emit: EmitProgress = (step) => {
    noteProgressStep(reply, step)
    writeLine(json ? toSafeJson(progressSteps.toMessage(step)) : progressSteps.format(step))
  }
  run(emit, () => !reply.raw.destroyed)
    .catch((error: unknown) => {
      if (error instanceof ApiError) {
        if (error.cause !== undefined && isUnexpectedError(error.cause)) reportUnexpectedError(error, log)
        emit(progressSteps.create('declined', { why: error.reason }))
        return EXIT_STATUS.negative
      }
      // The status line has been sent, so a bug can only be reported as a failed step.
      const problem = isUnexpectedError(error)
        ? reportUnexpectedError(error, log).detail
        : errorMessage(error)
      const reason = explainWriteRejection(problem)
      const explained = reason === undefined ? problem : `The master is rejecting writes: ${reason}`
      emit(progressSteps.create('failed', { problem: explained }))
      emit(progressSteps.create('not-known'))
      return EXIT_STATUS.indeterminate
    })
    .then((exitStatus) => {
      // A plan that needs confirmation is not final: the client prompts, and prints the exit line itself.
      if (json && exitStatus !== EXIT_NEEDS_CONFIRMATION) writeLine(formatJsonExitLine(exitStatus))
      stream.end(`${EXIT_LINE_PREFIX}${exitStatus}\n`)
    })
  return reply.type('text/plain').send(stream)
}
