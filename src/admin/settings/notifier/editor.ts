import { ConfigError } from '../../../base/config/config-error.ts'
import type { EditedNotifierSettings, NotifierApiDeps, NotifierEdit } from '../../../notifier/api.ts'
import { type NotifierSections, parseNotifierSections } from '../../../notifier/config/parse.ts'
import type { RawNotifierSections } from '../../../notifier/config/silence-edits.ts'
import { serializeSections } from '../../../notifier/store/settings-sync.ts'
import { ApiError, apiErrors } from '../../../protocol/messages/errors.ts'
import { listSilenceEntries } from '../../../protocol/notifier/silence.ts'
import { readOldFormat } from '../../../store/migrations/read.ts'
import type { MasterForwardDeps } from '../../core/forward-to-master.ts'
import { editSection } from '../framework/edit-loop.ts'
import { EditConflictError, type EditContext } from '../framework/section.ts'
import { toNotifierWrites } from './section.ts'

/** All channels, filters and silences are one record, so any two edits of them can conflict. */
const MAX_ATTEMPTS = 200

interface EditorDeps extends Pick<NotifierApiDeps, 'local' | 'settingsSync' | 'view' | 'master'> {
  readonly cluster: MasterForwardDeps
}

/** Stores the settings of an edited netq.yml. Returns false if they are no longer at `version`. */
export const publishNotifierSettings = (deps: EditorDeps, version: number, text: string): Promise<boolean> =>
  editSection(deps.cluster, (context) => storeSettings(deps, context, version, text))

/** Applies an edit to the notifier's settings, after syncing any manual change to the local netq.yml. */
export const editNotifierSettings = <Result>(
  deps: EditorDeps,
  edit: NotifierEdit<Result>,
): Promise<EditedNotifierSettings<Result>> =>
  editSection(deps.cluster, (context) => attemptEdit(deps, context, edit), { maxAttempts: MAX_ATTEMPTS })

async function attemptEdit<Result>(
  deps: EditorDeps,
  context: EditContext,
  edit: NotifierEdit<Result>,
): Promise<EditedNotifierSettings<Result>> {
  const { settingsSync } = deps
  const store = await deps.local.store()
  const view = await deps.view()
  await settingsSync.sync(store, (version, text) => storeSettings(deps, context, version, text))
  if (settingsSync.errors.length > 0)
    throw new ApiError(apiErrors.create('mistakes', { mistakes: settingsSync.errors }))
  // Read from the master, so that a silence can be set through a replica that lags.
  const { version, text } = await (await deps.master(view)).settings()
  const sections = (text === '' ? {} : JSON.parse(text)) as RawNotifierSections
  const result = edit(sections, text, await store.readSettledTime())
  const { sections: valid, settings } = await validateSections(sections)
  if (!(await storeSettings(deps, context, version, serializeSections(valid))))
    throw new EditConflictError(apiErrors.create('configuration-outdated'))
  return { result, settings, view }
}

async function storeSettings(
  deps: EditorDeps,
  { openStore, write }: EditContext,
  version: number,
  text: string,
): Promise<boolean> {
  // Other settings wait for the migration, but an operator must be able to silence an alert meanwhile.
  if (isKnownToLastRelease(text) && (await readOldFormat(await openStore())) !== undefined)
    return (await deps.master(await deps.view())).publishUnmigrated(version, text)
  return (await write({ records: await toNotifierWrites(version, text) })).outcome === 'OK'
}

/** A server of the last release would reject all of the notifier's settings for one key that it lacks. */
const isKnownToLastRelease = (text: string): boolean =>
  listSilenceEntries(text).every(({ rule, change }) => change === undefined && !(rule && 'rule' in rule))

/** Errors have no file or line, because the input is a command. */
async function validateSections(sections: RawNotifierSections): ReturnType<typeof parseNotifierSections> {
  try {
    return await parseNotifierSections(serializeSections(sections as NotifierSections), 'command')
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    throw new ApiError(apiErrors.create('mistakes', { mistakes: error.issues.map(({ message }) => message) }))
  }
}
