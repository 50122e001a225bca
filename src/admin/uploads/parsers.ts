import { parseCablingBlueprint } from './blueprint/parse.ts'
import { parseIntentFile } from './intent-file.ts'

/** The parsers of the files that operators upload to cts-auth. */
export const UPLOAD_PARSERS = { blueprint: parseCablingBlueprint, intent: parseIntentFile }

export type UploadKind = keyof typeof UPLOAD_PARSERS
export type ParsedUpload<K extends UploadKind> = Awaited<ReturnType<(typeof UPLOAD_PARSERS)[K]>>
