import { readFileSync } from 'node:fs'
import { decodeUserText } from '../../base/config/text-decoding.ts'
import { STANDARD_INPUT } from '../../base/grammar/placeholder-types.ts'
import { UserError } from '../../base/messages/exit-status.ts'
import { errorMessage } from '../../base/platform/log.ts'
import type { UploadFileRequest } from '../../base/protocol/local-api.ts'

/** Leaves room for the request's flags. */
const REQUEST_FLAGS_BYTES = 100

export function readUpload(file: string, maxBytes: number, advice: string): UploadFileRequest {
  const upload = { file: file === STANDARD_INPUT ? 'standard input' : file, text: readUserFile(file) }
  if (Buffer.byteLength(JSON.stringify(upload)) + REQUEST_FLAGS_BYTES <= maxBytes) return upload
  throw new UserError(
    `${upload.file} exceeds the upload limit of ${maxBytes / 1e6} MB. Nothing was changed. ${advice}`,
  )
}

export function readUserFile(path: string): string {
  try {
    return decodeUserText(readFileSync(path === STANDARD_INPUT ? 0 : path))
  } catch (error) {
    throw new UserError(`cannot read ${path} (${errorMessage(error)}). Nothing was changed.`)
  }
}
