import { createPrivateKey, X509Certificate } from 'node:crypto'
import { lstatSync, rmSync } from 'node:fs'
import { quarantineFile, readIfRegularFile, replaceFile, writeRecoveryCopy } from '../../platform/files.ts'
import type { Paths } from '../../platform/paths.ts'
import { newPair } from './openssl.ts'

/** What every server is called in its certificates, whatever its address is. */
export const SERVER_NAME = 'netq-telemetry-server'

/** Who this server is to the others: a key and a self-signed certificate, made at its first start. */
export interface Identity {
  readonly key: string
  readonly certificate: string
  /** SHA-256 of the certificate, as operators compare it: AB:CD:... */
  readonly fingerprint: string
  /** It was made just now: nobody knows this server by it yet. */
  readonly isNew?: true
}

/**
 * The others know this server by its certificate (its SHA-256), and one that is made again of the same key is
 * another one. So both files have a copy, in another folder, from which they are mended. Throws one sentence
 * if they are damaged and there is none.
 * @param tell is told what was mended
 */
export function loadIdentity(paths: Paths, tell: (sentence: string) => void = () => {}): Identity {
  const files = [paths.identityKey, paths.identityCertificate] as const
  const there = files.filter((path) => lstatSync(path, { throwIfNoEntry: false }))
  const own = pairIn(files.map((path) => readIfRegularFile(path) ?? '').join('\n'))
  const copied = readIfRegularFile(paths.identityCopy)
  if (own) {
    if (copied !== pemOf(own)) writeRecoveryCopy(paths.identityCopy, pemOf(own))
    return own
  }
  const copy = there.length > 0 ? pairIn(copied ?? '') : undefined
  if (copy) {
    const aside = there.map(quarantineFile)
    write(paths, copy)
    tell(
      `the identity of this server was damaged, and is as before again, from ${paths.identityCopy}; what was there is kept as ${aside.join(' and ')}`,
    )
    return copy
  }
  // With the key alone a first start was interrupted, or the certificate is lost: nothing brings it back.
  if (!there.includes(paths.identityCertificate)) return { ...makeIdentity(paths), isNew: true }
  throw new Error(
    `the identity of this server is damaged: ${paths.identityKey} and ${paths.identityCertificate} are missing, cannot be read or are not a pair. Nothing was changed. Restore both; or remove both, start again, and run netq config ts add server with the cluster's servers here: it says what to type on another server`,
  )
}

/** The identity in the text of both files; undefined if it has none, or what is no pair. */
function pairIn(text: string): Identity | undefined {
  const part = (what: string) =>
    new RegExp(`-----BEGIN ${what}-----[^-]+-----END ${what}-----\n`).exec(text)?.[0] ?? ''
  const [key, certificate] = [part('(?:EC )?PRIVATE KEY'), part('CERTIFICATE')]
  try {
    const x509 = new X509Certificate(certificate)
    if (!x509.checkPrivateKey(createPrivateKey(key))) return undefined
    return { key, certificate, fingerprint: x509.fingerprint256 }
  } catch {
    return undefined
  }
}

/** Its key and its certificate as one text. */
export const pemOf = ({ key, certificate }: Identity) => key + certificate

function makeIdentity(paths: Paths): Identity {
  const extensions = [`subjectAltName=DNS:${SERVER_NAME}`, 'keyUsage=digitalSignature,keyCertSign']
  const { key, certificate } = newPair(`CN=${SERVER_NAME}`, extensions)
  const made = pairIn(`${key}\n${certificate}`)!
  // First: whoever removes both files wants another identity, not that of before.
  rmSync(paths.identityCopy, { recursive: true, force: true })
  write(paths, made)
  writeRecoveryCopy(paths.identityCopy, pemOf(made))
  return made
}

function write(paths: Paths, { key, certificate }: Identity): void {
  replaceFile(paths.identityKey, key, 0o600)
  // The certificate appears last: an interrupted first start makes a new pair, and keeps no half.
  replaceFile(paths.identityCertificate, certificate)
}
