/**
 * What a receiver means by its answer. `later`: not now. `address`: it does not take the key or the address,
 * which an operator puts right. `message`: it will never take this very message.
 */
export type ReceiverResponseClass = 'accepted' | 'retry' | 'bad-credentials' | 'bad-message'

/** The other statuses of 4xx are about the address or the key: a revoked webhook, a proxy's 404 overnight. */
const BAD_MESSAGE_STATUSES = [400, 413, 415, 422]
/** Of these, statuses that receivers also give for a wrong key: PagerDuty and Slack 400, Opsgenie 422. */
const AMBIGUOUS_STATUSES = [400, 422]

/** How receivers name a wrong key or address, in their own words or codes. */
const BAD_CREDENTIALS_PATTERN = new RegExp(
  [
    /\b(routing|integration|service|api|access|auth|authentication|subscription)[ _-]?(key|id)s?\b/,
    /\b(key|token|webhook url|hook)\b.{0,20}\b(not valid|invalid|unknown|not found|expired|revoked|disabled|removed|required)\b/,
    /\b(invalid|unknown|expired|revoked|bad|missing|wrong)[ _-](key|token|api ?key|webhook|hook|auth\w*|credentials?)\b/,
    /unauthori[sz]ed|not[ _]authori[sz]ed|authorization|authentication|credential|permission denied|not_allowed|access denied/,
    /no_(service|team|active_hooks)|(team|account|user|hook|webhook|service)_(disabled|inactive|not_found)/,
    /token_\w+|not_authed|account_inactive|missing_scope|not_in_channel|org_login_required|access_denied/,
    /channel_(not_found|is_archived)|action_prohibited|posting_to_general/,
  ]
    .map(({ source }) => source)
    .join('|'),
  'i',
)
/** How they say that the message is none. */
const BAD_MESSAGE_PATTERN =
  /invalid_(payload|blocks|arguments)|no_text|msg_too_long|too_many_attachments|missing_text/i

/**
 * Judges by the status and what the receiver says in the body: some say 200 and no (Slack's API and others
 * `"ok": false`; Teams "... returned HTTP error 429"), and some say 400 for a key that is wrong.
 */
export function classifyResponse(status: number, body: string): ReceiverResponseClass {
  const parsed = parseBody(body)
  if (status >= 200 && status < 300) {
    if (!isFailureBody(body, parsed)) return 'accepted'
    // Teams passes the status of what is behind it on in its text.
    const upstreamStatus = /\breturned HTTP error (\d{3})/i.exec(body)?.[1]
    if (upstreamStatus !== undefined) return classifyResponse(Number(upstreamStatus), '')
    const reason = extractReason(body, parsed)
    return BAD_MESSAGE_PATTERN.test(reason)
      ? 'bad-message'
      : BAD_CREDENTIALS_PATTERN.test(reason)
        ? 'bad-credentials'
        : 'retry'
  }
  if (!BAD_MESSAGE_STATUSES.includes(status)) return 'retry'
  return AMBIGUOUS_STATUSES.includes(status) && BAD_CREDENTIALS_PATTERN.test(extractReason(body, parsed))
    ? 'bad-credentials'
    : 'bad-message'
}

type ResponseBody = Readonly<Record<string, unknown>>

/** Fields in which a receiver says how it went, in a word. */
const STATUS_FIELDS = ['status', 'result', 'state', 'outcome']
const FAILURE_WORD = /^(error|err|fail|failed|failure|invalid.*|rejected|denied|refused|unauthori[sz]ed)$/i
/** Fields that are 0 when all is well: those of DingTalk, WeCom and Feishu, which say 200 to everything. */
const ERROR_CODE_FIELDS = ['errcode', 'error_code', 'errorCode', 'StatusCode', 'code']

function isFailureBody(body: string, parsed: ResponseBody | undefined): boolean {
  if (!parsed)
    return /\breturned HTTP error \d|\bmessage delivery failed\b/i.test(body) || isSlackErrorName(body)
  if (parsed.ok === true || parsed.success === true) return false
  if (parsed.ok === false || parsed.success === false) return true
  if (STATUS_FIELDS.some((field) => FAILURE_WORD.test(asString(parsed[field])))) return true
  if (asString(parsed.error) !== '' || asObject(parsed.error)) return true
  if (Array.isArray(parsed.errors) && parsed.errors.length > 0) return true
  return ERROR_CODE_FIELDS.some((field) => isErrorCode(parsed[field]))
}

/** A code is 0 or a status of HTTP; `200 OK` is none that is meant as an error. */
function isErrorCode(code: unknown): boolean {
  return typeof code === 'number' && code !== 0 && !(code >= 200 && code < 300)
}

/** Slack and what imitates it answer with one word, `ok` or the name of an error. */
function isSlackErrorName(body: string): boolean {
  const word = body.trim()
  return (
    /^[a-z]+(_[a-z]+)+$/.test(word) && (BAD_CREDENTIALS_PATTERN.test(word) || BAD_MESSAGE_PATTERN.test(word))
  )
}

/** Fields in which a receiver gives its reason. What it repeats of the message is not looked at. */
const REASON_FIELDS = [
  'error',
  'errors',
  'message',
  'msg',
  'errmsg',
  'description',
  'detail',
  'title',
  'status',
  'reason',
]
/** A page of HTML is no reason. */
const MAX_REASON_CHARS = 300

function extractReason(body: string, parsed: ResponseBody | undefined): string {
  if (!parsed) return body.length <= MAX_REASON_CHARS ? body : ''
  const texts = REASON_FIELDS.flatMap((field) => [parsed[field]].flat().flatMap(extractStrings))
  return texts
    .filter((text) => text.length <= MAX_REASON_CHARS)
    .join('\n')
    .slice(0, 10 * MAX_REASON_CHARS)
}

function extractStrings(value: unknown): string[] {
  if (typeof value === 'string') return [value]
  return Object.values(asObject(value) ?? {}).filter((entry) => typeof entry === 'string')
}

function asString(value: unknown): string {
  return typeof value === 'string' ? value : ''
}

function asObject(value: unknown): ResponseBody | undefined {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
    ? (value as ResponseBody)
    : undefined
}

function parseBody(body: string): ResponseBody | undefined {
  if (!/^\s*\{/.test(body)) return undefined
  try {
    return asObject(JSON.parse(body))
  } catch {
    return undefined
  }
}
