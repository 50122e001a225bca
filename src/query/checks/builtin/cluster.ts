import { computeFreeFractions, LOW_FREE_FRACTION } from '../../../model/cluster/view.ts'
import { isRedisUnresponsive, serverStatuses } from '../../../model/messages/server-status.ts'
import type { ClusterView } from '../../../model/protocol/local-api.ts'
import { checkSpecs } from '../../../model/queries/check-specs.ts'
import { formatAge } from '../../../text/format/duration.ts'
import { formatIsoSeconds } from '../../../text/parse/time.ts'
import type { Check, Test } from '../engine/types.ts'

type Server = ClusterView['servers'][number]
/** What is wrong with a server, or why that cannot be said, in a few words. */
type Wrong = { readonly failed: string } | { readonly unknown: string }

/** So long before its end a certificate is to be replaced, in milliseconds. */
const ENDS_SOON_MS = 30 * 86_400_000
/** Clocks that differ by more make the times on the screens doubtful, in milliseconds. */
const APART_MS = 5000
/** A backup may take so long, and its timer looks every 5 minutes; milliseconds. */
const BACKUP_MS = 15 * 60_000

/**
 * The telemetry servers themselves, by what their cts-auths know of each other. A server that does not answer
 * is not judged: what is wrong with it nobody can say.
 */
export const cluster: Check = {
  line: checkSpecs.cluster,
  of: 'servers',
  reads: [],
  columns: [],
  summary: [
    ['Total Servers', 'totalServerCount', 'nodes'],
    ['Failed Servers', 'failedServerCount', 'failedNodes'],
    ['Unknown Servers', 'unknownServerCount', 'unknownNodes'],
  ],
  tests: [
    ofEach('Writes, Copy, Quorum', ({ status }) =>
      status.code === 'ok' ? [] : [{ failed: serverStatuses.format(status) }],
    ),
    ofEach('Memory and Disk', ({ room }) => {
      if (!room) return [{ unknown: 'its Redis does not say how much room it has' }]
      return Object.entries(computeFreeFractions(room)).flatMap(([what, free]) =>
        free < LOW_FREE_FRACTION ? [{ failed: `${percent(free)} of the ${what} is free` }] : [],
      )
    }),
    ofEach('Certificate', ({ certificateEnd: end }, _, at) => {
      if (end === undefined) return [{ unknown: 'its certificate cannot be read' }]
      if (end - at > ENDS_SOON_MS) return []
      return [{ failed: `its certificate ${end > at ? 'ends' : 'has ended'} on ${formatIsoSeconds(end)}` }]
    }),
    ofEach('Backups', backupsOf),
    ofEach('Clock', ({ clock }, { servers }) => {
      const master = servers.find(({ role }) => role === 'master')
      if (clock === undefined || master?.clock === undefined)
        return [{ unknown: 'its clock, or that of the master, is not known' }]
      const ahead = clock - master.clock
      if (Math.abs(ahead) <= APART_MS) return []
      return [
        {
          failed: `its clock is ${formatAge(Math.abs(ahead))} ${ahead > 0 ? 'ahead of' : 'behind'} the master's`,
        },
      ]
    }),
    ofEach('Notifier', ({ role, notifierSilentSeconds: silent }) =>
      role !== 'master' || silent === undefined
        ? []
        : [
            {
              failed: `its notifier has been silent for ${formatAge(silent * 1000)}: nobody is told of anything`,
            },
          ],
    ),
  ],
}

function backupsOf({ role, backups }: Server, { servers }: ClusterView, at: number): Wrong[] {
  if (!backups) return [{ unknown: 'it has not said yet whether it makes backups' }]
  const { every, since, onMaster } = backups
  if (onMaster && role !== 'master') return []
  // Who has just become the master goes on from what the former one made.
  const makers = (onMaster ? servers : [{ backups }]).flatMap((one) => one.backups ?? [])
  const checkAge = (what: string, timesMs: readonly number[]): Wrong[] => {
    const last = timesMs.length > 0 ? Math.max(...timesMs) : undefined
    if (at - (last ?? since) <= 2 * every + BACKUP_MS)
      return last === undefined ? [{ unknown: `no ${what} was made yet` }] : []
    return [
      {
        failed:
          last === undefined
            ? `no ${what} was ever made`
            : `its last ${what} is of ${formatAge(at - last)} ago`,
      },
    ]
  }
  const ofStore = checkAge(
    'backup',
    makers.flatMap(({ last }) => last ?? []),
  )
  // The history is backed up only after the store, so one finding covers both.
  if (ofStore.length > 0 || !backups.history) return ofStore
  return checkAge(
    'history backup',
    makers.flatMap(({ history }) => history?.last ?? []),
  )
}

/** A test of each server that answers. */
function ofEach(
  name: string,
  judge: (server: Server, view: ClusterView, at: number) => readonly Wrong[],
): Test {
  return {
    name,
    needs: [],
    judge:
      ({ servers: view, at }) =>
      (address) => {
        const server = view!.servers.find((one) => one.server === address)!
        const wrong = isRedisUnresponsive(server.status)
          ? [{ unknown: `it does not answer: ${serverStatuses.format(server.status)}` }]
          : judge(server, view!, at)
        const findings = wrong.map((one) =>
          'failed' in one
            ? ({ verdict: 'failed', about: {}, reason: one.failed } as const)
            : ({ verdict: 'unknown', about: {}, reason: one.unknown } as const),
        )
        return { of: 1, findings }
      },
  }
}

const percent = (share: number) => `${Math.max(0, Math.round(100 * share))} %`
