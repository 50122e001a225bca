import { z } from 'zod'
import type { SchemaOutput } from '../values/schemas.ts'

/** The validity of an operator's HTTPS certificate and its chain, in epoch milliseconds. */
export type CertificateValidity = SchemaOutput<typeof certificateValiditySchema>
export const certificateValiditySchema = z.object({ validFrom: z.number(), validUntil: z.number() })

const MAX_WARNING_PERIOD_MS = 30 * 86_400_000
/** ACME clients renew with a third of the lifetime left. A certificate that they renew must never warn. */
const WARNING_LIFETIME_FRACTION = 0.25

/**
 * Classifies the certificate of a server's console and REST API.
 * @param installed the field `installedCertificate` of the server's report
 */
export function classifyCertificate(
  installed: CertificateValidity | undefined,
  now: number,
): 'generated' | 'valid' | 'expiring' | 'expired' {
  if (!installed) return 'generated'
  const { validFrom, validUntil } = installed
  if (validUntil <= now) return 'expired'
  const warningMs = Math.min(MAX_WARNING_PERIOD_MS, WARNING_LIFETIME_FRACTION * (validUntil - validFrom))
  return validUntil - now <= warningMs ? 'expiring' : 'valid'
}
