import { type ChildProcess, spawn } from 'node:child_process'
import { join } from 'node:path'
import type { LabServer } from '../../lab/cluster/server.ts'
import { endChild } from '../../lab/util/child.ts'
import type { VerificationResult } from '../../lab/verify/recorder.ts'
import { type LoadGenerator, startLoadGenerator } from './load-generator.ts'
import { until } from './until.ts'

/** `agent` runs real agents over synthetic nodes; `plain` runs naive writers. */
export interface LoadOptions {
  readonly kind: 'agent' | 'plain'
  readonly count: number
  readonly servers: readonly string[]
  readonly folder: string
  /** The number in the first writer's name; default 1. */
  readonly first?: number
  /** For `plain`: replicas that must confirm a write. */
  readonly replicas?: number
  /** The source tree whose agent code runs, such as that of an earlier release. Default: this one. */
  readonly checkout?: string | undefined
}

/**
 * The RPC interface of load-child.ts. Times are milliseconds since the epoch. The method names must match
 * those of earlier releases, whose load-child.ts the upgrade test runs.
 */
export interface LoadCalls {
  acknowledged(): number
  acknowledgedSince(time: number): boolean
  complete(): boolean
  longestGap(from: number, to: number): number
  replayed(): number
  /** Stops generating changes; spooled ones are still pushed. */
  quiet(): Promise<void>
  resume(): void
  check(name: string, address: string, root: string): Promise<VerificationResult>
}

interface RpcResponse {
  readonly id: number
  readonly value?: unknown
  readonly error?: string
}

/** Controls a load generator, in a load-child.ts process or in this one. */
export class Load {
  private readonly options: LoadOptions
  private readonly inside: readonly string[]
  private readonly pending = new Map<number, (response: RpcResponse) => void>()
  private child: ChildProcess | undefined
  private generator: LoadGenerator | undefined
  private next = 0

  /** @param inside command prefix, for example to enter a network namespace */
  constructor(made: LoadOptions, inside: readonly string[] = []) {
    this.options = made
    this.inside = inside
  }

  start(): void {
    const { checkout = join(import.meta.dirname, '../..') } = this.options
    const script = join(checkout, 'test/support/load-child.ts')
    const [command = '', ...argv] = [...this.inside, process.execPath, script, JSON.stringify(this.options)]
    this.child = spawn(command, argv, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] })
    this.child.on('message', (response: RpcResponse) => {
      this.pending.get(response.id)?.(response)
      this.pending.delete(response.id)
    })
  }

  /** Saves the start of a process. The load then stalls whenever the test blocks. */
  startInProcess(): void {
    this.generator = startLoadGenerator(this.options)
  }

  acknowledged(): Promise<number> {
    return this.call('acknowledged')
  }

  acknowledgedSince(time: number): Promise<boolean> {
    return this.call('acknowledgedSince', time)
  }

  /** Waits until a further change is acknowledged. */
  async waitForWrites(): Promise<void> {
    const now = Date.now()
    await until('changes are acknowledged', () => this.acknowledgedSince(now))
  }

  complete(): Promise<boolean> {
    return this.call('complete')
  }

  longestGap(from: number, to: number): Promise<number> {
    return this.call('longestGap', from, to)
  }

  replayed(): Promise<number> {
    return this.call('replayed')
  }

  quiet(): Promise<void> {
    return this.call('quiet')
  }

  resume(): Promise<void> {
    return this.call('resume')
  }

  check({ name, address, paths }: LabServer): Promise<VerificationResult> {
    return this.call('check', name, address, paths.root)
  }

  async stop(): Promise<void> {
    const { child } = this
    await this.generator?.stop()
    if (child) await endChild(child, () => child.disconnect(), 3000)
  }

  private call<K extends keyof LoadCalls>(
    call: K,
    ...args: Parameters<LoadCalls[K]>
  ): Promise<Awaited<ReturnType<LoadCalls[K]>>> {
    type Result = Awaited<ReturnType<LoadCalls[K]>>
    if (this.generator) return Promise.resolve(Reflect.apply(this.generator[call], undefined, args) as Result)
    const id = this.next++
    return new Promise((resolve, reject) => {
      this.pending.set(id, ({ value, error }) => {
        if (error === undefined) resolve(value as Result)
        else reject(new Error(error))
      })
      this.child!.send({ id, call, args })
    })
  }
}
