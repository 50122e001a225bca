import { useEffect, useRef, useState } from 'preact/hooks'
import type { ConsoleCluster, ConsoleServer } from '../../../src/model/protocol/console.ts'
import { CONSOLE_PORT } from '../../../src/model/protocol/console.ts'
import { formatAge } from '../../../src/text/format/duration.ts'
import { formatBytes } from '../../../src/text/format/units.ts'
import { Act, type Action } from '../../components/action-form.tsx'
import { type Grade, HostLink, Mark, State } from '../../components/common.tsx'
import { rememberOthers, Unanswered } from '../../components/offline-banner.tsx'
import { useAnswer, useLive } from '../../lib/api.ts'
import { useAddress } from '../../lib/router.ts'
import { useSession } from '../../lib/session.ts'
import { actionsOn, OtherActions } from './actions.tsx'
import { Changes, Then } from './failover-history.tsx'

/** How often the servers are looked at, and how long one may take to say how they are, in milliseconds. */
const EVERY_MS = 1000
const ANSWER_MS = 2500
/**
 * From this age on what was seen is told as past, and at once where the server refuses to say more: a master
 * may have been lost meanwhile.
 */
const OLD_MS = 4000

const GRADES: readonly Grade[] = ['good', 'coming', 'bad']
const gradeOf = (grade: ConsoleServer['grade']): Grade =>
  grade === null ? 'unknown' : (GRADES[grade] ?? 'unknown')

/** The three servers, now or as far as is known of then. */
export function Cluster() {
  const { around } = useAddress()
  return around === undefined ? <Now /> : <Then around={around} />
}

function Now() {
  const { answer, refusal, age } = useLive<ConsoleCluster>('/console/cluster', EVERY_MS, ANSWER_MS)
  const master = answer?.servers.find(({ role }) => role === 'master')?.server
  const names = useNames(answer?.servers.map(({ server }) => server) ?? [])
  const { administers } = useSession()
  const [action, setAction] = useState<Action>()
  const others = answer?.servers.map(({ server }) => server).filter((server) => server !== answer.self)
  useEffect(() => others && rememberOthers(others), [others?.join()])
  if (!answer) return refusal ? <Unanswered why={refusal.message} /> : null
  const old = refusal !== undefined || age > OLD_MS
  const now = answer.at * 1000 + age
  return (
    <>
      <div class="title">
        <h1>Cluster</h1>
        <span class={old ? 'live off' : 'live'}>{old ? `as of ${formatAge(age)} ago` : 'live'}</span>
        <span class="quiet">as {answer.self} sees it</span>
      </div>
      {old ? <Silent answer={answer} refusal={refusal?.message} age={age} /> : <Verdict answer={answer} />}
      {action && <Act key={action.title} action={action} close={() => setAction(undefined)} />}
      <ul class="servers" aria-label="Servers">
        {answer.servers.map((server) => (
          <Server
            key={server.server}
            name={names.get(server.server)}
            server={server}
            answer={answer}
            now={now}
            old={old}
            actions={administers && !old ? actionsOn(server, answer) : []}
            act={setAction}
          />
        ))}
      </ul>
      <Changes now={now} master={master} />
      <OtherActions cluster={answer} act={setAction} />
    </>
  )
}

/** The host names of the servers, as far as their own agents have told the addresses. */
function useNames(servers: readonly string[]): ReadonlyMap<string, string> {
  const asked = servers.length === 0 ? undefined : `/api/v1/resolve?addresses=${servers.join()}`
  const { answer } = useAnswer<{ owners: readonly { address: string; hostname: string }[] }>(asked)
  return new Map(answer?.owners.map(({ address, hostname }) => [address, hostname]))
}

const VERDICTS: Readonly<Record<ConsoleCluster['state'], Grade>> = {
  'in order': 'good',
  degraded: 'coming',
  'no writes': 'bad',
  'not known': 'unknown',
}

/** Over so many answers, a second each, it is reckoned how much is written. */
const RECKONED = 10

/** How many batches of changes the master takes a second; undefined: that is not known yet. */
function useWriteRate({ at, servers }: ConsoleCluster): number | undefined {
  const seen = useRef<{ at: number; server: string; applied: number }[]>([])
  const { server, applied = null } = servers.find(({ role }) => role === 'master') ?? {}
  if (server === undefined || applied === null) return undefined
  // A new master counts on from its own copy.
  const before = seen.current.filter((one) => one.server === server && one.at < at)
  seen.current = [...before, { at, server, applied }].slice(-RECKONED)
  const first = seen.current[0]!
  return first.at < at ? Math.max(0, applied - first.applied) / (at - first.at) : undefined
}

/** The words of `netq config ts check`. */
function Verdict({ answer }: { readonly answer: ConsoleCluster }) {
  const { state, reasons, agents, sentinels } = answer
  const rate = useWriteRate(answer)
  const grade = VERDICTS[state]
  return (
    <section class={`verdict ${grade}`} aria-live="polite">
      <Mark grade={grade} />
      <div>
        <strong>{state}</strong>
        {reasons.map((reason) => (
          <p key={reason}>{reason}</p>
        ))}
      </div>
      <dl class="whole">
        <Fact name="Agents">{agents ?? 'not known: the store of this server does not answer'}</Fact>
        <Fact name="Writes">
          {rate === undefined ? 'not known yet' : `${rate.toFixed(1)} batches a second`}
        </Fact>
        {sentinels && (
          <Fact name="Sentinels">
            <Quorum {...sentinels} />
          </Fact>
        )}
      </dl>
    </section>
  )
}

/** As many as have to agree on a lost master: with fewer nobody takes its place. */
function Quorum({ agree, all, needed }: NonNullable<ConsoleCluster['sentinels']>) {
  const words = `${agree} of ${all} agree, ${needed} have to`
  return agree < needed ? <State grade="bad">{words}</State> : words
}

/** What is on the page is from before; the other servers may know more. */
function Silent({ answer, refusal, age }: SilentProps) {
  const others = answer.servers.filter(({ server }) => server !== answer.self)
  return (
    <section class="verdict bad" role="alert">
      <Mark grade="bad" />
      <div>
        <strong>Not known for {formatAge(age)}</strong>
        <p>{refusal ?? `${answer.self} does not answer.`} What you see here is from before.</p>
        <p>
          Ask another server:{' '}
          {others.map(({ server }) => (
            <a key={server} href={`https://${server}:${CONSOLE_PORT}/cluster`}>
              {server}
            </a>
          ))}
        </p>
      </div>
    </section>
  )
}

interface SilentProps {
  readonly answer: ConsoleCluster
  readonly refusal: string | undefined
  readonly age: number
}

interface ServerProps {
  readonly name: string | undefined
  readonly server: ConsoleServer
  readonly answer: ConsoleCluster
  /** Ms since the epoch, by the clock of the server that is asked. */
  readonly now: number
  readonly old: boolean
  /** What the reader can do there. */
  readonly actions: readonly Action[]
  readonly act: (action: Action) => void
}

function Server({ name, server, answer, now, old, actions, act }: ServerProps) {
  const { role, status, since, redis, sentinel, agents, lagSeconds, version, room } = server
  const answers = (yes: boolean | null) =>
    yes === null ? (
      <State grade="unknown">not known</State>
    ) : yes ? (
      'answers'
    ) : (
      <State grade="bad">down</State>
    )
  const isMaster = role === 'master'
  return (
    <li class={`server ${old ? 'old' : ''} ${isMaster ? 'master' : ''}`}>
      <div class="who">
        <h2>
          {server.server} {name !== undefined && <HostLink name={name} />}
        </h2>
        <span class="role">{old ? `was ${role}` : role}</span>
      </div>
      <State grade={old ? 'unknown' : gradeOf(server.grade)}>{old ? `was ${status}` : status}</State>
      <dl>
        <Fact name="So since">{since === null ? 'not known' : formatAge(now - since * 1000)}</Fact>
        <Fact name="High availability">{highAvailability(answer.formed, isMaster)}</Fact>
        <Fact name="Redis">{answers(redis)}</Fact>
        <Fact name="Sentinel">{answers(sentinel)}</Fact>
        <Fact name="Agents">
          {agents === null ? 'not known' : isMaster || !answer.formed ? `${agents} report here` : '-'}
        </Fact>
        <Fact name="Heard by the master">
          {isMaster ? '-' : lagSeconds === null ? 'not known' : `${lagSeconds} s ago`}
        </Fact>
        <Fact name="Memory">
          {room ? `${formatBytes(room.memoryUsed)} of ${formatBytes(room.memoryMax)}` : 'not known'}
        </Fact>
        <Fact name="Disk">{room ? `${formatBytes(room.diskFree)} free` : 'not known'}</Fact>
        <Fact name="Version">{version ?? 'not known'}</Fact>
      </dl>
      {actions.map((action) => (
        <button key={action.title} type="button" onClick={() => act(action)}>
          {action.title}
        </button>
      ))}
    </li>
  )
}

/** The page's tick: HA is on, and this server is the master. */
function highAvailability(formed: boolean, isMaster: boolean) {
  if (!formed) return 'off'
  return isMaster ? <State grade="good">on</State> : 'on'
}

function Fact({ name, children }: { readonly name: string; readonly children: preact.ComponentChildren }) {
  return (
    <div class="fact">
      <dt>{name}</dt>
      <dd>{children}</dd>
    </div>
  )
}
