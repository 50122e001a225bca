import { createHash } from 'node:crypto'
import { z } from 'zod'
import { attempt } from '../../base/attempt.ts'
import type { QueryRequest } from '../../protocol/cluster/local-api.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'

const cursorSchema = z.object({
  /** Ties the cursor to its query. */
  query: z.string(),
  /** The last row of the previous page. */
  hostname: z.string(),
  key: z.string(),
  /** With `around`: the time of the first page in ms since the epoch, because a relative time moves. */
  at: z.int().min(0).max(8.64e15).optional(),
})

type PageCursor = Omit<z.infer<typeof cursorSchema>, 'query'>

/** A cursor holds only a position, so it does not expire and works on every server. */
export function encodeCursor(request: QueryRequest, cursor: PageCursor): string {
  return Buffer.from(JSON.stringify({ query: digestQuery(request), ...cursor })).toString('base64url')
}

/** Returns the request's cursor, if it has one. Throws an API error unless the same query produced it. */
export function decodeCursor(request: QueryRequest): PageCursor | undefined {
  const text = request.page?.cursor
  if (text === undefined) return undefined
  const cursor = parseCursor(text)
  if (cursor?.query === digestQuery(request)) return cursor
  const problem = 'Invalid cursor. Use the nextCursor of the previous page, with the same other parameters'
  throw new ApiError(apiErrors.create('bad-argument', { problem }))
}

function parseCursor(text: string): z.infer<typeof cursorSchema> | undefined {
  return attempt(() => cursorSchema.parse(JSON.parse(Buffer.from(text, 'base64url').toString())), undefined)
}

function digestQuery({ question, hostname, args }: QueryRequest): string {
  const text = JSON.stringify([question, hostname, Object.entries(args).sort()])
  return createHash('sha256').update(text).digest('base64url').slice(0, 12)
}
