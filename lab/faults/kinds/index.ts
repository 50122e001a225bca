import type { Fault } from './fault.ts'
import { machineFaults } from './machines.ts'
import { networkFaults } from './network.ts'
import { operatorFaults } from './operators.ts'
import { processFaults } from './processes.ts'

/** @param clocks true if server clocks can be set on this system */
export function listFaults(clocks: boolean): readonly Fault[] {
  return [...processFaults, ...networkFaults, ...machineFaults(clocks), ...operatorFaults]
}
