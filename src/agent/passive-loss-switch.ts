import { errorMessage, type Logger } from '../base/platform/log.ts'
import type { UnseenSubjects } from '../protocol/agent/missing-tools.ts'
import { PASSIVE_LOSS_OFF, parseMonitoredAddresses } from '../protocol/agent/monitored-addresses.ts'
import { splitAssignment } from '../protocol/agent/probe-assignment.ts'
import type { PassiveLossListener, PassiveLossSource, RowSource } from './pipeline-interfaces.ts'
import { ThrottledLog } from './throttled-log.ts'

/** Adds the passive signs of loss to another source, and runs them while the master has `passive-loss` on. */
export class PassiveLossSwitch implements RowSource, PassiveLossListener {
  addressesVersion = PASSIVE_LOSS_OFF
  readonly probes: RowSource['probes']
  readonly onFlowLearning: RowSource['onFlowLearning']
  private readonly inner: RowSource
  private readonly signs: readonly PassiveLossSource[]
  private readonly log: ThrottledLog
  private isStopped = false

  constructor(inner: RowSource, signs: readonly PassiveLossSource[], log: Logger) {
    this.inner = inner
    this.signs = signs
    this.log = new ThrottledLog(log)
    this.probes = inner.probes
    this.onFlowLearning = inner.onFlowLearning
  }

  get passiveLoss(): PassiveLossListener {
    return this
  }

  get unreadable(): NonNullable<RowSource['unreadable']> {
    return this.inner.unreadable ?? {}
  }

  get unseen(): UnseenSubjects {
    return this.inner.unseen ?? {}
  }

  get leftOut(): NonNullable<RowSource['leftOut']> {
    return this.inner.leftOut ?? {}
  }

  start(): void {
    this.inner.start()
    for (const sign of this.signs) sign.readAll()
  }

  readAll(): void {
    this.inner.readAll()
    for (const sign of this.signs) sign.readAll()
  }

  stop(): Promise<void> {
    this.isStopped = true
    for (const sign of this.signs) sign.stop()
    return this.inner.stop()
  }

  onAddresses(text: string): void {
    const { version, json: ranges } = splitAssignment(text)
    if (this.isStopped || version === this.addressesVersion) return
    try {
      const isMonitored = version === PASSIVE_LOSS_OFF ? undefined : parseMonitoredAddresses(ranges)
      this.addressesVersion = version
      for (const sign of this.signs)
        if (isMonitored) sign.turnOn(isMonitored)
        else sign.turnOff()
    } catch (error) {
      this.log.warn(`ignoring the monitored addresses from the master: ${errorMessage(error)}`)
    }
  }
}
