import type { ConsoleCluster, ConsoleServer } from '../../../src/model/protocol/console.ts'
import type { Action } from '../../components/action-form.tsx'
import { Notes } from '../../components/common.tsx'
import { useSession } from '../../lib/session.ts'

const TS = ['config', 'ts'] as const

/** What can be done on the card of a server: a replica can become the master, and who is lost be replaced. */
export function actionsOn(
  { server, role, redis }: ConsoleServer,
  { self, formed, servers }: ConsoleCluster,
): Action[] {
  if (!formed) return []
  const others = servers.filter((one) => one.server !== server)
  // A new server cannot be the first of them: the first is the master.
  const masterFirst = others.toSorted((a, b) => Number(b.role === 'master') - Number(a.role === 'master'))
  const addressesOf = (all: readonly ConsoleServer[]) => all.map((one) => one.server)
  if (redis !== true)
    return [
      {
        title: `Replace ${server}`,
        about:
          'Another server takes its place, with all data. The same line has to be typed on that one, too.',
        fields: { ip: { label: 'New server', hint: 'its IP address' } },
        words: ({ ip = '' }) => [...TS, 'add', 'server', ...addressesOf(masterFirst), ip],
        plans: 'dry-run',
      },
    ]
  if (role !== 'master')
    return [
      {
        title: `Make ${server} the master`,
        words: () => [...TS, 'add', 'server', server, ...addressesOf(others)],
        plans: 'dry-run',
      },
    ]
  // A server hands over from itself only.
  if (server !== self) return []
  return [
    {
      title: `Step down on ${server}`,
      about: 'It hands over to the next server that is in step, and may be stopped then. The list stays.',
      words: () => [...TS, 'step-down'],
    },
  ]
}

interface Group {
  readonly title: string
  readonly actions: readonly Action[]
}

const common: readonly Group[] = [
  {
    title: 'Notifications',
    actions: [
      {
        title: 'Test a channel',
        about: 'One notification is sent to it, now.',
        fields: { integration: { label: 'Channel', after: [...TS, 'notifier', 'test'] } },
        words: ({ integration = '' }) => [...TS, 'notifier', 'test', integration],
      },
      {
        title: 'Silence a host',
        about: 'Nobody is told of it for a while. What happens there is kept all the same.',
        fields: {
          host: { label: 'Host', hint: 'leaf01, or leaf-.*', after: ['decommission'] },
          span: { label: 'For', value: '2h' },
        },
        words: ({ host = '', span = '' }) => [
          ...TS,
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
        about: 'It gets the host name that it asks for: a new node, or one that was reinstalled.',
        fields: {
          host: { label: 'Host', after: [...TS, 'accept', 'agent'] },
          // Or whoever asks between the plan and the yes would be let in unseen.
          fingerprint: { label: 'Fingerprint', hint: 'as in: netq config ts show enrolment' },
        },
        words: ({ host = '', fingerprint = '' }) => [
          ...TS,
          'accept',
          'agent',
          host,
          'fingerprint',
          fingerprint,
        ],
        plans: 'yes',
      },
      {
        title: 'Decommission a host',
        about: 'It is gone from every screen. Its past stays.',
        fields: { host: { label: 'Host', after: ['decommission'] } },
        words: ({ host = '' }) => ['decommission', host],
        plans: 'yes',
      },
    ],
  },
]

const ofCluster = (order: readonly string[]): Group => ({
  title: 'Servers',
  actions: [
    {
      title: 'Replace a server',
      about: 'Name the new one in the place of the one that goes. The master comes first.',
      fields: Object.fromEntries(
        ['Master', 'Replica', 'Other replica'].map((label, i) => [i, { label, value: order[i] ?? '' }]),
      ),
      words: (values) => [...TS, 'add', 'server', ...Object.values(values)],
      plans: 'dry-run',
    },
    {
      title: 'Believe a reinstalled server',
      about: 'It has another certificate. Its own log and its screen name the fingerprint: compare them.',
      fields: {
        ip: { label: 'Server', after: [...TS, 'trust', 'server'] },
        fingerprint: { label: 'Fingerprint', hint: 'the first 8 pairs: 0A:1B:...' },
      },
      words: ({ ip = '', fingerprint = '' }) => [...TS, 'trust', 'server', ip, 'fingerprint', fingerprint],
    },
    {
      title: 'Take back a change',
      about: 'One of the servers, or a restore, that was asked for and is not made yet.',
      words: () => [...TS, 'cancel'],
    },
    {
      title: 'Back up now',
      about: 'One more backup of the store of this server, besides those that are made by themselves.',
      words: () => [...TS, 'backup'],
    },
    {
      title: 'Restore a backup',
      about: 'It takes the place of all that is stored, while the cluster runs.',
      fields: { file: { label: 'Backup', after: [...TS, 'restore'] } },
      words: ({ file = '' }) => [...TS, 'restore', file],
      plans: 'yes',
    },
    {
      title: 'Rebuild the Sentinels',
      about: 'They forget what they know of each other, and learn it again. Data are never touched.',
      words: () => [...TS, 'reset-cluster'],
      plans: 'yes',
    },
    {
      title: 'Turn high availability off',
      about: 'The master goes on alone, with all data.',
      words: () => [...TS, 'del', 'server'],
      plans: 'yes',
    },
  ],
})

interface OtherActionsProps {
  readonly cluster: ConsoleCluster
  readonly act: (action: Action) => void
}

/** What can be done besides; or why the reader can do nothing. */
export function OtherActions({ cluster: { formed, servers }, act }: OtherActionsProps) {
  const { user, administers } = useSession()
  const groups = formed ? [ofCluster(servers.map(({ server }) => server)), ...common] : common
  return (
    <section>
      <h2>Actions</h2>
      {!administers && (
        <Notes
          notes={[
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
                <button key={action.title} type="button" onClick={() => act(action)}>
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
