import { loadKoffi, loadLibc, loadLibrary } from './ffi.ts'

/** From security/_pam_types.h. */
export const PAM_STATUS = {
  success: 0,
  bufferError: 5,
  permissionDenied: 6,
  authError: 7,
  authInfoUnavailable: 9,
  userUnknown: 10,
  maxTries: 11,
  newPasswordRequired: 12,
  accountExpired: 13,
  conversationError: 19,
  passwordRejected: 20,
} as const
const PAM_DISALLOW_NULL_AUTHTOK = 1
const PAM_CHANGE_EXPIRED_AUTHTOK = 0x20
const PAM_RHOST = 4
const MESSAGE_STYLE = { promptEchoOff: 1, promptEchoOn: 2, error: 3, info: 4 }

/** Shared by unknown users, wrong passwords and locked accounts, so user names cannot be enumerated. */
export const INVALID_CREDENTIALS_MESSAGE = 'incorrect user name or password, or the account is locked'

const REASON_BY_STATUS: Readonly<Record<number, string>> = {
  [PAM_STATUS.permissionDenied]: INVALID_CREDENTIALS_MESSAGE,
  [PAM_STATUS.authError]: INVALID_CREDENTIALS_MESSAGE,
  [PAM_STATUS.userUnknown]: INVALID_CREDENTIALS_MESSAGE,
  [PAM_STATUS.maxTries]: 'too many attempts: try again later',
  [PAM_STATUS.newPasswordRequired]: 'the password has expired: log in on the server and change it',
  [PAM_STATUS.passwordRejected]: 'the password was not changed: log in again',
  [PAM_STATUS.accountExpired]: 'the account has expired',
}

/** Returns the reason for a failed login, for the user. */
export const describePamFailure = (status: number): string =>
  REASON_BY_STATUS[status] ?? `PAM rejected the login (error ${status}): see the system log`

/** The application's side of a PAM conversation. PAM calls it synchronously. */
export interface PamConversation {
  /** Returns the answer, or undefined to abort. */
  ask(text: string, echo: boolean): string | undefined
  show(text: string, isError: boolean): void
}

export interface PamTransaction {
  /** The name of a file in `configDir`, which is normally /etc/pam.d. */
  readonly service: string
  readonly configDir: string
  readonly user: string
  /** The client's address, for PAM_RHOST. */
  readonly address: string | undefined
  /** False to run only the `account` rules. */
  readonly authenticates: boolean
  /** True to have the user replace a password that has expired. */
  readonly renewsPassword?: boolean
  readonly conversation: PamConversation
}

/**
 * Runs the `auth` and `account` rules of a service, and returns PAM's status. The call blocks, for seconds
 * after a wrong password, so use it only in a helper process.
 */
export async function runPamTransaction(transaction: PamTransaction): Promise<number> {
  const { service, configDir, user, address, authenticates, conversation } = transaction
  const ffi = await loadKoffi()
  const libc = await loadLibc()
  const pam = await loadLibrary('libpam.so.0')
  const calloc = libc.func('void *calloc(size_t count, size_t size)')
  const strdup = libc.func('void *strdup(const char *text)')
  const message = ffi.struct({ style: 'int', text: 'const char *' })
  const response = ffi.struct({ text: 'void *', code: 'int' })
  const callbackType = ffi.proto('int', ['int', 'void *', 'void *', 'void *'])
  const conversationType = ffi.struct({ callback: ffi.pointer(callbackType), data: 'void *' })
  const start = pam.func('pam_start_confdir', 'int', [
    'const char *',
    'const char *',
    ffi.pointer(conversationType),
    'const char *',
    ffi.out('void **'),
  ])
  const setItem = pam.func('int pam_set_item(void *handle, int type, const char *value)')
  const authenticate = pam.func('int pam_authenticate(void *handle, int flags)')
  const checkAccount = pam.func('int pam_acct_mgmt(void *handle, int flags)')
  const changePassword = pam.func('int pam_chauthtok(void *handle, int flags)')
  const end = pam.func('int pam_end(void *handle, int status)')

  /** PAM frees the replies. */
  const respond = ffi.register((count: number, messages: bigint, responses: bigint) => {
    const answers = new Map<number, string>()
    for (let index = 0; index < count; index++) {
      const { style, text } = ffi.decode(
        ffi.decode(messages, index * ffi.sizeof('void *'), 'void *'),
        message,
      )
      if (style === MESSAGE_STYLE.error || style === MESSAGE_STYLE.info) {
        conversation.show(text ?? '', style === MESSAGE_STYLE.error)
        continue
      }
      const isTextPrompt = style === MESSAGE_STYLE.promptEchoOff || style === MESSAGE_STYLE.promptEchoOn
      const answer = isTextPrompt
        ? conversation.ask(text ?? '', style === MESSAGE_STYLE.promptEchoOn)
        : undefined
      if (answer === undefined) return PAM_STATUS.conversationError
      answers.set(index, answer)
    }
    const replies = calloc(count, ffi.sizeof(response))
    if (replies === null) return PAM_STATUS.bufferError
    for (const [index, answer] of answers)
      ffi.encode(replies, index * ffi.sizeof(response), response, { text: strdup(answer), code: 0 })
    ffi.encode(responses, 'void *', replies)
    return PAM_STATUS.success
  }, ffi.pointer(callbackType))
  const handle: [unknown] = [null]
  let status: number = start(service, user, { callback: respond, data: null }, configDir, handle)
  try {
    if (status !== PAM_STATUS.success)
      throw new Error(`cannot initialize PAM (error ${status}): check ${configDir}/${service}`)
    if (address !== undefined) status = setItem(handle[0], PAM_RHOST, address)
    if (status === PAM_STATUS.success && authenticates)
      status = authenticate(handle[0], PAM_DISALLOW_NULL_AUTHTOK)
    if (status === PAM_STATUS.success) status = checkAccount(handle[0], PAM_DISALLOW_NULL_AUTHTOK)
    if (status === PAM_STATUS.newPasswordRequired && transaction.renewsPassword)
      status = changePassword(handle[0], PAM_CHANGE_EXPIRED_AUTHTOK)
    return status
  } finally {
    if (handle[0] !== null) end(handle[0], status)
    ffi.unregister(respond)
  }
}
