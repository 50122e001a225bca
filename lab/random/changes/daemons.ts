import type { ChangeFamily } from './candidate.ts'

/** The other daemons do not always give a new zebra their routes. */
const RESTART_FRR = 'kill -KILL $(cat /run/frr/*.pid); sleep 0.2; start-frr'

export const daemonChanges: ChangeFamily = {
  name: 'daemon',
  weight: 4,
  async list({ read }) {
    const files = await read('ls /run/frr/*.pid /run/lldpd.pid 2>/dev/null || :')
    return [...files.matchAll(/^.*\/(\w+)\.pid$/gm)].flatMap(([file, name]) =>
      (name === 'lldpd' ? ['TERM'] : ['TERM', 'KILL']).map((signal) => ({
        summary: `send ${signal} to ${name}`,
        apply: `pid=$(cat ${file}); kill -${signal} $pid; timeout 10 tail --sleep-interval=0.05 --pid=$pid -f /dev/null`,
        undo: name === 'lldpd' ? 'lldpd >/dev/null 2>&1' : name === 'zebra' ? RESTART_FRR : 'start-frr',
      })),
    )
  },
}
