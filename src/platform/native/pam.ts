import { loadKoffi, loadLibc, loadLibrary } from './ffi.ts'

/** Configured in /etc/pam.d/netq. */
const PAM_SERVICE = 'netq'

/** From security/_pam_types.h. */
const PAM_SUCCESS = 0
const PAM_BUF_ERR = 5
const PAM_CONV_ERR = 19
const PAM_DISALLOW_NULL_AUTHTOK = 1
/** Message styles that expect a response. The other styles are error and info messages. */
const PAM_PROMPT_ECHO_OFF = 1
const PAM_PROMPT_ECHO_ON = 2

/** Shared by unknown users, wrong passwords and locked accounts, so user names cannot be enumerated. */
export const INVALID_CREDENTIALS_MESSAGE = 'incorrect user name or password, or the account is locked'

const REASON_BY_STATUS: Readonly<Record<number, string>> = {
  6: INVALID_CREDENTIALS_MESSAGE, // PAM_PERM_DENIED
  7: INVALID_CREDENTIALS_MESSAGE, // PAM_AUTH_ERR
  10: INVALID_CREDENTIALS_MESSAGE, // PAM_USER_UNKNOWN
  11: 'too many attempts: try again later', // PAM_MAXTRIES
  12: 'the password has expired: log in on the server and change it', // PAM_NEW_AUTHTOK_REQD
  13: 'the account has expired', // PAM_ACCT_EXPIRED
}

/**
 * Checks a password and the account status with the PAM service `netq`. The call blocks, for seconds after a
 * wrong password, so use it only in a helper process.
 * @param configDir normally /etc/pam.d
 * @returns the reason for rejection, or undefined if the user may log in
 */
export async function checkPamLogin(
  user: string,
  password: string,
  configDir: string,
): Promise<string | undefined> {
  const ffi = await loadKoffi()
  const libc = await loadLibc()
  const pam = await loadLibrary('libpam.so.0')
  const calloc = libc.func('void *calloc(size_t count, size_t size)')
  const strdup = libc.func('void *strdup(const char *text)')
  const message = ffi.struct({ style: 'int', text: 'const char *' })
  const response = ffi.struct({ text: 'void *', code: 'int' })
  const conversationType = ffi.proto('int', ['int', 'void *', 'void *', 'void *'])
  const conversation = ffi.struct({ callback: ffi.pointer(conversationType), data: 'void *' })
  const start = pam.func('pam_start_confdir', 'int', [
    'const char *',
    'const char *',
    ffi.pointer(conversation),
    'const char *',
    ffi.out('void **'),
  ])
  const authenticate = pam.func('int pam_authenticate(void *handle, int flags)')
  const checkAccount = pam.func('int pam_acct_mgmt(void *handle, int flags)')
  const end = pam.func('int pam_end(void *handle, int status)')

  /** Responds to every prompt with the password, so any other kind of prompt fails. PAM frees the replies. */
  const respond = ffi.register((count: number, messages: bigint, responses: bigint) => {
    const replies = calloc(count, ffi.sizeof(response))
    if (replies === null) return PAM_BUF_ERR
    for (let index = 0; index < count; index++) {
      const { style } = ffi.decode(ffi.decode(messages, index * ffi.sizeof('void *'), 'void *'), message)
      if (style !== PAM_PROMPT_ECHO_OFF && style !== PAM_PROMPT_ECHO_ON) continue
      ffi.encode(replies, index * ffi.sizeof(response), response, { text: strdup(password), code: 0 })
    }
    ffi.encode(responses, 'void *', replies)
    return PAM_SUCCESS
  }, ffi.pointer(conversationType))
  const handle: [unknown] = [null]
  const startStatus = start(PAM_SERVICE, user, { callback: respond, data: null }, configDir, handle)
  if (startStatus !== PAM_SUCCESS)
    throw new Error(`cannot initialize PAM (error ${startStatus}): check ${configDir}/${PAM_SERVICE}`)
  let status = PAM_CONV_ERR
  try {
    status = authenticate(handle[0], PAM_DISALLOW_NULL_AUTHTOK)
    if (status === PAM_SUCCESS) status = checkAccount(handle[0], PAM_DISALLOW_NULL_AUTHTOK)
  } finally {
    end(handle[0], status)
    ffi.unregister(respond)
  }
  if (status === PAM_SUCCESS) return undefined
  return REASON_BY_STATUS[status] ?? `PAM rejected the login (error ${status}): see the system log`
}
