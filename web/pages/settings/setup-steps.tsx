import type { ComponentChildren } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { FIXED_BY_HARDEN, mayLockOut } from '../../../src/base/messages/hardening.ts'
import { pluralize } from '../../../src/base/text/format/plurals-and-periods.ts'
import type { AdminAction } from '../../../src/console/definitions/console-api.ts'
import type { AgentsResponse } from '../../../src/detect/definitions/alerts/network-verdict.ts'
import { toRestPath } from '../../../src/query/definitions/routes.ts'
import { AdminActionForm } from '../../components/action-form.tsx'
import { PageLink, StatusBadge } from '../../components/common.tsx'
import { usePolling } from '../../lib/api.ts'
import { listObjects, readField } from './form-model.ts'
import { useSecurityFindings } from './use-security-findings.ts'

const POLL_INTERVAL_MS = 3000

const ADD_NODES: AdminAction = {
  title: 'Create the install line',
  description:
    'Paste the line on each node. It installs the agent and enrolls it, with a token that lasts a day.',
  fields: {
    address: {
      label: 'Address of this server',
      value: /^(?!127\.)[\d.]+$/.test(location.hostname) ? location.hostname : '',
      hint: 'as the nodes reach it',
      optional: true,
    },
  },
  toWords: ({ address }) => ['setup', 'node', ...(address ? ['address', address] : [])],
}
const CLOSE_ENROLLMENT_AND_ADD_NODES: AdminAction = {
  ...ADD_NODES,
  description: `Enrollment is open to any host, so this first closes it. ${ADD_NODES.description}`,
  firstWords: ['set', 'enrollment', 'token'],
}
const LEARN_FLOWS: NonNullable<AdminAction['offer']> = {
  label: 'Learn flows: let the agents report which TCP services are in use',
  words: ['set', 'flow-learning', 'on'],
}
const HARDEN: AdminAction = {
  title: 'Harden',
  description: 'Closes enrollment, and requires TLS and a login from every agent.',
  toWords: () => ['config', 'ts', 'harden'],
  hasPreview: true,
  isObjection: mayLockOut,
}

interface SetupStepsProps {
  readonly configuration: Readonly<Record<string, unknown>>
  readonly onChange: () => void
}

/** The steps of `netq setup`. */
export function SetupSteps({ configuration, onChange }: SetupStepsProps) {
  const [action, setAction] = useState<AdminAction>()
  const { data, error } = usePolling<AgentsResponse>(
    toRestPath('agents'),
    POLL_INTERVAL_MS,
    5 * POLL_INTERVAL_MS,
  )
  const fresh = error ? undefined : data?.agents.filter(({ status }) => status === 'Fresh').length
  const [revision, setRevision] = useState(0)
  const findings = useSecurityFindings(revision)
  const isEnrollmentOpen = findings?.includes('open-enrollment') === true
  const isHardened = findings?.every((code) => !FIXED_BY_HARDEN.includes(code))
  // A server that was never set up begins with the first step.
  useEffect(() => {
    if (isEnrollmentOpen) setAction((open) => open ?? HARDEN)
  }, [isEnrollmentOpen])
  const reload = () => {
    setRevision((last) => last + 1)
    onChange()
  }
  const toButton = (one: AdminAction) => (
    <button type="button" onClick={() => setAction(one)}>
      {one.title}
    </button>
  )
  const isSettingOn = (setting: string) => readField(configuration, `settings.${setting}`) === 'on'
  const addNodes: AdminAction = {
    ...(isEnrollmentOpen ? CLOSE_ENROLLMENT_AND_ADD_NODES : ADD_NODES),
    ...(!isSettingOn('flow-learning') && { offer: LEARN_FLOWS }),
  }
  const toSwitch = (setting: string, title: string, text: string) => {
    const isOn = isSettingOn(setting)
    return (
      <Step title={title} text={`${text} Now ${isOn ? 'on' : 'off'}.`}>
        {!isOn && toButton({ title: `Turn on ${setting}`, toWords: () => ['set', setting, 'on'] })}
      </Step>
    )
  }
  return (
    <div class="settings">
      {action && (
        <AdminActionForm
          key={action.title}
          action={action}
          onClose={() => setAction(undefined)}
          onDone={reload}
        />
      )}
      <ol class="settings-list">
        <Step title="1. Harden" text="Admit only your own nodes, each with TLS and a login.">
          {isHardened ? <StatusBadge level="good">Hardened</StatusBadge> : toButton(HARDEN)}
        </Step>
        <Step title="2. Add nodes" text={fresh === undefined ? '' : `${pluralize(fresh, 'node')} reporting.`}>
          <PageLink to="/settings/devices">Devices without an agent</PageLink>
          {toButton(addNodes)}
        </Step>
        <Step
          title="3. Add a channel and test it"
          text={`Alerts go to ${pluralize(listObjects(configuration.channels).length, 'channel')}.`}
        >
          <PageLink to="/settings/channels">Add a channel</PageLink>
        </Step>
        {toSwitch('probes', '4. Probe', 'Agents ping their gateways and each other.')}
        {toSwitch('flow-learning', '5. Learn flows', 'Agents report which TCP services are in use.')}
        <Step title="6. Grow to three servers" text="Any one of them can then fail.">
          <PageLink to="/cluster">Form a cluster</PageLink>
        </Step>
      </ol>
    </div>
  )
}

function Step({
  title,
  text,
  children,
}: {
  readonly title: string
  readonly text: string
  readonly children: ComponentChildren
}) {
  return (
    <li class="settings-row">
      <p>
        <strong>{title}</strong> <span class="muted">{text}</span>
      </p>
      {children}
    </li>
  )
}
