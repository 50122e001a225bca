import { rmSync } from 'node:fs'
import { z } from 'zod'
import { quarantineIfDirectory, replaceFile } from '../platform/files.ts'
import type { InstallPaths } from '../platform/paths.ts'
import { readVersionedFile } from '../platform/versioned-files.ts'
import { parseJsonObject } from '../text/parse/json.ts'

/*
 * keyring.json holds the cluster key in use and the progress of its rotation. It is separate from
 * secrets.json, in which release 0.1.0 accepts only the first key, the source of the key prefix.
 */

const keyText = z.string().regex(/^[0-9a-f]{64}$/)

/** A server that may know a key. It has no fingerprint if only Sentinel has talked to it. */
export type KeyHolder = z.infer<typeof holderSchema>
const holderSchema = z.object({ server: z.string(), fingerprint: z.exactOptional(z.string()) })

export type KeyringEntry = z.infer<typeof entrySchema>
const entrySchema = z.object({
  key: keyText,
  /** The number of rotations that led to this key. */
  serial: z.int().min(0),
  /** In epoch milliseconds. Unknown for the first key. */
  createdAt: z.exactOptional(z.number()),
  holders: z.array(holderSchema),
  /** Set if this server has asked for the key to be replaced. */
  isRequested: z.exactOptional(z.boolean()),
})

export type Keyring = z.infer<typeof keyringSchema>
const keyringSchema = z.object({
  /** The key with which this server logs in. */
  active: entrySchema,
  /** During a rotation one of these is accepted too: first the next key, then the previous one. */
  next: z.exactOptional(entrySchema),
  previous: z.exactOptional(keyText),
  previousHolders: z.exactOptional(z.array(holderSchema)),
})

/** The keyring of a cluster that has never rotated its key. */
export const createKeyring = (firstKey: string): Keyring => ({
  active: { key: firstKey, serial: 0, holders: [] },
})

/**
 * Returns undefined if the file is missing, or belongs to a cluster that this server left while it ran a
 * release without keyrings.
 * @param prefix the key prefix of this server's cluster
 */
export function readKeyring(paths: InstallPaths, prefix: string): Keyring | 'corrupt' | undefined {
  const text = readVersionedFile('keyring', paths.keyring)
  if (text === undefined) return undefined
  const json = parseJsonObject(text)
  const keyring = keyringSchema.safeParse(json).data
  if (!keyring || typeof json?.prefix !== 'string') return 'corrupt'
  return json.prefix === prefix ? keyring : undefined
}

export function writeKeyring(paths: InstallPaths, prefix: string, keyring: Keyring): void {
  quarantineIfDirectory(paths.keyring, () => {})
  replaceFile(paths.keyring, `${JSON.stringify({ prefix, ...keyring })}\n`, 0o600)
}

export function removeKeyring(paths: InstallPaths): void {
  rmSync(paths.keyring, { force: true, recursive: true })
}
