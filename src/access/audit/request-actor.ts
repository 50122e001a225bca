import type { FastifyRequest } from 'fastify'
import type { AuditActor } from '../../protocol/access/audit-events.ts'

const actors = new WeakMap<FastifyRequest, AuditActor>()

export function noteAuditActor(request: FastifyRequest, actor: AuditActor): void {
  actors.set(request, actor)
}

/** Returns who sent a privileged request, for a route that adds its own entries to the audit log. */
export const getAuditActor = (request: FastifyRequest): AuditActor =>
  actors.get(request) ?? { user: 'unknown user', source: 'local' }
