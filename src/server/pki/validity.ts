import { X509Certificate } from 'node:crypto'

/**
 * When a certificate is valid, ms since the epoch; undefined: it cannot be read. A server may send any text
 * for one.
 */
export function parseValidity(pem: string): { readonly from: number; readonly until: number } | undefined {
  try {
    const { validFrom, validTo } = new X509Certificate(pem)
    return { from: Date.parse(validFrom), until: Date.parse(validTo) }
  } catch {
    return undefined
  }
}
