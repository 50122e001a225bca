import { useEffect, useState } from 'preact/hooks'
import type { AdminAction } from '../../../src/protocol/console/console-api.ts'
import { consoleConfigurationRoute, consoleSchemaRoute } from '../../../src/protocol/console/routes.ts'
import type { FormSchema } from '../../../src/settings/framework/configuration.ts'
import { SETTING_GROUPS, type SettingGroup } from '../../../src/settings/framework/section-form.ts'
import { SECTION_FORMS } from '../../../src/settings/section-forms.ts'
import { AdminActionForm } from '../../components/action-form.tsx'
import { LoadingIndicator, PageLink, StatusBadge, WarningBanner } from '../../components/common.tsx'
import { type FetchState, useLiveFetch, useSession } from '../../lib/api.ts'
import { buildUrl, navigate, useLocation } from '../../lib/router.ts'
import { Dialog } from './dialog.tsx'
import { type ObjectEdit, ObjectForm } from './object-form.tsx'
import { SectionList } from './section-list.tsx'
import { type Configuration, findGroup, listSections, suggestName } from './section-model.ts'
import { SetupSteps } from './setup-steps.tsx'

/** The result of the last change, which its section shows. */
interface Outcome {
  readonly key: string
  readonly text: string
  readonly warnings: readonly string[]
}

export function SettingsPage() {
  const { path, around } = useLocation()
  const target = path.split('/')[2] ?? ''
  const group = findGroup(target)
  const { administers } = useSession()
  return (
    <>
      <h1>Settings</h1>
      {administers ? (
        <div class="settings-page">
          <GroupList current={group} />
          <div class="settings">
            <WarningBanner messages={around === undefined ? [] : ['These are the current settings.']} />
            <GroupContent group={group} target={target} />
          </div>
        </div>
      ) : (
        <p>Only administrators can see and change the settings.</p>
      )}
    </>
  )
}

function GroupList({ current }: { readonly current: SettingGroup | undefined }) {
  return (
    <nav class="settings-groups" aria-label="Settings groups">
      <div>
        <PageLink to="/settings" current={!current}>
          Setup
        </PageLink>
      </div>
      {Object.entries(SETTING_GROUPS).map(([group, title]) => (
        <div key={group}>
          <PageLink to={`/settings/${group}`} current={group === current}>
            {title}
          </PageLink>
          <ul>
            {SECTION_FORMS.filter((form) => form.group === group).map((form) => (
              <li key={form.key}>
                <PageLink to={`/settings/${form.key}`}>{form.title}</PageLink>
              </li>
            ))}
          </ul>
        </div>
      ))}
    </nav>
  )
}

/** Repeats a request only while it fails, as it does during a failover. */
const useRetriedFetch = <T,>(path: string | undefined, refreshKey: number): FetchState<T> =>
  useLiveFetch<T>(path, { refreshKey, isLive: (data) => data === undefined })

let loadedSchema: FormSchema | undefined

/** Fetches the schema once, because the server starts a thread to build it. */
function useSchema(revision: number): {
  readonly data: FormSchema | undefined
  readonly error: Error | undefined
} {
  const { data, error } = useRetriedFetch<FormSchema>(
    loadedSchema ? undefined : consoleSchemaRoute.path,
    revision,
  )
  loadedSchema ??= data
  return { data: loadedSchema, error }
}

interface GroupContentProps {
  /** Undefined for the setup. */
  readonly group: SettingGroup | undefined
  /** The key of a section, if the URL names one. */
  readonly target: string
}

function GroupContent({ group, target }: GroupContentProps) {
  const [revision, setRevision] = useState(0)
  const [edit, setEdit] = useState<ObjectEdit>()
  const [action, setAction] = useState<AdminAction>()
  const [outcome, setOutcome] = useState<Outcome>()
  const schema = useSchema(revision)
  const configuration = useRetriedFetch<Configuration>(consoleConfigurationRoute.path, revision)
  useEffect(() => setOutcome((old) => (old && findGroup(old.key) === group ? old : undefined)), [group])
  const error = schema.error ?? configuration.error
  const reload = () => setRevision((last) => last + 1)
  if (error)
    return (
      <div>
        {outcome && <p role="status">{outcome.text}</p>}
        <WarningBanner messages={[`The settings could not be loaded. ${error.message}`]} level="bad" />
        <button type="button" onClick={reload}>
          Try again
        </button>
      </div>
    )
  if (!schema.data || !configuration.data) return <LoadingIndicator />
  const sections = listSections(schema.data, configuration.data)
  const findSection = (key: string) => sections.find(({ form }) => form.key === key)!
  const startEdit = (next: ObjectEdit) => {
    setOutcome(undefined)
    setEdit(next)
  }
  const addChannel = (type: string) => {
    const section = findSection('channels')
    startEdit({ section, do: 'add', name: suggestName(section, type), draft: { type } })
  }
  const finishEdit = (text: string, warnings: readonly string[]) => {
    const { key } = edit!.section.form
    setEdit(undefined)
    setOutcome({ key, text, warnings })
    if (group) reload()
    else navigate(buildUrl(`/settings/${key}`))
  }
  return (
    <>
      {!group && (
        <SetupSteps configuration={configuration.data} onChange={reload} onAddChannel={addChannel} />
      )}
      {sections
        .filter(({ form }) => form.group === group)
        .map((section, index) => (
          <SectionList
            key={section.form.key}
            section={section}
            isTarget={index > 0 && section.form.key === target}
            onEdit={startEdit}
            onAction={setAction}
          >
            {outcome?.key === section.form.key && (
              <>
                <p role="status">
                  <StatusBadge level="good">{outcome.text}</StatusBadge>
                </p>
                <WarningBanner messages={outcome.warnings} />
              </>
            )}
          </SectionList>
        ))}
      {edit && (
        <Dialog onClose={() => setEdit(undefined)}>
          <ObjectForm
            // The reload after the previous change may end while the form is open.
            edit={{ ...edit, section: findSection(edit.section.form.key) }}
            configuration={configuration.data}
            onSaved={finishEdit}
            onClose={() => setEdit(undefined)}
          />
        </Dialog>
      )}
      {action && (
        <Dialog onClose={() => setAction(undefined)}>
          <AdminActionForm action={action} onClose={() => setAction(undefined)} />
        </Dialog>
      )}
    </>
  )
}
