import { clockFaults } from './clocks.ts'
import { dataFileFaults } from './data-files.ts'
import { diskFaults } from './disks.ts'
import type { Fault } from './fault.ts'
import { firewallFaults } from './firewalls.ts'
import { networkFaults } from './network.ts'
import { operatorFaults } from './operators.ts'
import { pagingFaults } from './paging.ts'
import { powerFaults } from './power.ts'
import { processFaults } from './processes.ts'
import { snapshotFaults } from './snapshots.ts'

/** @param clocks true if server clocks can be set on this system */
export function listFaults(clocks: boolean): readonly Fault[] {
  return [
    ...processFaults,
    ...powerFaults,
    ...networkFaults,
    ...firewallFaults,
    ...(clocks ? clockFaults : []),
    ...diskFaults,
    ...dataFileFaults,
    ...snapshotFaults,
    ...operatorFaults,
    ...pagingFaults,
  ]
}
