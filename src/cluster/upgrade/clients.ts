/** Lists the agents, readers and channels that an upgrade affects, from the installed release's CLI. */
import { execFile } from 'node:child_process'
import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { parseJsonObject } from '../../base/text/parse/json.ts'
import { isSupportedProtocol } from '../../protocol/core/version.ts'

const COMMAND_TIMEOUT_MS = 20_000
const MAX_OUTPUT_BYTES = 2 ** 28
/** `show audit` returns at most this many entries, the newest first. */
const AUDIT_PAGE_SIZE = 2000
/** Bounds the delay of an installation. A page takes well under a second. */
const MAX_AUDIT_PAGES = 50
const READER_GROUPS = ['netq', 'netq-operator', 'netq-reader']

/** Each list is empty if the installed release cannot provide it. */
export interface AffectedClients {
  readonly hostsWithoutLogin: readonly string[]
  readonly oldAgents: readonly string[]
  /** Local accounts that have logged in to the console, and are in none of netq's groups. */
  readonly accounts: readonly string[]
  /** The addresses of clients that have queried without credentials. */
  readonly anonymousReaders: readonly string[]
  /** The channels that get single events, or alerts with fixed severities. */
  readonly channels: readonly string[]
}

interface AuditEntry {
  /** In epoch seconds. */
  readonly time: number
  readonly user: string
  readonly action: string
  readonly result: string
  readonly arguments: { readonly issuer?: string }
}

export async function listAffectedClients(): Promise<AffectedClients> {
  const [storeAccess, status, accounts, anonymousReaders, channels] = await Promise.all([
    query<{ hostsWithoutLogin: string[] }>('config ts show store-access'),
    query<{ agents: { hostname: string; protocol?: number | null; device?: object }[] }>('show agents'),
    listAccountsWithoutGroup(),
    listAnonymousReaders(),
    listAffectedChannels(),
  ])
  const oldAgents = (status.agents ?? [])
    .filter(({ protocol, device }) => !device && !isSupportedProtocol(protocol))
    .map(({ hostname }) => hostname)
  const hostsWithoutLogin = (storeAccess.hostsWithoutLogin ?? []).filter((host) => !oldAgents.includes(host))
  return { hostsWithoutLogin, oldAgents, accounts, anonymousReaders, channels }
}

async function listAffectedChannels(): Promise<string[]> {
  const [{ alertNotifications, settings }, { alertSeverity }] = await Promise.all([
    query<{ alertNotifications: boolean; settings: { integrations: { name: string }[] } }>(
      'config ts show notifier',
    ),
    query<{ alertSeverity: string }>('config ts show alert-severity'),
  ])
  if (alertNotifications === true && alertSeverity === 'impact') return []
  return settings?.integrations.map(({ name }) => name) ?? []
}

async function listAnonymousReaders(): Promise<string[]> {
  const lines = (await readOutput('netq', 'config', 'ts', 'harden', 'dry-run', 'json')).split('\n')
  return lines
    .map((line) => parseJsonObject(line) as { code?: string; facts: { address: string } } | undefined)
    .flatMap((step) => (step?.code === 'anonymous-reader' ? step.facts.address : []))
}

async function listAccountsWithoutGroup(): Promise<string[]> {
  const accounts: string[] = []
  for (const user of await listConsoleUsers()) {
    // Without output, the account does not exist on this server.
    const groups = (await readOutput('id', '--name', '--groups', '--', user)).match(/\S+/g)
    if (user !== 'root' && groups && !groups.some((group) => READER_GROUPS.includes(group)))
      accounts.push(user)
  }
  return accounts.sort(naturalCompare)
}

/** Users of single sign-on are left out, because their roles do not change. */
async function listConsoleUsers(): Promise<Set<string>> {
  const users = new Set<string>()
  let end = 'now'
  for (let page = 0; page < MAX_AUDIT_PAGES; page++) {
    const { audit = [] } = await query<{ audit: AuditEntry[] }>(`show audit between 3650d and ${end}`)
    for (const { user, action, result, arguments: details } of audit)
      if (action === 'console login' && result === 'succeeded' && details.issuer === undefined)
        users.add(user)
    if (audit.length < AUDIT_PAGE_SIZE) break
    end = new Date(audit.at(-1)!.time * 1000).toISOString()
  }
  return users
}

async function query<Response>(command: string): Promise<Partial<Response>> {
  return (parseJsonObject(await readOutput('netq', ...command.split(' '), 'json')) ?? {}) as Partial<Response>
}

/** Ignores the exit status: a query with warnings has one, and an older release lacks some commands. */
function readOutput(program: string, ...args: string[]): Promise<string> {
  const options = { timeout: COMMAND_TIMEOUT_MS, maxBuffer: MAX_OUTPUT_BYTES }
  return new Promise((resolve) => execFile(program, args, options, (_, output) => resolve(output)))
}
