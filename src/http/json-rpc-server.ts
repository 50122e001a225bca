import { createServer, type Server } from 'node:http'
import { z } from 'zod'
import {
  describeUnexpectedError,
  errorMessage,
  isProgrammingError,
  type Logger,
} from '../base/platform/log.ts'
import { readBodyText } from '../base/platform/net/body.ts'
import type { Zod } from '../protocol/core/route.ts'
import { createProblem, PROBLEM_CONTENT_TYPE } from '../protocol/messages/problem.ts'
import { parseJsonWithSchema } from '../protocol/values/schemas.ts'

/**
 * Creates the server for a daemon's private unix socket, the counterpart of `callDaemon`.
 * @param route receives an empty text if the body is too large
 */
export function createJsonRpcServer(
  maxRequestBytes: number,
  log: Logger,
  route: (url: string | undefined, text: string) => object | Promise<object>,
): Server {
  return createServer(async (request, response) => {
    try {
      const result = await route(request.url, (await readBodyText(request, maxRequestBytes)) ?? '')
      response.setHeader('content-type', 'application/json')
      response.end(JSON.stringify(result))
    } catch (error) {
      const isBug = isProgrammingError(error)
      if (isBug) log.error(`internal error while handling a request: ${describeUnexpectedError(error)}`)
      const message = errorMessage(error)
      const problem = isBug
        ? createProblem(500, 'internal-error', message)
        : createProblem(503, 'unavailable', message)
      response.statusCode = problem.status
      response.setHeader('content-type', PROBLEM_CONTENT_TYPE)
      response.end(JSON.stringify(problem))
    }
  })
}

/** Validates a request's text by the schema of its route. The error of an invalid one has the status 503. */
export const parseRpcRequest = <Input>(
  route: { schema(zod: Zod): z.ZodType<Input>; readonly invalid: string },
  text: string,
): Input => parseJsonWithSchema(route.schema(z), text, route.invalid)
