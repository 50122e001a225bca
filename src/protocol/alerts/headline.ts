import type { FaultKind, PortName } from './diagnosis.ts'

/** Who lost what. */
export interface AlertLoss {
  /** The first few, end hosts first. */
  readonly victims: readonly string[]
  readonly victimCount: number
  /** Completes `<victims> lost`: `connectivity`, `Internet access` or `large packets`. */
  readonly service: string
  /** The other ends of the lost paths, if they are few. */
  readonly peers?: readonly string[]
}

/** The parts of an alert's summary, from which a page for people is composed. */
export interface AlertHeadline {
  /** What failed, and where: `leaf01 swp1 is shut down`. */
  readonly fault: string
  /** The cable or node, if measurements have located a loss there, or it drops a Kubernetes service. */
  readonly place?: string
  readonly kind?: FaultKind
  /** Set if the fault is a sentence whose subject is a node, and not one of its ports. */
  readonly isAboutNode?: true
  /** The port of the session that has failed; null for any other fault. Absent up to release 0.5.0. */
  readonly sessionPort?: PortName | null
  /** As of the latest notification. Absent if no loss is known. */
  readonly loss?: AlertLoss
  /** Set if the fault keeps returning, and its wording does not say so. */
  readonly isFlapping?: true
  /** Set if that notification was sent because the loss has spread. */
  readonly hasSpread?: true
}
