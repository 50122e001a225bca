import { readFileSync } from 'node:fs'
import { ConfigError } from '../../base/config/config-error.ts'
import { decodeUserText } from '../../base/config/text-decoding.ts'
import { errorMessage } from '../../base/platform/log.ts'
import type { UploadFileRequest } from '../../protocol/cluster/local-api.ts'
import { STANDARD_INPUT } from '../../protocol/grammar/placeholder-types.ts'
import { UserError } from '../../protocol/messages/exit-status.ts'

/** Leaves room for the request's flags. */
const REQUEST_FLAGS_BYTES = 100

const toFileName = (path: string) => (path === STANDARD_INPUT ? 'standard input' : path)

export function readUpload(file: string, maxBytes: number, advice: string): UploadFileRequest {
  const upload = { file: toFileName(file), text: readUserFile(file) }
  if (Buffer.byteLength(JSON.stringify(upload)) + REQUEST_FLAGS_BYTES <= maxBytes) return upload
  throw new UserError(
    `${upload.file} exceeds the upload limit of ${maxBytes / 1e6} MB. Nothing was changed. ${advice}`,
  )
}

export const readUserFile = (path: string): string => decodeUserFile(toFileName(path), readBytes(path))

/** Throws UserError if the bytes are not text. */
export function decodeUserFile(path: string, bytes: Uint8Array): string {
  try {
    return decodeUserText(path, bytes)
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    throw new UserError(`${error.message}. Nothing was changed.`)
  }
}

function readBytes(path: string): Buffer {
  try {
    return readFileSync(path === STANDARD_INPUT ? 0 : path)
  } catch (error) {
    throw new UserError(`cannot read ${path} (${errorMessage(error)}). Nothing was changed.`)
  }
}
