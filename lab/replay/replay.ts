import type { DeviceRecording } from '../../src/settings/devices/poller-api.ts'

export const REPLAY_LOGIN = { type: 'password', user: 'netq', password: 'replay-Passw0rd' } as const

export interface ReplayOptions {
  /** By default 127.0.0.1. */
  readonly address?: string
  /** By default a free one. */
  readonly port?: number
  /** The network namespace that has the address. */
  readonly namespace?: string
}

/** `slow` never answers, and `endless` never stops. */
export type CommandFault = 'slow' | 'endless'

export interface Replay {
  readonly address: string
  /** Known once it has started, and kept when it starts again. */
  readonly port: number
  /** Of its certificate or host key. */
  readonly fingerprint: string
  /** The commands that it has received. */
  readonly commands: readonly string[]
  /** The number of logins that were tried. */
  readonly logins: number
  start(): Promise<void>
  /** Ends all connections. */
  stop(): Promise<void>
  /** Restarts with another certificate or host key. */
  replaceIdentity(): Promise<void>
  /** @param output as in a recording, or undefined for a command that the device lacks */
  setOutput(command: string, output: unknown): void
  setFault(command: string, fault: CommandFault | undefined): void
  /** Stops it for good. */
  remove(): Promise<void>
}

/** Paging and the spaces around a pipe do not change the output. */
export const normalizeCommand = (command: string): string =>
  command.replace(/ *\| */g, '|').replaceAll('|no-more', '')

export const listOutputs = ({ commands, failed = [] }: DeviceRecording): [string, unknown][] =>
  Object.entries(commands).filter(([command]) => !failed.includes(command))
