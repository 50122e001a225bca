import { type ChildProcess, type Serializable, spawn } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'
import { endChild, hasEnded } from '../../util/child.ts'
import type { AgentSettings } from './agent-settings.ts'

/** Controls one agent process of the testbed. */
export class AgentProcess {
  readonly host: string
  readonly root: string
  readonly journal: string
  private readonly settings: Omit<AgentSettings, 'life'>
  private readonly program: string
  private readonly inside: readonly string[]
  private child: ChildProcess | undefined
  private life = 0

  /**
   * @param program the bundle of agent-main.ts
   * @param inside command prefix that enters the agents' network namespace
   */
  constructor(settings: Omit<AgentSettings, 'life'>, program: string, inside: readonly string[]) {
    this.host = settings.host
    this.root = settings.root
    this.journal = settings.journal
    this.settings = settings
    this.program = program
    this.inside = inside
  }

  get pid(): number | undefined {
    return this.running ? this.child!.pid : undefined
  }

  private get running(): boolean {
    return this.child !== undefined && !hasEnded(this.child)
  }

  /** Does nothing if the agent is running. */
  start(): void {
    if (this.running) return
    this.life += 1
    const settings: AgentSettings = { ...this.settings, life: this.life }
    const [command = '', ...argv] = [...this.inside, process.execPath, this.program, JSON.stringify(settings)]
    const log = openSync(`${this.journal}.log`, 'a')
    this.child = spawn(command, argv, { stdio: ['ignore', log, log, 'ipc'] })
    // Sending a message to a killed agent fails, which is harmless.
    this.child.on('error', () => {})
    closeSync(log)
  }

  async kill(): Promise<void> {
    if (this.child) await endChild(this.child)
  }

  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    if (this.running) this.child!.kill(signal)
  }

  /** Stops generating changes; spooled ones are still pushed. */
  pause(): void {
    this.send('quiet')
  }

  resume(): void {
    this.send('resume')
  }

  send(message: Serializable): void {
    if (this.running) this.child!.send(message, () => {})
  }
}
