import { statSync } from 'node:fs'
import { join } from 'node:path'
import { readFileIfExists, replaceFile } from '../../base/platform/files.ts'

/** Each file, with the one that gives its entries their IDs. */
const ACCOUNT_FILES = { passwd: 'passwd', shadow: 'passwd', group: 'group', gshadow: 'group' } as const
/** The IDs that Debian gives to people. The others belong to the image. */
const REGULAR_IDS = { first: 1000, last: 59_999 }
const MEMBERS_FIELD = 3

/** The fields of one line of an account file. */
type Entry = readonly string[]

/**
 * Keeps the console accounts in the volume. The files in /etc cannot be symlinks into it: useradd and passwd
 * refuse those, and a new image must be able to bring its own system accounts.
 */
export class AccountStore {
  private readonly etcDir: string
  private readonly savedDir: string

  constructor(etcDir: string, savedDir: string) {
    this.etcDir = etcDir
    this.savedDir = savedDir
  }

  /** Copies the account files that have changed into the volume. */
  save(): void {
    for (const file of Object.keys(ACCOUNT_FILES)) {
      const text = readFileIfExists(join(this.etcDir, file))
      const savedPath = join(this.savedDir, file)
      if (text !== undefined && text !== readFileIfExists(savedPath)) replaceFile(savedPath, text, 0o600)
    }
  }

  /** Replaces the regular users and groups, and their memberships of system groups, with the saved ones. */
  restore(): void {
    if (Object.keys(ACCOUNT_FILES).some((file) => readEntries(this.savedDir, file).length === 0)) return
    const users = listRegularNames(this.savedDir, 'passwd')
    const merged = Object.entries(ACCOUNT_FILES).map(([file, idFile]) => {
      const saved = readEntries(this.savedDir, file)
      const savedNames = listRegularNames(this.savedDir, idFile)
      const replaced = [...listRegularNames(this.etcDir, idFile), ...savedNames]
      const system = readEntries(this.etcDir, file)
        .filter(([name = '']) => !replaced.includes(name))
        .map((entry) => (idFile === 'group' ? mergeMembers(entry, saved, users) : entry))
      const entries = [...system, ...saved.filter(([name = '']) => savedNames.includes(name))]
      return { path: join(this.etcDir, file), text: entries.map((entry) => `${entry.join(':')}\n`).join('') }
    })
    for (const { path, text } of merged) replaceFile(path, text, statSync(path).mode & 0o777)
  }
}

function readEntries(directory: string, file: string): Entry[] {
  const lines = (readFileIfExists(join(directory, file)) ?? '').split('\n')
  return lines.filter(Boolean).map((line) => line.split(':'))
}

function listRegularNames(directory: string, file: string): string[] {
  return readEntries(directory, file)
    .filter(([, , id]) => Number(id) >= REGULAR_IDS.first && Number(id) <= REGULAR_IDS.last)
    .map(([name = '']) => name)
}

/** Gives a system group the regular members that it had when it was saved. */
function mergeMembers(group: Entry, saved: readonly Entry[], users: readonly string[]): Entry {
  const listMembers = (entry?: Entry) => (entry?.[MEMBERS_FIELD] ?? '').split(',').filter(Boolean)
  const members = [
    ...listMembers(group).filter((name) => !users.includes(name)),
    ...listMembers(saved.find(([name]) => name === group[0])).filter((name) => users.includes(name)),
  ]
  return group.with(MEMBERS_FIELD, members.join(','))
}
