import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { skipWithout } from '../setup/skip.ts'

export interface AgeKey {
  readonly path: string
  readonly recipient: string
  readonly privateKey: string
}

/** Creates an identity file with Debian's age-keygen. */
export function generateAgeKey(path: string): AgeKey {
  skipWithout('age')
  execFileSync('age-keygen', ['-o', path], { stdio: 'pipe' })
  const recipient = execFileSync('age-keygen', ['-y', path], { encoding: 'utf8' }).trim()
  return { path, recipient, privateKey: /^AGE-SECRET-KEY-\w+/m.exec(readFileSync(path, 'utf8'))![0] }
}

export const decryptWithAge = (path: string, key: AgeKey): Buffer =>
  execFileSync('age', ['--decrypt', '--identity', key.path, path], { stdio: 'pipe', maxBuffer: 2 ** 26 })

export const encryptWithAge = (input: Buffer, key: AgeKey): Buffer =>
  execFileSync('age', ['--recipient', key.recipient], { input, maxBuffer: 2 ** 26 })
