import { attempt, succeeds } from '../../base/attempt.ts'
import { decodeUserText } from '../../base/config/text-decoding.ts'
import { UserError } from '../../protocol/messages/exit-status.ts'
import { readKeyBytes } from './key-files.ts'

const CONTENTS = {
  certificate: 'a certificate in PEM format, which starts with -----BEGIN CERTIFICATE-----',
  key: 'a private key in PEM format without a passphrase',
}

/** Throws UserError unless the file has that content, and never quotes it. The server checks the rest. */
export function readPemFile(path: string, wanted: keyof typeof CONTENTS): string {
  const bytes = readKeyBytes(path)
  // A binary format, such as DER, gets the same error as any other.
  const text = attempt(() => decodeUserText(path, bytes), '')
  // An import would slow down the start of every command.
  const { createPrivateKey, X509Certificate } = process.getBuiltinModule('node:crypto')
  if (succeeds(() => (wanted === 'key' ? createPrivateKey(text) : new X509Certificate(text)))) return text
  throw new UserError(
    `${path} does not contain ${CONTENTS[wanted]}. Nothing was changed. Check the file, or convert it to PEM with openssl.`,
  )
}

export const readCaFile = (path: string): string => readPemFile(path, 'certificate')
