import { ApiError, apiErrors } from '../../contracts/messages/errors.ts'
import { MAX_CHECK_INPUT_CHARS } from '../../contracts/protocol/setting-writes.ts'
import { BLUEPRINT_FIELD } from '../../store/settings/read.ts'
import type { EditContext } from '../framework/server/section.ts'
import type { ExpectedCable } from './schema.ts'

/** Returns the text to store, which is empty for no blueprint. Throws ApiError if it is too large. */
function serializeBlueprint(cables: readonly ExpectedCable[]): string {
  const text = cables.length > 0 ? JSON.stringify(cables) : ''
  if (text.length > MAX_CHECK_INPUT_CHARS) throw new ApiError(apiErrors.create('large-blueprint'))
  return text
}

/** Replaces all cables. None deletes the blueprint. */
export async function replaceBlueprint(
  { write }: EditContext,
  cables: readonly ExpectedCable[],
): Promise<void> {
  await write('named', { do: 'set-basis', name: BLUEPRINT_FIELD, text: serializeBlueprint(cables) })
}
