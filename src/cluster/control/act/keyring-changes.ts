import { createHmac } from 'node:crypto'
import type { KeyHolder, Keyring, KeyringEntry } from '../../../base/config/keyring.ts'
import {
  type ClusterKeyReport,
  type KeyIdentity,
  MAX_KEY_HOLDERS,
} from '../../../protocol/cluster/cluster-key.ts'
import type { SharedKeyring } from '../../../protocol/cluster/peer.ts'

/* Pure functions on a keyring: the steps of a rotation, and the record of who may know each key. */

/** Step 1: the new key is accepted, but not used yet. */
export const addNextKey = ({ active }: Keyring, key: string, now: number): Keyring => ({
  active,
  next: { key, serial: active.serial + 1, createdAt: now, holders: [] },
})

/** Step 2: the new key is used, and the old one is still accepted. */
export const activateNextKey = ({ active, next }: Keyring): Keyring => ({
  active: next!,
  previous: active.key,
  previousHolders: active.holders,
})

/** Step 3: only the new key is accepted. */
export const dropPreviousKey = ({ active }: Keyring): Keyring => ({ active })

/** Marks the newest key, so that a request during a rotation leads to a key made after the request. */
export function markRequested(keyring: Keyring): Keyring {
  const { active, next } = keyring
  if (next) return { ...keyring, next: { ...next, isRequested: true } }
  return { ...keyring, active: { ...active, isRequested: true } }
}

export function toSharedKeyring({ active, next, previous }: Keyring): SharedKeyring {
  const share = ({ holders: _, isRequested: __, ...entry }: KeyringEntry) => entry
  return { active: share(active), ...(next ? { next: share(next) } : {}), ...(previous ? { previous } : {}) }
}

/** Adopts a peer's keys, and keeps what this server has recorded about the active one. */
export function toLocalKeyring({ active, next, previous }: SharedKeyring, local: Keyring): Keyring {
  return {
    active: local.active.key === active.key ? local.active : { ...active, holders: [] },
    ...(next ? { next: { ...next, holders: [] } } : {}),
    ...(previous ? { previous } : {}),
  }
}

/**
 * Records who may know each key. Returns the same object if nothing is new.
 * @param members the other members, which can fetch every key
 * @param removedServers non-members that the local Sentinel tracks, to which it sends the active password
 */
export function recordHolders(
  keyring: Keyring,
  members: readonly KeyHolder[],
  removedServers: readonly string[],
): Keyring {
  const add = (entry: KeyringEntry, holders: readonly KeyHolder[]) => {
    const added = holders
      .filter((holder) => !entry.holders.some((known) => isSameHolder(holder, known)))
      .slice(0, MAX_KEY_HOLDERS - entry.holders.length)
    return added.length === 0 ? entry : { ...entry, holders: [...entry.holders, ...added] }
  }
  const active = add(keyring.active, [...members, ...removedServers.map((server) => ({ server }))])
  const next = keyring.next && add(keyring.next, members)
  if (active === keyring.active && next === keyring.next) return keyring
  return { ...keyring, active, ...(next ? { next } : {}) }
}

/** A holder without a fingerprint matches any holder at its address. */
const isSameHolder = (holder: KeyHolder, other: KeyHolder) =>
  holder.server === other.server && (holder.fingerprint ?? other.fingerprint) === other.fingerprint

/** Cached, because every report needs it. */
const identities = new WeakMap<KeyringEntry, KeyIdentity>()

function identify(entry: KeyringEntry): KeyIdentity {
  const identity = identities.get(entry) ?? {
    id: createHmac('sha256', entry.key).update('id').digest('hex').slice(0, 12),
    serial: entry.serial,
  }
  identities.set(entry, identity)
  return identity
}

/**
 * Describes a keyring without revealing its keys.
 * @param members the other members. A reinstalled server has a new fingerprint, so its old disk is no member.
 */
export function describeKeyring(
  { active, next, previous, previousHolders = [] }: Keyring,
  members: readonly KeyHolder[],
): Omit<ClusterKeyReport, 'unapplied' | 'problem'> {
  const exposedTo = [...active.holders, ...previousHolders]
    .filter((holder) => !members.some((member) => isSameHolder(holder, member)))
    .map(({ server }) => server)
  return {
    ...identify(active),
    ...(active.createdAt === undefined ? {} : { at: active.createdAt }),
    ...(next ? { next: identify(next) } : {}),
    acceptsPrevious: previous !== undefined,
    exposedTo: [...new Set(exposedTo)].slice(0, MAX_KEY_HOLDERS),
    isRequested: active.isRequested === true,
  }
}
