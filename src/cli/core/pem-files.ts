import { UserError } from '../../base/messages/exit-status.ts'
import { adviseOnFormat, type PemContent } from '../../base/platform/net/certificate-formats.ts'
import { readKeyBytes } from './key-files.ts'
import { decodeUserFile } from './user-files.ts'

/** Throws UserError with the advice for each file that has another format. The server validates the rest. */
export function readPemFiles(...files: (readonly [path: string, wanted: PemContent])[]): string[] {
  const contents = files.map(([path]) => readKeyBytes(path))
  const advice = files.flatMap(([path, wanted], i) => adviseOnFormat(path, contents[i]!, wanted) ?? [])
  if (advice.length > 0) throw new UserError(`${advice.join('.\n')}. Nothing was changed.`)
  return files.map(([path], i) => decodeUserFile(path, contents[i]!))
}

export const readCaFile = (path: string): string => readPemFiles([path, 'certificate'])[0]!
