/** An RFC 9457 problem document, extended with a machine-readable code. */
export interface ProblemDetails {
  readonly type: 'about:blank'
  /** The HTTP reason phrase. */
  readonly title: string
  readonly status: number
  readonly code: string
  /** The values that `detail` was rendered from, if the code has any. */
  readonly facts?: object
  /** The human-readable message. */
  readonly detail: string
}

export const PROBLEM_CONTENT_TYPE = 'application/problem+json'

/** The status that tells a client to repeat its request: cts-auth is restarting with a new address. */
export const HTTP_RETRY_STATUS = 425

const STATUS_TITLES: Readonly<Record<number, string>> = {
  400: 'Bad Request',
  401: 'Unauthorized',
  403: 'Forbidden',
  404: 'Not Found',
  405: 'Method Not Allowed',
  408: 'Request Timeout',
  409: 'Conflict',
  413: 'Content Too Large',
  415: 'Unsupported Media Type',
  425: 'Too Early',
  429: 'Too Many Requests',
  431: 'Request Header Fields Too Large',
  500: 'Internal Server Error',
  503: 'Service Unavailable',
}

export function createProblem(status: number, code: string, detail: string, facts?: object): ProblemDetails {
  const title = STATUS_TITLES[status] ?? 'Error'
  return { type: 'about:blank', title, status, code, detail, ...(facts === undefined ? {} : { facts }) }
}
