import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import type { AgentsResponse } from '../../../src/protocol/alerts/network-verdict.ts'
import type { AdminAction, ConsoleClusterStatus } from '../../../src/protocol/console/console-api.ts'
import { consoleClusterRoute } from '../../../src/protocol/console/routes.ts'
import { toRestPath } from '../../../src/protocol/query/routes.ts'
import { AdminActionForm } from '../../components/action-form.tsx'
import { PageLink, StatusIcon, type StatusLevel } from '../../components/common.tsx'
import { usePolling } from '../../lib/api.ts'
import type { Configuration } from './section-model.ts'
import { assessSetup, type StepProgress } from './setup-progress.ts'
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

const STATE_MARKS: Readonly<Record<StepProgress['state'], readonly [StatusLevel, string]>> = {
  done: ['good', 'Done'],
  impaired: ['warning', 'Needs attention'],
  open: ['unused', 'Not done'],
  unknown: ['unknown', 'Not known'],
}

/** Returns undefined after a failure, so that an outdated result sets no check mark. */
function useCurrent<T>(path: string): T | undefined {
  const { data, error } = usePolling<T>(path, POLL_INTERVAL_MS, 5 * POLL_INTERVAL_MS)
  return error ? undefined : data
}

interface SetupStepsProps {
  readonly configuration: Configuration
  readonly onChange: () => void
  readonly onAddChannel: (type: string) => void
}

/** The steps of `netq setup`. */
export function SetupSteps({ configuration, onChange, onAddChannel }: SetupStepsProps) {
  const [action, setAction] = useState<AdminAction>()
  const [revision, setRevision] = useState(0)
  const agents = useCurrent<AgentsResponse>(toRestPath('agents'))?.agents
  const cluster = useCurrent<ConsoleClusterStatus>(consoleClusterRoute.path)
  const findings = useSecurityFindings(revision)
  const steps = assessSetup({ configuration, agents, cluster })
  const doneCount = Object.values(steps).filter(({ state }) => state === 'done').length
  const isEnrollmentOpen = findings?.includes('open-enrollment') === true
  const reload = () => {
    setRevision((last) => last + 1)
    onChange()
  }
  const toButton = (one: AdminAction, isWaiting = false) => (
    <button type="button" disabled={isWaiting} onClick={() => setAction(one)}>
      {one.title}
    </button>
  )
  const toSwitch = (title: string, setting: string, { state }: StepProgress) =>
    state !== 'done' && toButton({ title, toWords: () => ['set', setting, 'on'] })
  const addNodes: AdminAction = {
    ...(isEnrollmentOpen ? CLOSE_ENROLLMENT_AND_ADD_NODES : ADD_NODES),
    ...(steps.flows.state !== 'done' && { offer: LEARN_FLOWS }),
  }
  return (
    <section class="settings-section" aria-label="Setup">
      <div>
        <h2>Setup</h2>
        <p class="muted">
          {doneCount} of {Object.keys(steps).length} steps are done.
        </p>
      </div>
      <ol class="settings-list">
        <Step
          title="Add nodes"
          progress={steps.nodes}
          text={
            <>
              <PageLink to="/nodes">Approve waiting nodes</PageLink>, or{' '}
              <PageLink to="/settings/devices">add devices without an agent</PageLink>.
            </>
          }
        >
          {toButton(addNodes, findings === undefined)}
        </Step>
        <Step
          title="Get notified"
          progress={steps.channel}
          text={<PageLink to="/settings/channels">Test a channel, or add one of another type.</PageLink>}
        >
          <button type="button" onClick={() => onAddChannel('slack')}>
            Add a Slack channel
          </button>
        </Step>
        <Step title="Probe" progress={steps.probes} text="Agents ping their gateways and each other.">
          {toSwitch('Turn on probes', 'probes', steps.probes)}
        </Step>
        <Step title="Learn flows" progress={steps.flows} text="Agents report which TCP services are in use.">
          {toSwitch('Turn on flow learning', 'flow-learning', steps.flows)}
        </Step>
        <Step
          title="Grow to three servers"
          progress={steps.cluster}
          text={!cluster?.formed && 'Any one of them can then fail.'}
        >
          <PageLink to="/cluster">
            {steps.cluster.state === 'open' ? 'Form a cluster' : 'View the servers'}
          </PageLink>
        </Step>
      </ol>
      {action && (
        <AdminActionForm
          key={action.title}
          action={action}
          onClose={() => setAction(undefined)}
          onDone={reload}
        />
      )}
    </section>
  )
}

interface StepProps {
  readonly title: string
  readonly progress: StepProgress
  readonly text: ComponentChildren
  readonly children: ComponentChildren
}

function Step({ title, progress, text, children }: StepProps) {
  const [level, label] = STATE_MARKS[progress.state]
  return (
    <li class="settings-row setup-step">
      <span role="img" aria-label={label} title={label}>
        <StatusIcon level={level} />
      </span>
      <p>
        <strong>{title}</strong> {progress.text && <span>{progress.text} </span>}
        <span class="muted">{text}</span>
      </p>
      {children}
    </li>
  )
}
