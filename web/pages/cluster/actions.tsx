import type { ConsoleCluster, ConsoleServer } from '../../../src/model/protocol/console.ts'
import type { AdminAction } from '../../components/action-form.tsx'
import { WarningBanner } from '../../components/common.tsx'
import { useSession } from '../../lib/session.ts'

const CONFIG_TS = ['config', 'ts'] as const

/** What can be done on the card of a server: a replica can become the master, and who is lost be replaced. */
export function listServerActions(
  { server, role, redis }: ConsoleServer,
  { self, formed, servers }: ConsoleCluster,
): AdminAction[] {
  if (!formed) return []
  const others = servers.filter((one) => one.server !== server)
  // A new server cannot be the first of them: the first is the master.
  const masterFirst = others.toSorted((a, b) => Number(b.role === 'master') - Number(a.role === 'master'))
  const addressesOf = (all: readonly ConsoleServer[]) => all.map((one) => one.server)
  if (redis !== true)
    return [
      {
        title: `Replace ${server}`,
        description:
          'Another server takes its place, with all data. The same line has to be typed on that one, too.',
        fields: { ip: { label: 'New server', hint: 'its IP address' } },
        toWords: ({ ip = '' }) => [...CONFIG_TS, 'add', 'server', ...addressesOf(masterFirst), ip],
        preview: 'dry-run',
      },
    ]
  if (role !== 'master')
    return [
      {
        title: `Make ${server} the master`,
        toWords: () => [...CONFIG_TS, 'add', 'server', server, ...addressesOf(others)],
        preview: 'dry-run',
      },
    ]
  // A server hands over from itself only.
  if (server !== self) return []
  return [
    {
      title: `Step down on ${server}`,
      description:
        'It hands over to the next server that is in step, and may be stopped then. The list stays.',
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
    actions: [
      {
        title: 'Test a channel',
        description: 'One notification is sent to it, now.',
        fields: { integration: { label: 'Channel', completeAfter: [...CONFIG_TS, 'notifier', 'test'] } },
        toWords: ({ integration = '' }) => [...CONFIG_TS, 'notifier', 'test', integration],
      },
      {
        title: 'Silence a host',
        description: 'Nobody is told of it for a while. What happens there is kept all the same.',
        fields: {
          host: { label: 'Host', hint: 'leaf01, or leaf-.*', completeAfter: ['decommission'] },
          span: { label: 'For', value: '2h' },
        },
        toWords: ({ host = '', span = '' }) => [
          ...CONFIG_TS,
          'add',
          'notifier',
          'silence',
          'hostname',
          host,
          'for',
          span,
        ],
      },
    ],
  },
  {
    title: 'Agents',
    actions: [
      {
        title: 'Let an agent in',
        description: 'It gets the host name that it asks for: a new node, or one that was reinstalled.',
        fields: {
          host: { label: 'Host', completeAfter: [...CONFIG_TS, 'accept', 'agent'] },
          // Or whoever asks between the plan and the yes would be let in unseen.
          fingerprint: { label: 'Fingerprint', hint: 'as in: netq config ts show enrolment' },
        },
        toWords: ({ host = '', fingerprint = '' }) => [
          ...CONFIG_TS,
          'accept',
          'agent',
          host,
          'fingerprint',
          fingerprint,
        ],
        preview: 'yes',
      },
      {
        title: 'Decommission a host',
        description: 'It is gone from every screen. Its past stays.',
        fields: { host: { label: 'Host', completeAfter: ['decommission'] } },
        toWords: ({ host = '' }) => ['decommission', host],
        preview: 'yes',
      },
    ],
  },
]

const buildClusterGroup = (order: readonly string[]): ActionGroup => ({
  title: 'Servers',
  actions: [
    {
      title: 'Replace a server',
      description: 'Name the new one in the place of the one that goes. The master comes first.',
      fields: Object.fromEntries(
        ['Master', 'Replica', 'Other replica'].map((label, i) => [i, { label, value: order[i] ?? '' }]),
      ),
      toWords: (values) => [...CONFIG_TS, 'add', 'server', ...Object.values(values)],
      preview: 'dry-run',
    },
    {
      title: 'Believe a reinstalled server',
      description:
        'It has another certificate. Its own log and its screen name the fingerprint: compare them.',
      fields: {
        ip: { label: 'Server', completeAfter: [...CONFIG_TS, 'trust', 'server'] },
        fingerprint: { label: 'Fingerprint', hint: 'the first 8 pairs: 0A:1B:...' },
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
      title: 'Take back a change',
      description: 'One of the servers, or a restore, that was asked for and is not made yet.',
      toWords: () => [...CONFIG_TS, 'cancel'],
    },
    {
      title: 'Back up now',
      description: 'One more backup of the store of this server, besides those that are made by themselves.',
      toWords: () => [...CONFIG_TS, 'backup'],
    },
    {
      title: 'Restore a backup',
      description: 'It takes the place of all that is stored, while the cluster runs.',
      fields: { file: { label: 'Backup', completeAfter: [...CONFIG_TS, 'restore'] } },
      toWords: ({ file = '' }) => [...CONFIG_TS, 'restore', file],
      preview: 'yes',
    },
    {
      title: 'Rebuild the Sentinels',
      description: 'They forget what they know of each other, and learn it again. Data are never touched.',
      toWords: () => [...CONFIG_TS, 'reset-cluster'],
      preview: 'yes',
    },
    {
      title: 'Turn high availability off',
      description: 'The master goes on alone, with all data.',
      toWords: () => [...CONFIG_TS, 'del', 'server'],
      preview: 'yes',
    },
  ],
})

interface ClusterActionsProps {
  readonly cluster: ConsoleCluster
  readonly onSelect: (action: AdminAction) => void
}

/** What can be done besides; or why the reader can do nothing. */
export function ClusterActions({ cluster: { formed, servers }, onSelect }: ClusterActionsProps) {
  const { user, administers } = useSession()
  const groups = formed
    ? [buildClusterGroup(servers.map(({ server }) => server)), ...COMMON_GROUPS]
    : COMMON_GROUPS
  return (
    <section>
      <h2>Actions</h2>
      {!administers && (
        <WarningBanner
          messages={[
            `${user} may look, and not change anything: that takes a log-in on this server with an account of its group netq.`,
          ]}
        />
      )}
      {administers && (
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
