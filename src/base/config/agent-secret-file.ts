import { randomBytes } from 'node:crypto'
import { readFileIfExists, replaceFile } from '../platform/files.ts'

const SECRET_PATTERN = /^[\w-]{43}$/
const OWNER_ONLY_MODE = 0o600

/** Returns undefined if the file is missing, and null if it is corrupt. */
export function readAgentSecret(path: string): string | undefined | null {
  const text = readFileIfExists(path)?.trim()
  return text === undefined || SECRET_PATTERN.test(text) ? text : null
}

export function writeAgentSecret(path: string, secret: string): void {
  replaceFile(path, `${secret}\n`, OWNER_ONLY_MODE)
}

/** Stores 256 random bits, and returns them. */
export function writeNewAgentSecret(path: string): string {
  const secret = randomBytes(32).toString('base64url')
  writeAgentSecret(path, secret)
  return secret
}
