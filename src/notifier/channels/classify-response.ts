/**
 * What a receiver means by its answer. `later`: not now. `address`: it does not take the key or the address,
 * which an operator puts right. `message`: it will never take this very message.
 */
export type ReceiverResponseClass = 'accepted' | 'retry' | 'bad-credentials' | 'bad-message'

/** The other statuses of 4xx are about the address or the key: a revoked webhook, a proxy's 404 overnight. */
const OF_THE_MESSAGE = [400, 413, 415, 422]
/** Of these, statuses that receivers also give for a wrong key: PagerDuty and Slack 400, Opsgenie 422. */
const OF_EITHER = [400, 422]

/** How receivers name a wrong key or address, in their own words or codes. */
const ADDRESS = new RegExp(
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
const MESSAGE = /invalid_(payload|blocks|arguments)|no_text|msg_too_long|too_many_attachments|missing_text/i

/**
 * Judges by the status and what the receiver says in the body: some say 200 and no (Slack's API and others
 * `"ok": false`; Teams "... returned HTTP error 429"), and some say 400 for a key that is wrong.
 */
export function classifyResponse(status: number, body: string): ReceiverResponseClass {
  const parsed = objectIn(body)
  if (status >= 200 && status < 300) {
    if (!isNo(body, parsed)) return 'accepted'
    // Teams passes the status of what is behind it on in its text.
    const behind = /\breturned HTTP error (\d{3})/i.exec(body)?.[1]
    if (behind !== undefined) return classifyResponse(Number(behind), '')
    const reason = reasonIn(body, parsed)
    return MESSAGE.test(reason) ? 'bad-message' : ADDRESS.test(reason) ? 'bad-credentials' : 'retry'
  }
  if (!OF_THE_MESSAGE.includes(status)) return 'retry'
  return OF_EITHER.includes(status) && ADDRESS.test(reasonIn(body, parsed))
    ? 'bad-credentials'
    : 'bad-message'
}

type Answer = Readonly<Record<string, unknown>>

/** Fields in which a receiver says how it went, in a word. */
const VERDICTS = ['status', 'result', 'state', 'outcome']
const NO = /^(error|err|fail|failed|failure|invalid.*|rejected|denied|refused|unauthori[sz]ed)$/i
/** Fields that are 0 when all is well: those of DingTalk, WeCom and Feishu, which say 200 to everything. */
const CODES = ['errcode', 'error_code', 'errorCode', 'StatusCode', 'code']

function isNo(body: string, parsed: Answer | undefined): boolean {
  if (!parsed) return /\breturned HTTP error \d|\bmessage delivery failed\b/i.test(body) || isCode(body)
  if (parsed.ok === true || parsed.success === true) return false
  if (parsed.ok === false || parsed.success === false) return true
  if (VERDICTS.some((field) => NO.test(textOrNone(parsed[field])))) return true
  if (textOrNone(parsed.error) !== '' || objectOf(parsed.error)) return true
  if (Array.isArray(parsed.errors) && parsed.errors.length > 0) return true
  return CODES.some((field) => isError(parsed[field]))
}

/** A code is 0 or a status of HTTP; `200 OK` is none that is meant as an error. */
function isError(code: unknown): boolean {
  return typeof code === 'number' && code !== 0 && !(code >= 200 && code < 300)
}

/** Slack and what imitates it answer with one word, `ok` or the name of an error. */
function isCode(body: string): boolean {
  const word = body.trim()
  return /^[a-z]+(_[a-z]+)+$/.test(word) && (ADDRESS.test(word) || MESSAGE.test(word))
}

/** Fields in which a receiver gives its reason. What it repeats of the message is not looked at. */
const REASONS = [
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
const LONGEST = 300

function reasonIn(body: string, parsed: Answer | undefined): string {
  if (!parsed) return body.length <= LONGEST ? body : ''
  const texts = REASONS.flatMap((field) => [parsed[field]].flat().flatMap(textsIn))
  return texts
    .filter((text) => text.length <= LONGEST)
    .join('\n')
    .slice(0, 10 * LONGEST)
}

function textsIn(value: unknown): string[] {
  if (typeof value === 'string') return [value]
  return Object.values(objectOf(value) ?? {}).filter((one) => typeof one === 'string')
}

function textOrNone(value: unknown): string {
  return typeof value === 'string' ? value : ''
}

function objectOf(value: unknown): Answer | undefined {
  return typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Answer) : undefined
}

function objectIn(body: string): Answer | undefined {
  if (!/^\s*\{/.test(body)) return undefined
  try {
    return objectOf(JSON.parse(body))
  } catch {
    return undefined
  }
}
