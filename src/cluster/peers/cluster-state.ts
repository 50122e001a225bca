import { lstatSync } from 'node:fs'
import { quarantineFile, replaceFile, writeRecoveryCopy } from '../../base/platform/files.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { readVersionedFile } from '../../base/platform/versioned-files.ts'
import { findMisplacement, type Misplacement } from '../../protocol/cluster/misplacement.ts'
import type {
  ClusterChangeProposal,
  ClusterMembership,
  DesiredClusterConfig,
} from '../../protocol/cluster/server-report.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import {
  type ClusterStateFile,
  formatStateFile,
  hasCorruptKey,
  type PersistedClusterState,
  parseStateFile,
  updateStateFile,
} from './state-file.ts'

const INITIAL_STATE: PersistedClusterState = { pins: {}, vote: { epoch: 0, to: '' } }

export type Invitations = NonNullable<PersistedClusterState['invited']>

/** @param until the expiry of the join lines; undefined if another server has issued them */
export const toInvitations = (servers: readonly string[], until?: number): Invitations =>
  Object.fromEntries(servers.map((ip) => [ip, until === undefined ? {} : { until }]))

/** The file operations on cluster.json and its copy. */
const DISK = {
  exists: (path: string) => lstatSync(path, { throwIfNoEntry: false }) !== undefined,
  read: (path: string) => readVersionedFile('cluster-state', path),
  write: (path: string, text: string) => replaceFile(path, text, 0o600),
  writeCopy: writeRecoveryCopy,
  quarantine: quarantineFile,
}

/** Cluster state that must survive a power loss. Every change is on disk before it takes effect. */
export class ClusterState {
  private readonly path: string
  private readonly copyPath: string
  private readonly disk: typeof DISK
  private file: ClusterStateFile = { state: INITIAL_STATE, json: INITIAL_STATE }
  /** This server's certificate by its address. It is not stored. */
  ownPin: Readonly<Record<string, string>> = {}
  /** By peer, the addresses for which it last reported a pending join line. It is not stored. */
  readonly invitedByPeers = new Map<string, readonly string[]>()
  /** True if another process runs as this member (duplicate-member.ts). It is not stored. */
  isDuplicate = false

  constructor(paths: InstallPaths, disk = DISK) {
    this.disk = disk
    this.path = paths.clusterState
    this.copyPath = paths.clusterStateCopy
  }

  /**
   * Loads the state, and repairs a corrupt file from its copy, which is never older. Throws if both are
   * corrupt, because guessing could create a second cluster. Throws NewerFormatError if a later release wrote
   * either.
   * @param warn called if the file was repaired
   */
  load(warn: (message: string) => void = () => {}): void {
    const text = this.disk.read(this.path)
    const copyText = this.disk.read(this.copyPath)
    if (!this.disk.exists(this.path)) return
    const primary = parseStateFile(text)
    const copied = parseStateFile(copyText)
    if (primary && !(copied && hasCorruptKey(primary, copied))) {
      this.file = primary
      if (text !== copyText) this.disk.writeCopy(this.copyPath, formatStateFile(primary))
      return
    }
    if (!copied)
      throw new Error(
        `${this.path} is corrupt. Nothing was changed. Restore the file, or remove it and run netq config ts add server on this server with the cluster's server list`,
      )
    const movedTo = this.disk.quarantine(this.path)
    this.write(copied)
    warn(
      `${this.path} was corrupt and has been restored from ${this.copyPath}; the corrupt file was moved to ${movedTo}`,
    )
  }

  get desired(): DesiredClusterConfig | undefined {
    return this.state.desired
  }

  /** Returns this server's cluster configuration. Throws if it is not in a cluster. */
  requireMember(): DesiredClusterConfig {
    if (!this.state.desired?.formed) throw new ApiError(apiErrors.create('in-no-cluster'))
    return this.state.desired
  }

  get left(): PersistedClusterState['left'] {
    return this.state.left
  }

  get vote(): PersistedClusterState['vote'] {
    return this.state.vote
  }

  pin(ip: string): string | undefined {
    return this.state.pins[ip]
  }

  /** Returns the member that has this certificate, which may be this server. */
  findMemberByCertificate(fingerprint: string): string | undefined {
    const { desired } = this.state
    return desired?.formed
      ? desired.order.find((ip) => (this.ownPin[ip] ?? this.pin(ip)) === fingerprint)
      : undefined
  }

  /** True if this is the certificate of this server, or of a present or former peer. */
  knowsCertificate(fingerprint: string): boolean {
    return [...Object.values(this.ownPin), ...Object.values(this.state.pins)].includes(fingerprint)
  }

  findMisplacement(self: string): Misplacement | undefined {
    return this.isDuplicate ? { server: self, member: self } : findMisplacement(this.state, self)
  }

  get invited(): Invitations {
    return this.state.invited ?? {}
  }

  /** True if only the token of a join line, or an operator, can make this server trust `ip`. */
  needsJoinLine(ip: string): boolean {
    if (this.isMember(ip)) return false
    return Object.hasOwn(this.invited, ip) || this.invitedByPeers.values().some((list) => list.includes(ip))
  }

  invite(invited: Invitations): void {
    this.update({ ...this.state, invited: { ...this.invited, ...invited } })
  }

  dropInvitations(servers: readonly string[]): void {
    this.update({ ...this.state, invited: this.filterInvitations((ip) => !servers.includes(ip)) })
  }

  /** Pins a certificate that an operator, or the token of a join line, has vouched for. */
  trust(ip: string, fingerprint: string): void {
    for (const [peer, list] of this.invitedByPeers)
      if (list.includes(ip)) this.invitedByPeers.set(peer, list.toSpliced(list.indexOf(ip), 1))
    const pins = { ...this.state.pins, [ip]: fingerprint }
    this.update({ ...this.state, pins, invited: this.filterInvitations((other) => other !== ip) })
  }

  /** Drops all state, as on a new server. */
  clear(): void {
    this.update(INITIAL_STATE)
  }

  /** @param invited is saved with the list, so that no crash leaves those addresses open */
  setDesired(desired: DesiredClusterConfig, invited: Invitations = {}): void {
    // A line works only with the list that it was made for.
    const isReplaced = !desired.formed && this.desired?.order.join() !== desired.order.join()
    const kept = this.filterInvitations((ip) => !isReplaced || this.invited[ip]?.until === undefined)
    const order = [...desired.order]
    this.update({ ...this.state, desired: { ...desired, order }, invited: { ...kept, ...invited } })
  }

  get proposal(): ClusterChangeProposal | undefined {
    return this.state.proposal
  }

  /** @param invited is saved with the proposal, and dropped with it */
  propose(proposal: ClusterChangeProposal, invited: Invitations = {}): void {
    const order = [...proposal.order]
    this.update({ ...this.state, proposal: { ...proposal, order }, invited: { ...this.invited, ...invited } })
  }

  /** Marks the proposal as canceled. Throws if there is none with this ID. */
  cancelProposal(id: string, by: string): void {
    const { proposal } = this.state
    if (proposal?.id !== id) throw new ApiError(apiErrors.create('not-asked-for'))
    this.update({ ...this.state, proposal: { ...proposal, cancelled: by } })
  }

  dropProposal(): void {
    const { proposal, ...rest } = this.state
    this.update({ ...rest, invited: this.filterInvitations((ip) => !proposal?.order.includes(ip)) })
  }

  /**
   * Makes this server standalone again. The pins are kept in case it rejoins.
   * @param ended the dissolved cluster's final, single-server list; undefined if the cluster continues
   */
  leave(ended?: ClusterMembership): void {
    const { pins, vote, desired } = this.state
    const left = ended ? { ...ended, order: [...ended.order] } : undefined
    // A server that was only waiting to join may still hold the data of a previously dissolved cluster.
    const endedCluster = desired?.formed ? left : this.state.left
    this.update({ pins, vote, ...(endedCluster ? { left: endedCluster } : {}) })
  }

  /** Returns the memberships that `ip` must learn of: one that excludes it, or a dissolved cluster's. */
  listsWithout(ip: string): ClusterMembership[] {
    const { desired, left } = this.state
    const current = desired?.formed && !desired.order.includes(ip) ? [desired] : []
    const lists = left ? [...current, left] : current
    return lists.map(({ clusterId, generation, order }) => ({ clusterId, generation, order }))
  }

  setPin(ip: string, fingerprint: string): void {
    this.update({ ...this.state, pins: { ...this.state.pins, [ip]: fingerprint } })
  }

  /** Casts this server's single vote in an epoch. @returns whether the candidate has the vote */
  voteFor(epoch: number, candidate: string): boolean {
    const { vote } = this.state
    if (epoch < vote.epoch || (epoch === vote.epoch && vote.to !== candidate)) return false
    if (epoch > vote.epoch) this.update({ ...this.state, vote: { epoch, to: candidate } })
    return true
  }

  private get state(): PersistedClusterState {
    return this.file.state
  }

  private isMember(ip: string, { desired } = this.state): boolean {
    return desired?.formed === true && desired.order.includes(ip)
  }

  private filterInvitations(isKept: (ip: string) => boolean): Invitations {
    return Object.fromEntries(Object.entries(this.invited).filter(([ip]) => isKept(ip)))
  }

  private update({ invited = {}, ...state }: PersistedClusterState): void {
    // A member is known by its pin, and the expiry of a line for it must withdraw nothing.
    const pending = Object.entries(invited).filter(([ip]) => !this.isMember(ip, state))
    const next = pending.length > 0 ? { ...state, invited: Object.fromEntries(pending) } : state
    this.write(updateStateFile(this.file, next))
  }

  private write(file: ClusterStateFile): void {
    const text = formatStateFile(file)
    // Write the copy first: if it missed a vote, the server could vote twice after a repair.
    this.disk.writeCopy(this.copyPath, text)
    this.disk.write(this.path, text)
    this.file = file
  }
}
