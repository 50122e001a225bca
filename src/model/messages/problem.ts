/**
 * Why something was not answered, as RFC 9457 has it, and with a code for whoever does not read sentences.
 */
export interface ProblemDetails {
  readonly type: 'about:blank'
  /** The words of the status. */
  readonly title: string
  readonly status: number
  readonly code: string
  /** What the sentence is made from, where the code has that. */
  readonly facts?: object
  /** One clear sentence. */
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
  503: 'Service Unavailable',
}

export function createProblem(status: number, code: string, detail: string, facts?: object): ProblemDetails {
  const title = STATUS_TITLES[status] ?? 'Error'
  return { type: 'about:blank', title, status, code, detail, ...(facts === undefined ? {} : { facts }) }
}
