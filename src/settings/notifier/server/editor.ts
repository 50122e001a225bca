import { ConfigError } from '../../../base/config/yaml-validation.ts'
import { ApiError, apiErrors } from '../../../base/messages/errors.ts'
import type { EditedNotifierSettings, NotifierApiDeps, NotifierEdit } from '../../../notifier/api.ts'
import { type NotifierSections, parseNotifierSections } from '../../../notifier/config/parse.ts'
import type { RawNotifierSections } from '../../../notifier/config/silence-edits.ts'
import { VersionConflictError } from '../../../notifier/store/notifier-store.ts'
import { serializeSections } from '../../../notifier/store/settings-sync.ts'
import { retryOnConflict } from '../../framework/server/edit-loop.ts'
import { EditConflictError } from '../../framework/server/section.ts'

type EditorDeps = Pick<NotifierApiDeps, 'local' | 'settingsSync' | 'view' | 'master'>

/**
 * Applies an edit to the notifier's settings, after syncing any manual change to the local netq.yml. It reads
 * them from the master, so each conflict means that another edit succeeded, and the attempts need no limit.
 */
export const editNotifierSettings = <Result>(
  deps: EditorDeps,
  edit: NotifierEdit<Result>,
): Promise<EditedNotifierSettings<Result>> => retryOnConflict(() => attemptEdit(deps, edit), Infinity)

async function attemptEdit<Result>(
  deps: EditorDeps,
  edit: NotifierEdit<Result>,
): Promise<EditedNotifierSettings<Result>> {
  const { settingsSync } = deps
  const store = await deps.local.store()
  const view = await deps.view()
  await settingsSync.sync(store, () => deps.master(view))
  if (settingsSync.errors.length > 0)
    throw new ApiError(apiErrors.create('mistakes', { mistakes: settingsSync.errors }))
  const master = await deps.master(view)
  const { version, text } = await master.settings()
  const sections = (text === '' ? {} : JSON.parse(text)) as RawNotifierSections
  const result = edit(sections, text, await store.readSettledTime())
  const { sections: valid, settings } = await validateSections(sections)
  await master.publish(version, serializeSections(valid)).catch((error: unknown) => {
    if (!(error instanceof VersionConflictError)) throw error
    throw new EditConflictError(apiErrors.create('configuration-outdated'), { cause: error })
  })
  return { result, settings, view }
}

/** Errors have no file or line, because the input is a command. */
async function validateSections(sections: RawNotifierSections): ReturnType<typeof parseNotifierSections> {
  try {
    return await parseNotifierSections(serializeSections(sections as NotifierSections), 'command')
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    throw new ApiError(apiErrors.create('mistakes', { mistakes: error.issues.map(({ message }) => message) }))
  }
}
