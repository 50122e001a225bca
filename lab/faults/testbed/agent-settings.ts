export interface AgentSettings {
  readonly host: string
  /** The agent's root directory, which holds its spool. */
  readonly root: string
  readonly servers: readonly string[]
  readonly journal: string
  readonly changesPerSecond: number
  /** Counts the agent's process starts, from 1. */
  readonly life: number
  /** `plain` runs a `NaiveWriter`, whose losses the checker must detect. */
  readonly kind: 'agent' | 'plain' | 'switch'
  /** For `plain`: replicas that must confirm a write. */
  readonly replicas?: number
  /** For `plain`: resend an unanswered batch under a new sequence number. */
  readonly resends?: boolean
}
