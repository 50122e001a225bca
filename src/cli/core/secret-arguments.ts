import { describeUnresolvedSecret } from '../../base/text/parse/unresolved-secrets.ts'
import { UserError } from '../../protocol/messages/exit-status.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import { readSecretFile } from './key-files.ts'

/** What a message calls each argument that is a secret. */
export type SecretArguments = Readonly<Record<string, string>>

const FILE_REFERENCE_PATTERN = /^\$\{file:([^}\n]+)\}$/

/** No usage line can produce this argument, because it has a space. */
const toFileMark = (name: string): string => `${name} file`

/** Reads the secrets that are given as a file reference. */
export function readSecretReferences(secrets: SecretArguments, args: QueryArguments): QueryArguments {
  const entries = Object.keys(secrets).flatMap((name): [string, string][] => {
    const path = FILE_REFERENCE_PATTERN.exec(String(args[name]))?.[1]
    if (path === undefined) return []
    return [
      [name, readSecretFile(path)],
      [toFileMark(name), path],
    ]
  })
  return Object.fromEntries(entries)
}

/** Throws UserError if a secret is an unresolved reference. The content of a file may have any form. */
export function requireResolvedArguments(secrets: SecretArguments, args: QueryArguments): void {
  for (const [name, label] of Object.entries(secrets)) {
    const value = args[name]
    const problem = typeof value === 'string' && !args[toFileMark(name)] && describeUnresolvedSecret(value)
    if (problem)
      throw new UserError(`the ${label} ${problem}, in single quotes in a shell. Nothing was changed.`)
  }
}
