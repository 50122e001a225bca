import type { Random } from '../../faults/random.ts'
import type { Change, NodeFacts } from '../recording.ts'

export interface Candidate extends Omit<Change, 'node' | 'family' | 'summary'> {
  /** Defaults to the script. */
  readonly summary?: string
  /** How much more likely it is than the others of its family. */
  readonly weight?: number
}

export interface NodeInspector {
  readonly node: NodeFacts
  /** The endpoints of the other nodes. */
  readonly remoteEndpoints: readonly string[]
  readonly random: Random
  /** Returns the output of a script on the node. */
  read(script: string): Promise<string>
}

/** Derives changes from one part of a node's state. None touches the management port, eth0. */
export interface ChangeFamily {
  readonly name: string
  readonly weight: number
  /** Set if only the seeds of the extended mix have it. */
  readonly isExtended?: true
  list(inspector: NodeInspector): Promise<Candidate[]>
}

/** No device has this address. */
export const UNUSED_MAC = '02:de:ad:00:00:01'

export async function readJson<T>({ read }: NodeInspector, command: string): Promise<T[]> {
  return JSON.parse((await read(command)) || '[]') as T[]
}

/** Adds one to the last number of a line. */
export const incrementLastNumber = (line: string): string =>
  line.replace(/\d+(?=\D*$)/, (digits) => String(Number(digits) + 1))
