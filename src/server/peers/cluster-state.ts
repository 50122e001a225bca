import { lstatSync } from 'node:fs'
import type { ClusterMembership, DesiredConfig, Proposal } from '../../model/cluster/report.ts'
import { ApiError, apiErrors } from '../../model/messages/errors.ts'
import { quarantineFile, replaceFile, writeRecoveryCopy } from '../../platform/files.ts'
import type { Paths } from '../../platform/paths.ts'
import { readVersionedFile } from '../../platform/versioned-files.ts'
import {
  formatStateFile,
  hasCorruptKey,
  parseStateFile,
  type State,
  type StateFile,
  updateStateFile,
} from './state-file.ts'

const INITIAL: State = { pins: {}, vote: { epoch: 0, to: '' } }

/** What this server must still know after a power loss. Every change is on the disk before it is acted on. */
export class ClusterState {
  private readonly path: string
  private readonly copy: string
  private file: StateFile = { state: INITIAL, json: INITIAL }

  constructor(paths: Paths) {
    this.path = paths.clusterState
    this.copy = paths.clusterStateCopy
  }

  /**
   * A damaged file is mended from its copy, which is never older. Throws one sentence if there is none:
   * acting on a guess could make a second cluster. Throws NewerFormatError if a later release wrote either.
   * @param tell is told what was mended
   */
  load(tell: (sentence: string) => void = () => {}): void {
    const text = readVersionedFile('cluster-state', this.path)
    const copyText = readVersionedFile('cluster-state', this.copy)
    if (!lstatSync(this.path, { throwIfNoEntry: false })) return
    const [own, copied] = [parseStateFile(text), parseStateFile(copyText)]
    if (own && !(copied && hasCorruptKey(own, copied))) {
      this.file = own
      if (text !== copyText) writeRecoveryCopy(this.copy, formatStateFile(own))
      return
    }
    if (!copied)
      throw new Error(
        `${this.path} is damaged. It was left as it is: restore it, or remove it and run netq config ts add server with the cluster's servers here`,
      )
    const aside = quarantineFile(this.path)
    this.write(copied)
    tell(
      `${this.path} was damaged, and is as before again, from ${this.copy}; what was there is kept as ${aside}`,
    )
  }

  get desired(): DesiredConfig | undefined {
    return this.state.desired
  }

  /** The list of the cluster that this server is in. Throws Declined if it is in none. */
  member(): DesiredConfig {
    if (!this.state.desired?.formed) throw new ApiError(apiErrors.create('in-no-cluster'))
    return this.state.desired
  }

  get left(): State['left'] {
    return this.state.left
  }

  get vote(): State['vote'] {
    return this.state.vote
  }

  pin(ip: string): string | undefined {
    return this.state.pins[ip]
  }

  setDesired(desired: DesiredConfig): void {
    this.change({ ...this.state, desired: { ...desired, order: [...desired.order] } })
  }

  get proposal(): Proposal | undefined {
    return this.state.proposal
  }

  propose(proposal: Proposal): void {
    this.change({ ...this.state, proposal: { ...proposal, order: [...proposal.order] } })
  }

  /** The proposal of this id is not to be carried out any more. Throws Declined if there is none. */
  cancelProposal(id: string, by: string): void {
    const { proposal } = this.state
    if (proposal?.id !== id) throw new ApiError(apiErrors.create('not-asked-for'))
    this.change({ ...this.state, proposal: { ...proposal, cancelled: by } })
  }

  dropProposal(): void {
    const { proposal: _, ...rest } = this.state
    this.change(rest)
  }

  /**
   * Leaves the cluster: a single server again. The pins stay, should it be asked to come back.
   * @param ended the cluster's last list, of one server; undefined: it goes on without this server
   */
  leave(ended?: ClusterMembership): void {
    const { pins, vote, desired } = this.state
    const left = ended ? { ...ended, order: [...ended.order] } : undefined
    // A server that only waited for a cluster may hold the data of the one that ended here before.
    const kept = desired?.formed ? left : this.state.left
    this.change({ pins, vote, ...(kept ? { left: kept } : {}) })
  }

  /** The newest lists of clusters that this server knows and `ip` is not in, or no more with others. */
  listsWithout(ip: string): ClusterMembership[] {
    const { desired, left } = this.state
    const now = desired?.formed && !desired.order.includes(ip) ? [desired] : []
    return [...now, ...(left ? [left] : [])].map(({ clusterId, generation, order }) => ({
      clusterId,
      generation,
      order,
    }))
  }

  setPin(ip: string, fingerprint: string): void {
    this.change({ ...this.state, pins: { ...this.state.pins, [ip]: fingerprint } })
  }

  /** Gives this server's one vote of an epoch. @returns whether the candidate has it */
  voteFor(epoch: number, candidate: string): boolean {
    const { vote } = this.state
    if (epoch < vote.epoch || (epoch === vote.epoch && vote.to !== candidate)) return false
    if (epoch > vote.epoch) this.change({ ...this.state, vote: { epoch, to: candidate } })
    return true
  }

  private get state(): State {
    return this.file.state
  }

  private change(state: State): void {
    this.write(updateStateFile(this.file, state))
  }

  private write(file: StateFile): void {
    const text = formatStateFile(file)
    // First, so that it is never older: a vote that it does not know of could be given twice.
    writeRecoveryCopy(this.copy, text)
    replaceFile(this.path, text, 0o600)
    this.file = file
  }
}
