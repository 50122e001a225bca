import { useState } from 'preact/hooks'
import { consoleConfigurationRoute } from '../../../src/console/definitions/routes.ts'
import {
  type ApplyResult,
  type FormSchema,
  formatApplyResult,
} from '../../../src/settings/framework/configuration.ts'
import { AdminActionForm } from '../../components/action-form.tsx'
import { LoadingIndicator, PageLink, WarningBanner } from '../../components/common.tsx'
import { useFetch, useSession } from '../../lib/api.ts'
import { useLocation } from '../../lib/router.ts'
import { formatValue, listObjects } from './form-model.ts'
import { type ObjectEdit, ObjectForm } from './object-form.tsx'
import { SetupSteps } from './setup-steps.tsx'

const MAX_LISTED_OBJECTS = 100

const toTitle = (key: string) => key[0]!.toUpperCase() + key.slice(1).replace('-', ' ')

export function SettingsPage() {
  return (
    <>
      <h1>Settings</h1>
      {useSession().administers ? <Sections /> : <p>Only administrators can see and change the settings.</p>}
    </>
  )
}

function Sections() {
  const { path, around } = useLocation()
  const [revision, setRevision] = useState(0)
  const schema = useFetch<FormSchema>(`${consoleConfigurationRoute.path}/schema`)
  const configuration = useFetch<Readonly<Record<string, unknown>>>(consoleConfigurationRoute.path, revision)
  const error = schema.error ?? configuration.error
  if (error) return <WarningBanner messages={[error.message]} level="bad" />
  if (!schema.data || !configuration.data) return <LoadingIndicator />
  const sections = Object.entries(schema.data.properties!).filter(([, { title }]) => title)
  const [what, section] = sections.find(([key]) => path === `/settings/${key}`) ?? []
  const reload = () => setRevision((last) => last + 1)
  return (
    <>
      <WarningBanner messages={around === undefined ? [] : ['These are the current settings.']} />
      <nav class="settings-tabs" aria-label="Settings">
        <PageLink to="/settings" current={!what}>
          Setup
        </PageLink>
        {sections.map(([key]) => (
          <PageLink key={key} to={`/settings/${key}`} current={key === what}>
            {toTitle(key)}
          </PageLink>
        ))}
      </nav>
      {what && section ? (
        <ObjectList
          key={what}
          what={what}
          section={section}
          objects={listObjects(configuration.data[what])}
          onChange={reload}
        />
      ) : (
        <SetupSteps configuration={configuration.data} onChange={reload} />
      )}
    </>
  )
}

interface ObjectListProps {
  readonly what: string
  readonly section: FormSchema
  readonly objects: ReturnType<typeof listObjects>
  readonly onChange: () => void
}

function ObjectList({ what, section, objects, onChange }: ObjectListProps) {
  const [panel, setPanel] = useState<{
    edit?: ObjectEdit
    tested?: string
    result?: ApplyResult | undefined
  }>({})
  const [search, setSearch] = useState('')
  const { edit, tested, result } = panel
  const matching = objects.filter(([name]) => name.includes(search))
  const isFixed = what === 'settings'
  const toButton = (label: string, name: string, next: typeof panel) => (
    <button type="button" aria-label={`${label} ${name}`} onClick={() => setPanel(next)}>
      {label}
    </button>
  )
  return (
    <div class="settings">
      <div class="settings-row">
        <p class="muted">{section.description}</p>
        {!isFixed && toButton('Add', section.title!, { edit: { do: 'add', name: '' } })}
      </div>
      {edit && (
        <ObjectForm
          key={`${edit.do} ${edit.name}`}
          {...{ what, section, edit }}
          onClose={(saved) => {
            setPanel({ result: saved })
            onChange()
          }}
        />
      )}
      {tested && (
        <AdminActionForm
          key={tested}
          action={{ title: `Send a test to ${tested}`, toWords: () => ['test', 'channel', tested] }}
          onClose={() => setPanel({})}
        />
      )}
      {result && <pre role="status">{formatApplyResult(result)}</pre>}
      {objects.length > MAX_LISTED_OBJECTS && (
        <label>
          Showing {Math.min(MAX_LISTED_OBJECTS, matching.length)} of {objects.length}. Find by name:{' '}
          <input type="search" value={search} onInput={(event) => setSearch(event.currentTarget.value)} />
        </label>
      )}
      {objects.length === 0 && <p>There are none.</p>}
      <ul class="settings-list">
        {matching.slice(0, MAX_LISTED_OBJECTS).map(([name, stored]) => (
          <li key={name} class="settings-row">
            <p>
              <strong>{name}</strong> <span class="muted">{formatValue(stored)}</span>
            </p>
            {what === 'channels' && toButton('Test', name, { tested: name })}
            {toButton('Edit', name, { edit: { do: 'set', name, stored } })}
            {!isFixed && toButton('Delete', name, { edit: { do: 'delete', name } })}
          </li>
        ))}
      </ul>
    </div>
  )
}
