import type { AgentProcess } from './agent-handle.ts'
import { INITIAL_SWITCH_STATE, SWITCH_PORTS, type SwitchState } from './switch-source.ts'

/** Ports that are down. Their names have the form `canary swp1`. */
export interface PortFailure {
  readonly ports: readonly string[]
  repair(): void
}

/** A node whose ports and routes the faults and the checks change. It is not running until one needs it. */
export class LabSwitch {
  readonly agent: AgentProcess
  state = INITIAL_SWITCH_STATE
  private failedPorts = 0

  constructor(agent: AgentProcess) {
    this.agent = agent
  }

  update(change: Partial<SwitchState>): void {
    this.state = { ...this.state, ...change }
    this.agent.send(this.state)
  }

  /** Takes the next ports down, because the third failure of one port would be held back as flapping. */
  failPorts(count = 1): PortFailure {
    const numbers = Array.from({ length: count }, () => 1 + (this.failedPorts++ % (SWITCH_PORTS - 1)))
    this.update({ downPorts: [...this.state.downPorts, ...numbers] })
    return {
      ports: numbers.map((number) => `${this.agent.host} swp${number}`),
      repair: () => this.update({ downPorts: this.state.downPorts.filter((one) => !numbers.includes(one)) }),
    }
  }
}
