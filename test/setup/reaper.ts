/**
 * `node reaper.ts <run> <folder>` waits until its standard input closes, which means that the test run has
 * ended, and removes what the run left behind. Vitest runs no teardown after Ctrl-C or a kill.
 */
import { text } from 'node:stream/consumers'
import { setTimeout } from 'node:timers/promises'
import { findLeftovers, killProcesses, removeFolder } from '../../scripts/leftovers.mjs'
import { isOurs, listCgroups, listNamespaces, removeCgroups, removeNamespace } from './namespaces.ts'

const [run = '', folder = ''] = process.argv.slice(2)
// A run that ends normally sends its PID and stops its own workers; it would wait 60 s for a killed one.
const vitest = Number(await text(process.stdin)) || undefined

// A process may have started another before it was killed.
for (let looks = 0; looks < 20; looks++) {
  const left = findLeftovers(`NETQ_TEST_RUN=${run}`, folder, vitest)
  if (left.length === 0) break
  killProcesses(left)
  await setTimeout(50)
}
// cgroups empty shortly after their processes are killed.
for (let looks = 0; looks < 20 && listCgroups(run).length > 0; looks++) {
  removeCgroups(run)
  await setTimeout(50)
}
for (const name of listNamespaces()) if (isOurs(name, run)) removeNamespace(name)
removeFolder(folder)
