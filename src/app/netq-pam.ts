import { existsSync, readSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  isAdministrator,
  isListedAsAdministrator,
  isListedAsReader,
  isLocalAccount,
  isOperator,
  isReader,
} from '../base/platform/accounts.ts'
import { isInContainer } from '../base/platform/daemon/container.ts'
import { listUnixGroups, lookUpPasswordLock, lookUpUnixAccount } from '../base/platform/native/nss.ts'
import {
  describePamFailure,
  INVALID_CREDENTIALS_MESSAGE,
  PAM_STATUS,
  type PamConversation,
  runPamTransaction,
} from '../base/platform/native/pam.ts'
import type { InstallPaths } from '../base/platform/paths.ts'
import { formatReaderCreation, formatReaderGrant } from '../base/platform/reader-grant.ts'
import type {
  AccountCheck,
  AccountCheckResponse,
  AccountLookupResponse,
  AccountStatus,
  PamLogin,
  PamLoginStep,
  PamRequest,
} from '../protocol/access/pam-helper.ts'
import type { LoginMessage } from '../protocol/console/console-api.ts'
import type { UserRole } from '../protocol/values/roles.ts'

const LOGIN_SERVICE = 'netq'
/** Optional. Replaces the login service in rechecks, for `account` rules that only work after `auth`. */
const RECHECK_SERVICE = 'netq-recheck'

/** Limits for one login. */
const MAX_PROMPTS = 5
const MAX_MESSAGES = 20
const MAX_TEXT_CHARS = 1000

const NEWLINE = 0x0a

/** Handles one request of cts-auth. Rejects if the result cannot be determined. */
export async function handlePamRequest(paths: InstallPaths): Promise<void> {
  const request = readMessage() as PamRequest | undefined
  if (request === undefined) throw new Error('there is no request on standard input')
  if ('login' in request) writeMessage(await logIn(request.login, paths))
  else if ('account' in request) writeMessage({ role: await lookUpRole(request.account, paths) })
  else await recheckAccounts(request.recheck, paths)
}

async function logIn(login: PamLogin, paths: InstallPaths): Promise<PamLoginStep> {
  const { user, password, address } = login
  if (!isCString(user + password)) return { why: INVALID_CREDENTIALS_MESSAGE, messages: [] }
  const isKnownAccount = typeof (await lookUpUnixAccount(user)) !== 'string'
  const wasPasswordLocked = (await lookUpPasswordLock(user)) === 'locked'
  const messages: LoginMessage[] = []
  let isPasswordUsed = false
  let prompts = 0
  const conversation: PamConversation = {
    show(text, isError) {
      if (text.trim() !== '' && messages.length < MAX_MESSAGES)
        messages.push({ text: shorten(text), isError })
    },
    ask(text, echo) {
      if (!echo && !isPasswordUsed) {
        isPasswordUsed = true
        return password
      }
      if (++prompts > MAX_PROMPTS) return undefined
      writeMessage({ prompt: { text: shorten(text), echo }, isKnownAccount, messages: messages.splice(0) })
      const answer = readMessage()
      if (answer === undefined) prompts = MAX_PROMPTS
      return typeof answer === 'string' && isCString(answer) ? answer : undefined
    },
  }
  const transaction = { service: LOGIN_SERVICE, configDir: paths.pam, user, address, conversation }
  // A container has no other login. Under systemd, cts-auth cannot write /etc/shadow.
  const status = await runPamTransaction({
    ...transaction,
    authenticates: true,
    renewsPassword: isInContainer(paths),
  })
  if (status !== PAM_STATUS.success) return { why: describePamFailure(status), isKnownAccount, messages }
  // Some modules create the account at its first login.
  const account = await lookUpUnixAccount(user)
  const isPasswordLocked = (await lookUpPasswordLock(user)) === 'locked'
  // PAM overlooks a lock that was set while it waited at a prompt.
  if (isKnownAccount && isPasswordLocked && !wasPasswordLocked)
    return { why: INVALID_CREDENTIALS_MESSAGE, isKnownAccount, messages }
  const role = await lookUpRole(user, paths)
  if (role === undefined) {
    const command = account === 'missing' ? formatReaderCreation(user) : formatReaderGrant(user)
    const why = `Your account is in none of netq's groups. To let it log in, an administrator runs on this server: ${command}`
    // PAM has verified the name, so it is not a mistyped password.
    return { why, isKnownAccount: true, lacksGroup: true, messages }
  }
  const baseline = {
    uid: typeof account === 'string' ? null : account.uid,
    isLocal: isLocalAccount(user),
    isPasswordLocked,
  }
  return { role, baseline, messages }
}

async function lookUpRole(user: string, paths: InstallPaths): Promise<UserRole | undefined> {
  const account = await lookUpUnixAccount(user)
  if (typeof account !== 'string') {
    // The directory is asked for the groups of local accounts too. It may hang, and has no higher role.
    if (account.uid === 0 || isListedAsAdministrator(user, paths)) return 'administrator'
    const groups = await listUnixGroups(user, account)
    if (isAdministrator(account.uid, groups, paths)) return 'administrator'
    if (isOperator(groups, paths)) return 'operator'
    if (isReader(account.uid, groups, paths)) return 'reader'
  }
  return isListedAsReader(user, paths) ? 'reader' : undefined
}

/** Local accounts come first, so that a directory that hangs cannot hide their locks. */
async function recheckAccounts(checks: readonly AccountCheck[], paths: InstallPaths) {
  const active: [number, AccountCheck][] = []
  const unlisted: [number, AccountCheck][] = []
  const checkEntries = async (isLocal: boolean) => {
    for (const [index, check] of checks.entries()) {
      if ((check.baseline?.isLocal === true) !== isLocal) continue
      const status = await checkEntry(check)
      if (status === 'active') active.push([index, check])
      else writeMessage({ index, status })
    }
    for (const [index, check] of active.splice(0)) {
      const status = await checkAccountRules(check, paths)
      if (status !== 'active' || check.user === 'root' || isListedAsReader(check.user, paths))
        writeMessage({ index, status })
      else unlisted.push([index, check])
    }
  }
  await checkEntries(true)
  await checkEntries(false)
  // Last, because the directory is asked for the groups of local accounts too.
  for (const [index, { user }] of unlisted) writeMessage({ index, status: await checkGroups(user, paths) })
}

async function checkGroups(user: string, paths: InstallPaths): Promise<AccountStatus> {
  if ((await lookUpRole(user, paths)) !== undefined) return 'active'
  // The list of groups silently lacks those of a directory that does not answer.
  return (await isDirectoryDown(user)) ? 'unknown' : 'no-role'
}

/** nscd hides an outage from the passwd lookup, but not from that of the shadow entry. */
async function isDirectoryDown(user: string): Promise<boolean> {
  return !isLocalAccount(user) && (await lookUpPasswordLock(user)) === 'unavailable'
}

/** Finds what PAM's `account` rules overlook: a locked password, and a deleted or replaced account. */
async function checkEntry({ user, baseline }: AccountCheck): Promise<AccountStatus> {
  if (baseline?.uid === null) return 'active'
  if (!isCString(user) || (baseline?.isLocal && !isLocalAccount(user))) return 'deleted'
  const account = await lookUpUnixAccount(user)
  if (account === 'unavailable') return 'unknown'
  if (account === 'missing' || (baseline && baseline.uid !== account.uid)) return 'deleted'
  return !baseline?.isPasswordLocked && (await lookUpPasswordLock(user)) === 'locked' ? 'locked' : 'active'
}

async function checkAccountRules(
  { user, address }: AccountCheck,
  paths: InstallPaths,
): Promise<AccountStatus> {
  const service = existsSync(join(paths.pam, RECHECK_SERVICE)) ? RECHECK_SERVICE : LOGIN_SERVICE
  const conversation = { ask: () => undefined, show: () => {} }
  const transaction = { service, configDir: paths.pam, user, address, conversation }
  const status = await runPamTransaction({ ...transaction, authenticates: false })
  // A password that is due for a change is not a lock.
  if (status === PAM_STATUS.success || status === PAM_STATUS.newPasswordRequired) return 'active'
  if (status === PAM_STATUS.authInfoUnavailable) return 'unknown'
  // Debian's rules turn every failure into a denial.
  return (await isDirectoryDown(user)) ? 'unknown' : 'denied'
}

/** The C library would truncate a string at the first NUL. */
const isCString = (text: string) => !text.includes('\0')
const shorten = (text: string) => text.trim().slice(0, MAX_TEXT_CHARS)

/**
 * Reads a line from cts-auth, or undefined at the end of the input. It blocks, because PAM expects an answer
 * before its callback returns. cts-auth sends one line at a time, so no read goes past a line's end.
 */
function readMessage(): unknown {
  const chunks: Buffer[] = []
  while (chunks.at(-1)?.at(-1) !== NEWLINE) {
    const buffer = Buffer.alloc(16_384)
    const length = readSync(0, buffer)
    if (length === 0) return undefined
    chunks.push(buffer.subarray(0, length))
  }
  try {
    return JSON.parse(Buffer.concat(chunks).toString())
  } catch {
    // No `cause`: the parser's message would quote the password.
    throw new Error('the request is not valid JSON')
  }
}

function writeMessage(message: PamLoginStep | AccountLookupResponse | AccountCheckResponse): void {
  writeFileSync(1, `${JSON.stringify(message)}\n`)
}
