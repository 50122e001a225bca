import { isJsonObject, parseJsonObject } from '../../base/text/parse/json.ts'

/**
 * `retry` is a temporary failure. `bad-credentials` means that an operator must fix the key or URL.
 * `bad-message` means that the receiver will never accept this message.
 */
export type ReceiverResponseClass = 'accepted' | 'retry' | 'bad-credentials' | 'bad-message'

/** Other 4xx statuses concern the URL or key (a revoked webhook, a proxy's 404), so they are retried. */
const BAD_MESSAGE_STATUSES = [400, 413, 415, 422]
/** Statuses that receivers also return for a wrong key: 400 by PagerDuty and Slack, 422 by Opsgenie. */
const AMBIGUOUS_STATUSES = [400, 422]

/** Matches the phrases and codes that receivers use for a wrong key or URL. */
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
/** Matches the codes that receivers use for an invalid message. */
const BAD_MESSAGE_PATTERN =
  /invalid_(payload|blocks|arguments)|no_text|msg_too_long|too_many_attachments|missing_text/i

/**
 * Classifies a response by status and body. Some receivers return 200 with an error (`"ok": false` from
 * Slack's API, "returned HTTP error 429" from Teams), and some return 400 for a wrong key.
 */
export function classifyResponse(status: number, body: string): ReceiverResponseClass {
  const parsed = parseJsonObject(body)
  if (status >= 200 && status < 300) {
    if (!isFailureBody(body, parsed)) return 'accepted'
    // Teams reports its backend's status in the body.
    const upstreamStatus = /\breturned HTTP error (\d{3})/i.exec(body)?.[1]
    if (upstreamStatus !== undefined) return classifyResponse(Number(upstreamStatus), '')
    const reason = extractReason(body, parsed)
    if (BAD_MESSAGE_PATTERN.test(reason)) return 'bad-message'
    return BAD_CREDENTIALS_PATTERN.test(reason) ? 'bad-credentials' : 'retry'
  }
  // Go, nginx and Apache answer an http:// URL for their TLS port with 400.
  if (status === 400 && /HTTP (request )?(was sent )?to (an )?(HTTPS|SSL-enabled) /.test(body))
    return 'bad-credentials'
  if (!BAD_MESSAGE_STATUSES.includes(status)) return 'retry'
  return AMBIGUOUS_STATUSES.includes(status) && BAD_CREDENTIALS_PATTERN.test(extractReason(body, parsed))
    ? 'bad-credentials'
    : 'bad-message'
}

type ResponseBody = Readonly<Record<string, unknown>>

/** Fields that hold a one-word result. */
const STATUS_FIELDS = ['status', 'result', 'state', 'outcome']
const FAILURE_WORD = /^(error|err|fail|failed|failure|invalid.*|rejected|denied|refused|unauthori[sz]ed)$/i
/** Fields that are 0 on success. DingTalk, WeCom and Feishu return HTTP 200 for everything. */
const ERROR_CODE_FIELDS = ['errcode', 'error_code', 'errorCode', 'StatusCode', 'code']

function isFailureBody(body: string, parsed: ResponseBody | undefined): boolean {
  if (!parsed)
    return /\breturned HTTP error \d|\bmessage delivery failed\b/i.test(body) || isSlackErrorName(body)
  if (parsed.ok === true || parsed.success === true) return false
  if (parsed.ok === false || parsed.success === false) return true
  if (STATUS_FIELDS.some((field) => FAILURE_WORD.test(asString(parsed[field])))) return true
  if (asString(parsed.error) !== '' || isJsonObject(parsed.error)) return true
  if (Array.isArray(parsed.errors) && parsed.errors.length > 0) return true
  return ERROR_CODE_FIELDS.some((field) => isErrorCode(parsed[field]))
}

/** Both 0 and an HTTP 2xx status mean success. */
function isErrorCode(code: unknown): boolean {
  return typeof code === 'number' && code !== 0 && !(code >= 200 && code < 300)
}

/** Slack and compatible receivers respond with one word: `ok` or an error name. */
function isSlackErrorName(body: string): boolean {
  const word = body.trim()
  if (!/^[a-z]+(_[a-z]+)+$/.test(word)) return false
  return BAD_CREDENTIALS_PATTERN.test(word) || BAD_MESSAGE_PATTERN.test(word)
}

/** Fields that hold an error reason. Other fields are ignored, because they can echo the message. */
const REASON_FIELDS = 'error errors message msg errmsg description detail title status reason'.split(' ')
/** Longer text, such as an HTML error page, is not treated as a reason. */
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
  return Object.values(isJsonObject(value) ? value : {}).filter((entry) => typeof entry === 'string')
}

function asString(value: unknown): string {
  return typeof value === 'string' ? value : ''
}
