import { healthReasons } from '../../base/messages/health-reasons.ts'
import type { SecretOwner } from '../../base/messages/lost-secrets.ts'
import type { ClusterHealth } from '../definitions/health.ts'

/** Adds the secrets to enter again. They change no exit status, because a restart need not wait for them. */
export function addLostSecrets(health: ClusterHealth, lost: readonly SecretOwner[]): ClusterHealth {
  const notes = lost.map((owner) => {
    const stopsPaging = owner.kind === 'channel' || owner.kind === 'proxy'
    return healthReasons.create(stopsPaging ? 'channel-secret-lost' : 'secret-lost', owner)
  })
  return { ...health, reasons: [...health.reasons, ...notes.map(healthReasons.toMessage)] }
}
