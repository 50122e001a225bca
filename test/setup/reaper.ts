/**
 * `node reaper.ts <run> <folder>`: waits until a run of the tests is over, however it ended (its end of the
 * standard input is closed then), and ends and removes what it has left behind. After Ctrl-C or a kill vitest
 * tears nothing down: 15 daemons and two network namespaces were left, and the ports that they hold.
 */
import { text } from 'node:stream/consumers'
import { setTimeout } from 'node:timers/promises'
import { findLeftovers, killProcesses, removeFolder } from '../../scripts/leftovers.mjs'
import { groupsOf, isOurs, namespaces, removeGroups, removeNamespace } from './namespaces.ts'

const [run = '', folder = ''] = process.argv.slice(2)
// A run that ends in order says its pid, and ends its workers itself: it waits 60 s for one that is killed.
const vitest = Number(await text(process.stdin)) || undefined

// What is ended first may have started something meanwhile.
for (let looks = 0; looks < 20; looks++) {
  const left = findLeftovers(`NETQ_TEST_RUN=${run}`, folder, vitest)
  if (left.length === 0) break
  killProcesses(left)
  await setTimeout(50)
}
// They are empty a moment after their processes were killed.
for (let looks = 0; looks < 20 && groupsOf(run).length > 0; looks++) {
  removeGroups(run)
  await setTimeout(50)
}
for (const name of namespaces()) if (isOurs(name, run)) removeNamespace(name)
removeFolder(folder)
