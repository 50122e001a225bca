import type {
  AdminAction,
  ConsoleClusterStatus,
  ConsoleServerStatus,
  ConsoleSession,
} from '../../../src/protocol/console/console-api.ts'
import { isSsoUser } from '../../../src/protocol/values/roles.ts'
import { TEST_CHANNEL_ACTION } from '../../../src/settings/notifier/forms.ts'
import { WarningBanner } from '../../components/common.tsx'
import { createSilenceAction } from '../../components/node-silences.tsx'
import { useSession } from '../../lib/api.ts'

const CONFIG_TS = ['config', 'ts'] as const

/** Lists the actions on a server's card: replace a failed server, promote a replica, or step down. */
export function listServerActions(
  { server, role, redis }: ConsoleServerStatus,
  { self, formed, servers }: ConsoleClusterStatus,
): AdminAction[] {
  if (!formed) return []
  const peers = servers.filter((peer) => peer.server !== server)
  // The first address is the master, so the new server must not come first.
  const masterFirst = peers.toSorted((a, b) => Number(b.role === 'master') - Number(a.role === 'master'))
  const toAddresses = (list: readonly ConsoleServerStatus[]) => list.map((peer) => peer.server)
  if (redis !== true)
    return [
      {
        title: `Replace ${server}`,
        description:
          'A new server replaces this one and receives all data. Run the same command on the new server too.',
        fields: { ip: { label: 'New server', hint: 'IP address' } },
        toWords: ({ ip = '' }) => [...CONFIG_TS, 'add', 'server', ...toAddresses(masterFirst), ip],
        hasPreview: true,
      },
    ]
  if (role !== 'master')
    return [
      {
        title: `Switch over to ${server}`,
        toWords: () => [...CONFIG_TS, 'add', 'server', server, ...toAddresses(peers)],
        hasPreview: true,
      },
    ]
  // A master can step down only through its own console.
  if (server !== self) return []
  return [
    {
      title: `Step down on ${server}`,
      description:
        'Switches over to the next in-sync replica, so that this server can be stopped. The server list is unchanged.',
      toWords: () => [...CONFIG_TS, 'step-down'],
    },
  ]
}

interface ActionGroup {
  readonly title: string
  readonly actions: readonly AdminAction[]
}

const COMMON_GROUPS: readonly ActionGroup[] = [
  {
    title: 'Notifications',
    actions: [TEST_CHANNEL_ACTION, createSilenceAction()],
  },
  {
    title: 'Agents',
    actions: [
      {
        title: 'Decommission a host',
        description: 'Removes the host from all views. Its history is kept.',
        fields: { host: { label: 'Host', completeAfter: ['decommission'] } },
        toWords: ({ host = '' }) => ['decommission', host],
        hasPreview: true,
        isDestructive: true,
      },
    ],
  },
]

const buildClusterGroup = (order: readonly string[]): ActionGroup => ({
  title: 'Servers',
  actions: [
    {
      title: 'Replace a server',
      description: 'Replace the address of the old server with the address of the new one.',
      fields: Object.fromEntries(
        ['Master', 'Replica 1', 'Replica 2'].map((label, i) => [i, { label, value: order[i] ?? '' }]),
      ),
      toWords: (values) => [...CONFIG_TS, 'add', 'server', ...Object.values(values)],
      hasPreview: true,
    },
    {
      title: 'Trust new server certificate',
      description:
        'A reinstalled server has a new certificate. Verify the fingerprint against the log or CLI output on that server.',
      fields: {
        ip: { label: 'Server', completeAfter: [...CONFIG_TS, 'trust', 'server'] },
        fingerprint: { label: 'Fingerprint', hint: 'first 8 bytes: 0A:1B:...' },
      },
      toWords: ({ ip = '', fingerprint = '' }) => [
        ...CONFIG_TS,
        'trust',
        'server',
        ip,
        'fingerprint',
        fingerprint,
      ],
    },
    {
      title: 'Cancel a pending change',
      description: 'Cancels a cluster change or restore that has not been applied yet.',
      toWords: () => [...CONFIG_TS, 'cancel'],
    },
    {
      title: 'Back up now',
      description: 'Creates an on-demand backup of the data store on this server.',
      toWords: () => [...CONFIG_TS, 'backup'],
    },
    {
      title: 'Restore a backup',
      description: 'Replaces all stored data with the backup, without stopping the cluster.',
      fields: { file: { label: 'Backup', completeAfter: [...CONFIG_TS, 'restore'] } },
      toWords: ({ file = '' }) => [...CONFIG_TS, 'restore', file],
      hasPreview: true,
      isDestructive: true,
    },
    {
      title: 'Reset the Sentinels',
      description:
        'Clears the Sentinel state, so that the Sentinels rediscover each other. Stored data is not modified.',
      toWords: () => [...CONFIG_TS, 'reset-cluster'],
      hasPreview: true,
      isDestructive: true,
    },
    {
      title: 'Disable high availability',
      description: 'The master continues standalone and keeps all data.',
      toWords: () => [...CONFIG_TS, 'del', 'server'],
      hasPreview: true,
      isDestructive: true,
    },
  ],
})

interface ClusterActionsProps {
  readonly cluster: ConsoleClusterStatus
  readonly onSelect: (action: AdminAction) => void
}

const OPERATOR_GROUPS: readonly ActionGroup[] = [{ title: 'Notifications', actions: [createSilenceAction()] }]

function explainRole({ user, role }: ConsoleSession): string {
  if (role === 'operator')
    return `${user} is an operator, and can acknowledge, accept, silence and run changes. Only administrators can change the cluster.`
  return isSsoUser(user)
    ? `${user} has read-only access. Your groups at the identity provider determine your role.`
    : `${user} has read-only access. To make changes, log in on this server as a member of its netq group.`
}

/** Lists the cluster-wide actions of the user's role, and explains why there are no others. */
export function ClusterActions({ cluster: { formed, servers }, onSelect }: ClusterActionsProps) {
  const session = useSession()
  const { administers, role } = session
  const adminGroups = formed
    ? [buildClusterGroup(servers.map(({ server }) => server)), ...COMMON_GROUPS]
    : COMMON_GROUPS
  const groups = administers ? adminGroups : role === 'operator' ? OPERATOR_GROUPS : []
  return (
    <section>
      <h2>Actions</h2>
      {!administers && <WarningBanner messages={[explainRole(session)]} />}
      {groups.length > 0 && (
        <div class="actions">
          {groups.map(({ title, actions }) => (
            <div key={title}>
              <h3>{title}</h3>
              {actions.map((action) => (
                <button key={action.title} type="button" onClick={() => onSelect(action)}>
                  {action.title}
                </button>
              ))}
            </div>
          ))}
        </div>
      )}
    </section>
  )
}
